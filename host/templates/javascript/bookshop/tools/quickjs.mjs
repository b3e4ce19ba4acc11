// Runs componentize-qjs.

import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { requireTool } from "./install.mjs";
import { GENERATED, WIT } from "./project.mjs";

/**
 * Returns code that defines `host`.
 * @param {{ imports: string[] }} world
 */
export function prelude({ imports }) {
  const names = JSON.stringify([...imports, "wasi:http/types@0.2.12"]);
  // An interface without functions has no module.
  return `const host = { imports: {} };
    for (const name of ${names}) host.imports[name] = await import(name).catch(() => ({}));`;
}

/**
 * @param {string} jsSource
 * @returns {Promise<Uint8Array>}
 */
export async function componentize(jsSource) {
  const [moduleRoot, jsPath] = [resolve(GENERATED), resolve(GENERATED, "main.js")];
  writeFileSync(jsPath, jsSource);
  const options = { witPath: WIT, world: "service", jsSource, jsPath, moduleRoot, sync: true };
  return (await requireTool("quickjs", "componentize-qjs").componentize(options)).component;
}
