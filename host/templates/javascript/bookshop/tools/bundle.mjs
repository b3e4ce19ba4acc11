// Bundles the service, its packages and the adapter into the body of one function of `$host`.
//
// A full build and a `dev` build run the same bundle.

import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { relative, resolve } from "node:path";
import { explain } from "./explain.mjs";
import { requireTool } from "./install.mjs";
import { lineTable } from "./lines.mjs";
import { BuildError, GENERATED, readWorld } from "./project.mjs";

export const LOADERS = Object.fromEntries([
  ...["css", "csv", "html", "md", "sql", "svg", "txt", "xml"].map((extension) => [`.${extension}`, "text"]),
  ...["bin", "gif", "ico", "jpg", "pdf", "png", "webp", "woff2"].map((extension) => [`.${extension}`, "binary"]),
]);

/**
 * @typedef {object} Code
 * @property {string} source A function expression. See runtime/host.js for its argument.
 * @property {string} lines The origin of each line of `source`.
 */

/**
 * Resolves the modules that exist only in a component.
 * @param {string[]} imports
 */
const hostModules = (imports) => ({
  name: "host",
  /** @param {any} build */
  setup(build) {
    /** @type {(options: object, callback: (module: { path: string, resolveDir: string, kind: string }) => unknown) => void} */
    const onResolve = build.onResolve;
    onResolve({ filter: /\/fakes\.js$/ }, ({ path, resolveDir }) =>
      resolve(resolveDir, path) === resolve("bookshop/library/fakes.js") ? { path: resolve("bookshop/runtime/host.js") } : undefined,
    );
    // An installed package, such as `buffer`, stands in for the built-in module of that name.
    onResolve({ filter: /^node:/ }, async ({ path, resolveDir, kind }) => {
      const found = await build.resolve(path.slice("node:".length), { resolveDir, kind });
      return found.errors.length === 0 ? found : undefined;
    });
    onResolve({ filter: /^[a-z][a-z0-9-]*:[a-z][a-z0-9-]*\// }, ({ path }) => {
      if (isBuiltin(path)) return undefined;
      const name = imports.find((it) => it === path || it.startsWith(`${path}@`));
      if (name) return { path: name, namespace: "wit" };
      return { errors: [{ text: `the service does not import ${path}; add it to wit/world.wit` }] };
    });
    build.onLoad({ filter: /./, namespace: "wit" }, (/** @type {{ path: string }} */ { path }) => ({
      contents: `module.exports = $host.imports[${JSON.stringify(path)}];`,
    }));
  },
});

/**
 * @param {import("./project.mjs").Project} project
 * @returns {Promise<Code>}
 */
export async function bundle({ engine, entry }) {
  const { imports, isHttp } = readWorld();
  // The adapter decides when the user's code runs. QuickJS cannot wait for a promise during a call.
  const load = `() => ${engine === "quickjs" ? "require" : "import"}("./${entry}")`;
  const contents = `import { start } from "./bookshop/runtime/${engine}/start.js"; $host.service = start(${load}, ${isHttp});`;
  const options = {
    stdin: { contents, resolveDir: ".", sourcefile: "bookshop/runtime/entry.js" },
    bundle: true,
    write: false,
    metafile: true,
    outfile: `${GENERATED}/service.bundle.js`,
    sourcemap: "external",
    sourcesContent: false,
    format: "esm",
    target: "es2023",
    platform: "browser",
    conditions: ["worker", "module"],
    loader: LOADERS,
    legalComments: "none",
    logLevel: "silent",
    // StarlingMonkey lacks `\p{…}`. As a literal, it would fail the whole bundle, even if it is never used.
    supported: { "regexp-unicode-property-escapes": false },
    plugins: [hostModules(imports)],
  };
  const esbuild = requireTool("bundler", "esbuild");
  /** @param {string} mode The replacement for `process.env.NODE_ENV`. */
  const build = async (mode) => {
    const define = { global: "globalThis", "import.meta": '{"url":"file:///app/service.js"}', "process.env.NODE_ENV": mode };
    try {
      return await esbuild.build({ ...options, define });
    } catch (failure) {
      throw new BuildError(await explain(esbuild, { ...options, define }, failure));
    }
  };
  // Packages select their production code with NODE_ENV, but the user's code must see the real value.
  let result = await build('"production"');
  const own = Object.keys(result.metafile.inputs).filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !/node_modules\/|^bookshop\/|:/.test(file));
  if (own.some((file) => readFileSync(file, "utf8").includes("NODE_ENV"))) result = await build("process.env.NODE_ENV");
  for (const warning of await esbuild.formatMessages(result.warnings, { kind: "warning" })) console.error(warning.trimEnd());

  /** @param {string} extension */
  const output = (extension) => result.outputFiles.find((/** @type {{ path: string }} */ file) => file.path.endsWith(extension)).text;
  const map = JSON.parse(output(".map"));
  const sources = map.sources.map((/** @type {string} */ source) => relative(".", resolve(GENERATED, source)));
  // The prefix adds no line, so the source map stays valid.
  const source = `function ($host) { "use strict"; ${output(".js").replace(/^#!.*/, "")}\n}`;
  return { source, lines: lineTable(sources, map.mappings) };
}
