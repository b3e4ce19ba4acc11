// The order page: the live status, the reason for it, and how the services reached their decision.

import { ask } from "./ask.js";
import { announce, byId, html } from "./elements.js";
import { SERVICES, diagram } from "./diagram.js";
import { follow } from "./follow.js";
import { badge, isOver, progress, standing, told } from "./standing.js";

/** Stops following the displayed order. */
let stop = () => {};

/** Stops the updates when the user leaves the order page. */
export function leave() {
  stop();
  stop = () => {};
}

/** Shows the order with this ID. */
export async function show(id) {
  leave();
  let isLeft = false;
  stop = () => (isLeft = true);
  const page = byId("order");
  page.replaceChildren(html("p", { class: "hint" }, "Loading the order…"));
  const order = await ask("GET", `/orders/${id}`);
  if (isLeft) {
    return;
  }
  const heading = html("h1", {}, "Order");
  const back = html("p", {}, html("a", { href: "#/" }, "← Back to the shop"));
  if (order.error) {
    page.replaceChildren(back, heading, html("p", { role: "alert" }, order.error.message));
  } else {
    const live = html("div");
    const update = liveParts(live, order);
    page.replaceChildren(back, heading, ...parts(order, live));
    if (!isOver(order)) {
      stop = follow(id, update);
    }
  }
  page.focus({ preventScroll: true });
}

/** Renders the parts that change as the order progresses into `element`. Returns their update function. */
function liveParts(element, order) {
  const [top, way] = [html("div"), html("div")];
  const problem = html("p", { class: "problem", role: "alert" });
  const cancel = html("button", { type: "button", class: "cancel" }, "Cancel this order");
  let shown = "";
  const update = (order) => {
    const now = standing(order);
    top.replaceChildren(html("h2", { tabindex: "-1" }, badge(now)), facts(summary(order)));
    way.replaceChildren(progress(order));
    const wasInFocus = document.activeElement === cancel;
    cancel.hidden = !order.canCancel;
    if (cancel.hidden && wasInFocus) {
      top.querySelector("h2").focus();
    }
    if (shown && shown !== now) {
      announce(told(order));
    }
    shown = now;
  };
  cancel.addEventListener("click", async () => {
    cancel.disabled = true;
    problem.textContent = "";
    const answer = await ask("POST", `/orders/${order.orderId}/cancel`);
    cancel.disabled = false;
    if (!element.isConnected) {
      // The user has navigated away.
      return;
    }
    if (answer.error) {
      problem.textContent = `The order was not cancelled: ${answer.error.message}.`;
      cancel.focus();
    } else {
      leave();
      update(answer);
      top.querySelector("h2").focus();
    }
  });
  element.append(html("section", { class: "card" }, top, cancel, problem), section("Progress", way));
  update(order);
  return update;
}

function parts(order, live) {
  const events = [...order.events, { event: "decision", service: "orchestrator", clock: order.decision.clock }];
  return [
    html(
      "div",
      { class: "columns" },
      html("div", {}, live, assessment(order)),
      section(
        "Causal order",
        html("p", { class: "hint" }, "Time runs down. A line means that the upper event could have caused the lower one; events with no path between them were concurrent."),
        diagram(events),
      ),
    ),
    section("Events and their vector clocks", table(events)),
  ];
}

function section(heading, ...children) {
  return html("section", { class: "card" }, html("h2", {}, heading), ...children);
}

function facts(entries) {
  return html("dl", { class: "facts" }, ...entries.flatMap(([name, ...value]) => [html("dt", {}, name), html("dd", {}, ...value)]));
}

function summary({ orderId, items, shippingMethod, decision, history, shipment }) {
  const entries = [
    ["Order", html("code", {}, orderId)],
    ["Books", html("ul", {}, ...items.map(({ name, quantity }) => html("li", {}, `${quantity} × ${name}`)))],
    ["Shipping", shippingMethod],
  ];
  if (shipment) {
    entries.push(["Tracking", html("code", {}, shipment.trackingNumber)]);
  }
  if (decision.reason) {
    const { code, message, service } = decision.reason;
    entries.push(["Reason", message, " ", html("code", {}, code), ` from ${service}`]);
  } else if (history.at(-1).reason) {
    entries.push(["Reason", history.at(-1).reason]);
  }
  if (decision.suggestedBooks.length > 0) {
    const books = decision.suggestedBooks.map(({ title, author }) => html("li", {}, `${title} by ${author}`));
    entries.push(["Suggested", html("ul", {}, ...books)]);
  }
  return entries;
}

function assessment({ assessment }) {
  if (!assessment) {
    return undefined;
  }
  const percent = `${(assessment.score * 100).toFixed(1)} %`;
  return section(
    "Fraud assessment",
    html("p", {}, "Probability of fraud, estimated by the model: ", html("strong", {}, percent)),
    html("meter", { min: 0, max: 1, low: 0.5, high: 0.8, optimum: 0, value: assessment.score, "aria-label": "Fraud score" }, percent),
    html("ul", { class: "reasons" }, ...assessment.reasons.map((reason) => html("li", {}, reason))),
  );
}

function table(events) {
  const head = ["Event", "Service", ...SERVICES.map(({ name }) => name)];
  const cell = (kind, text, index) => html(kind, kind === "th" ? { scope: "col", class: index > 1 ? "number" : "" } : { class: index > 1 ? "number" : "" }, text);
  const rows = events.map(({ event, service, clock }) => [event, service, ...SERVICES.map(({ service }) => String(clock[service]))]);
  return html(
    "div",
    { class: "scroll", tabindex: "0", role: "region", "aria-label": "Events and their vector clocks" },
    html(
      "table",
      {},
      html("thead", {}, html("tr", {}, ...head.map((text, index) => cell("th", text, index)))),
      html("tbody", {}, ...rows.map((row) => html("tr", {}, ...row.map((text, index) => cell("td", text, index))))),
    ),
  );
}
