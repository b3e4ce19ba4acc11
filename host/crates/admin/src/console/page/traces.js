// The Traces view: the latest, slowest and failed requests, each linked to its trace.

import { to, turn } from "./address.js";
import { html } from "./elements.js";
import { clock, short, span } from "./format.js";
import { card, empty, row, table, tabs } from "./parts.js";
import * as way from "./way.js";

const FRESH_MS = 3000;
const LISTED = 50;
const KINDS = { latest: "Latest", slowest: "Slowest", failed: "Failed" };
const COLUMNS = [["Trace", "id"], ["Started", "began"], ["Call", "books"], ["From", "wide"], ["Host", "wide"], ["Outcome", "wide"], ["Duration", "number"]];

/** @param {import("./types.js").State} state @param {import("./address.js").Address} address @param {import("./types.js").Read} read */
export function show(state, address, read) {
  if (address.id) {
    return way.show(state, address, read);
  }
  const { value: lists, error } = read(`v1/traces?limit=${LISTED}`, FRESH_MS);
  const kind = KINDS[address.query.get("kind")] ? address.query.get("kind") : "latest";
  const choices = Object.entries(KINDS).map(([value, text]) => ({ value, text, href: turn(address, { kind: value === "latest" ? "" : value }) }));
  const search = html(
    "form",
    { class: "filters", role: "search", "aria-label": "Find a trace", "data-do": "find" },
    html("label", { class: "search" }, html("span", {}, "Order or trace"), html("input", { type: "search", name: "id", required: true, placeholder: "ID", autocomplete: "off", spellcheck: "false" })),
    html("button", { type: "submit" }, "Show trace"),
  );
  const listed = lists?.[kind] ?? [];
  const content = listed.length > 0 ? table("Traces", COLUMNS, listed.map(listedRow)) : nothing(lists, kind, error);
  return [html("h1", { class: "unseen" }, "Traces"), search, card(KINDS[kind], { aside: tabs("Trace filter", choices, kind) }, content)];
}

function nothing(lists, kind, error) {
  if (!lists) {
    return error ? empty("Cannot load traces", error) : empty("Querying the hosts", "");
  }
  return kind === "failed" ? empty("No failed requests", "Traces of failed requests are retained longer than others.") : empty("No traces yet", "Each request starts a trace.");
}

function listedRow({ trace, began_ms, service, function: name, caller, host, took_us, error }) {
  const id = html("a", { href: to("traces", trace) }, html("code", { title: trace }, short(trace)));
  const cells = [id, clock(began_ms), html("span", { title: `${service} ${name}` }, html("b", {}, name), " ", html("span", { class: "quiet" }, service)), caller, host, html("span", { class: error ? "bad" : "quiet" }, error ?? "ok"), span(took_us)];
  return row(COLUMNS, trace, cells, error ? "bad" : "");
}
