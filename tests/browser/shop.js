// Helpers that open the shop in a browser. They find elements by role and label, not by markup.
//
// Environment: SHOP_URL is the shop's URL, CHROMIUM the browser binary, and SCREENSHOTS the output
// directory.

import assert from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { after } from "node:test";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";

const url = process.env.SHOP_URL ?? "http://127.0.0.1:8080";
const screenshots = process.env.SCREENSHOTS ?? fileURLToPath(new URL("../../target/screenshots", import.meta.url));

/** The default timeout. */
const PATIENCE_MS = 15_000;

export const DESKTOP = { viewport: { width: 1280, height: 900 } };
export const PHONE = { viewport: { width: 360, height: 740 }, hasTouch: true, isMobile: true, deviceScaleFactor: 2 };

// The tests of one file share a browser, because starting it takes longer than most tests.
const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
  // Chromium's sandbox does not work as root, and the page under test is trusted.
  args: process.getuid?.() === 0 ? ["--no-sandbox"] : [],
});
after(() => browser.close());

/** Runs `visit` on the shop's page. */
export const visit = (options, visit) =>
  visitAt(url, options, async (page) => {
    await page.getByText(/^\d+ books$/).waitFor();
    await visit(page);
  });

/**
 * Runs `visit` on a page with no cookies, storage or cache. Fails if the page logs an error that
 * does not match `expected`, or sends a request to another origin.
 */
export async function visitAt(address, options, visit, expected = /$^/) {
  const context = await browser.newContext(options);
  try {
    const page = await context.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    const complaints = [];
    page.on("pageerror", (error) => complaints.push(String(error)));
    page.on("console", (message) => message.type() === "error" && !expected.test(message.text()) && complaints.push(message.text()));
    page.on("request", (request) => request.url().startsWith(new URL(address).origin) || complaints.push(`requested ${request.url()}`));
    await page.goto(address);
    await visit(page);
    assert.deepEqual(complaints, []);
  } finally {
    await context.close();
  }
}

/** Puts a book into the basket. */
export async function add(page, title) {
  await page.getByRole("searchbox", { name: "Search" }).fill(title);
  await page.getByRole("region", { name: "Books" }).getByRole("button", { name: `Add ${title}`, exact: true }).click();
}

/** Accepts the terms and places the order. */
export async function buy(page) {
  await page.getByLabel("I accept the terms and conditions").check();
  await page.getByRole("button", { name: "Place order" }).click();
}

/** Locates the result heading with this text. */
export const result = (page, text) => page.locator("#result").getByRole("heading", { name: text });

/** Expects that nothing is wider than the screen. */
export async function assertFits(page) {
  const [needed, there] = await page.evaluate(() => [document.documentElement.scrollWidth, window.innerWidth]);
  assert.ok(needed <= there, `the page is ${needed} pixels wide on a screen of ${there}`);
}

/** Takes a screenshot of the whole page. */
export async function picture(page, name) {
  await mkdir(screenshots, { recursive: true });
  await page.evaluate(() => window.scrollTo(0, 0));
  await page.screenshot({ path: `${screenshots}/${name}.png`, fullPage: true, animations: "disabled" });
}
