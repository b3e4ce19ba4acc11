// SQL on the databases in the service's `postgres` table.

import { attempt, dispose, PlatformError, settle } from "./errors.js";
import { imported } from "./fakes.js";
import { fromValue, toValue } from "./values.js";

/** @typedef {import("./values.js").Parameter} Parameter */

/**
 * @typedef {object} Statements
 * @property {Database["query"]} query
 * @property {Database["execute"]} execute
 */

/** @typedef {(statement: string, values: unknown[]) => { columns: string[], rows: any[][], affected: bigint }} Run */

/** @param {ReturnType<Run>} outcome */
const rowsOf = ({ columns, rows }) => rows.map((row) => /** @type {any} */ (Object.fromEntries(columns.map((name, index) => [name, fromValue(row[index])]))));

export class Database {
  #name;

  /** @param {string} name */
  constructor(name) {
    this.#name = name;
  }

  /**
   * @template T
   * @param {(postgres: any) => T} work
   */
  #attempt(work) {
    const postgres = imported("bookshop:platform/postgres@0.1.0");
    if (postgres) return attempt(`database ${this.#name}`, () => work(postgres));
    const lines = `postgres = { ${this.#name} = { env = "DATABASE_URL" } } and a grant for its server`;
    throw new PlatformError(`the service has no databases; add ${lines} to its section`, "not-configured");
  }

  /** @type {Run} */
  #run = (statement, values) => this.#attempt((postgres) => postgres.query(this.#name, statement, values));

  /**
   * Runs a statement with the placeholders `$1`, `$2` and so on, and returns its rows.
   * @template [Row=Record<string, any>]
   * @param {string} statement
   * @param {Parameter[]} [parameters]
   * @returns {Row[]}
   */
  query(statement, parameters = []) {
    return rowsOf(this.#run(statement, parameters.map(toValue)));
  }

  /**
   * Runs a statement, and returns the number of rows that it affected.
   * @param {string} statement
   * @param {Parameter[]} [parameters]
   */
  execute(statement, parameters = []) {
    return Number(this.#run(statement, parameters.map(toValue)).affected);
  }

  /**
   * Runs `work` in a transaction. It commits when `work` returns or resolves, and rolls back otherwise.
   * @template T
   * @param {(transaction: Statements) => T} work
   */
  transaction(work) {
    let open = this.#attempt((postgres) => postgres.Transaction.begin(this.#name));
    /** @type {Run} */
    const run = (statement, values) => {
      if (!open) throw new TypeError("the transaction has ended");
      return this.#attempt(() => open.query(statement, values));
    };
    // The host rolls back a transaction that is dropped before its commit.
    const end = () => {
      dispose(open);
      open = undefined;
    };
    /** @type {Statements} */
    const statements = {
      query: (statement, parameters = []) => rowsOf(run(statement, parameters.map(toValue))),
      execute: (statement, parameters = []) => Number(run(statement, parameters.map(toValue)).affected),
    };
    const commit = () => settle(() => this.#attempt(() => open.commit()), end, end);
    return settle(() => work(statements), commit, end);
  }
}

/** Returns a database of the service's `postgres` table. This does not connect. */
export function database(name = "default") {
  return new Database(name);
}
