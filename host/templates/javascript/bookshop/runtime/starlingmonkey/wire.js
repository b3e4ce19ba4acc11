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
    request: http("[constructor]outgoing-request"),
    setMethod: http("[method]outgoing-request.set-method"),
    setScheme: http("[method]outgoing-request.set-scheme"),
    setAuthority: http("[method]outgoing-request.set-authority"),
    setPath: http("[method]outgoing-request.set-path-with-query"),
    requestBody: http("[method]outgoing-request.body"),
    send: functions["wasi:http/outgoing-handler#handle"],
    answered: http("[method]future-incoming-response.subscribe"),
    answer: http("[method]future-incoming-response.get"),
    status: http("[method]incoming-response.status"),
    responseHeaders: http("[method]incoming-response.headers"),
    consumeResponse: http("[method]incoming-response.consume"),
    dropOutgoingRequest: http("[resource-drop]outgoing-request"),
    dropFuture: http("[resource-drop]future-incoming-response"),
    dropResponse: http("[resource-drop]incoming-response"),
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
export function takeHandle(result) {
  const index = at(result);
  const handle = bytes[result] ? undefined : words[index + 1];
  dealloc(result);
  if (handle === undefined) throw new TypeError("the host rejected the message; check the values and the size of its headers");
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

/** @param {number} fields */
export function takeHeaders(fields) {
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
 * Returns the bytes that have arrived, which may be none, or `undefined` at the end of the body.
 * @param {number} stream
 */
export function read(stream) {
  const result = calls.read(stream, READ_BYTES);
  const index = at(result);
  try {
    if (bytes[result]) {
      if (takeStreamError(index + 1)) throw new TypeError("the body is incomplete");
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

/** @param {string[]} headers Names and values in turn, with one byte per character. */
function fieldsOf(headers) {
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
  return takeHandle(fields);
}

/**
 * Sends the status and the headers, and returns the body.
 * @param {number} out
 * @param {number} status
 * @param {string[]} headers
 */
export function respond(out, status, headers) {
  const response = calls.response(fieldsOf(headers));
  if (status !== 200) calls.setStatus(response, status);
  const body = takeHandle(calls.body(response));
  calls.respond(out, 0, response, 0, 0n, 0, 0, 0, 0);
  return body;
}

/**
 * Returns an outgoing request.
 * @param {string} method
 * @param {URL} url
 * @param {string[]} headers
 */
export function requestFor(method, url, headers) {
  const request = calls.request(fieldsOf(headers));
  /** @type {(setter: typeof calls.setPath, tag: number, text: string) => number} */
  const set = (setter, tag, text) => {
    const encoded = encoder.encode(text);
    const address = realloc(0, 0, 1, encoded.length + 1);
    at(address);
    bytes.set(encoded, address);
    const hasFailed = setter(request, tag, address, encoded.length);
    dealloc(address);
    return hasFailed;
  };
  calls.setScheme(request, 1, url.protocol === "https:" ? 1 : 0, 0, 0);
  const tag = METHODS.includes(method) ? METHODS.indexOf(method) : METHODS.length;
  if (set(calls.setMethod, tag, method) || set(calls.setAuthority, 1, url.host) || set(calls.setPath, 1, url.pathname + url.search)) {
    calls.dropOutgoingRequest(request);
    throw new TypeError(`the host rejected the method or the path of a request to ${url.origin}`);
  }
  return request;
}

/**
 * Takes a `result` with a handle or an `error-code`. Returns the handle, or the case of the error.
 * @param {number} result
 * @param {number} offset Of the `result`, within other types.
 * @returns {{ handle: number } | { code: number }}
 */
export function takeOutcome(result, offset) {
  const index = at(result + offset);
  const outcome = bytes[result + offset] ? { code: bytes[result + offset + 8] } : { handle: words[index + 2] };
  dealloc(result);
  return outcome;
}

/**
 * Writes what the stream accepts now, and returns that size. Returns -1 if the receiver has left.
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
 * Ends a complete body. The host itself reports a length that differs from the header.
 * @param {number} body
 */
export function finish(body) {
  dealloc(calls.finish(body, 0, 0));
}
