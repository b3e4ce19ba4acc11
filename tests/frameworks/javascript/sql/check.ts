// Assertions that work both in Node and in a component.

import { platformCause, sqlite } from "./bookshop/index.js";

const show = (value: unknown) => JSON.stringify(value, (_, it) => (typeof it === "bigint" ? `${it}n` : it instanceof Uint8Array ? `bytes ${it.join()}` : it));

export function equal(actual: unknown, expected: unknown) {
  if (show(actual) !== show(expected)) throw new Error(`expected ${show(expected)}, but got ${show(actual)}`);
}

/** Matches `expected` against the error's codes and message. */
export async function fails(work: () => unknown, expected: RegExp) {
  try {
    await work();
  } catch (error) {
    const cause = platformCause(error);
    const text = cause ? `${cause.code} ${cause.detail?.code} ${cause.detail?.name} ${cause.message}` : String(error);
    if (expected.test(text)) return;
    throw new Error(`expected ${expected}, but got ${text}`, { cause: error });
  }
  throw new Error(`expected ${expected}, but nothing failed`);
}

/** Checks the committed authors, apart from the one that a migration adds. */
export function hasAuthors(...names: string[]) {
  equal(sqlite().query("SELECT name FROM authors WHERE id > 1 ORDER BY name").map(({ name }) => name), names);
}

export const yieldToOthers = () => new Promise((resolve) => setTimeout(resolve, 0));
