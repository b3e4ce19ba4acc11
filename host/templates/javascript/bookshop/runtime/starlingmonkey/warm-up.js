// Serves made-up requests during the build, so that a new instance has no lazy initialisation left to do.
//
// None of the user's handlers runs.

import { serve } from "./http.js";
import { calls } from "./wire.js";

const { memory, realloc } = $host.abi;
const [GET, POST] = [0, 2];

/**
 * Copies a value to memory that wire.js then frees, and returns its address.
 * @param {ArrayBufferView} view
 */
function place(view) {
  const address = realloc(0, 0, 8, view.byteLength);
  new Uint8Array(memory.buffer).set(new Uint8Array(view.buffer), address);
  return address;
}

/** @param {number[]} words */
const result = (...words) => place(Int32Array.from(words));
/** @param {string} value */
const text = (value) => [place(new TextEncoder().encode(value)), value.length];

/**
 * Returns stand-ins for the host's functions.
 * @param {number} method
 * @param {string} path
 * @returns {Partial<typeof calls>}
 */
function host(method, path) {
  let reads = 0;
  const succeed = () => result(0, 1);
  return {
    ...Object.fromEntries(Object.keys(calls).map((name) => [name, () => 1])),
    ...Object.fromEntries(["consume", "input", "fields", "body", "output", "write", "finish"].map((name) => [name, succeed])),
    method: () => result(method),
    scheme: () => result(1, 0),
    authority: () => result(1, ...text("localhost")),
    path: () => result(1, ...text(path)),
    entries: () => result(result(...text("content-type"), ...text("application/json")), 1),
    read: () => (reads++ === 0 ? result(0, ...text('{"a":1}')) : result(1, 1)),
    capacity: () => result(0, 0, 65536, 0),
  };
}

/**
 * Builds the router of a Hono application, and returns an empty application with routes of our own.
 * @param {any} application
 */
function likeHono(application) {
  if (!/^_?Hono\d*$/.test(application?.constructor?.name) || !application.router?.match || !application.routes?.length) return undefined;
  // The engine compiles a regular expression on its first use.
  for (const { method, path } of application.routes) application.router.match(method === "ALL" ? "GET" : method, path);
  const empty = new application.constructor();
  // `basePath` returns an instance of Hono's base class, whose constructor creates no router.
  empty.router ??= new (application.router.activeRouter ?? application.router).constructor();
  return empty
    .get("/", (/** @type {any} */ c) => c.text("text"))
    .use("/:name", (/** @type {unknown} */ _, /** @type {() => unknown} */ next) => next())
    .all("/:name", async (/** @type {any} */ c) => {
      c.header("vary", c.req.header("content-type"));
      return c.json([c.req.param("name"), c.req.query("b"), c.req.method === "POST" && (await c.req.json())], 201);
    });
}

/** @param {import("./http.js").Application | undefined} application */
export async function warmUp(application) {
  /** @type {import("./http.js").Application} */
  const stranger = likeHono(application) ?? { fetch: async (request) => Response.json([new URL(request.url).pathname, await request.text()]) };
  const real = { ...calls };
  for (const [method, path] of /** @type {const} */ ([[GET, "/"], [GET, "/a?b=c"], [POST, "/a"]])) {
    Object.assign(calls, host(method, path));
    await serve(stranger, 1, 1);
  }
  Object.assign(calls, real);
}
