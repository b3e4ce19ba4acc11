// Turns a failed bundling into a message that names each package that cannot run, and why.

import { existsSync, readdirSync } from "node:fs";
import { isBuiltin } from "node:module";
import { readJson } from "./project.mjs";

/** @typedef {{ text: string, location: { file: string, line: number } | null }} Message */

/**
 * Returns the directory of the package that holds `file`.
 * @param {string} file
 */
const packageOf = (file) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0];

/** @param {string} directory */
function isNative(directory) {
  const manifest = existsSync(`${directory}/package.json`) ? readJson(`${directory}/package.json`) : {};
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return Boolean(manifest.napi ?? manifest.binary) || files.some((file) => !file.includes("node_modules") && /\.node$|^binding\.gyp$/.test(file));
}

/**
 * Returns the module that a message complains about, if only Node can load it.
 * @param {Message} message
 */
function nodeModuleOf({ text }) {
  const name = /^Could not resolve "(.*)"$/.exec(text)?.[1] ?? /^No loader is configured for ".node" files: (.*)/.exec(text)?.[1];
  return name && (isBuiltin(name) || name.endsWith(".node")) ? name.replace(/^node:/, "") : undefined;
}

/**
 * Returns the files through which the user's code reaches each file, starting with one of the user's.
 * @param {any} esbuild
 * @param {any} options
 * @returns {Promise<Map<string, string[]>>}
 */
async function importChains(esbuild, options) {
  /** @param {any} build */
  const setup = (build) =>
    build.onResolve({ filter: /./ }, async (/** @type {any} */ { path, resolveDir, kind, pluginData }) => {
      if (pluginData) return undefined;
      const { errors } = await build.resolve(path, { resolveDir, kind, pluginData: true });
      return errors.length > 0 || path.endsWith(".node") ? { path, external: true } : undefined;
    });
  const tolerant = { ...options, loader: { ...options.loader, ".node": "empty" }, plugins: [{ name: "tolerant", setup }] };
  const inputs = (await esbuild.build(tolerant).catch(() => undefined))?.metafile.inputs ?? {};
  const chains = new Map(Object.keys(inputs).flatMap((file) => (packageOf(file) ? [] : [[file, [file]]])));
  for (const [file, chain] of chains) {
    for (const { path } of inputs[file]?.imports ?? []) if (!chains.has(path)) chains.set(path, [...chain, path]);
  }
  return chains;
}

/** @param {Set<string>} modules */
function reasonFor(modules) {
  if ([...modules].some((name) => name.endsWith(".node"))) return "it is a native addon";
  if (modules.has("worker_threads")) return "it needs worker threads";
  return `it needs Node's built-in ${modules.size > 1 ? "modules" : "module"} ${[...modules].sort().join(", ")}`;
}

/**
 * @param {any} esbuild
 * @param {object} options Those of the failed build.
 * @param {any} failure
 */
export async function explain(esbuild, options, failure) {
  /** @type {Message[] | undefined} */
  const errors = failure.errors;
  if (!errors) throw failure;
  const others = errors.filter((message) => !message.location || !nodeModuleOf(message));
  const chains = others.length < errors.length ? await importChains(esbuild, options) : new Map();
  /** @type {Map<string, Set<string>>} */
  const needs = new Map();
  for (const message of errors) {
    const name = nodeModuleOf(message);
    if (!name || !message.location) continue;
    const { file, line } = message.location;
    // The user can replace only a direct dependency, so that is the one to name.
    const chain = chains.get(file) ?? [file];
    const packages = chain.flatMap((/** @type {string} */ it) => packageOf(it) ?? []);
    const importer = chain.length > 1 ? `, imported by ${chain[0]},` : "";
    const subject = packages.length > 0 ? `the package ${packages[0].replace(/.*node_modules\//, "")}${importer}` : `${file}:${line}`;
    const modules = needs.get(subject) ?? new Set();
    if (modules.size === 0 && packages.some(isNative)) modules.add(".node");
    needs.set(subject, modules.add(name));
  }
  const lines = [...needs].map(([subject, modules]) => `${subject} cannot run in WebAssembly: ${reasonFor(modules)}`);
  if (lines.length > 0) lines.push("use web APIs, or packages that support browsers or edge runtimes");
  const formatted = await esbuild.formatMessages(others, { kind: "error" });
  return ["the service does not compile", ...formatted.map((/** @type {string} */ text) => text.trimEnd()), ...lines].join("\n");
}
