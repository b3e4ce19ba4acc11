// Helpers that open the console of the shop's first host and run CLI commands as an operator would.
//
// Environment: CONSOLE_URL is the console's URL, API the address of the call API, PROGRAM the host
// binary, and COMPONENTS the directory with other versions of services.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { visitAt } from "./shop.js";

const url = process.env.CONSOLE_URL ?? "http://127.0.0.1:9101";
const api = process.env.API ?? "127.0.0.1:7201";
export const program = process.env.PROGRAM ?? "bookshop-host";

/** Long enough for a host restart, an election or a rollout on a busy machine. */
export const SOON = { timeout: 60_000 };

/** The error that the browser logs when the host that serves the console is killed. */
const LOST = /^Failed to load resource: net::ERR_/;

/** Runs `visit` on a view of the console, once the view has data. */
export const watch = (options, view, visit) => {
  const once = async (page) => {
    await page.locator(".live:not(.offline), .says .worst").first().waitFor({ state: "attached", ...SOON });
    await page.locator("main.is-live").waitFor(SOON);
    await visit(page);
  };
  return visitAt(`${url}/#/${view}`, options, once, LOST);
};

/** Goes to another view. */
export const go = (page, view) => page.getByRole("navigation", { name: "Views" }).getByRole("link", { name: view }).click();

/** Runs a CLI command and returns its standard output. */
export async function type(...words) {
  const isCall = words[0] === "call";
  const { stdout } = await promisify(execFile)(program, [...words, ...(isCall ? ["--api", api] : ["--admin", new URL(url).host])]);
  return stdout;
}

/** Sends a GET request to the admin API. */
export async function ask(path) {
  const response = await fetch(`${url}/v1/${path}`);
  assert.ok(response.ok, path);
  return response.json();
}

/** Clicks a button and accepts its confirmation dialog. */
export async function confirm(page, name, answer) {
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: answer, exact: true }).click();
}
