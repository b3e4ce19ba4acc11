// Turns a bundle into a component: as a snapshot of the initialised service, or quickly for `dev`.

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { digest, MANIFESTS, TOOLS } from "./install.mjs";
import { BuildError, GENERATED, readWorld, WIT } from "./project.mjs";
import * as quickjs from "./quickjs.mjs";
import * as starlingmonkey from "./starlingmonkey.mjs";

/** @typedef {import("./project.mjs").Project} Project */
/** @typedef {import("./bundle.mjs").Code} Code */

// Each `dev` instance parses the bundle during its first call, which `limits.cpu` bounds.
const DEVELOPMENT_BYTES_MAX = 1_500_000;

/**
 * Returns the name under which an engine looks for an exported interface.
 * @param {string} name
 */
const exportName = (name) => name.replace(/.*\/|@.*/g, "").toLowerCase().replace(/-(.)/g, (_, letter) => letter.toUpperCase());

/**
 * Runs the top level of the user's code during the build, unless it needs a running host.
 * @param {Project} project
 * @param {Code} code
 */
export async function fullComponent(project, { source, lines }) {
  const engine = { quickjs, starlingmonkey }[project.engine];
  const world = readWorld();
  writeFileSync(`${GENERATED}/service.bundle.js`, `export default ${source}`);
  /** @param {boolean} isPreloaded */
  const build = (isPreloaded) =>
    engine.componentize([
      engine.prelude(world),
      `import run from "./service.bundle.js";`,
      `host.lines = () => ${JSON.stringify(lines)};`,
      "run(host);",
      `await host.service.prepare(${isPreloaded});`,
      ...world.exports.map(exportName).flatMap((name, index) => [
        `const export${index} = host.service.exported("${name}");`,
        `export { export${index} as ${name} };`,
      ]),
    ].join("\n"));
  try {
    return await build(true);
  } catch (error) {
    const need = reported(error, "needs-host") ?? /unknown imported function: '([^'@]+)/.exec(String(error))?.[1];
    if (!need) throw failure(error);
    console.error(`note: top-level code uses ${need}, so it runs when each instance starts; for faster starts, move that into a function`);
    return await build(false).catch((again) => Promise.reject(failure(again)));
  }
}

/**
 * Finds a message of runtime/host.js in an engine's output.
 * @param {unknown} error
 * @param {string} kind
 */
function reported(error, kind) {
  const found = new RegExp(`\\[${kind} ([^\\]]*)\\]`).exec(String(error));
  return found ? decodeURIComponent(found[1]) : undefined;
}

/** @param {unknown} error */
function failure(error) {
  return new BuildError(`the service cannot start: ${reported(error, "failed") ?? error}`);
}

/**
 * @param {Project} project
 * @param {Code} code
 */
export function fitsDevelopment({ engine }, { source }) {
  const { isHttp, exports } = readWorld();
  return engine === "starlingmonkey" && isHttp && exports.length === 1 && source.length <= DEVELOPMENT_BYTES_MAX;
}

/**
 * Appends the bundle to a generic component as a file. The host has compiled that component before.
 * @param {Project} _project
 * @param {Code} code
 */
export async function developmentComponent(_project, { source, lines }) {
  const loader = readFileSync("bookshop/runtime/starlingmonkey/development.js", "utf8");
  const wit = [`${WIT}/world.wit`, ...readdirSync(`${WIT}/deps`).sort().map((file) => `${WIT}/deps/${file}`)];
  const inputs = [...wit, "bookshop/tools/starlingmonkey.mjs"].map((file) => readFileSync(file));
  const cached = `${TOOLS}/development-${digest([loader, JSON.stringify(MANIFESTS.starlingmonkey), ...inputs])}.wasm`;
  if (!existsSync(cached)) {
    for (const file of readdirSync(TOOLS)) if (file.startsWith("development-")) rmSync(`${TOOLS}/${file}`);
    writeFileSync(`${cached}.partial`, await starlingmonkey.componentize(loader));
    renameSync(`${cached}.partial`, cached);
  }
  return Buffer.concat([readFileSync(cached), embedded("/app/service.bundle.js", source), embedded("/app/service.lines", lines)]);
}

/**
 * Returns the custom section that makes the host offer `text` as a file.
 * @param {string} path
 * @param {string} text
 */
function embedded(path, text) {
  /** @type {(value: number) => number[]} */
  const leb128 = (value) => (value < 128 ? [value] : [(value & 127) | 128, ...leb128(value >>> 7)]);
  /** @param {Buffer} bytes */
  const sized = (bytes) => Buffer.concat([Buffer.from(leb128(bytes.length)), bytes]);
  return Buffer.concat([Buffer.of(0), sized(Buffer.concat([sized(Buffer.from(`bookshop:file:${path}`)), Buffer.from(text)]))]);
}
