// Connects the host's bodies to web streams, for the service's requests and for `fetch`.

import { report } from "../errors.js";
import { clear, holders, whenReady } from "./tasks.js";
import { calls, finish, read, takeHandle, write } from "./wire.js";

const encoder = new TextEncoder();

// The host manages the connection, and rejects these headers.
export const HOP_BY_HOP = new Set(
  "connection host http2-settings keep-alive proxy-authenticate proxy-authorization proxy-connection te transfer-encoding upgrade".split(" "),
);

/** @param {unknown} chunk */
export function bytesOf(chunk) {
  if (chunk instanceof Uint8Array) return chunk;
  if (typeof chunk === "string") return encoder.encode(chunk);
  throw new TypeError("a chunk of a body must be a Uint8Array or a string");
}

/** A body that arrives. It reads from the host only as fast as `readable` is read. */
export class Download {
  /** @type {ReadableStreamDefaultController | undefined} Absent after the stream has ended. */
  controller;
  /** @type {unknown} */
  waiting;

  /**
   * @param {number} body
   * @param {() => void} [closed]
   */
  constructor(body, closed) {
    this.body = body;
    this.closed = closed;
    this.stream = takeHandle(calls.input(body));
    holders.add(this);
    /** @type {UnderlyingDefaultSource} */
    const source = { start: (controller) => (this.controller = controller), pull: () => this.pull(), cancel: () => void this.release() };
    this.readable = new ReadableStream(source, { highWaterMark: 0 });
  }

  async pull() {
    try {
      while (this.controller) {
        const chunk = read(this.stream);
        if (!chunk) return this.release()?.close();
        if (chunk.length > 0) return this.controller.enqueue(chunk);
        await new Promise((resolve) => (this.waiting = whenReady(() => calls.readable(this.stream), resolve)));
      }
    } catch (error) {
      this.close(error);
    }
  }

  /** Drops the handles, and returns the controller if the stream was still open. */
  release() {
    const { controller } = this;
    if (!holders.delete(this)) return undefined;
    this.controller = undefined;
    clear(this.waiting);
    calls.dropInput(this.stream);
    calls.dropIncomingBody(this.body);
    this.closed?.();
    return controller;
  }

  /** @param {unknown} [reason] */
  close(reason) {
    this.release()?.error(reason ?? new TypeError("the call that received this body is over"));
  }
}

/** A body that leaves. It reads its source only as fast as the host accepts the bytes. */
export class Upload {
  isOpen = true;
  /** @type {unknown} */
  waiting;

  /**
   * @param {number} body
   * @param {ReadableStreamDefaultReader} [reader]
   */
  constructor(body, reader) {
    this.body = body;
    this.reader = reader;
    this.stream = takeHandle(calls.output(body));
  }

  /**
   * @param {Uint8Array | undefined} chunk What the caller has already read.
   * @param {Promise<ReadableStreamReadResult<unknown>> | undefined} next The following read, if there is more.
   * @param {(error: unknown) => void} failed Gets an error of the source.
   */
  async send(chunk, next, failed) {
    try {
      for (;;) {
        while (this.isOpen && chunk && chunk.length > 0) {
          const size = write(this.stream, chunk);
          if (size < 0) return this.close();
          chunk = size === chunk.length ? undefined : chunk.subarray(size);
          if (size === 0) await new Promise((resolve) => (this.waiting = whenReady(() => calls.writable(this.stream), resolve)));
        }
        const item = next && (await next);
        if (!this.isOpen) return;
        if (!item || item.done) break;
        chunk = bytesOf(item.value);
        next = this.reader?.read();
      }
      this.isOpen = false;
      calls.dropOutput(this.stream);
      finish(this.body);
    } catch (error) {
      this.reader = undefined;
      this.close();
      failed(error);
    }
  }

  /** Cuts off an unfinished body, so that the receiver notices, and cancels its source. */
  close() {
    if (!this.isOpen) return;
    this.isOpen = false;
    clear(this.waiting);
    calls.dropOutput(this.stream);
    calls.dropOutgoingBody(this.body);
    this.reader?.cancel().catch(report);
  }
}
