// Passes each request to the user's `answer`, on QuickJS.

import { dispose } from "../../library/errors.js";
import { report } from "../errors.js";
import { writeAll } from "./globals.js";

const READ_BYTES = 65536n;

/** @param {any} module The exports of the user's main file. */
export function checkHandler(module) {
  if (typeof module.answer === "function") return;
  throw new TypeError(
    module.default?.fetch
      ? 'QuickJS has no Request or Response; remove "engine" from package.json, or export answer(method, path, body)'
      : "the main file has no handler; export answer(method, path, body)",
  );
}

/** @param {any} request */
function readText(request) {
  const body = request.consume();
  const stream = body.stream();
  /** @type {Uint8Array[]} */
  const chunks = [];
  try {
    for (;;) chunks.push(stream.blockingRead(READ_BYTES));
  } catch (error) {
    if (/** @type {any} */ (error).payload?.tag !== "closed") throw new TypeError("the request's body is incomplete");
  } finally {
    dispose(stream);
    dispose(body);
  }
  const bytes = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return new TextDecoder().decode(bytes);
}

/**
 * @param {() => any} load
 * @param {any} request
 */
function responseTo(load, request) {
  try {
    const { tag, val } = request.method();
    const result = load().answer(tag === "other" ? val : tag.toUpperCase(), request.pathWithQuery() ?? "/", readText(request));
    if (result instanceof Promise) throw new TypeError("answer cannot be async on QuickJS; use the engine starlingmonkey");
    if (!(Number.isInteger(result?.status) && result.status >= 200 && result.status <= 599)) {
      throw new TypeError("answer must return { status, text }, with a status from 200 to 599");
    }
    return result;
  } catch (error) {
    report(error);
    return { status: 500, text: "Internal Server Error\n" };
  } finally {
    dispose(request);
  }
}

/**
 * @param {() => any} load Returns the exports of the user's main file.
 * @param {any} request
 * @param {any} out
 */
export function serve(load, request, out) {
  const { Fields, OutgoingBody, OutgoingResponse, ResponseOutparam } = $host.imports["wasi:http/types@0.2.12"];
  const { status, text } = responseTo(load, request);
  const encoder = new TextEncoder();
  const response = new OutgoingResponse(Fields.fromList([["content-type", encoder.encode("text/plain; charset=utf-8")]]));
  response.setStatusCode(status);
  const body = response.body();
  ResponseOutparam.set(out, { tag: "ok", val: response });
  try {
    writeAll(body.write(), encoder.encode(text));
  } catch {
    // The client has left.
    return dispose(body);
  }
  OutgoingBody.finish(body, undefined);
}
