// Describes errors in terms of the user's files and lines.

const POSITION = /[^\s@("]*service\.bundle\.js:(\d+):(\d+)/g;
const CAUSES_MAX = 5;

/** @type {{ sources: string[], rows: string[] } | undefined} */
let table;

/**
 * Replaces each position in the bundle with its origin.
 * @param {string} text
 */
export function locate(text) {
  if (!text.includes("service.bundle.js:")) return text;
  if (!table) {
    const rows = $host.lines().split("\n");
    table = { sources: JSON.parse(rows[0]), rows };
  }
  const { sources, rows } = table;
  return text.replace(POSITION, (_, line, column) => {
    if (!rows[line]) return "bookshop/runtime/bundler:0";
    const entries = rows[line].split(" ").map((entry) => entry.split(":").map(Number));
    const [, source, origin] = entries.findLast(([start]) => start < Number(column)) ?? entries[0];
    return `${sources[source]}:${origin}`;
  });
}

/**
 * Returns the message, the stack trace without the adapter's frames, and the causes.
 * @param {any} error
 * @returns {string}
 */
export function describe(error, depth = 0) {
  if (typeof error?.stack !== "string") return inspect(error);
  const frames = error.stack
    .split("\n")
    .filter((/** @type {string} */ frame) => frame.includes("service.bundle.js:"))
    .map((/** @type {string} */ frame) => locate(frame).replace(/^(?!\s)(?:.*\*)?(.*?)@(.*)/, (_, name, place) => `    at ${name || "<anonymous>"} (${place})`))
    .filter((/** @type {string} */ frame) => !frame.includes("bookshop/runtime/"));
  const cause = error.cause === undefined || depth === CAUSES_MAX ? [] : [`caused by ${describe(error.cause, depth + 1)}`];
  return [`${error.name}: ${error.message}`, ...frames, ...cause].join("\n");
}

/**
 * Formats any value without throwing.
 * @param {unknown} value
 */
export function inspect(value) {
  if (typeof value !== "object" || value === null) return String(value);
  /** @type {(key: string, it: unknown) => unknown} */
  const plain = (_, it) => (typeof it === "bigint" ? String(it) : it instanceof Map || it instanceof Set ? [...it] : it);
  try {
    return JSON.stringify(value, plain);
  } catch {
    return Object.prototype.toString.call(value);
  }
}

/**
 * Prepares an argument of `console.log` and its relatives.
 * @param {unknown} value
 */
export function forConsole(value) {
  if (typeof value === "string") return locate(value);
  return value instanceof Error ? describe(value) : value;
}

/** @param {unknown} error */
export function report(error) {
  console.error(`uncaught ${describe(error)}`);
}
