// Connects the user's main file to the component's exports, on StarlingMonkey.

import "../process.js";
import "./web.js";
import { exportedInterface } from "../exports.js";
import { beginCall, preload } from "../host.js";
import { applicationOf, serve } from "./http.js";
import { endTasks } from "./tasks.js";
import { warmUp } from "./warm-up.js";

/**
 * @param {() => Promise<any>} load Runs the top level of the user's code.
 * @param {boolean} isHttp
 * @returns {Host["service"]}
 */
export function start(load, isHttp) {
  /** @type {Promise<void> | undefined} */
  let loading;
  /** @type {any} */
  let module;
  /** @type {import("./http.js").Application | undefined} */
  let application;
  const ready = () =>
    (loading ??= load().then((loaded) => {
      if (isHttp) application = applicationOf(loaded);
      module = loaded;
    }));
  /** @type {import("./http.js").Application} */
  const starting = { fetch: (...parameters) => ready().then(() => application?.fetch(...parameters)) };

  /** @param {(module: any) => unknown} work */
  async function call(work) {
    beginCall();
    try {
      await ready();
      return await work(module);
    } finally {
      endTasks();
    }
  }

  return {
    async prepare(isPreloaded) {
      if (isPreloaded) await preload(ready);
      if (isHttp) await warmUp(application);
    },
    exported(name) {
      if (name !== "incomingHandler") return exportedInterface(name, () => module, call);
      return { handle: (/** @type {number} */ request, /** @type {number} */ out) => serve(application ?? starting, request, out) };
    },
  };
}
