// Timers, and waiting for the host's streams without stopping timers and `fetch`.

import { report } from "../errors.js";
import { requireHost } from "../host.js";

// The engine's event loop cannot wait for the adapter's streams, so the two take turns.
const IDLE_WAIT_MS = 250;
const BUSY_WAIT_MS = 1;
const PAUSE_MS_MAX = 25;

const { setTimeout, setInterval, clearTimeout } = globalThis;
/** @type {Set<any>} */
const timers = new Set();
let hasFetched = false;
let waiters = 0;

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
function clear(id) {
  if (timers.delete(id)) clearTimeout(/** @type {number} */ (id));
}

Object.assign(globalThis, { setTimeout: timer(false), setInterval: timer(true), clearTimeout: clear, clearInterval: clear });

/** Notes that the engine may have network tasks until the call ends. */
export function noteFetch() {
  hasFetched = true;
}

/** Cancels the call's timers. In a pooled instance, they would run during somebody else's call. */
export function endTasks() {
  if (timers.size > 0) timers.forEach(clear);
  hasFetched = false;
}

/**
 * Waits until `isReady` returns true.
 * @param {(waitMs: number) => boolean} isReady Blocks for at most the given time.
 */
export async function until(isReady) {
  waiters++;
  try {
    for (let pause = 0; ; ) {
      await new Promise((resolve) => setTimeout(resolve, pause));
      const isIdle = timers.size === 0 && !hasFetched && waiters === 1;
      if (isReady(isIdle ? IDLE_WAIT_MS : BUSY_WAIT_MS)) return;
      pause = isIdle ? 0 : Math.min(pause + 1, PAUSE_MS_MAX);
    }
  } finally {
    waiters--;
  }
}
