// Checkout: the basket, the order form and the result.

import { OWN_PAGE } from "./ask.js";
import * as basket from "./basket.js";
import { priceOf, put, refresh, stockOf } from "./catalogue.js";
import * as customer from "./customer.js";
import { announce, byId, counted, goTo, html, money } from "./elements.js";

const form = byId("checkout");

/** The last order that got no response, with its idempotency key. A retry must not create a second order. */
let unanswered = { body: "", key: "" };

/** Sets up the checkout form and the basket. */
export function open() {
  // December of the year after next never expires while this page is in use.
  form.elements.expirationDate.value = `12/${String(new Date().getFullYear() + 2).slice(-2)}`;
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    buy();
  });
  basket.onChange(showBasket);
  customer.onChange((account) => {
    if (account) {
      form.elements.name.value = account.name;
      form.elements.contact.value = account.contact;
    }
  });
}

/** Renders the basket. Called again once prices are known. */
export function showBasket() {
  const lines = basket.lines();
  byId("basket-count").textContent = basket.size();
  byId("basket-empty").hidden = lines.length > 0;
  byId("total").hidden = lines.length === 0;
  const sum = lines.reduce((sum, { name, quantity }) => sum + (priceOf(name) ?? 0) * quantity, 0);
  byId("total-sum").textContent = money(sum);
  const list = byId("basket");
  // Reuse the elements of existing lines, because one of them may have focus.
  const present = new Map([...list.children].map((element) => [element.dataset.title, element]));
  list.replaceChildren(
    ...lines.map(({ name, quantity }) => {
      const element = present.get(name) ?? line(name);
      const input = element.querySelector("input");
      // Overwrite the input only when the quantity has changed, so that typing is not disturbed.
      if (input.dataset.quantity !== String(quantity)) {
        input.dataset.quantity = input.value = quantity;
      }
      element.querySelector(".few").textContent = shortage(quantity, stockOf(name));
      return element;
    }),
  );
}

/** The warning to show when the quantity exceeds the stock. */
const shortage = (quantity, copies) => (quantity <= copies ? "" : copies > 0 ? `Only ${copies} left` : "Sold out");

function line(title) {
  const change = ({ target }) => {
    const quantity = Math.trunc(Number(target.value));
    basket.set(title, Number.isFinite(quantity) && quantity >= 1 ? quantity : 1);
    target.value = basket.quantityOf(title);
  };
  return html(
    "li",
    { "data-title": title },
    html("span", { class: "title" }, title, " ", html("span", { class: "few" })),
    html("input", { type: "number", min: 1, max: 1000000, "aria-label": `Copies of ${title}`, onchange: change }),
    html("button", { type: "button", "aria-label": `Remove ${title}`, onclick: () => remove(title) }, "Remove"),
  );
}

function remove(title) {
  basket.set(title, 0);
  announce(`${title} is no longer in the basket.`);
  // The focused button has been removed.
  byId("basket-heading").focus();
}

function order() {
  const field = (name) => form.elements[name].value.trim();
  const optional = (name) => field(name) || undefined;
  return {
    user: { name: field("name"), contact: field("contact") },
    creditCard: { number: field("number"), expirationDate: field("expirationDate"), cvv: field("cvv") },
    items: basket.lines(),
    billingAddress: Object.fromEntries(["street", "city", "state", "zip", "country"].map((name) => [name, field(name)])),
    shippingMethod: field("shippingMethod"),
    giftWrapping: form.elements.giftWrapping.checked,
    termsAccepted: form.elements.termsAccepted.checked,
    userComment: optional("userComment"),
    discountCode: optional("discountCode"),
    giftMessage: optional("giftMessage"),
    device: { type: matchMedia("(pointer: coarse)").matches ? "Smartphone" : "Desktop" },
    deviceLanguage: navigator.language || undefined,
    screenResolution: `${screen.width}x${screen.height}`,
    referrer: document.referrer || undefined,
  };
}

/** Generates a random idempotency key. */
function newKey() {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

async function buy() {
  if (basket.size() === 0) {
    show("bad", "Your basket is empty", html("p", {}, "Add a book, then place the order."));
    return;
  }
  const body = JSON.stringify(order());
  if (body !== unanswered.body) {
    unanswered = { body, key: newKey() };
  }
  byId("buy").disabled = true;
  byId("buy").textContent = "Placing the order…";
  try {
    const headers = { ...OWN_PAGE, "Content-Type": "application/json", "Idempotency-Key": unanswered.key };
    const response = await fetch("/checkout", { method: "POST", headers, body });
    const answer = await response.json();
    if (answer.error) {
      showError(answer.error);
    } else {
      unanswered = { body: "", key: "" };
      showDecision(answer);
      refresh();
    }
  } catch {
    showError({ message: "The shop did not respond." });
  } finally {
    byId("buy").disabled = false;
    byId("buy").textContent = "Place order";
  }
}

function showDecision({ orderId, status, reason, suggestedBooks }) {
  const identity = html("p", {}, "Order ", html("code", {}, orderId));
  const link = html("p", {}, html("a", { href: `#/orders/${orderId}` }, "See this order, live, and how it was decided"));
  if (status === "Order Approved") {
    basket.empty();
    const suggestions = suggestedBooks.map(({ title, author }) =>
      html(
        "li",
        {},
        html("span", {}, html("strong", {}, title), ` by ${author}`),
        html("button", { type: "button", "aria-label": `Add ${title}`, onclick: () => put(title) }, "Add"),
      ),
    );
    const also = suggestions.length > 0 ? [html("h3", {}, "You may also like"), html("ul", {}, ...suggestions)] : [];
    show("good", status, identity, link, ...also);
  } else {
    const why = reason ? [html("p", {}, reason.message), html("p", { class: "hint" }, html("code", {}, reason.code), ` from ${reason.service}`)] : [];
    show("bad", status, ...why, identity, link);
  }
}

/**
 * Reports that no decision is known. The order is safe to retry, because it counts only once.
 * @param {{code?: string, message: string}} error
 */
function showError({ code, message }) {
  const name = code ? html("p", { class: "hint" }, html("code", {}, code)) : undefined;
  show("bad", "The order was not placed", html("p", {}, message), name, html("p", {}, "You can place it again; this will not create a duplicate."));
}

function show(kind, heading, ...parts) {
  const title = html("h2", { tabindex: "-1" }, heading);
  byId("result").replaceChildren(html("div", { class: `result ${kind}` }, title, ...parts));
  goTo(title);
}

/** Scrolls to the basket and focuses it. */
export function goToBasket() {
  goTo(byId("basket-heading"));
  announce(`The basket has ${counted(basket.size(), "copy", "copies")}.`);
}
