// Passes each request to the user's `fetch` as a `Request`, and sends its `Response`. Both bodies stream.

import { report } from "../errors.js";
import { env } from "../process.js";
import { EngineRequest } from "./fetch.js";
import { endTasks, until } from "./tasks.js";
import { calls, finish, headersOf, methodOf, openBody, read, respond, urlOf, wait, write } from "./wire.js";

/** @typedef {{ fetch(request: Request, variables: typeof env, context: Exchange): unknown }} Application */

const encoder = new TextEncoder();
// The host manages the connection, and rejects these headers.
const HOP_BY_HOP = new Set(
  "connection host http2-settings keep-alive proxy-authenticate proxy-authorization proxy-connection te transfer-encoding upgrade".split(" "),
);

/**
 * @param {any} module The exports of the user's main file.
 * @returns {Application}
 */
export function applicationOf(module) {
  if (typeof module.default?.fetch === "function") return module.default;
  if (typeof module.answer !== "function") throw new TypeError("the main file has no handler; add `export default { fetch }`");
  return {
    async fetch(request) {
      const { pathname, search } = new URL(request.url);
      const { status, text } = await module.answer(request.method, pathname + search, await request.text());
      return new Response(text || null, { status, headers: { "content-type": "text/plain; charset=utf-8" } });
    },
  };
}

/** The state of one request. The handler gets it as its third argument, for `waitUntil`. */
class Exchange {
  /** @type {Promise<unknown>[]} */
  background = [];
  /** @type {import("./wire.js").Body | undefined} */
  received;
  isOver = false;

  /** @param {Promise<unknown>} promise Work that continues after the response. */
  waitUntil = (promise) => void this.background.push(Promise.resolve(promise).catch(report));
}

/**
 * @param {number} incoming
 * @param {Exchange} exchange
 */
function requestOf(incoming, exchange) {
  const method = methodOf(incoming);
  const headers = headersOf(incoming);
  if (method === "GET" || method === "HEAD") return new EngineRequest(urlOf(incoming), { method, headers });
  /** @param {ReadableStreamDefaultController} controller */
  async function pull(controller) {
    // The handles of a finished request may already belong to the next one.
    while (!exchange.isOver) {
      const { stream } = (exchange.received ??= openBody(incoming));
      const chunk = read(stream);
      if (!chunk) return controller.close();
      if (chunk.length > 0) return controller.enqueue(chunk);
      await until((waitMs) => exchange.isOver || wait(calls.readable(stream), waitMs));
    }
    throw new TypeError("the request is over");
  }
  return new EngineRequest(urlOf(incoming), { method, headers, body: new ReadableStream({ pull }, { highWaterMark: 0 }) });
}

/** @param {unknown} chunk */
function bytesOf(chunk) {
  if (chunk instanceof Uint8Array) return chunk;
  if (typeof chunk === "string") return encoder.encode(chunk);
  throw new TypeError("a chunk of a response's body must be a Uint8Array or a string");
}

/**
 * Sends a response. If this throws, nothing has been sent.
 * @param {unknown} response
 * @param {boolean} isHead
 * @param {number} out
 */
async function send(response, isHead, out) {
  if (!(response instanceof Response)) throw new TypeError(`fetch must return a Response, but returned ${String(response)}`);
  const { status } = response;
  if (status < 200) throw new TypeError(`a response cannot have the status ${status}`);
  /** @type {string[]} */
  const headers = [];
  /** @type {string | undefined} */
  let length;
  for (const header of response.headers) {
    if (header[0] === "content-length") length = header[1];
    else if (!HOP_BY_HOP.has(header[0])) headers.push(header[0], header[1]);
  }
  const reader = response.body?.getReader();
  /** @type {Uint8Array | undefined} */
  let chunk;
  let next = isHead ? undefined : reader?.read();
  // The engine adds Content-Length to each response, and middleware copies it to responses with other
  // bodies. So the header counts only if the body is one chunk of that length.
  if (length !== undefined && reader && next) {
    const first = await next;
    chunk = first.done ? new Uint8Array(0) : bytesOf(first.value);
    next = reader.read();
    if (chunk.length === Number(length) && (await next).done) next = undefined;
    else length = undefined;
  }
  if (length !== undefined && (isHead || reader)) headers.push("content-length", length);

  const sent = respond(out, status, headers);
  let isComplete = false;
  try {
    for (;;) {
      while (chunk && chunk.length > 0) {
        const size = write(sent.stream, chunk);
        if (size < 0) return void reader?.cancel().catch(report);
        chunk = size === chunk.length ? undefined : chunk.subarray(size);
        if (size === 0) await until((waitMs) => wait(calls.writable(sent.stream), waitMs));
      }
      const item = next && (await next);
      if (!item || item.done) break;
      chunk = bytesOf(item.value);
      next = reader?.read();
    }
    isComplete = true;
    if (isHead) reader?.cancel().catch(report);
  } catch (error) {
    report(error);
  } finally {
    finish(sent, isComplete);
  }
}

/**
 * @param {Application} application
 * @param {number} incoming
 * @param {number} out
 */
export async function serve(application, incoming, out) {
  const exchange = new Exchange();
  /** @type {Request | undefined} */
  let request;
  try {
    request = requestOf(incoming, exchange);
    const response = application.fetch(request, env, exchange);
    await send(response instanceof Response ? response : await response, request.method === "HEAD", out);
  } catch (error) {
    if (request) report(error);
    await send(new Response(request ? "Internal Server Error\n" : "Bad Request\n", { status: request ? 500 : 400 }), false, out);
  }
  while (exchange.background.length > 0) await exchange.background.pop();
  exchange.isOver = true;
  endTasks();
  if (exchange.received) {
    calls.dropInput(exchange.received.stream);
    calls.dropIncomingBody(exchange.received.body);
  }
  calls.dropRequest(incoming);
}
