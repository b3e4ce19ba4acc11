// The SQL view: the databases, each linked to its tables, and the slow statements of all hosts.

import { to } from "./address.js";
import { html } from "./elements.js";
import { clock, count, span } from "./format.js";
import { card, empty, row, table } from "./parts.js";
import * as tables from "./tables.js";

const FRESH_MS = 3000;
const COLUMNS = [["Statement", "statement"], ["Service"], ["Hosts", "wide"], ["Count", "number"], ["Longest", "number"], ["Last", "number wide"], ["Last seen", "number wide"]];

/** @param {import("./types.js").State} state @param {import("./address.js").Address} address @param {import("./types.js").Read} read */
export function show(state, address, read) {
  if (address.id) {
    return tables.show(address, read);
  }
  const links = state.databases.map((name) => html("li", {}, html("a", { href: to("sql", name) }, name)));
  const databases = links.length > 0 ? html("ul", { class: "databases" }, ...links) : empty("This cluster has no databases", "A [database.NAME] section in the cluster file adds one.");
  return [html("h1", { class: "unseen" }, "SQL"), card("Databases", {}, databases), slow(read("v1/slow-statements", FRESH_MS))];
}

/** @param {import("./types.js").Answer} answer */
function slow({ value: report, error }) {
  if (!report) {
    return card("Slow statements", {}, error ? empty("Cannot load slow statements", error) : empty("Querying the hosts", ""));
  }
  const silent = report.silent.length > 0 ? ` ${report.silent.join(", ")} did not respond, so the list may be incomplete.` : "";
  const hint = error ?? `Statements that a service waited at least ${report.threshold_ms} ms for, since its host started.${silent}`;
  return card("Slow statements", { hint }, report.statements.length > 0 ? table("Statements", COLUMNS, report.statements.map(slowRow)) : empty("No slow statements", ""));
}

/** @param {import("./types.js").SlowStatement} statement */
function slowRow({ service, hosts, sql, count: runs, longest_us, last_us, last_at_ms }) {
  return row(COLUMNS, `${service} ${sql}`, [html("code", {}, sql), service, hosts.join(", "), count(runs), span(longest_us), span(last_us), clock(last_at_ms)]);
}
