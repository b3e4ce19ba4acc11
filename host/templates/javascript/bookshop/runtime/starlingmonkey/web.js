// Completes and corrects StarlingMonkey's web APIs.

import "./fetch.js";
import { forConsole } from "../errors.js";
import { parseMultipart } from "./multipart.js";

const decoder = new TextDecoder();

for (const level of /** @type {const} */ (["debug", "error", "info", "log", "warn"])) {
  const print = console[level];
  console[level] = (...values) => print(...values.map(forConsole));
}

// The engine rejects a byte-order mark and invalid UTF-8, forgets a blob's type, and corrupts uploaded files.
for (const { prototype } of [Request, Response]) {
  const { formData } = prototype;
  /** @type {ThisType<Request> & Partial<Body>} */
  const methods = {
    async text() {
      return decoder.decode(await this.arrayBuffer());
    },
    async json() {
      return JSON.parse(decoder.decode(await this.arrayBuffer()));
    },
    async blob() {
      return new Blob([await this.arrayBuffer()], { type: this.headers.get("content-type") ?? "" });
    },
    async formData() {
      const type = this.headers.get("content-type") ?? "";
      return /^multipart\/form-data\s*;/i.test(type) ? parseMultipart(new Uint8Array(await this.arrayBuffer()), type) : formData.call(this);
    },
  };
  Object.assign(prototype, methods);
}

Response.prototype.clone = function () {
  if (this.bodyUsed) throw new TypeError("a response whose body is used cannot be cloned");
  const [kept, given] = this.body?.tee() ?? [null, null];
  if (kept) {
    // The engine cannot replace a body, so another response holds it from now on.
    const holder = new Response(kept);
    Object.defineProperties(this, {
      body: { configurable: true, get: () => holder.body },
      bodyUsed: { configurable: true, get: () => holder.bodyUsed },
      arrayBuffer: { configurable: true, value: () => holder.arrayBuffer() },
    });
  }
  return Object.defineProperty(new Response(given, this), "url", { value: this.url });
};

/** @this {ReadableStream} */
async function* values({ preventCancel = false } = {}) {
  const reader = this.getReader();
  try {
    for (let item = await reader.read(); !item.done; item = await reader.read()) yield item.value;
  } finally {
    if (!preventCancel) await reader.cancel().catch(() => {});
    reader.releaseLock();
  }
}
Object.assign(ReadableStream.prototype, { values, [Symbol.asyncIterator]: values });

URL.parse = (url, base) => {
  try {
    return base === undefined ? new URL(url) : new URL(url, base);
  } catch {
    return null;
  }
};
URL.canParse = (url, base) => URL.parse(url, base) !== null;

class TextEncoderStream {
  constructor() {
    const encoder = new TextEncoder();
    // Half of a surrogate pair waits for the next chunk.
    let rest = "";
    const { readable, writable } = new TransformStream({
      transform(chunk, controller) {
        const text = rest + chunk;
        rest = /[\uD800-\uDBFF]/.test(text.slice(-1)) ? text.slice(-1) : "";
        if (text !== rest) controller.enqueue(encoder.encode(text.slice(0, text.length - rest.length)));
      },
      flush: (controller) => (rest ? controller.enqueue(encoder.encode(rest)) : undefined),
    });
    Object.assign(this, { readable, writable, encoding: "utf-8" });
  }
}

class TextDecoderStream {
  /** @param {ConstructorParameters<typeof TextDecoder>} parameters */
  constructor(...parameters) {
    const stream = new TextDecoder(...parameters);
    /** @type {(text: string, controller: TransformStreamDefaultController) => void} */
    const pass = (text, controller) => (text ? controller.enqueue(text) : undefined);
    const { readable, writable } = new TransformStream({
      transform: (chunk, controller) => pass(stream.decode(chunk, { stream: true }), controller),
      flush: (controller) => pass(stream.decode(), controller),
    });
    Object.assign(this, { readable, writable, encoding: stream.encoding });
  }
}

Object.assign(globalThis, { TextEncoderStream, TextDecoderStream });
