// Connects the user's main file to the component's exports, on QuickJS.

import "../process.js";
import "./globals.js";
import { exportedInterface } from "../exports.js";
import { beginCall, preload } from "../host.js";
import { checkHandler, serve } from "./http.js";

/**
 * @param {() => any} load Runs the top level of the user's code.
 * @param {boolean} isHttp
 * @returns {Host["service"]}
 */
export function start(load, isHttp) {
  /** @type {any} */
  let module;
  /** @type {{ error: unknown } | undefined} */
  let failure;
  function ready() {
    if (failure) throw failure.error;
    if (module) return module;
    try {
      const loaded = load();
      if (isHttp) checkHandler(loaded);
      return (module = loaded);
    } catch (error) {
      failure = { error };
      throw error;
    }
  }

  /** @param {(module: any) => unknown} work */
  function call(work) {
    beginCall();
    const result = work(ready());
    if (result instanceof Promise) throw new TypeError("an exported function cannot be async on QuickJS; use the engine starlingmonkey");
    return result;
  }

  return {
    prepare: async (isPreloaded) => (isPreloaded ? preload(ready) : undefined),
    exported(name) {
      if (name !== "incomingHandler") return exportedInterface(name, () => module, call);
      return {
        handle(/** @type {unknown} */ request, /** @type {unknown} */ out) {
          beginCall();
          return serve(ready, request, out);
        },
      };
    },
  };
}
