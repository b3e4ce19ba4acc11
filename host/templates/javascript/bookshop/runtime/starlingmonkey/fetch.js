// Adds redirects and useful errors to the engine's `fetch`.

import { requireHost } from "../host.js";
import { noteFetch } from "./tasks.js";

const REDIRECTS_MAX = 20;
const REDIRECTS = [301, 302, 303, 307, 308];

const send = globalThis.fetch;
export const EngineRequest = globalThis.Request;

// The engine's requests forget the option `redirect`.
globalThis.Request = new Proxy(EngineRequest, {
  construct: (target, parameters, newTarget) =>
    Object.defineProperty(Reflect.construct(target, parameters, newTarget), "redirect", {
      value: parameters[1]?.redirect ?? parameters[0]?.redirect ?? "follow",
    }),
});

/** @type {(input: RequestInfo | URL, init?: RequestInit) => Promise<Response>} */
globalThis.fetch = async function fetch(input, init) {
  requireHost("fetch");
  noteFetch();
  const given = input instanceof EngineRequest ? input : undefined;
  const mode = init?.redirect ?? given?.redirect ?? "follow";
  const signal = init?.signal ?? given?.signal;
  let url = new URL(given?.url ?? String(input));
  let method = (init?.method ?? given?.method ?? "GET").toUpperCase();
  let body = init?.body ?? given?.body;
  const headers = new Headers(init?.headers ?? given?.headers);
  let pending = send(input, init);
  for (let count = 0; ; count++) {
    let response;
    try {
      response = await pending;
    } catch (cause) {
      if (signal?.aborted) throw cause;
      const grant = `http:${url.hostname}:${url.port || (url.protocol === "https:" ? 443 : 80)}`;
      throw new TypeError(`fetch failed for ${url.origin}; check that the server is up and that grants has "${grant}"`, { cause });
    }
    const location = mode !== "manual" && REDIRECTS.includes(response.status) ? response.headers.get("location") : null;
    if (location === null) return count === 0 ? response : Object.defineProperty(response, "redirected", { value: true });
    if (mode === "error") throw new TypeError(`${url.origin} answered with a redirect`);
    if (count === REDIRECTS_MAX) throw new TypeError(`${url.origin} redirected more than ${REDIRECTS_MAX} times`);
    // The host reuses a connection only after the whole response.
    await response.arrayBuffer();
    if (response.status === 303 ? method !== "HEAD" : response.status < 303 && method === "POST") {
      [method, body] = ["GET", undefined];
      for (const name of ["encoding", "language", "length", "location", "type"]) headers.delete(`content-${name}`);
    }
    if (body instanceof ReadableStream) throw new TypeError(`${url.origin} redirected a request whose body cannot be sent again`);
    const next = new URL(location, url.href);
    if (!/^https?:$/.test(next.protocol)) throw new TypeError(`${url.origin} redirected to a URL that is not HTTP`);
    if (next.origin !== url.origin) for (const name of ["authorization", "cookie"]) headers.delete(name);
    url = next;
    pending = send(url.href, { method, headers, body, signal });
  }
};
