// The SQLite databases in the service's `databases` table, and their transactions.

import { settle } from "../errors.js";
import { autocommit, call } from "./calls.js";
import { begin, lockedError, whenAlone, whenFree, writerOf } from "./locks.js";
import { Statements } from "./statements.js";

/** @typedef {import("./calls.js").Mode} Mode */
/** @typedef {import("./calls.js").Target} Target */

// The host refuses these statements, but they are how Drizzle's D1 driver runs a transaction.
const BEGIN = /^\s*begin(?:\s+(?:(deferred)|immediate|exclusive))?(?:\s+transaction)?[\s;]*$/i;
const END = /^\s*(?:commit|end|(rollback))(?:\s+transaction)?[\s;]*$/i;
// One SELECT never needs the write lock.
const SELECT = /^\s*select\b[^;]*(?:;\s*)?$/i;

/** @type {Target} The results of `BEGIN`, `COMMIT` and `ROLLBACK`. */
const NOTHING = { query: () => ({ columns: [], rows: [], affected: 0n, lastInsertId: 0n }), batch: () => [], script: () => 0n };

export class SqliteTransaction extends Statements {
  #resource;
  #savepoints = 0;

  /**
   * @param {string} name
   * @param {import("./calls.js").TransactionResource} resource
   */
  constructor(name, resource) {
    super({ name, now: () => resource, later: async (_, work) => work(resource) });
    this.#resource = resource;
  }

  /**
   * Runs `work` under a savepoint. If `work` throws or rejects, only its own changes are undone.
   * @template T
   * @param {(transaction: SqliteTransaction) => T} work
   */
  transaction(work) {
    const savepoint = `bookshop_${++this.#savepoints}`;
    const release = () => void this.execute(`RELEASE ${savepoint}`);
    const undo = () => {
      try {
        this.execute(`ROLLBACK TO ${savepoint}`);
        release();
      } catch (error) {
        // If the whole transaction has ended, the error of `work` has the reason.
        if (!this.#resource.hasFailed) throw error;
      }
    };
    this.execute(`SAVEPOINT ${savepoint}`);
    return settle(() => work(this), release, undo);
  }

  /** Commits a transaction from `begin`. It ends even if this throws. */
  commit() {
    this.#resource.commit();
  }

  /** Rolls back a transaction from `begin`. Does nothing if it has ended. */
  rollback() {
    this.#resource.rollback();
  }
}

/**
 * @template T
 * @param {SqliteTransaction} transaction
 * @param {(transaction: SqliteTransaction) => T} work
 */
const complete = (transaction, work) =>
  settle(
    () => work(transaction),
    () => transaction.commit(),
    () => transaction.rollback(),
  );

/**
 * Returns a route that acts like one connection: after `BEGIN`, its statements run in that transaction.
 * @param {string} name
 * @returns {import("./statements.js").Route}
 */
function connection(name) {
  const direct = autocommit(name);
  const owner = {};

  /**
   * Returns nothing if the statement must wait for somebody else's transaction.
   * @param {string} text
   * @returns {Target | undefined}
   */
  function find(text) {
    const writer = writerOf(name);
    const own = writer?.owner === owner ? writer.transaction : undefined;
    const [start, end] = [BEGIN.exec(text), END.exec(text)];
    if (!start && !end) return own ?? (!writer || SELECT.test(text) ? direct : undefined);
    if (start) begin(name, start[1] ? "deferred" : "immediate", owner);
    // An ORM also sends ROLLBACK after a commit that failed.
    else if (end?.[1]) own?.rollback();
    else if (own) own.commit();
    else throw new TypeError("cannot commit: no transaction is open");
    return NOTHING;
  }

  /** @param {string} text */
  function now(text) {
    const target = find(text);
    if (!target) throw lockedError(name);
    return target;
  }

  return {
    name,
    now,
    async later(text, work) {
      if (BEGIN.test(text)) return whenAlone(name, () => work(now(text)));
      const target = find(text);
      return target ? work(target) : whenFree(name, () => work(direct));
    },
  };
}

export class SqliteDatabase extends Statements {
  #name;

  /** @param {string} name */
  constructor(name) {
    super(connection(name));
    this.#name = name;
  }

  /**
   * Begins a transaction that ends with its `commit` or `rollback`, or is rolled back when the call ends.
   * @param {Mode} [mode]
   */
  async begin(mode = "immediate") {
    const open = () => new SqliteTransaction(this.#name, begin(this.#name, mode));
    return mode === "read-only" ? open() : whenFree(this.#name, open);
  }

  /**
   * Runs `work` in a transaction. It commits when `work` returns or resolves, and rolls back otherwise.
   * @template T
   * @param {(transaction: SqliteTransaction) => T | Promise<T>} work
   * @param {Mode} [mode]
   * @returns {Promise<T>}
   */
  async transaction(work, mode) {
    return complete(await this.begin(mode), work);
  }

  /**
   * Like `transaction`, for code that uses only `query` and `execute`.
   * @template T
   * @param {(transaction: SqliteTransaction) => T} work
   * @param {Mode} [mode]
   */
  transactionSync(work, mode = "immediate") {
    return complete(new SqliteTransaction(this.#name, begin(this.#name, mode)), work);
  }

  /** Deletes one of a replicated service's own databases. */
  erase() {
    call(this.#name, (sql) => sql.erase(this.#name));
  }
}

/** Returns a database of the service's `databases` table, or of a replicated service's own state. This does not call the host. */
export function sqlite(name = "default") {
  return new SqliteDatabase(name);
}
