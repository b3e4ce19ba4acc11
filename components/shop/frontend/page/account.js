// The account page: login and registration forms, then the customer's orders.

import { ask } from "./ask.js";
import * as customer from "./customer.js";
import { announce, byId, goTo, html } from "./elements.js";
import { badge } from "./standing.js";

const page = byId("account");

/** Re-renders the page whenever the customer logs in or out. */
export function open() {
  customer.onChange((account) => {
    byId("to-account").textContent = account ? "My orders" : "Log in";
    page.replaceChildren(...(account ? own(account) : doors()));
    if (account && !page.hidden) {
      showOrders();
    }
  });
}

/** Focuses the page and reloads the order list. */
export function show() {
  page.focus({ preventScroll: true });
  if (byId("orders")) {
    showOrders();
  }
}

const back = () => html("p", {}, html("a", { href: "#/" }, "← Back to the shop"));

function doors() {
  const email = () => html("label", {}, "E-mail ", html("input", { name: "contact", type: "email", autocomplete: "username", maxlength: 254, required: true }));
  const password = (autocomplete, more = {}) => html("label", {}, "Password ", html("input", { name: "password", type: "password", autocomplete, maxlength: 200, required: true, ...more }));
  const name = html("label", {}, "Name ", html("input", { name: "name", autocomplete: "name", maxlength: 200, required: true }));
  const hint = html("p", { class: "hint", id: "password-hint" }, "At least 8 characters, and not a common password.");
  return [
    back(),
    html("h1", {}, "Your account"),
    html("p", {}, "An account keeps your order history. You can also buy without one."),
    html(
      "div",
      { class: "columns" },
      door("Log in", "/sessions", email(), password("current-password")),
      door("Register", "/users", name, email(), password("new-password", { minlength: 8, "aria-describedby": "password-hint" }), hint),
    ),
  ];
}

function door(title, path, ...fields) {
  const problem = html("p", { class: "problem", role: "alert" });
  const button = html("button", { class: "primary" }, title);
  const enter = async (event) => {
    event.preventDefault();
    const form = event.target;
    button.disabled = true;
    problem.textContent = "";
    const error = await customer.enter(path, Object.fromEntries(new FormData(form)));
    button.disabled = false;
    if (error) {
      problem.textContent = sentence(error.message);
    } else {
      goTo(byId("orders-heading"));
    }
  };
  return html("form", { class: "card", "aria-label": title, onsubmit: enter }, html("h2", {}, title), html("fieldset", {}, ...fields), button, problem);
}

/** Capitalizes and punctuates a message from the shop, which is a sentence fragment. */
const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}${text.endsWith(".") ? "" : "."}`;

function own({ name, contact }) {
  const problem = html("p", { class: "problem", role: "alert" });
  const leave = async () => {
    const error = await customer.leave();
    if (error) {
      problem.textContent = sentence(error.message);
    } else {
      announce("You are logged out.");
      page.focus({ preventScroll: true });
    }
  };
  return [
    back(),
    html(
      "header",
      { class: "head" },
      html("h1", { id: "orders-heading", tabindex: "-1" }, "My orders"),
      html("button", { type: "button", onclick: leave }, "Log out"),
      html("p", { class: "hint" }, `${name}, ${contact}`),
    ),
    problem,
    html("ul", { class: "orders", id: "orders" }),
    html("p", { class: "hint", id: "orders-hint", role: "status" }),
  ];
}

/** Loads the first page of orders, or appends the page that follows the cursor `before`. */
async function showOrders(before) {
  const hint = byId("orders-hint");
  const { orders, next, error } = await ask("GET", `/me/orders${before ? `?before=${encodeURIComponent(before)}` : ""}`);
  if (error?.code === "NO_SESSION") {
    customer.forget();
    return;
  }
  if (error) {
    hint.textContent = sentence(error.message);
    return;
  }
  const list = byId("orders");
  if (!before) {
    list.replaceChildren();
  }
  const entries = orders.map(entry);
  list.append(...entries);
  hint.replaceChildren(list.children.length === 0 ? "You have not ordered anything yet." : "");
  if (next) {
    hint.append(html("button", { type: "button", onclick: () => showOrders(next) }, "Show earlier orders"));
  }
  if (before) {
    // The focused button has been removed.
    entries[0]?.querySelector("a").focus();
  }
}

function entry({ orderId, status, placedAt, items, reason }) {
  const books = items.map(({ name, quantity }) => `${quantity} × ${name}`).join(", ");
  return html(
    "li",
    { class: "card" },
    html("a", { href: `#/orders/${orderId}` }, books || "An order without books"),
    badge(status),
    html("time", { class: "hint", datetime: placedAt }, new Date(placedAt).toLocaleString()),
    reason && html("p", { class: "hint" }, reason),
  );
}
