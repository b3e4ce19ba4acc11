// The Orders view: entry counts by state, queue depth over time, and the entries with their
// actions.

import { to, turn } from "./address.js";
import { lines } from "./chart.js";
import { html } from "./elements.js";
import { count, lasting, short } from "./format.js";
import { button, card, empty, mark, row, table } from "./parts.js";
import * as way from "./way.js";

const STATES = {
  ready: { text: "Ready", tells: "waiting for a worker", kind: "quiet" },
  leased: { text: "Leased", tells: "being processed", kind: "good" },
  delayed: { text: "Awaiting retry", tells: "an attempt failed", kind: "quiet" },
  dead: { text: "Dead", tells: "awaiting a decision", kind: "warn" },
};
const COLUMNS = [["Order", "id"], ["Content", "wide books"], ["Attempts", "attempts"], ["State", "state"], ["Age", "number"], ["", "does"]];

/** @param {import("./types.js").State} state @param {import("./address.js").Address} address @param {import("./types.js").Read} read */
export function show(state, address, read) {
  if (address.id) {
    return way.show(state, address, read);
  }
  const { queue, now } = state;
  if (!queue) {
    return [html("h1", {}, "Orders"), empty("This cluster has no queue service", "A queue is a service whose interface has the functions depth, peek, in-flight, dead, redrive and discard.")];
  }
  const chosen = address.query.get("state") ?? "";
  const listed = queue.entries.filter((one) => !chosen || one.state === chosen);
  const counts = Object.entries(STATES).map(([name, { text, tells, kind }]) => {
    const number = queue.counts[name] ?? 0;
    const isChosen = name === chosen;
    const href = turn(address, { state: isChosen ? "" : name });
    return html("a", { class: `card tally ${number > 0 ? kind : ""}`, href, "aria-current": isChosen ? "true" : undefined, "data-key": name }, html("span", { class: "text" }, text), html("b", {}, count(number)), html("span", { class: "hint" }, tells));
  });
  const depth = html("section", { class: "card tally depth", "data-key": "depth", "aria-label": "Depth" }, html("span", { class: "text" }, "Open orders, 3 minutes"), lines("Open orders in the last three minutes", [{ values: queue.depth_history, filled: true }], { length: 180, most: 8 }));
  const all = Object.values(queue.counts).reduce((sum, number) => sum + number, 0);
  const hint = queue.problem ?? (all > queue.entries.length && !chosen ? `The first ${queue.entries.length} of ${count(all)}` : undefined);
  const aside = chosen && html("a", { href: turn(address, { state: "" }) }, "Show all");
  return [
    html("h1", { class: "unseen" }, "Orders"),
    html("div", { class: "tallies" }, ...counts, depth),
    card(chosen ? STATES[chosen].text : "Open orders", { aside, hint }, listed.length > 0 ? table("Orders", COLUMNS, listed.map((one) => orderRow(one, queue, now))) : nothing(chosen)),
  ];
}

const nothing = (chosen) => (chosen ? empty("None at the moment", "This list updates automatically.") : empty("The queue is empty", "All orders have been processed."));

function orderRow(one, queue, now) {
  const { id, text, attempts, state, came_ms } = one;
  const link = html("a", { href: to("orders", id), title: "Show trace" }, html("code", { title: id }, short(id)));
  const cells = [link, html("span", { title: text }, text), count(attempts ?? 0), where(one, now), lasting(now - came_ms), state === "dead" ? decide(one, queue) : ""];
  return row(COLUMNS, id, cells, state);
}

function where({ state, worker, until_ms, reason }, now) {
  const texts = {
    ready: () => ["waiting for a worker"],
    leased: () => [`${worker}, lease ends in ${lasting(until_ms - now)}`],
    delayed: () => [`retry in ${lasting(until_ms - now)}: ${reason}`],
    dead: () => [mark("warn"), reason],
  };
  return html("span", { title: reason }, ...(texts[state]?.() ?? [state]));
}

/** The buttons that redrive or discard a dead letter. */
function decide({ id }, { service }) {
  const line = (verb) => `bookshop-host call ${service}.${verb} '"${id}"'`;
  return html(
    "span",
    { class: "pair" },
    button("Redrive", "redrive", { entry: id }, { label: `Redrive order ${short(id)}` }),
    button("Discard", "discard", { entry: id }, { kind: "quiet", ask: "Discard this order?", tell: "The order is permanently removed from the queue. No notification is sent.", line: line("discard"), label: `Discard order ${short(id)}` }),
  );
}
