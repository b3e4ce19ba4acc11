// Turns the `err` case of a host function into an ordinary error.

/** A failure that the host or another service reported. */
export class PlatformError extends Error {
  name = "PlatformError";

  /**
   * @param {string} message
   * @param {string} code The case of the WIT error, such as `no-such-store` or `refused`.
   * @param {any} [detail] The case's value. For `refused`, `detail.code` is SQLite's extended result code or PostgreSQL's SQLSTATE.
   */
  constructor(message, code, detail) {
    super(message);
    this.code = code;
    this.detail = detail;
  }
}

/**
 * @template T
 * @param {string} subject What the message starts with.
 * @param {() => T} work
 * @param {Record<string, string>} [advice] Messages for cases that carry none.
 * @returns {T}
 */
export function attempt(subject, work, advice = {}) {
  try {
    return work();
  } catch (error) {
    if (typeof error !== "object" || error === null || !("payload" in error)) throw error;
    const payload = /** @type {any} */ (error.payload);
    const [code, detail] = typeof payload?.tag === "string" ? [payload.tag, payload.val] : ["other", payload];
    const message = advice[code] ?? (typeof detail === "string" ? detail : (detail?.message ?? code));
    throw new PlatformError(`${subject}: ${message}`, code, detail);
  }
}

/**
 * Releases a resource of the host.
 * @param {any} resource
 */
export function dispose(resource) {
  resource[Symbol.dispose ?? Symbol.for("dispose")]();
}

/**
 * Runs `work`, then one of the other two. If `work` returns a promise, they wait for it.
 * @template T
 * @param {() => T} work
 * @param {() => void} succeeded
 * @param {() => void} failed
 * @returns {T}
 */
export function settle(work, succeeded, failed) {
  /** @param {any} value */
  const pass = (value) => {
    succeeded();
    return value;
  };
  /** @param {unknown} error */
  const fail = (error) => {
    failed();
    throw error;
  };
  let result;
  try {
    result = work();
  } catch (error) {
    fail(error);
  }
  return result instanceof Promise ? /** @type {T} */ (result.then(pass, fail)) : pass(result);
}
