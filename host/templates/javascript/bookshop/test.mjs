// Runs the service's `*.test.ts` and `*.test.js` files in Node, where the library uses its fakes.
//
// The tests pass through esbuild, so that they load TypeScript and assets as the service does.
// Arguments go to `node --test`.

import { spawnSync } from "node:child_process";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { LOADERS } from "./tools/bundle.mjs";
import { installPackages, installTools, requireTool } from "./tools/install.mjs";
import { BuildError, checkTypes, GENERATED, main, readProject } from "./tools/project.mjs";

/**
 * @param {string} directory
 * @returns {string[]}
 */
function findTests(directory) {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.name.startsWith(".") || entry.name === "node_modules" || path === "bookshop") return [];
    if (entry.isDirectory()) return findTests(path);
    return /\.test\.m?[jt]sx?$/.test(path) ? [path] : [];
  });
}

await main(async () => {
  readProject();
  const entryPoints = findTests(".");
  if (entryPoints.length === 0) throw new BuildError("there are no tests; name them like service.test.js");
  installPackages();
  installTools("bundler");
  checkTypes();
  const outdir = `${GENERATED}/tests`;
  rmSync(outdir, { recursive: true, force: true });
  const options = { bundle: true, packages: "external", platform: "node", format: "esm", sourcemap: true, metafile: true };
  const { metafile } = await requireTool("bundler", "esbuild")
    .build({ ...options, entryPoints, outdir, outExtension: { ".js": ".mjs" }, loader: LOADERS, target: "node20" })
    .catch(() => Promise.reject(new BuildError("the tests do not compile")));
  const files = Object.keys(metafile.outputs).filter((file) => file.endsWith(".mjs"));
  const command = ["--enable-source-maps", "--test", ...process.argv.slice(2), ...files];
  process.exitCode = spawnSync(process.execPath, command, { stdio: "inherit" }).status ?? 1;
});
