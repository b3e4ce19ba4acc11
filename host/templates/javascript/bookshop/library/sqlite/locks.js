// Orders the transactions of one call's concurrent tasks.
//
// A call to the host blocks the whole instance. If a task waited there for a write lock that another
// task holds, the holder could never finish. So tasks wait here instead.

import { PlatformError } from "../errors.js";
import { callNumber } from "../fakes.js";
import { TransactionResource } from "./calls.js";

// Below the default of `limits.time`, so that a deadlock ends with our message.
const WAIT_MS_MAX = 3000;

/**
 * @typedef {object} Writer An open transaction that may write.
 * @property {TransactionResource} transaction
 * @property {object} [owner] The database object that began it with `BEGIN`.
 * @property {Promise<void>} [ended] Exists while somebody waits.
 * @property {() => void} [wake]
 */

class Locks {
  call = callNumber();
  /** @type {Set<TransactionResource>} */
  open = new Set();
  /** @type {Map<string, Writer>} By database. */
  writers = new Map();
  /** @type {Promise<void> | undefined} */
  idle;
}

/** @type {Locks | undefined} */
let current;

/** A pooled instance outlives its call, but the host has rolled back what that call left open. */
function locks() {
  if (current?.call === callNumber()) return current;
  // Tasks that were waiting belong to the old call, and must not continue in this one.
  current?.writers.clear();
  current?.open.forEach((transaction) => transaction.rollback());
  return (current = new Locks());
}

/** @param {string} name */
export const writerOf = (name) => locks().writers.get(name);

/** @param {string} name */
export function lockedError(name) {
  const advice = "inside a transaction, use the transaction's object, and do not wait for slow work";
  return new PlatformError(`database ${name}: another transaction of this call is still open; ${advice}`, "busy");
}

/**
 * @param {string} name
 * @param {import("./calls.js").Mode} mode
 * @param {object} [owner]
 */
export function begin(name, mode, owner) {
  const { open, writers } = locks();
  const writes = mode !== "read-only";
  if (writes && writers.has(name)) throw lockedError(name);
  const transaction = new TransactionResource(name, mode, () => {
    open.delete(transaction);
    if (!writes) return;
    writers.get(name)?.wake?.();
    writers.delete(name);
  });
  open.add(transaction);
  if (writes) writers.set(name, { transaction, owner });
  return transaction;
}

/**
 * @param {string} name
 * @param {Writer} writer
 */
function endOf(name, writer) {
  return (writer.ended ??= new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      writer.ended = undefined;
      reject(lockedError(name));
    }, WAIT_MS_MAX);
    writer.wake = () => {
      clearTimeout(timer);
      resolve();
    };
  }));
}

/**
 * Runs `work` as soon as no transaction of this call may write to the database.
 * @template T
 * @param {string} name
 * @param {() => T} work
 */
export async function whenFree(name, work) {
  for (let writer; (writer = writerOf(name)); ) await endOf(name, writer);
  return work();
}

/**
 * Like `whenFree`, but also lets every other task run until it waits for something.
 *
 * After `BEGIN`, nothing tells which task a statement comes from. Statements complete without
 * yielding to the event loop, so a transaction that starts now runs alone until it awaits other I/O.
 * @template T
 * @param {string} name
 * @param {() => T} work
 */
export async function whenAlone(name, work) {
  do {
    await whenFree(name, () => {});
    const state = locks();
    await (state.idle ??= new Promise((resolve) => setTimeout(() => resolve((state.idle = undefined)), 0)));
  } while (writerOf(name));
  return work();
}
