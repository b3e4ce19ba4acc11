// The component's imports. In a component, this file takes the place of library/fakes.js.
//
// The bundle is a function of `$host`, which runtime/ambient.d.ts describes.

import { describe, locate } from "./errors.js";

let isBuilding = false;
/** @type {string | undefined} */
let firstNeed;
let calls = 0;

/** Marks the start of a call. */
export function beginCall() {
  calls++;
}

/** Returns a number that differs for each call of an instance. */
export function callNumber() {
  return calls;
}

/**
 * Stops top-level code from storing in the snapshot what only a running host can know.
 * @param {string} what
 */
export function requireHost(what) {
  if (!isBuilding) return;
  const error = new Error(`${what} is not available during the build`);
  const place = /[^\s@(]+:\d+/g;
  const caller = locate(error.stack ?? "").match(place)?.find((it) => !it.includes("bookshop/"));
  firstNeed ??= caller ? `${what} (${caller})` : what;
  throw error;
}

/**
 * Returns an imported interface, or nothing if the world lacks it.
 * @param {string} name Such as `wasi:config/store@0.2.0-rc.1`.
 * @returns {any}
 */
export function imported(name) {
  requireHost(name.replace(/@.*/, ""));
  return $host.imports[name];
}

/** Returns the names of the imported interfaces. */
export function importNames() {
  return Object.keys($host.imports);
}

/**
 * Runs the top level of the user's code during the build. tools/component.mjs reads the errors.
 * @param {() => unknown} load
 */
export async function preload(load) {
  let failure;
  isBuilding = true;
  try {
    await load();
  } catch (error) {
    failure = `[failed ${encodeURIComponent(describe(error))}]`;
  }
  isBuilding = false;
  // The need counts even if the user's code caught the error.
  if (firstNeed) failure = `[needs-host ${encodeURIComponent(firstNeed)}]`;
  if (failure) throw new Error(failure);
}
