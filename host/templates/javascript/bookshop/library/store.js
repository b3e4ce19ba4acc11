// The key-value stores in the service's `stores` table. Each method is one atomic operation, except listings.

import { attempt, dispose, PlatformError } from "./errors.js";
import { imported } from "./fakes.js";

const UPDATE_ATTEMPTS_MAX = 100;
// A batch of large values must fit in the instance's memory and in one reply of the store.
const BATCH_KEYS = 16;

/** @param {string} name */
const keyvalue = (name) => imported(`wasi:keyvalue/${name}@0.2.0-draft2`);
/** @param {string | Uint8Array} value */
function encode(value) {
  if (typeof value === "string") return new TextEncoder().encode(value);
  if (value instanceof Uint8Array) return value;
  throw new TypeError("a stored value must be a string or a Uint8Array; use setJson for others");
}
/** @param {Uint8Array | undefined} bytes */
const decode = (bytes) => bytes && new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
/** @param {string | undefined} text */
const parse = (text) => (text === undefined ? undefined : JSON.parse(text));

export class Store {
  #name;

  /** @param {string} name */
  constructor(name) {
    this.#name = name;
  }

  /**
   * @template T
   * @param {(bucket: any) => T} work
   */
  #open(work) {
    const advice = `not configured; add stores = { ${this.#name} = "data" } to the service's section, and a section [store.data] with replicas = 1`;
    const store = keyvalue("store");
    if (!store) throw new PlatformError(`store ${this.#name}: ${advice}`, "no-such-store");
    const use = () => {
      const bucket = store.open(this.#name);
      try {
        return work(bucket);
      } finally {
        dispose(bucket);
      }
    };
    return attempt(`store ${this.#name}`, use, { "no-such-store": advice, "access-denied": advice });
  }

  /**
   * @param {string} key
   * @returns {Uint8Array<ArrayBuffer> | undefined}
   */
  getBytes(key) {
    return this.#open((bucket) => bucket.get(key)) ?? undefined;
  }

  /** @param {string} key */
  get(key) {
    return decode(this.getBytes(key));
  }

  /**
   * @template [T=any]
   * @param {string} key
   * @returns {T | undefined}
   */
  getJson(key) {
    return parse(this.get(key));
  }

  /**
   * @param {string} key
   * @param {string | Uint8Array} value
   */
  set(key, value) {
    this.#open((bucket) => bucket.set(key, encode(value)));
  }

  /**
   * @param {string} key
   * @param {{} | null} value
   */
  setJson(key, value) {
    this.set(key, JSON.stringify(value));
  }

  /** @param {string} key */
  delete(key) {
    this.#open((bucket) => bucket.delete(key));
  }

  /**
   * @param {string} key
   * @returns {boolean}
   */
  exists(key) {
    return this.#open((bucket) => bucket.exists(key));
  }

  /**
   * Adds an integer to a counter that starts at zero, and returns the sum.
   * @param {string} key
   */
  increment(key, by = 1) {
    return Number(this.#open((bucket) => keyvalue("atomics").increment(bucket, key, BigInt(by))));
  }

  /**
   * Sets the key only if it has the expected value, and returns whether it did.
   * @param {string} key
   * @param {string | Uint8Array | undefined} expected `undefined` expects the key to be absent.
   * @param {string | Uint8Array} value
   */
  compareAndSwap(key, expected, value) {
    const [wanted, bytes] = [expected === undefined ? undefined : encode(expected), encode(value)];
    return this.#open((bucket) => {
      const atomics = keyvalue("atomics");
      const cas = atomics.Cas.new(bucket, key);
      /** @type {Uint8Array | undefined} */
      const current = cas.current();
      if (current?.length !== wanted?.length || (current && wanted && !equal(current, wanted))) {
        dispose(cas);
        return false;
      }
      try {
        atomics.swap(cas, bytes);
        return true;
      } catch (error) {
        const { payload } = /** @type {any} */ (error);
        if (payload?.tag !== "cas-failed") throw payload ? { payload: payload.val } : error;
        dispose(payload.val);
        return false;
      }
    });
  }

  /**
   * Replaces a JSON value with `change(value)`, and returns the result. `change` runs again if another
   * call wrote the key meanwhile. If it returns `undefined`, the key stays as it is.
   * @template [T=any]
   * @param {string} key
   * @param {(value: T | undefined) => T | undefined} change
   * @returns {T | undefined}
   */
  updateJson(key, change) {
    for (let attempts = 0; attempts < UPDATE_ATTEMPTS_MAX; attempts++) {
      const before = this.getBytes(key);
      const after = change(parse(decode(before)));
      if (after instanceof Promise) throw new TypeError("the function passed to updateJson cannot be async");
      if (after === undefined || this.compareAndSwap(key, before, JSON.stringify(after))) return after;
    }
    throw new PlatformError(`store ${this.#name}: ${key} changed during each of ${UPDATE_ATTEMPTS_MAX} attempts to update it`, "contended");
  }

  /** Returns the keys that start with `prefix`, in order. */
  keys(prefix = "") {
    return this.#open((bucket) => {
      // A cursor is a key, and a listing resumes after it.
      const found = prefix && bucket.exists(prefix) ? [prefix] : [];
      let cursor = prefix || undefined;
      do {
        const page = bucket.listKeys(cursor);
        for (const key of page.keys) {
          if (!key.startsWith(prefix)) return found;
          found.push(key);
        }
        cursor = page.cursor;
      } while (cursor);
      return found;
    });
  }

  /** Returns the keys that start with `prefix`, in order, with their values. */
  entries(prefix = "") {
    const keys = this.keys(prefix);
    return this.#open((bucket) => {
      /** @type {[string, string][]} */
      const found = [];
      for (let start = 0; start < keys.length; start += BATCH_KEYS) {
        for (const [key, bytes] of keyvalue("batch").getMany(bucket, keys.slice(start, start + BATCH_KEYS))) {
          if (bytes) found.push([key, decode(bytes) ?? ""]);
        }
      }
      return found;
    });
  }

  /**
   * Like `entries`, for JSON values.
   * @template [T=any]
   * @returns {[string, T][]}
   */
  jsonEntries(prefix = "") {
    return this.entries(prefix).map(([key, text]) => [key, parse(text)]);
  }
}

/**
 * @param {Uint8Array} left
 * @param {Uint8Array} right Of the same length.
 */
function equal(left, right) {
  for (let index = 0; index < left.length; index++) if (left[index] !== right[index]) return false;
  return true;
}

/** Returns a store of the service's `stores` table. This does not contact the host. */
export function store(name = "default") {
  return new Store(name);
}
