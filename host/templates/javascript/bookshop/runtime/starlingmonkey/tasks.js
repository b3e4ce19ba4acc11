// What a call leaves running: timers, waits for the host's streams, and open handles.

import { report } from "../errors.js";
import { requireHost } from "../host.js";
import { calls } from "./wire.js";

const { setTimeout, setInterval, clearTimeout } = globalThis;
/** @type {Set<any>} */
const timers = new Set();
/** @type {Set<{ close(): void }>} Whatever holds handles of the host. It removes itself when it closes. */
export const holders = new Set();

/** @param {boolean} repeats */
const timer =
  (repeats) =>
  (/** @type {Function} */ callback, /** @type {number} */ delay, /** @type {unknown[]} */ ...parameters) => {
    requireHost("a timer");
    if (typeof callback !== "function") throw new TypeError("the callback of a timer must be a function");
    const id = (repeats ? setInterval : setTimeout)(() => {
      if (!repeats) timers.delete(id);
      // The engine would abort, and print positions in the bundle.
      try {
        const result = callback(...parameters);
        if (result instanceof Promise) result.catch(report);
      } catch (error) {
        report(error);
      }
    }, delay);
    timers.add(id);
    return id;
  };

/** @param {unknown} id */
export function clear(id) {
  if (timers.delete(id)) clearTimeout(/** @type {number} */ (id));
}

Object.assign(globalThis, { setTimeout: timer(false), setInterval: timer(true), clearTimeout: clear, clearInterval: clear });

AbortSignal.timeout = (delay) => {
  const controller = new AbortController();
  globalThis.setTimeout(() => controller.abort(new DOMException("the operation timed out", "TimeoutError")), delay);
  return controller.signal;
};

/** Ends what the call has started. In a pooled instance, it would continue during somebody else's call. */
export function endTasks() {
  if (timers.size > 0) timers.forEach(clear);
  if (holders.size > 0) holders.forEach((holder) => holder.close());
}

/**
 * Calls `resolve` when a pollable is ready, and returns an ID for `clear`.
 *
 * The engine's event loop accepts no pollables from JavaScript, but it polls and drops one for each timer.
 * The canonical ABI hands out the most recently freed handle first, so ours can take that one's place.
 * @param {() => number} subscribe Creates the pollable.
 * @param {(value?: undefined) => void} resolve Of a promise, because the pollable lives until this returns.
 */
export function whenReady(subscribe, resolve) {
  const handle = calls.timer(0n);
  calls.dropPollable(handle);
  const id = setTimeout(() => {
    timers.delete(id);
    resolve();
  }, 0);
  calls.dropPollable(handle);
  if (subscribe() !== handle) throw new Error("the host does not reuse handles as the canonical ABI specifies");
  timers.add(id);
  return id;
}
