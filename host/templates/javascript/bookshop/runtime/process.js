// The parts of Node's `process` that portable packages use.

import { imported, requireHost } from "./host.js";

/** @type {Record<string, string> | undefined} */
let variables;

function load() {
  requireHost("process.env");
  return (variables ??= Object.fromEntries(imported("wasi:cli/environment@0.2.12").getEnvironment()));
}

// A proxy, so that a reference taken during the build still sees the variables of the running host.
export const env = new Proxy(/** @type {Record<string, string>} */ ({}), {
  get: (_, name) => Reflect.get(load(), name),
  set: (_, name, value) => Reflect.set(load(), name, String(value)),
  has: (_, name) => Reflect.has(load(), name),
  deleteProperty: (_, name) => Reflect.deleteProperty(load(), name),
  ownKeys: () => Reflect.ownKeys(load()),
  getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(load(), name),
});

/** @type {(callback: Function, ...parameters: unknown[]) => void} */
const nextTick = (callback, ...parameters) => void Promise.resolve().then(() => callback(...parameters));

Object.assign(globalThis, { process: { env, argv: [], versions: {}, nextTick } });
