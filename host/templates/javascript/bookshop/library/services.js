// Calls to other services.

import { attempt, PlatformError } from "./errors.js";
import { imported, importNames } from "./fakes.js";

/** @param {string} name */
function find(name) {
  const found = importNames().filter((it) => [it, it.replace(/@.*/, ""), it.replace(/.*\/|@.*/g, "")].includes(name));
  if (found.length === 1) return imported(found[0]);
  const missing = `the service does not import ${name}; add it to wit/world.wit, or in a test to fakes.services`;
  throw new PlatformError(found.length === 0 ? missing : `${name} is ambiguous; use ${found.join(" or ")}`, "not-configured");
}

/**
 * Returns the functions of an interface that wit/world.wit imports.
 * @template {object} [T=Record<string, (...parameters: any[]) => any>]
 * @param {string} name Such as `greeter` or `shop:greeter/greeter`.
 * @returns {T}
 */
export function service(name) {
  /** @param {string} member */
  const caller = (member) => (/** @type {unknown[]} */ ...parameters) => {
    const functions = find(name);
    if (typeof functions[member] !== "function") throw new TypeError(`${name} has no function ${member}`);
    return attempt(`${name}.${member}`, () => functions[member](...parameters));
  };
  // With a `then`, `await` would mistake the proxy for a promise.
  return new Proxy(/** @type {T} */ ({}), { get: (_, member) => (typeof member === "string" && member !== "then" ? caller(member) : undefined) });
}
