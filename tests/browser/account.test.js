import assert from "node:assert/strict";
import { test } from "node:test";
import { DESKTOP, add, buy, picture, result, visit } from "./shop.js";

/** An e-mail address that no earlier run has used. */
const newAddress = () => `ann.${Date.now().toString(36)}${Math.random().toString(36).slice(2)}@example.com`;

const PASSWORD = "correct horse";

/** Fills in and submits the login or registration form. */
async function enter(page, name, fields) {
  const form = page.getByRole("form", { name });
  for (const [label, text] of Object.entries(fields)) {
    await form.getByLabel(label).fill(text);
  }
  await form.getByRole("button", { name }).click();
}

test("a customer registers, buys, finds the order again, and logs out and in", () =>
  visit(DESKTOP, async (page) => {
    const contact = newAddress();
    // The customer's name must be rendered as text, never as HTML.
    const name = "<img src=x onerror=alert(1)> Ann";
    await page.getByRole("link", { name: "Log in" }).click();
    await enter(page, "Register", { Name: name, "E-mail": contact, Password: PASSWORD });
    await page.getByText("You have not ordered anything yet.").waitFor();
    await page.getByText(`${name}, ${contact}`).waitFor();
    await page.getByRole("link", { name: "Back to the shop" }).click();
    assert.equal(await page.getByRole("form", { name: "Checkout" }).getByLabel("E-mail").inputValue(), contact);
    await page.getByRole("form", { name: "Checkout" }).getByLabel("Name").fill("Ann");
    await add(page, "Emma");
    await buy(page);
    await result(page, "Order Approved").waitFor();
    await page.getByRole("link", { name: "My orders" }).click();
    await page.getByRole("link", { name: "1 × Emma" }).waitFor();
    await picture(page, "my-orders");
    // The session outlives the page.
    await page.reload();
    await page.getByRole("link", { name: "1 × Emma" }).waitFor();
    await page.getByRole("button", { name: "Log out" }).click();
    await page.getByRole("heading", { name: "Your account" }).waitFor();
    await enter(page, "Log in", { "E-mail": contact, Password: PASSWORD });
    await page.getByRole("link", { name: "1 × Emma" }).waitFor();
  }));

test("a wrong password shows an error message", async () => {
  await assert.rejects(
    visit(DESKTOP, async (page) => {
      await page.getByRole("link", { name: "Log in" }).click();
      await enter(page, "Log in", { "E-mail": newAddress(), Password: PASSWORD });
      await page.getByRole("alert").filter({ hasText: "The e-mail address or the password is wrong." }).waitFor();
    }),
    // The browser itself logs the 401 to its console. No other error is allowed.
    /401/,
  );
});
