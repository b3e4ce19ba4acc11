// Metrics, which appear at `/metrics` as `bookshop_guest_NAME`, and spans.

import { dispose, settle } from "./errors.js";
import { imported } from "./fakes.js";

/** @typedef {Record<string, string | number | boolean>} Labels Each label must have only a few values. */

const telemetry = () => imported("bookshop:platform/telemetry@0.1.0");
/** @param {Labels} labels */
const pairs = (labels) => Object.entries(labels).map(([name, value]) => [name, String(value)]);

/**
 * Increments a counter.
 * @param {string} name
 * @param {Labels} [labels]
 */
export function count(name, by = 1, labels = {}) {
  if (by < 0) throw new RangeError(`the counter ${name} cannot decrease; use metrics.add for a gauge`);
  telemetry().count(name, BigInt(by), pairs(labels));
}

/**
 * Adds an integer to a gauge.
 * @param {string} name
 * @param {number} by
 * @param {Labels} [labels]
 */
export function add(name, by, labels = {}) {
  telemetry().add(name, BigInt(by), pairs(labels));
}

/**
 * Sets a gauge.
 * @param {string} name
 * @param {number} value
 * @param {Labels} [labels]
 */
export function set(name, value, labels = {}) {
  telemetry().set(name, Number(value), pairs(labels));
}

/**
 * Records a value in a histogram.
 * @param {string} name
 * @param {number} value
 * @param {Labels} [labels]
 */
export function observe(name, value, labels = {}) {
  telemetry().observe(name, Number(value), pairs(labels));
}

/**
 * Runs `work` in a span of the call's trace.
 * @template T
 * @param {string} name
 * @param {() => T} work
 */
export function span(name, work) {
  const open = telemetry().begin(name);
  const end = () => dispose(open);
  return settle(work, end, end);
}
