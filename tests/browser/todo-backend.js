// Runs the public Todo-Backend suite in Chromium, and adds a to-do through the application's page.
//
// Usage: node todo-backend.js SUITE_DIRECTORY APPLICATION_URL SCREENSHOT_FILE

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { chromium } from "playwright-core";

const [suite, application, screenshot] = process.argv.slice(2);

// The suite needs a separate origin, because it also tests CORS.
const server = createServer(async (request, response) => {
  const path = new URL(request.url, "http://localhost").pathname;
  const content = await readFile(join(suite, path)).catch(() => null);
  response.writeHead(content ? 200 : 404).end(content);
});
await once(server.listen(0, "127.0.0.1"), "listening");

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium" });
try {
  const page = await browser.newPage({ viewport: { width: 900, height: 600 } });
  // The suite's page shows an image from another site.
  await page.route((url) => url.hostname !== "127.0.0.1", (route) => route.abort());
  await page.goto(`http://127.0.0.1:${server.address().port}/index.html?${application}/todos`);
  await page.waitForFunction(() => globalThis.runner?.stats.end, null, { timeout: 300_000 });
  const { passes, total } = await page.evaluate(() => ({ passes: runner.stats.passes, total: runner.total }));
  console.log(`${passes} of ${total} passed`);
  assert.equal(passes, total, (await page.locator(".test.fail").allInnerTexts()).join("\n"));

  const title = "Read <b>Emma</b>";
  await page.goto(application);
  await page.getByRole("textbox").first().fill(title);
  await page.keyboard.press("Enter");
  await page.getByText(title).first().waitFor();
  await page.reload();
  await page.getByText(title).first().waitFor();
  await page.screenshot({ path: screenshot });
} finally {
  await browser.close();
  server.close();
}
