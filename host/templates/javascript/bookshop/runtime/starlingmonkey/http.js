// Passes each request to the user's `fetch` as a `Request`, and sends its `Response`. Both bodies stream.

import { report } from "../errors.js";
import { beginCall } from "../host.js";
import { env } from "../process.js";
import { bytesOf, Download, HOP_BY_HOP, Upload } from "./bodies.js";
import { EngineRequest } from "./fetch.js";
import { endTasks } from "./tasks.js";
import { calls, methodOf, respond, takeHandle, takeHeaders, urlOf } from "./wire.js";

/** @typedef {{ fetch(request: Request, variables: typeof env, context: Context): unknown }} Application */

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

/** The handler's third argument. */
class Context {
  /** @type {Promise<unknown>[]} */
  background = [];

  /** @param {Promise<unknown>} promise Work that continues after the response. */
  waitUntil = (promise) => void this.background.push(Promise.resolve(promise).catch(report));
}

/** @param {number} incoming */
function requestOf(incoming) {
  const method = methodOf(incoming);
  const headers = takeHeaders(calls.headers(incoming));
  const body = method === "GET" || method === "HEAD" ? undefined : new Download(takeHandle(calls.consume(incoming))).readable;
  return new EngineRequest(urlOf(incoming), { method, headers, body });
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

  await new Upload(respond(out, status, headers), reader).send(chunk, next, report);
  if (isHead) reader?.cancel().catch(report);
}

/**
 * @param {Application} application
 * @param {number} incoming
 * @param {number} out
 */
export async function serve(application, incoming, out) {
  beginCall();
  const context = new Context();
  /** @type {Request | undefined} */
  let request;
  try {
    request = requestOf(incoming);
    const response = application.fetch(request, env, context);
    await send(response instanceof Response ? response : await response, request.method === "HEAD", out);
  } catch (error) {
    if (request) report(error);
    await send(new Response(request ? "Internal Server Error\n" : "Bad Request\n", { status: request ? 500 : 400 }), false, out);
  }
  while (context.background.length > 0) await context.background.pop();
  endTasks();
  calls.dropRequest(incoming);
}
