// Converts between JavaScript values and the values of bookshop:platform/postgres.

/** @typedef {null | undefined | boolean | number | bigint | string | Date | Uint8Array} Parameter */

/** @param {Parameter} parameter */
export function toValue(parameter) {
  if (parameter === null || parameter === undefined) return { tag: "null" };
  if (typeof parameter === "boolean") return { tag: "boolean", val: parameter };
  if (typeof parameter === "string") return { tag: "text", val: parameter };
  if (typeof parameter === "number") return Number.isSafeInteger(parameter) ? { tag: "integer", val: BigInt(parameter) } : { tag: "float", val: parameter };
  // Beyond 64 bits an integer would wrap around, but `numeric` can take it as text.
  if (typeof parameter === "bigint") return BigInt.asIntN(64, parameter) === parameter ? { tag: "integer", val: parameter } : { tag: "text", val: String(parameter) };
  if (parameter instanceof Date) return { tag: "text", val: parameter.toISOString() };
  if (parameter instanceof Uint8Array) return { tag: "bytes", val: parameter };
  throw new TypeError("an SQL parameter cannot be an object or an array; pass JSON.stringify(value) for a json column");
}

/**
 * An integer becomes a number, or a BigInt if a number would round it.
 * @param {{ tag: string, val?: any }} value
 */
export function fromValue({ tag, val }) {
  if (tag === "integer" && Number.isSafeInteger(Number(val))) return Number(val);
  return tag === "null" ? null : val;
}
