// What the build knows about the service in the current directory, and how it reports mistakes.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync } from "node:fs";

export const GENERATED = "bookshop/generated";
export const WIT = "bookshop/wit";
export const HANDLER = "wasi:http/incoming-handler@0.2.12";
const ENGINES = ["starlingmonkey", "quickjs"];
const ENTRIES = ["ts", "tsx", "mts", "js", "jsx", "mjs"].map((extension) => `service.${extension}`);

/** A mistake that the user can fix. The build prints its message without a stack trace. */
export class BuildError extends Error {}

/**
 * @typedef {object} Project
 * @property {"starlingmonkey" | "quickjs"} engine
 * @property {string} entry The user's main file.
 */

/** @param {() => Promise<void>} work */
export async function main(work) {
  try {
    if (Number.parseInt(process.versions.node) < 20) throw new BuildError(`Node ${process.versions.node} is too old; install Node 20 or later`);
    await work();
  } catch (error) {
    console.error(error instanceof BuildError ? `error: ${error.message}` : error);
    process.exitCode = 1;
  }
}

/** @param {string} path */
export function readJson(path) {
  try {
    return JSON.parse(readFileSync(path, "utf8").replace(/^\uFEFF/, ""));
  } catch (error) {
    throw new BuildError(`cannot read ${path}: ${/** @type {Error} */ (error).message}`);
  }
}

/** @returns {Project} */
export function readProject() {
  const engine = readJson("package.json")?.bookshop?.engine ?? ENGINES[0];
  if (!ENGINES.includes(engine)) {
    throw new BuildError(`package.json: bookshop.engine is ${JSON.stringify(engine)}; use "starlingmonkey" or "quickjs"`);
  }
  const entries = ENTRIES.filter((file) => existsSync(file));
  if (entries.length === 0) throw new BuildError("the service has no main file; create service.ts or service.js");
  if (entries.length > 1) throw new BuildError(`${entries.join(" and ")} are both main files; keep one`);
  mkdirSync(GENERATED, { recursive: true });
  return { engine, entry: entries[0] };
}

/** Returns the interfaces of the world that bookshop-host generated, such as `wasi:http/types@0.2.12`. */
export function readWorld() {
  const text = readFileSync(`${WIT}/world.wit`, "utf8").replaceAll("%", "");
  /** @param {RegExp} line */
  const names = (line) => [...text.matchAll(line)].map((found) => found[1]);
  const exports = names(/^\s*export (\S+);/gm);
  return { imports: names(/^\s*import (\S+);/gm), exports, isHttp: exports.includes(HANDLER) };
}

/** Runs the project's own `tsc`, if it has a tsconfig.json. esbuild only strips types. */
export function checkTypes() {
  if (!existsSync("tsconfig.json")) return;
  const tsc = "node_modules/typescript/bin/tsc";
  if (!existsSync(tsc)) throw new BuildError("tsconfig.json needs TypeScript; run `npm install --save-dev typescript`");
  const incremental = ["--incremental", "--tsBuildInfoFile", `${GENERATED}/types.tsbuildinfo`];
  const { status } = spawnSync(process.execPath, [tsc, "--noEmit", ...incremental], { stdio: ["ignore", 2, 2] });
  if (status !== 0) throw new BuildError("the service has type errors");
}
