// In-memory versions of the host's interfaces, for unit tests. A component has runtime/host.js instead.

import { createHash, randomUUID } from "node:crypto";
import * as sql from "./sqlite/fake.js";
import { fakes } from "./state.js";
import { fromValue, toValue } from "./values.js";

const PAGE_KEYS = 1000;

/**
 * Throws the `err` case of a result, as the generated bindings do.
 * @param {unknown} payload
 * @returns {never}
 */
function fail(payload) {
  throw Object.assign(new Error("the host reported an error"), { payload });
}

/** @type {(left: string, right: string) => number} The host orders keys by their UTF-8 bytes. */
const compare = (left, right) => Buffer.compare(Buffer.from(left), Buffer.from(right));

class Resource {
  [Symbol.dispose ?? Symbol.for("dispose")]() {}
}

class Bucket extends Resource {
  /** @param {string} name */
  constructor(name) {
    super();
    this.values = fakes.stores.get(name) ?? new Map();
    fakes.stores.set(name, this.values);
  }
  get = (/** @type {string} */ key) => this.values.get(key)?.slice();
  set = (/** @type {string} */ key, /** @type {Uint8Array} */ value) => this.values.set(key, new Uint8Array(value));
  delete = (/** @type {string} */ key) => this.values.delete(key);
  exists = (/** @type {string} */ key) => this.values.has(key);

  /** @param {string | undefined} cursor */
  listKeys(cursor) {
    const keys = [...this.values.keys()].filter((key) => cursor === undefined || compare(key, cursor) > 0).sort(compare);
    return { keys: keys.slice(0, PAGE_KEYS), cursor: keys.length > PAGE_KEYS ? keys[PAGE_KEYS - 1] : undefined };
  }
}

const atomics = {
  // Nothing runs between the library's `new` and `swap`, so a swap always succeeds.
  Cas: { new: (/** @type {Bucket} */ bucket, /** @type {string} */ key) => Object.assign(new Resource(), { bucket, key, current: () => bucket.get(key) }) },
  swap: (/** @type {{ bucket: Bucket, key: string }} */ { bucket, key }, /** @type {Uint8Array} */ value) => bucket.set(key, value),
  /** @type {(bucket: Bucket, key: string, by: bigint) => bigint} */
  increment(bucket, key, by) {
    const text = Buffer.from(bucket.get(key) ?? "0").toString();
    if (!/^-?\d+$/.test(text)) fail({ tag: "other", val: `the value of ${key} is not an integer` });
    const sum = BigInt(text) + by;
    bucket.set(key, Buffer.from(String(sum)));
    return sum;
  },
};

/** @type {(database: string, statement: string, values?: any[]) => object} */
function query(database, statement, values = []) {
  const handler = fakes.databases[database] ?? fail({ tag: "not-configured", val: `the test has no handler; set fakes.databases.${database}` });
  const result = handler(statement, values.map(fromValue)) ?? 0;
  const rows = typeof result === "number" ? [] : result;
  const columns = Object.keys(rows[0] ?? {});
  const affected = BigInt(typeof result === "number" ? result : rows.length);
  return { columns, rows: rows.map((row) => columns.map((name) => toValue(row[name]))), affected };
}

/** @param {string} database */
function begin(database) {
  let isOpen = true;
  query(database, "BEGIN");
  return {
    query: query.bind(undefined, database),
    commit() {
      isOpen = false;
      query(database, "COMMIT");
    },
    [Symbol.dispose ?? Symbol.for("dispose")]: () => isOpen && query(database, "ROLLBACK"),
  };
}

/** @type {(kind: string) => (name: string, value: number | bigint, labels: [string, string][]) => unknown} */
const record = (kind) => (name, value, labels) => fakes.metrics.push({ kind, name, value: Number(value), labels: Object.fromEntries(labels) });

/** @type {(password: string, salt: string) => string} Fast rather than safe. */
const hash = (password, salt) => `$fake$${salt}$${createHash("sha256").update(salt).update(password).digest("hex")}`;

/** @type {Record<string, object>} */
const INTERFACES = {
  "wasi:config/store@0.2.0-rc.1": { get: (/** @type {string} */ key) => (Object.hasOwn(fakes.config, key) ? fakes.config[key] : undefined) },
  "wasi:keyvalue/store@0.2.0-draft2": { open: (/** @type {string} */ name) => new Bucket(name) },
  "wasi:keyvalue/atomics@0.2.0-draft2": atomics,
  "wasi:keyvalue/batch@0.2.0-draft2": { getMany: (/** @type {Bucket} */ bucket, /** @type {string[]} */ keys) => keys.map((key) => [key, bucket.get(key)]) },
  "bookshop:platform/postgres@0.1.0": { query, Transaction: { begin } },
  "bookshop:platform/sql@0.1.0": sql,
  "bookshop:platform/telemetry@0.1.0": { count: record("count"), add: record("add"), set: record("set"), observe: record("observe"), begin: () => new Resource() },
  "bookshop:platform/passwords@0.1.0": {
    hash: (/** @type {string} */ password) => hash(password, randomUUID()),
    verify: (/** @type {string} */ password, /** @type {string} */ stored) =>
      stored.startsWith("$fake$") ? stored === hash(password, stored.split("$")[2]) : fail("the fake verifies only its own hashes"),
    needsRehash: (/** @type {string} */ stored) => !stored.startsWith("$fake$"),
  },
};

/**
 * @param {string} name
 * @returns {any}
 */
export function imported(name) {
  return INTERFACES[name] ?? fakes.services[name];
}

/** In a test, a call lasts until `fakes.reset()`. */
export function callNumber() {
  return fakes.resets;
}

export function importNames() {
  return Object.keys(fakes.services);
}
