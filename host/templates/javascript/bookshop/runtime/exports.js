// Passes calls from other services to the functions that the user's main file exports.

import { report } from "./errors.js";

/**
 * Logs an error, unless it is the `err` case of the function's result.
 * @param {unknown} error
 * @returns {never}
 */
function rethrow(error) {
  if (error instanceof Error && !("payload" in error)) report(error);
  throw error;
}

/**
 * Returns an interface. Its functions are the exports of the main file, or of an exported object named after it.
 * @param {string} name
 * @param {() => any} loaded Returns the main file's exports, if its top level has run.
 * @param {(work: (module: any) => unknown) => unknown} call Runs `work` as one call, with these exports.
 */
export function exportedInterface(name, loaded, call) {
  /** @type {(module: any, member: string) => any} */
  const find = (module, member) => {
    const scope = typeof module[name] === "object" ? module[name] : module;
    if (typeof scope[member] !== "function") throw new TypeError(`the main file must export ${member}, which wit/world.wit declares`);
    return /^[A-Z]/.test(member) ? scope[member] : scope[member].bind(scope);
  };
  /** @param {string} member */
  const wrap = (member) => (/** @type {unknown[]} */ ...parameters) => {
    try {
      const result = call((module) => find(module, member)(...parameters));
      return result instanceof Promise ? result.catch(rethrow) : result;
    } catch (error) {
      rethrow(error);
    }
  };
  /** @type {(target: object, member: string) => unknown} */
  const get = (_, member) => {
    // StarlingMonkey looks up each member during the build, so a missing one fails there.
    const found = loaded() && find(loaded(), member);
    const isResource = /^[A-Z]/.test(member);
    if (isResource && !found) throw new Error(`a service that exports the resource ${member} cannot use the host in top-level code`);
    return isResource ? found : wrap(member);
  };
  return new Proxy({}, { get });
}
