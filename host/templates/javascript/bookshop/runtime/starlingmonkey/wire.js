// wasi:http through the canonical ABI, with resources as plain handles.
//
// The generated bindings cost an interpreter more than a typical handler does. Offsets in this file
// follow from the WIT: a result or an option has its case in the first byte, and its payload next.

const METHODS = ["GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"];
const READ_BYTES = 65536n;
const encoder = new TextEncoder();
const { memory, realloc, dealloc } = $host.abi;

/** @param {Host["abi"]["functions"]} functions */
function bind(functions) {
  /** @type {(name: string) => Host["abi"]["functions"][string]} */
  const http = (name) => functions[`wasi:http/types#${name}`];
  /** @type {typeof http} */
  const io = (name) => functions[`wasi:io/${name}`];
  return {
    method: http("[method]incoming-request.method"),
    scheme: http("[method]incoming-request.scheme"),
    authority: http("[method]incoming-request.authority"),
    path: http("[method]incoming-request.path-with-query"),
    headers: http("[method]incoming-request.headers"),
    consume: http("[method]incoming-request.consume"),
    entries: http("[method]fields.entries"),
    fields: http("[static]fields.from-list"),
    input: http("[method]incoming-body.stream"),
    response: http("[constructor]outgoing-response"),
    setStatus: http("[method]outgoing-response.set-status-code"),
    body: http("[method]outgoing-response.body"),
    respond: http("[static]response-outparam.set"),
    output: http("[method]outgoing-body.write"),
    finish: http("[static]outgoing-body.finish"),
    dropFields: http("[resource-drop]fields"),
    dropRequest: http("[resource-drop]incoming-request"),
    dropIncomingBody: http("[resource-drop]incoming-body"),
    dropOutgoingBody: http("[resource-drop]outgoing-body"),
    read: io("streams#[method]input-stream.read"),
    readable: io("streams#[method]input-stream.subscribe"),
    capacity: io("streams#[method]output-stream.check-write"),
    write: io("streams#[method]output-stream.write"),
    writable: io("streams#[method]output-stream.subscribe"),
    dropInput: io("streams#[resource-drop]input-stream"),
    dropOutput: io("streams#[resource-drop]output-stream"),
    dropError: io("error#[resource-drop]error"),
    poll: io("poll#poll"),
    isReady: io("poll#[method]pollable.ready"),
    dropPollable: io("poll#[resource-drop]pollable"),
    timer: functions["wasi:clocks/monotonic-clock#subscribe-duration"],
  };
}

export const calls = bind($host.abi.functions);

let bytes = new Uint8Array(0);
let words = new Int32Array(0);

/**
 * Returns the index in `words` of an address. Any allocation can grow the memory beyond the views.
 * @param {number} address
 */
function at(address) {
  const { buffer } = memory;
  if (buffer !== bytes.buffer) {
    bytes = new Uint8Array(buffer);
    words = new Int32Array(buffer, 0, buffer.byteLength >>> 2);
  }
  return address >>> 2;
}

/**
 * Takes the list whose address and length are at `index`, as one character per byte.
 * @param {number} index
 */
function takeText(index) {
  const start = words[index];
  const length = words[index + 1];
  if (length === 0) return "";
  const text = String.fromCharCode.apply(null, /** @type {any} */ (new Uint8Array(bytes.buffer, start, length)));
  dealloc(start);
  return text;
}

/** @param {number} result An `option<string>`. */
function takeOptionalText(result) {
  const index = at(result);
  const text = bytes[result] ? takeText(index + 1) : "";
  dealloc(result);
  return text;
}

/** @param {number} result A `result` with a handle. */
function takeHandle(result) {
  const index = at(result);
  const handle = bytes[result] ? undefined : words[index + 1];
  dealloc(result);
  if (handle === undefined) throw new TypeError("the host rejected the message; check the size of its headers");
  return handle;
}

/**
 * Releases a `stream-error`, and returns whether it is a failure rather than the end of the stream.
 * @param {number} index
 */
function takeStreamError(index) {
  const isFailure = bytes[index * 4] === 0;
  if (isFailure) calls.dropError(words[index + 1]);
  return isFailure;
}

/** @param {number} request */
export function methodOf(request) {
  const result = calls.method(request);
  const index = at(result);
  const method = METHODS[bytes[result]] ?? takeText(index + 1);
  dealloc(result);
  return method;
}

/** @param {number} request */
export function urlOf(request) {
  const result = calls.scheme(request);
  at(result);
  const scheme = bytes[result] && bytes[result + 4] === 1 ? "https://" : "http://";
  dealloc(result);
  const authority = takeOptionalText(calls.authority(request)) || "localhost";
  const path = takeOptionalText(calls.path(request));
  // A client may send UTF-8 without percent-encoding it.
  return scheme + authority + (encoder.encode(path).length === path.length ? path : path.replace(/[\x80-\xff]/g, escape));
}

/** @param {number} request */
export function headersOf(request) {
  const fields = calls.headers(request);
  const result = calls.entries(fields);
  calls.dropFields(fields);
  const index = at(result);
  const list = words[index];
  const count = words[index + 1];
  /** @type {[string, string][]} */
  const headers = [];
  for (let entry = 0, place = list >>> 2; entry < count; entry++, place += 4) headers[entry] = [takeText(place), takeText(place + 2)];
  if (count > 0) dealloc(list);
  dealloc(result);
  return headers;
}

/**
 * @typedef {object} Body
 * @property {number} body
 * @property {number} stream
 */

/**
 * @param {number} request
 * @returns {Body}
 */
export function openBody(request) {
  const body = takeHandle(calls.consume(request));
  return { body, stream: takeHandle(calls.input(body)) };
}

/**
 * Returns the bytes that have arrived, which may be none, or `undefined` at the end of the body.
 * @param {number} stream
 */
export function read(stream) {
  const result = calls.read(stream, READ_BYTES);
  const index = at(result);
  try {
    if (bytes[result]) {
      if (takeStreamError(index + 1)) throw new TypeError("the request's body is incomplete");
      return undefined;
    }
    const start = words[index + 1];
    const chunk = new Uint8Array(new Uint8Array(bytes.buffer, start, words[index + 2]));
    if (chunk.length > 0) dealloc(start);
    return chunk;
  } finally {
    dealloc(result);
  }
}

/**
 * Sends the status and the headers.
 * @param {number} out
 * @param {number} status
 * @param {string[]} headers Names and values in turn, with one byte per character.
 * @returns {Body}
 */
export function respond(out, status, headers) {
  const text = headers.join("");
  const listBytes = headers.length * 8;
  const list = realloc(0, 0, 4, listBytes + text.length + 1);
  let index = at(list);
  let address = list + listBytes;
  if (encoder.encodeInto(text, new Uint8Array(bytes.buffer, address, text.length)).read !== text.length) {
    for (let letter = 0; letter < text.length; letter++) bytes[address + letter] = text.charCodeAt(letter);
  }
  for (let item = 0; item < headers.length; item++) {
    words[index++] = address;
    address += words[index++] = headers[item].length;
  }
  const fields = calls.fields(list, headers.length >> 1);
  dealloc(list);
  const response = calls.response(takeHandle(fields));
  if (status !== 200) calls.setStatus(response, status);
  const body = takeHandle(calls.body(response));
  calls.respond(out, 0, response, 0, 0n, 0, 0, 0, 0);
  return { body, stream: takeHandle(calls.output(body)) };
}

/**
 * Writes what the stream accepts now, and returns that size. Returns -1 if the client has left.
 * @param {number} stream
 * @param {Uint8Array} chunk
 */
export function write(stream, chunk) {
  const capacity = calls.capacity(stream);
  let index = at(capacity);
  let size = -1;
  if (bytes[capacity]) takeStreamError(index + 2);
  else size = words[index + 3] === 0 && words[index + 2] >>> 0 < chunk.length ? words[index + 2] : chunk.length;
  dealloc(capacity);
  if (size <= 0) return size;
  const address = realloc(0, 0, 1, size);
  at(address);
  bytes.set(size === chunk.length ? chunk : chunk.subarray(0, size), address);
  const result = calls.write(stream, address, size);
  index = at(result);
  if (bytes[result]) {
    takeStreamError(index + 1);
    size = -1;
  }
  dealloc(result);
  dealloc(address);
  return size;
}

/**
 * Ends a response. The host cuts off an incomplete one, so that the client notices.
 * @param {Body} sent
 * @param {boolean} isComplete
 */
export function finish({ body, stream }, isComplete) {
  calls.dropOutput(stream);
  if (isComplete) dealloc(calls.finish(body, 0, 0));
  else calls.dropOutgoingBody(body);
}

/**
 * Blocks until a pollable is ready, or for `waitMs`. Drops it, and returns whether it was ready.
 * @param {number} pollable
 * @param {number} waitMs
 */
export function wait(pollable, waitMs) {
  const timer = calls.timer(BigInt(waitMs * 1e6));
  const list = realloc(0, 0, 4, 8);
  let index = at(list);
  words[index] = pollable;
  words[index + 1] = timer;
  const result = calls.poll(list, 2);
  index = at(result);
  dealloc(words[index]);
  dealloc(result);
  dealloc(list);
  const isReady = calls.isReady(pollable) !== 0;
  calls.dropPollable(timer);
  calls.dropPollable(pollable);
  return isReady;
}
