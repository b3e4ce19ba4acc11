// The methods that a database and a transaction share: those of Cloudflare's D1, and synchronous ones.

import { fromValue } from "../values.js";
import { columnNames, isNamed, toObjects, toStatement } from "./values.js";

/** @typedef {import("./values.js").Parameter} Parameter */
/** @typedef {import("./values.js").Parameters} Parameters */
/** @typedef {import("./values.js").Outcome} Outcome */
/** @typedef {import("./values.js").Statement} Statement */
/** @typedef {import("./calls.js").Target} Target */

/**
 * @typedef {object} Route Finds the target for a statement. `text` is empty for a batch.
 * @property {string} name The database.
 * @property {(text: string) => Target} now
 * @property {<T>(text: string, work: (target: Target) => T) => Promise<T>} later May wait for a transaction.
 */

/**
 * @typedef {object} Meta
 * @property {number} changes The number of rows inserted, updated or deleted.
 * @property {number} last_row_id The rowid of the last inserted row, or 0. It is a BigInt if a number would round it.
 * @property {number} duration In milliseconds.
 */

/**
 * @template [Row=Record<string, unknown>]
 * @typedef {{ success: true, results: Row[], meta: Meta }} Result
 */

/** @type {WeakMap<object, { name: string, statement: Statement }>} The contents of each prepared statement, for `batch`. */
const prepared = new WeakMap();

/**
 * @param {Outcome} outcome
 * @param {number} start
 * @returns {Result<any>}
 */
function toResult(outcome, start, names = columnNames(outcome)) {
  const meta = { changes: Number(outcome.affected), last_row_id: fromValue({ tag: "integer", val: outcome.lastInsertId }), duration: Date.now() - start };
  return { success: true, results: toObjects(outcome, names), meta };
}

/** A statement with its parameters. It is immutable, and it can run many times. */
export class PreparedStatement {
  #route;
  #statement;

  /**
   * @param {Route} route
   * @param {Statement} statement
   */
  constructor(route, statement) {
    this.#route = route;
    this.#statement = statement;
    prepared.set(this, { name: route.name, statement });
  }

  /**
   * Returns a copy with values for `?` and `?1`, or with one object of values for `:name`.
   * @param {Parameter[] | [Record<string, Parameter>]} values
   */
  bind(...values) {
    const parameters = values.length === 1 && isNamed(values[0]) ? values[0] : /** @type {Parameter[]} */ (values);
    return new PreparedStatement(this.#route, toStatement(this.#statement.text, parameters));
  }

  #outcome() {
    return this.#route.later(this.#statement.text, (target) => target.query(this.#statement));
  }

  /**
   * @template [Row=Record<string, unknown>]
   * @returns {Promise<Result<Row>>}
   */
  async all() {
    const start = Date.now();
    return toResult(await this.#outcome(), start);
  }

  /**
   * The same as `all`.
   * @template [Row=Record<string, unknown>]
   * @returns {Promise<Result<Row>>}
   */
  run() {
    return this.all();
  }

  /**
   * Returns the first row or one of its columns, or `null` if there are no rows.
   * @template [T=Record<string, unknown>]
   * @param {string} [column]
   * @returns {Promise<T | null>}
   */
  async first(column) {
    const outcome = await this.#outcome();
    const names = columnNames(outcome);
    if (column !== undefined && !names.includes(column)) throw new RangeError(`the result has no column ${column}; it has ${names.join(", ") || "none"}`);
    const [row] = toObjects({ ...outcome, rows: outcome.rows.slice(0, 1) });
    if (!row) return null;
    return column === undefined ? row : row[column];
  }

  /**
   * Returns the rows as arrays. With `columnNames`, the first array holds the names.
   * @template [Row=unknown[]]
   * @param {{ columnNames?: boolean }} [options]
   * @returns {Promise<Row[]>}
   */
  async raw(options) {
    const outcome = await this.#outcome();
    const rows = outcome.rows.map((row) => row.map(fromValue));
    return /** @type {Row[]} */ (options?.columnNames ? [columnNames(outcome), ...rows] : rows);
  }
}

export class Statements {
  #route;

  /** @param {Route} route */
  constructor(route) {
    this.#route = route;
  }

  /**
   * This does not call the host, so top-level code can prepare statements.
   * @param {string} text
   */
  prepare(text) {
    return new PreparedStatement(this.#route, toStatement(text, []));
  }

  /**
   * Runs statements in order. If one fails, none has an effect.
   * @template [Row=Record<string, unknown>]
   * @param {readonly PreparedStatement[]} statements
   * @returns {Promise<Result<Row>[]>}
   */
  async batch(statements) {
    const start = Date.now();
    const list = statements.map((it, index) => {
      const found = prepared.get(it);
      if (found?.name !== this.#route.name) throw new TypeError(`statement ${index + 1} of the batch does not come from prepare of the database ${this.#route.name}`);
      return found.statement;
    });
    // Drizzle reads the rows of a batch by position, so the repeated column names of a join need distinct keys.
    /** @type {(name: string, index: number, names: string[]) => string} */
    const distinct = (name, index, names) => (names.includes(name, index + 1) ? `${name}:${index}` : name);
    const outcomes = await this.#route.later("", (target) => target.batch(list));
    return outcomes.map((outcome) => toResult(outcome, start, columnNames(outcome).map(distinct)));
  }

  /**
   * Like `batch`, for statements without parameters that are separated by semicolons.
   * @param {string} text
   */
  async exec(text) {
    const start = Date.now();
    const script = toStatement(text, []).text;
    const changes = Number(await this.#route.later(script, (target) => target.script(script)));
    return { changes, duration: Date.now() - start };
  }

  /**
   * Runs a statement synchronously, and returns its rows.
   * @template [Row=Record<string, any>]
   * @param {string} text
   * @param {Parameters} [parameters]
   * @returns {Row[]}
   */
  query(text, parameters = []) {
    return toObjects(this.#route.now(text).query(toStatement(text, parameters)));
  }

  /**
   * Runs a statement synchronously, and returns the number of rows that it changed.
   * @param {string} text
   * @param {Parameters} [parameters]
   */
  execute(text, parameters = []) {
    return Number(this.#route.now(text).query(toStatement(text, parameters)).affected);
  }
}
