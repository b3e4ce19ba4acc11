// The synchronous calls to bookshop:platform/sql, in and outside a transaction.

import { attempt, dispose, PlatformError } from "../errors.js";
import { imported } from "../fakes.js";

/** @typedef {import("./values.js").Statement} Statement */
/** @typedef {import("./values.js").Outcome} Outcome */
/** @typedef {"immediate" | "deferred" | "read-only"} Mode When a transaction takes the write lock: at once, at its first write, or never. */

/**
 * @typedef {object} Target Where statements run.
 * @property {(statement: Statement) => Outcome} query
 * @property {(statements: Statement[]) => Outcome[]} batch
 * @property {(text: string) => bigint} script
 */

const MODES = ["immediate", "deferred", "read-only"];
const CAUSES_MAX = 5;

/**
 * @template T
 * @param {string} name
 * @param {(sql: any) => T} work
 */
export function call(name, work) {
  const sql = imported("bookshop:platform/sql@0.1.0");
  if (sql) return attempt(`database ${name}`, () => work(sql));
  const lines = `databases = { ${name} = "data" } to the service's section, and a section [database.data] with replicas = 1`;
  throw new PlatformError(`database ${name}: not configured; add ${lines}`, "not-configured");
}

/**
 * Returns the target on which each call is a transaction of its own.
 * @param {string} name
 * @returns {Target}
 */
export const autocommit = (name) => ({
  query: (statement) => call(name, (sql) => sql.query(name, statement)),
  batch: (statements) => call(name, (sql) => sql.batch(name, statements)),
  script: (text) => call(name, (sql) => sql.script(name, text)),
});

/** A transaction of the host. */
export class TransactionResource {
  #name;
  #resource;
  #onEnd;
  /** @type {unknown} What ended the transaction early. Later statements repeat it, so that an ORM's cleanup does not hide it. */
  #failure;

  /**
   * @param {string} name
   * @param {Mode} mode
   * @param {() => void} onEnd Runs once, at `commit` or `rollback`.
   */
  constructor(name, mode, onEnd) {
    if (!MODES.includes(mode)) throw new TypeError(`${String(mode)} is not a transaction mode; use ${MODES.join(", ")}`);
    this.#name = name;
    this.#onEnd = onEnd;
    this.#resource = call(name, (sql) => sql.Transaction.begin(name, mode));
  }

  get hasFailed() {
    return this.#failure !== undefined;
  }

  /**
   * @template T
   * @param {(resource: any) => T} work
   */
  #use(work) {
    if (this.#failure) throw this.#failure;
    if (!this.#resource) throw new TypeError("the transaction has ended");
    try {
      return call(this.#name, () => work(this.#resource));
    } catch (error) {
      if (error instanceof PlatformError && error.code !== "refused") this.#failure = error;
      throw error;
    }
  }

  /** @type {Target["query"]} */
  query = (statement) => this.#use((resource) => resource.query(statement));
  /** @type {Target["batch"]} */
  batch = (statements) => this.#use((resource) => resource.batch(statements));
  /** @type {Target["script"]} */
  script = (text) => this.#use((resource) => resource.script(text));

  commit() {
    try {
      this.#use((resource) => resource.commit());
    } finally {
      this.rollback();
    }
  }

  /** Does nothing if the transaction has ended. */
  rollback() {
    const resource = this.#resource;
    if (!resource) return;
    this.#resource = undefined;
    this.#onEnd();
    resource.rollback();
    dispose(resource);
  }
}

/**
 * Returns the `PlatformError` that is, or that caused, an error. Drizzle wraps errors in its own.
 * @param {unknown} error
 * @returns {PlatformError | undefined}
 */
export function platformCause(error) {
  for (let depth = 0; error instanceof Error && depth <= CAUSES_MAX; depth++, error = error.cause) {
    if (error instanceof PlatformError) return error;
  }
  return undefined;
}

/**
 * Returns whether a statement or transaction failed without effect, and may succeed if it runs again.
 * @param {unknown} error
 */
export function isRetryable(error) {
  const { code, detail } = platformCause(error) ?? {};
  return code === "busy" || code === "aborted" || (code === "unavailable" && detail?.maybeExecuted === false);
}
