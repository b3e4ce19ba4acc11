// `fetch` over wasi:http.
//
// The engine's own version follows no redirects and never drops its handles, so a pooled instance
// would trap after some 500 requests.

import { requireHost } from "../host.js";
import { Download, HOP_BY_HOP, Upload } from "./bodies.js";
import { clear, holders, whenReady } from "./tasks.js";
import { calls, requestFor, takeHandle, takeHeaders, takeOutcome } from "./wire.js";

const REDIRECTS_MAX = 20;
const REDIRECTS = [301, 302, 303, 307, 308];
const WITHOUT_BODY = [204, 205, 304];
// The first cases of wasi:http's `error-code`, in order. The next one is a denied request.
const REASONS = [
  ...["DNS timed out", "DNS failed", "the server was not found", "the server is unavailable", "its address is prohibited"],
  ...["its address is unreachable", "the connection was refused", "the connection was closed", "connecting timed out", "reading timed out"],
  ...["writing timed out", "there are too many connections", "TLS failed", "its certificate is not valid", "it sent a TLS alert"],
];

export const EngineRequest = globalThis.Request;

// The engine's requests forget the option `redirect`.
globalThis.Request = new Proxy(EngineRequest, {
  construct: (target, parameters, newTarget) =>
    Object.defineProperty(Reflect.construct(target, parameters, newTarget), "redirect", {
      value: parameters[1]?.redirect ?? parameters[0]?.redirect ?? "follow",
    }),
});

/**
 * Returns the handle of an outcome, or throws its error.
 * @param {ReturnType<typeof takeOutcome>} outcome
 * @param {URL} url
 */
function handleOf(outcome, url) {
  if ("handle" in outcome) return outcome.handle;
  const denied = `add "http:${url.hostname}:${url.port || (url.protocol === "https:" ? 443 : 80)}" to the service's grants`;
  throw new TypeError(`fetch failed for ${url.origin}: ${[...REASONS, denied][outcome.code] ?? "the exchange broke off"}`);
}

/**
 * Sends one request, and waits for the response's headers.
 * @param {URL} url
 * @param {Request} request
 * @param {AbortSignal | null | undefined} signal
 */
async function exchange(url, request, signal) {
  signal?.throwIfAborted();
  if (!/^https?:$/.test(url.protocol)) throw new TypeError(`fetch supports only http and https, not ${url.protocol}`);
  const reader = request.body?.getReader();
  const outgoing = requestFor(request.method, url, [...request.headers].filter(([name]) => !HOP_BY_HOP.has(name)).flat());
  const upload = reader && new Upload(takeHandle(calls.requestBody(outgoing)), reader);
  /** @type {number | undefined} */
  let future;
  /** @type {Download | undefined} */
  let download;
  /** @type {unknown} */
  let waiting;
  /** @type {(reason: unknown) => void} */
  let reject = () => {};
  const holder = {
    close() {
      holders.delete(holder);
      signal?.removeEventListener("abort", abort);
      clear(waiting);
      if (future !== undefined) calls.dropFuture(future);
      future = undefined;
      upload?.close();
    },
  };
  /** @param {unknown} reason */
  const fail = (reason) => (download ? download.close(reason) : reject(reason));
  const abort = () => fail(signal?.reason);
  holders.add(holder);
  signal?.addEventListener("abort", abort);
  try {
    const pending = (future = handleOf(takeOutcome(calls.send(outgoing, 0, 0), 0), url));
    await new Promise((resolve, rejected) => {
      reject = rejected;
      waiting = whenReady(() => calls.answered(pending), resolve);
      void upload?.send(undefined, reader?.read(), fail);
    });
    const incoming = handleOf(takeOutcome(calls.answer(pending), 16), url);
    const [status, headers] = [calls.status(incoming), takeHeaders(calls.responseHeaders(incoming))];
    download = new Download(takeHandle(calls.consumeResponse(incoming)), holder.close);
    calls.dropResponse(incoming);
    const hasBody = request.method !== "HEAD" && !WITHOUT_BODY.includes(status);
    if (!hasBody) download.release();
    return new Response(hasBody ? download.readable : null, { status, headers });
  } catch (error) {
    holder.close();
    throw error;
  }
}

/** @type {(input: RequestInfo | URL, init?: RequestInit) => Promise<Response>} */
globalThis.fetch = async function fetch(input, init) {
  requireHost("fetch");
  const given = input instanceof EngineRequest ? input : undefined;
  const mode = init?.redirect ?? given?.redirect ?? "follow";
  let url = new URL(given?.url ?? String(input));
  let method = init?.method ?? given?.method ?? "GET";
  let body = init?.body ?? given?.body;
  const headers = new Headers(init?.headers ?? given?.headers);
  // Headers copied from another request describe another body.
  if (!(body instanceof ReadableStream)) headers.delete("content-length");
  for (let count = 0; ; count++) {
    const request = new EngineRequest(url.href, { method, headers, body });
    const response = await exchange(url, request, init?.signal ?? given?.signal);
    const location = mode !== "manual" && REDIRECTS.includes(response.status) ? response.headers.get("location") : null;
    if (location === null) return Object.defineProperties(response, { url: { value: url.href.split("#")[0] }, redirected: { value: count > 0 } });
    await response.body?.cancel();
    if (mode === "error") throw new TypeError(`${url.origin} answered with a redirect`);
    if (count === REDIRECTS_MAX) throw new TypeError(`${url.origin} redirected more than ${REDIRECTS_MAX} times`);
    if (response.status === 303 ? request.method !== "HEAD" : response.status < 303 && request.method === "POST") {
      [method, body] = ["GET", undefined];
      for (const name of ["encoding", "language", "length", "location", "type"]) headers.delete(`content-${name}`);
    }
    if (body instanceof ReadableStream) throw new TypeError(`${url.origin} redirected a request whose body cannot be sent again`);
    const next = new URL(location, url.href);
    if (next.origin !== url.origin) for (const name of ["authorization", "cookie"]) headers.delete(name);
    url = next;
  }
};
