// Runs statements for fake.js, on better-sqlite3 or on Node's own SQLite.

import { createRequire } from "node:module";
import { resolve } from "node:path";

/** @typedef {import("./values.js").Statement} Statement */

// better-sqlite3 reports only the name of a result code, and Node only its number.
const PRIMARY = "OK ERROR INTERNAL PERM ABORT BUSY LOCKED NOMEM READONLY INTERRUPT IOERR CORRUPT NOTFOUND FULL CANTOPEN PROTOCOL EMPTY SCHEMA TOOBIG CONSTRAINT MISMATCH MISUSE NOLFS AUTH FORMAT RANGE";
const CONSTRAINTS = "CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE";
const CODES = [
  ...CONSTRAINTS.split(" ").map((name, index) => ({ name: `SQLITE_CONSTRAINT_${name}`, code: 19 + 256 * (index + 1) })),
  ...PRIMARY.split(" ").map((name, code) => ({ name: `SQLITE_${name}`, code })),
];
// A string, a quoted name, a comment or a word; otherwise a placeholder.
const TOKEN = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|\/\*[^]*?\*\/|\w[\w$]*|(\?\d*|[:@$][\w$\u0080-\uffff]+)/g;
/** @type {Record<string, string>} */
const TAGS = { bigint: "integer", number: "real", string: "text", object: "blob" };

/** @type {((file: string) => any) | undefined} */
let open;

function findSqlite() {
  const require = createRequire(resolve("package.json"));
  /** @param {string} name */
  const load = (name) => {
    try {
      return require(name);
    } catch (error) {
      if (!["MODULE_NOT_FOUND", "ERR_UNKNOWN_BUILTIN_MODULE"].includes(/** @type {any} */ (error).code)) throw error;
    }
  };
  const Database = load("better-sqlite3");
  if (Database) return (/** @type {string} */ file) => new Database(file, { timeout: 0 });
  const builtIn = load("node:sqlite");
  if (builtIn?.StatementSync.prototype.setReturnArrays) return (/** @type {string} */ file) => new builtIn.DatabaseSync(file);
  throw new Error("a test of SQL needs SQLite; use Node 22.16 or later, or run `npm install --save-dev better-sqlite3@12`");
}

/** @param {string} file */
export function connect(file) {
  const connection = (open ??= findSqlite())(file);
  connection.exec("PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; PRAGMA foreign_keys = ON");
  return connection;
}

/**
 * Returns the `refusal` record for an error of either driver.
 * @param {any} error
 */
export function toRefusal({ code, errcode, message }) {
  const exact = CODES.find((it) => it.code === errcode || it.name === code);
  const primary = CODES.find((it) => it.code === errcode % 256 || String(code).startsWith(`${it.name}_`));
  return { ...(exact ?? primary ?? { name: "SQLITE_ERROR", code: 1 }), message };
}

/**
 * Replaces every placeholder with `?`, because the drivers bind the other kinds differently from the host.
 * @param {Statement} statement
 */
function positional({ text, parameters, names }) {
  /** @type {Map<string, number>} */
  const numbers = new Map();
  /** @type {unknown[]} */
  const values = [];
  let count = 0;
  /** @type {(message: string) => never} */
  const fail = (message) => {
    throw Object.assign(new Error(message), { code: "SQLITE_RANGE" });
  };
  const sql = text.replace(TOKEN, (token, placeholder) => {
    if (!placeholder) return token;
    const number = token[0] === "?" ? Number(token.slice(1) || count + 1) : (numbers.get(token) ?? count + 1);
    numbers.set(token, number);
    count = Math.max(count, number);
    const value = parameters[names.length > 0 ? names.indexOf(token.slice(1)) : number - 1] ?? fail(`the placeholder ${token} has no value`);
    values.push(value.val ?? null);
    return "?";
  });
  if (names.length === 0 && count !== parameters.length) fail(`the statement has ${count} placeholders, but ${parameters.length} parameters`);
  return { sql, values };
}

/**
 * @param {any} connection
 * @param {string} sql
 */
function prepare(connection, sql) {
  const statement = connection.prepare(sql);
  if (statement.setReturnArrays) {
    statement.setReadBigInts(true);
    statement.setReturnArrays(true);
    return { statement, columns: statement.columns() };
  }
  statement.safeIntegers(true);
  return { statement, columns: statement.reader ? statement.raw(true).columns() : [] };
}

/**
 * @param {any} connection
 * @returns {bigint[]}
 */
export const counters = (connection) => prepare(connection, "SELECT total_changes(), changes(), last_insert_rowid()").statement.all()[0];

/**
 * @param {any} connection
 * @param {Statement} query
 * @returns {import("./values.js").Outcome}
 */
export function run(connection, query) {
  const { sql, values } = positional(query);
  const { statement, columns } = prepare(connection, sql);
  const [before] = counters(connection);
  const result = statement[columns.length > 0 ? "all" : "run"](...values);
  const [total, changes, lastInsertId] = counters(connection);
  /** @param {any} val */
  const toValue = (val) => (val === null ? { tag: "null" } : { tag: TAGS[typeof val], val: typeof val === "object" ? new Uint8Array(val) : val });
  const rows = columns.length > 0 ? result.map((/** @type {unknown[]} */ row) => row.map(toValue)) : [];
  return { columns, rows, affected: total === before ? 0n : changes, lastInsertId };
}
