import assert from "node:assert/strict";
import { test } from "node:test";
import { DESKTOP, add, buy, picture, result, visit } from "./shop.js";

/** The time allowed for processing an order and for the simulated delivery. */
const DELIVERY_MS = 60_000;

/** The heading that shows the order's status. */
const standing = (page, name) => page.locator("#order").getByRole("heading", { name, exact: true });

test("an order is followed live until it is delivered", () =>
  visit(DESKTOP, async (page) => {
    const asked = [];
    await add(page, "Middlemarch");
    await buy(page);
    await result(page, "Order Approved").waitFor();
    await page.getByRole("link", { name: "See this order" }).click();
    await page.getByText("1 × Middlemarch").waitFor();
    page.on("request", (request) => asked.push(new URL(request.url()).pathname));
    await standing(page, "delivered").waitFor({ timeout: DELIVERY_MS });
    const steps = await page.locator(".history li strong").allInnerTexts();
    for (const step of ["approved", "queued", "processing", "completed", "picked up", "out for delivery", "delivered"]) {
      assert.ok(steps.includes(step), `${step} is among ${steps}`);
    }
    assert.equal(await page.locator(".history .coming").count(), 0);
    assert.equal(await page.locator("#announcement").innerText(), "The order is delivered.");
    assert.deepEqual(asked.filter((path) => !path.endsWith("/events")), [], "nothing but the stream was needed");
    await picture(page, "delivered");
  }));

test("without the stream the page polls every few seconds", () =>
  visit(DESKTOP, async (page) => {
    // A 204 response ends the event stream without an error in the browser's console.
    await page.route("**/events", (route) => route.fulfill({ status: 204 }));
    await add(page, "Emma");
    await buy(page);
    await result(page, "Order Approved").waitFor();
    await page.getByRole("link", { name: "See this order" }).click();
    await standing(page, "delivered").waitFor({ timeout: DELIVERY_MS });
  }));

test("an order that exceeds the stock fails and shows the reason", () =>
  visit(DESKTOP, async (page) => {
    const { books } = await page.evaluate(async () => (await fetch("/books")).json());
    const { stock } = books.find(({ title }) => title === "Dracula");
    await add(page, "Dracula");
    await page.getByLabel("Copies of Dracula").fill(String(stock + 1));
    await page.getByLabel("Copies of Dracula").press("Tab");
    await page.getByText(`Only ${stock} left`).waitFor();
    await buy(page);
    await result(page, "Order Approved").waitFor();
    await page.getByRole("link", { name: "See this order" }).click();
    await standing(page, "failed").waitFor({ timeout: DELIVERY_MS });
    await page.getByRole("term").filter({ hasText: "Reason" }).waitFor();
    assert.ok(!(await page.getByRole("button", { name: "Cancel this order" }).isVisible()));
    await picture(page, "failed");
  }));

test("an order can be cancelled when the shop allows it", () =>
  visit(DESKTOP, async (page) => {
    // Orders are processed too quickly to cancel, so mock the responses for a queued order.
    const waiting = async (route) => {
      const order = await (await route.fetch()).json();
      await route.fulfill({ json: { ...order, status: "queued", canCancel: true, shipment: undefined, history: order.history.slice(0, 1) } });
    };
    const cancelled = async (route) => {
      const order = await (await route.fetch({ method: "GET", url: route.request().url().replace("/cancel", "") })).json();
      const change = { ...order.history[0], status: "failed", reason: "cancelled by the customer" };
      await route.fulfill({ json: { ...order, status: "failed", canCancel: false, shipment: undefined, history: [order.history[0], change] } });
    };
    await page.route(/\/orders\/[^/]+$/, waiting);
    await page.route("**/events", (route) => route.fulfill({ status: 204 }));
    await page.route("**/cancel", cancelled);
    await add(page, "Emma");
    await buy(page);
    await result(page, "Order Approved").waitFor();
    await page.getByRole("link", { name: "See this order" }).click();
    await picture(page, "queued");
    await page.getByRole("button", { name: "Cancel this order" }).click();
    await standing(page, "failed").waitFor();
    await page.getByRole("definition").filter({ hasText: "cancelled by the customer" }).waitFor();
  }));

test("a book that is sold out cannot be put into the basket", () =>
  visit(DESKTOP, async (page) => {
    await page.route("**/books", async (route) => {
      const response = await route.fetch();
      const { books } = await response.json();
      const sold = books.map((book) => (book.title === "Emma" ? { ...book, stock: 0 } : book));
      await route.fulfill({ response, json: { books: sold, stockIsLive: true } });
    });
    await page.reload();
    await page.getByText(/^\d+ books$/).waitFor();
    await page.getByRole("searchbox", { name: "Search" }).fill("Emma");
    await page.getByText("Sold out").waitFor();
    // The button is only marked `aria-disabled`, which does not block a key press.
    await page.getByRole("button", { name: "Add Emma" }).press("Enter");
    assert.equal(await page.locator("#announcement").innerText(), "No more copies of Emma are available.");
    assert.equal(await page.locator("#basket li").count(), 0);
  }));
