// bookshop:platform/sql for unit tests, without the host's limits and refusals.
//
// Each database is a temporary file, so that every transaction can have a separate connection.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, counters, run, toRefusal } from "./native.js";

/** @typedef {import("./values.js").Statement} Statement */

/** @type {Map<string, string>} The directory of each database. */
const directories = new Map();

/** @param {string} name */
function open(name) {
  const directory = directories.get(name) ?? mkdtempSync(join(tmpdir(), "bookshop-sql-"));
  directories.set(name, directory);
  return connect(join(directory, "database"));
}

/** @param {string} name */
export function erase(name) {
  const directory = directories.get(name);
  if (directory) rmSync(directory, { recursive: true, force: true });
  directories.delete(name);
}

export function eraseAll() {
  for (const name of directories.keys()) erase(name);
}

process.on("exit", eraseAll);

/**
 * Throws SQLite's errors as the generated bindings do.
 * @template T
 * @param {() => T} work
 */
function translated(work) {
  try {
    return work();
  } catch (error) {
    const refusal = toRefusal(error);
    const payload = refusal.name === "SQLITE_BUSY" ? { tag: "busy", val: refusal.message } : { tag: "refused", val: refusal };
    throw Object.assign(new Error("the host reported an error"), { payload });
  }
}

export class Transaction {
  #connection;
  #isOpen = true;

  /** @param {any} connection */
  constructor(connection) {
    this.#connection = connection;
  }

  /** @type {(name: string, mode: string) => Transaction} */
  static begin(name, mode) {
    const connection = open(name);
    translated(() => connection.exec(mode === "read-only" ? "PRAGMA query_only = ON; BEGIN" : `BEGIN ${mode}`));
    return new Transaction(connection);
  }

  /**
   * @template T
   * @param {(connection: any) => T} work
   */
  #use(work) {
    const connection = this.#connection;
    if (this.#isOpen && (connection.inTransaction ?? connection.isTransaction)) return translated(() => work(connection));
    throw Object.assign(new Error("the host reported an error"), { payload: { tag: "aborted", val: "the transaction has ended" } });
  }

  /**
   * @template T
   * @param {(connection: any) => T} work
   */
  #atomically(work) {
    return this.#use((connection) => {
      connection.exec("SAVEPOINT bookshop_batch");
      try {
        const result = work(connection);
        connection.exec("RELEASE bookshop_batch");
        return result;
      } catch (error) {
        if (connection.inTransaction ?? connection.isTransaction) connection.exec("ROLLBACK TO bookshop_batch; RELEASE bookshop_batch");
        throw error;
      }
    });
  }

  query = (/** @type {Statement} */ statement) => this.#use((connection) => run(connection, statement));
  batch = (/** @type {Statement[]} */ statements) => this.#atomically((connection) => statements.map((it) => run(connection, it)));

  /** @param {string} text */
  script(text) {
    return this.#atomically((connection) => {
      const [before] = counters(connection);
      connection.exec(text);
      return counters(connection)[0] - before;
    });
  }

  commit() {
    this.#use((connection) => connection.exec("COMMIT"));
  }

  rollback() {
    if (this.#isOpen) this.#connection.close();
    this.#isOpen = false;
  }

  [Symbol.dispose ?? Symbol.for("dispose")]() {
    this.rollback();
  }
}

/**
 * @template T
 * @param {string} name
 * @param {(transaction: Transaction) => T} work
 */
function once(name, work) {
  const transaction = Transaction.begin(name, "deferred");
  try {
    const result = work(transaction);
    transaction.commit();
    return result;
  } finally {
    transaction.rollback();
  }
}

export const query = (/** @type {string} */ name, /** @type {Statement} */ statement) => once(name, (it) => it.query(statement));
export const batch = (/** @type {string} */ name, /** @type {Statement[]} */ statements) => once(name, (it) => it.batch(statements));
export const script = (/** @type {string} */ name, /** @type {string} */ text) => once(name, (it) => it.script(text));

/**
 * @param {string} name
 * @param {string} directory
 */
export function migrate(name, directory) {
  const files = readdirSync(directory).filter((file) => file.endsWith(".sql"));
  if (files.length === 0) throw new Error(`${directory} has no .sql files`);
  const connection = open(name);
  try {
    // With foreign keys, a migration that rebuilds a table would delete the rows that refer to it.
    connection.exec("PRAGMA foreign_keys = OFF");
    for (const file of files.sort((left, right) => Number.parseInt(left) - Number.parseInt(right))) {
      try {
        connection.exec(`BEGIN; ${readFileSync(join(directory, file), "utf8")}\n;`);
        if (connection.prepare("PRAGMA foreign_key_check").get()) throw new Error("it violates a foreign key");
        connection.exec("COMMIT");
      } catch (cause) {
        throw new Error(`the migration ${file} failed: ${/** @type {Error} */ (cause).message}`, { cause });
      }
    }
  } finally {
    connection.close();
  }
}
