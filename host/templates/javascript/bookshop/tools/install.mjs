// Installs the user's packages and the pinned tools, when they have changed.
//
// The tools are not in the user's package.json, because the adapter depends on their exact versions.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { BuildError } from "./project.mjs";

// npm leaves hidden directories in node_modules alone.
export const TOOLS = "node_modules/.bookshop";

export const MANIFESTS = {
  bundler: { dependencies: { esbuild: "0.28.2" } },
  quickjs: { dependencies: { "componentize-qjs": "0.5.0" } },
  starlingmonkey: {
    dependencies: {
      "@bytecodealliance/componentize-js": "0.23.0",
      "@bytecodealliance/jco": "1.15.4",
      // componentize-js uses this package without declaring it, and cannot read directories through later versions.
      "@bytecodealliance/preview2-shim": "0.17.9",
      "@bytecodealliance/wizer": "10.0.0",
    },
    // Otherwise jco installs a second copy of the engine.
    overrides: { "@bytecodealliance/componentize-js": "0.23.0" },
  },
};

/** @param {(string | Uint8Array)[]} parts */
export function digest(parts) {
  return parts.reduce((hash, part) => hash.update(part).update("\0"), createHash("sha256")).digest("hex");
}

/**
 * Runs `npm install`, unless `state` returns what it did after the last successful run.
 * @param {string} directory
 * @param {string} stamp
 * @param {() => string} state
 * @param {string[]} flags
 */
function install(directory, stamp, state, flags) {
  const current = () => digest([process.platform, process.arch, state()]);
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === current()) return;
  rmSync(stamp, { force: true });
  const command = ["install", "--prefix", ".", "--no-audit", "--no-fund", "--include=dev", "--loglevel=error", ...flags];
  const { status, error } = spawnSync("npm", command, { cwd: directory, stdio: ["ignore", 2, 2] });
  if (error) throw new BuildError(`cannot run npm (${error.message}); install it with Node`);
  if (status !== 0) throw new BuildError(`npm could not install the packages of ${directory}/package.json`);
  mkdirSync(TOOLS, { recursive: true });
  writeFileSync(stamp, current());
}

export function installPackages() {
  const files = ["package.json", "package-lock.json"];
  install(".", `${TOOLS}/installed`, () => digest(files.filter((file) => existsSync(file)).map((file) => readFileSync(file))), []);
}

/** @param {keyof typeof MANIFESTS} tool */
export function installTools(tool) {
  const directory = `${TOOLS}/${tool}`;
  const manifest = JSON.stringify({ private: true, ...MANIFESTS[tool] });
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${directory}/package.json`, manifest);
  install(directory, `${directory}/installed`, () => manifest, ["--ignore-scripts", "--no-package-lock", "--prefer-offline"]);
}

/**
 * @param {keyof typeof MANIFESTS} tool
 * @param {string} name
 */
export function requireTool(tool, name) {
  return createRequire(resolve(TOOLS, tool, "package.json"))(name);
}
