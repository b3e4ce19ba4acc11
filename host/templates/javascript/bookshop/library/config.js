// Values and secrets from the service's `config` table.

import { attempt, PlatformError } from "./errors.js";
import { imported } from "./fakes.js";

/**
 * Returns a value, or `undefined` if the key is not set.
 * @param {string} key
 * @returns {string | undefined}
 */
export function get(key) {
  return attempt(`config ${key}`, () => imported("wasi:config/store@0.2.0-rc.1")?.get(key)) ?? undefined;
}

/**
 * Returns a value that must be set.
 * @param {string} key
 */
export function required(key) {
  const value = get(key);
  if (value !== undefined) return value;
  throw new PlatformError(`config ${key} is not set; add config = { ${key} = "…" } to the service's section`, "not-configured");
}
