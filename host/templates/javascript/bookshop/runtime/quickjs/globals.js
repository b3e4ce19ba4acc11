// What QuickJS lacks and small services need: `console`, randomness and UTF-8.

import { dispose } from "../../library/errors.js";
import { forConsole, inspect } from "../errors.js";
import { imported, requireHost } from "../host.js";

// The largest size of one blocking write.
const WRITE_BYTES = 4096;
const ARGUMENTS_MAX = 8192;
// One valid sequence beyond ASCII, or else the longest start of one.
const SEQUENCE =
  /([\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf]|(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf])[\x80-\xbf])|[\x80-\xff]/g;

class TextEncoder {
  encoding = "utf-8";

  encode(text = "") {
    const binary = unescape(encodeURIComponent(String(text).toWellFormed()));
    const bytes = new Uint8Array(binary.length);
    for (let index = 0; index < binary.length; index++) bytes[index] = binary.charCodeAt(index);
    return bytes;
  }
}

/** Decodes only UTF-8, and only a whole text at a time. */
class TextDecoder {
  encoding = "utf-8";

  constructor(label = "utf-8", { ignoreBOM = false } = {}) {
    if (!/^utf-?8$/i.test(label)) throw new RangeError(`QuickJS cannot decode ${label}; use the engine starlingmonkey`);
    this.ignoreBOM = ignoreBOM;
  }

  /** @param {ArrayBufferView | ArrayBuffer} input */
  decode(input = new Uint8Array(0)) {
    const bytes = ArrayBuffer.isView(input) ? new Uint8Array(input.buffer, input.byteOffset, input.byteLength) : new Uint8Array(input);
    let binary = "";
    for (let start = 0; start < bytes.length; start += ARGUMENTS_MAX) {
      binary += String.fromCharCode.apply(null, /** @type {any} */ (bytes.subarray(start, start + ARGUMENTS_MAX)));
    }
    let text;
    try {
      text = decodeURIComponent(escape(binary));
    } catch {
      text = binary.replace(SEQUENCE, (_, valid) => (valid ? decodeURIComponent(escape(valid)) : "\uFFFD"));
    }
    return !this.ignoreBOM && text.startsWith("\uFEFF") ? text.slice(1) : text;
  }
}

/**
 * Writes all of `bytes` to a stream, and releases the stream.
 * @param {any} stream
 * @param {Uint8Array} bytes
 */
export function writeAll(stream, bytes) {
  try {
    for (let start = 0; start < bytes.length; start += WRITE_BYTES) stream.blockingWriteAndFlush(bytes.subarray(start, start + WRITE_BYTES));
  } finally {
    dispose(stream);
  }
}

/** @param {() => unknown} open */
const logger = (open) => (/** @type {unknown[]} */ ...values) =>
  writeAll(open(), new TextEncoder().encode(`${values.map((value) => inspect(forConsole(value))).join(" ")}\n`));
const log = logger(() => $host.imports["wasi:cli/stdout@0.2.12"].getStdout());
const error = logger(() => $host.imports["wasi:cli/stderr@0.2.12"].getStderr());

const random = () => imported("wasi:random/random@0.2.12");

const crypto = {
  /**
   * @template {ArrayBufferView} T
   * @param {T} array
   */
  getRandomValues(array) {
    new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(random().getRandomBytes(BigInt(array.byteLength)));
    return array;
  },
  randomUUID() {
    const bytes = crypto.getRandomValues(new Uint8Array(16));
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    const digits = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
    return digits.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  },
};

// The engine's own generator has its seed in the snapshot, so every instance would repeat the same numbers.
Math.random = () => {
  requireHost("Math.random");
  return Number(random().getRandomU64() >> 11n) / 2 ** 53;
};

Object.assign(globalThis, { TextEncoder, TextDecoder, crypto, console: { log, info: log, debug: log, warn: error, error } });
