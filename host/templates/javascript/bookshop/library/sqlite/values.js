// Converts between JavaScript values and the records of bookshop:platform/sql.

import { fromValue } from "../values.js";

/** @typedef {null | boolean | number | bigint | string | Date | ArrayBuffer | ArrayBufferView} Parameter */
/** @typedef {readonly Parameter[] | Readonly<Record<string, Parameter>>} Parameters By position or by name. */
/** @typedef {{ tag: string, val?: any }} Value */
/** @typedef {{ text: string, parameters: Value[], names: string[] }} Statement */
/** @typedef {{ columns: { name: string }[], rows: Value[][], affected: bigint, lastInsertId: bigint }} Outcome */

/**
 * @param {unknown} value
 * @param {string | number} place The parameter's name or number, for messages.
 * @returns {Value}
 */
function toValue(value, place) {
  if (value === null) return { tag: "null" };
  if (typeof value === "string") return { tag: "text", val: value };
  if (typeof value === "boolean") return { tag: "integer", val: BigInt(value) };
  if (typeof value === "number") {
    // SQLite would store it as NULL.
    if (Number.isNaN(value)) throw new RangeError(`SQL parameter ${place} is NaN; pass null for NULL`);
    return Number.isSafeInteger(value) ? { tag: "integer", val: BigInt(value) } : { tag: "real", val: value };
  }
  if (typeof value === "bigint") {
    if (BigInt.asIntN(64, value) !== value) throw new RangeError(`SQL parameter ${place} does not fit in a signed 64-bit integer; pass it as a string`);
    return { tag: "integer", val: value };
  }
  if (value instanceof Date) return { tag: "text", val: value.toISOString() };
  if (value instanceof ArrayBuffer) return { tag: "blob", val: new Uint8Array(value) };
  if (ArrayBuffer.isView(value)) return { tag: "blob", val: new Uint8Array(value.buffer, value.byteOffset, value.byteLength) };
  if (value === undefined) throw new TypeError(`SQL parameter ${place} is undefined; pass null for NULL`);
  throw new TypeError(`SQL parameter ${place} has the unsupported type ${typeof value}; pass JSON.stringify(value) to store JSON`);
}

/**
 * @param {unknown} value
 * @returns {value is Record<string, Parameter>}
 */
export function isNamed(value) {
  return typeof value === "object" && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}

/**
 * @param {string} text
 * @param {Parameters} parameters
 * @returns {Statement}
 */
export function toStatement(text, parameters) {
  if (typeof text !== "string") throw new TypeError(`an SQL statement must be a string, not ${typeof text}`);
  if (Array.isArray(parameters)) return { text, parameters: Array.from(parameters, (value, index) => toValue(value, index + 1)), names: [] };
  if (!isNamed(parameters)) throw new TypeError("SQL parameters must be in an array, or in an object by name");
  const entries = Object.entries(parameters);
  return { text, parameters: entries.map(([name, value]) => toValue(value, name)), names: entries.map(([name]) => name.replace(/^[:@$]/, "")) };
}

/** @param {Outcome} outcome */
export const columnNames = ({ columns }) => columns.map(({ name }) => name);

/**
 * Returns the rows as objects. Of several columns with one name, the last one counts.
 * @param {Outcome} outcome
 * @returns {any[]}
 */
export function toObjects(outcome, names = columnNames(outcome)) {
  return outcome.rows.map((row) => Object.fromEntries(names.map((name, index) => [name, fromValue(row[index])])));
}
