// The generic component of `dev`. Each instance loads the service from the files that the build appends.

import { host } from "bookshop:host";

/** @param {string} path Relative to the root directory. */
function read(path) {
  const directories = host.imports["wasi:filesystem/preopens@0.2.12"].getDirectories();
  const [root] = directories.find((/** @type {[unknown, string]} */ [, name]) => name === "/");
  const file = root.openAt({}, path, {}, { read: true });
  const decoder = new TextDecoder();
  let [text, offset] = ["", 0];
  for (;;) {
    const [bytes, isEnd] = file.read(1n << 20n, BigInt(offset));
    text += decoder.decode(bytes, { stream: true });
    offset += bytes.length;
    if (isEnd || bytes.length === 0) return text;
  }
}

/** @type {{ handle(request: number, out: number): Promise<void> } | undefined} */
let handler;

export const incomingHandler = {
  /** @type {(request: number, out: number) => Promise<void>} */
  async handle(request, out) {
    if (!handler) {
      host.lines = () => read("app/service.lines");
      // oxlint-disable-next-line no-eval -- evaluating the bundle is what spares `dev` a compilation
      (0, eval)(`(${read("app/service.bundle.js")})\n//# sourceURL=service.bundle.js`)(host);
    }
    handler ??= host.service.exported("incomingHandler");
    await handler?.handle(request, out);
  },
};
