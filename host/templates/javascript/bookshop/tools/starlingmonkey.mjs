// Runs componentize-js, with adjustments to the bindings that it generates.
//
// The adjustments depend on the version that install.mjs pins.

import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { TOOLS } from "./install.mjs";
import { GENERATED, WIT } from "./project.mjs";

const PACKAGE = `${TOOLS}/starlingmonkey/node_modules/@bytecodealliance/componentize-js`;

/** Returns code that defines `host`. */
export function prelude() {
  return 'import { host } from "bookshop:host";';
}

/**
 * @typedef {object} Spliced
 * @property {string} jsBindings
 * @property {[string, string][]} imports The module and the name of each core function, in the order of `$bindings`.
 * @property {[string][]} exports
 */

/**
 * Adds the module `bookshop:host`, and works around slow or faulty parts of the bindings.
 * @param {Spliced} spliced
 */
function adjust({ jsBindings, imports, exports }) {
  const names = imports.map(([module, name]) => `${module.replace(/@.*/, "")}#${name}`);
  const handler = exports.find(([name]) => name.startsWith("export_incomingHandler_"))?.[0];
  // The bindings run in a realm of their own, whose errors and arrays would fail `instanceof`.
  const before = `
    const { Error, TypeError, Uint8Array } = contentGlobal;
    const $host = { imports: {}, abi: { memory: $bindings[0], realloc: $bindings[1], dealloc: $bindings[2], functions: {} } };
    ${JSON.stringify(names)}.forEach((name, index) => { $host.abi.functions[name] = $bindings[index + 3]; });
    defineBuiltinModule("bookshop:host", { host: $host });
    function $defineModule(name, module) { $host.imports[name] = module; defineBuiltinModule(name, module); }`;
  // These declarations replace the generated ones. The engine aborts on a negative 64-bit argument,
  // the generated encoder measures a string in a slow loop, and the HTTP adapter takes plain handles.
  const after = `
    function toInt64(value) { return BigInt.asUintN(64, BigInt(value)); }
    function _utf8AllocateAndEncode(text, realloc, memory) {
      if (typeof text !== "string") throw new TypeError("expected a string, received " + typeof text);
      const bytes = TEXT_ENCODER_UTF8.encode(text);
      const ptr = realloc(0, 0, 1, bytes.length || 1);
      new Uint8Array(memory.buffer, ptr, bytes.length).set(bytes);
      return { ptr, len: bytes.length };
    }
    ${handler ? `function ${handler}(request, out) { return $source_mod.incomingHandler.handle(request, out); }` : ""}`;
  // The generator omits the class of a resource without methods, such as a span.
  const classes = [...jsBindings.matchAll(/^const finalizationRegistry_import\$(\w+)\$(\w+) =/gm)].map(([, scope, resource]) => {
    const name = `import_${scope}$${resource[0].toUpperCase()}${resource.slice(1)}`;
    const drop = `finalizationRegistry_import$${scope}$${resource}.unregister(this); $resource_import$${scope}$drop$${resource}(this[symbolRscHandle]);`;
    return jsBindings.includes(`class ${name} `) ? "" : `class ${name} { [symbolDispose]() { ${drop} } }`;
  });
  const generated = jsBindings
    .replace(/^\s*_debugLog\([^]*?\);$/gm, "")
    .replaceAll("defineBuiltinModule(", "$$defineModule(")
    // By default, the decoder drops a byte-order mark at the start of a string.
    .replace("new TextDecoder()", 'new TextDecoder("utf-8", { ignoreBOM: true })');
  return [before, generated, ...classes, after].join("\n");
}

/** @type {Promise<any> | undefined} */
let tool;

async function loadTool() {
  const { splicer } = await import(pathToFileURL(`${PACKAGE}/lib/spidermonkey-embedding-splicer.js`).href);
  const splice = splicer.spliceBindings;
  /** @type {Spliced | undefined} */
  let spliced;
  // A build has one world, so a second attempt can reuse the result.
  splicer.spliceBindings = (/** @type {unknown[]} */ ...parameters) => {
    spliced ??= /** @type {Spliced} */ (splice(...parameters));
    return { ...spliced, jsBindings: adjust(spliced) };
  };
  return import(pathToFileURL(`${PACKAGE}/src/componentize.js`).href);
}

/**
 * @param {string} source
 * @returns {Promise<Uint8Array>}
 */
export async function componentize(source) {
  const sourcePath = resolve(GENERATED, "main.js");
  writeFileSync(sourcePath, source);
  // The engine's own fetch event can serve only one request per instance.
  const options = { sourcePath, witPath: resolve(WIT), worldName: "service", disableFeatures: ["fetch-event"] };
  return (await (await (tool ??= loadTool())).componentize(options)).component;
}
