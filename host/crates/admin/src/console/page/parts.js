// Building blocks shared by all views: cards, status marks, host letters and command buttons.

import { html, svg } from "./elements.js";

/** A shape for each severity, so that meaning never depends on colour alone. */
const SHAPES = {
  good: () => svg("circle", { cx: 6, cy: 6, r: 3.25 }),
  quiet: () => svg("circle", { cx: 6, cy: 6, r: 3.25 }),
  warn: () => svg("path", { d: "M6 1.2 11 10.4H1z" }),
  bad: () => svg("path", { d: "M6 .6 11.4 6 6 11.4 .6 6z" }),
  change: () => [svg("circle", { class: "ring", cx: 6, cy: 6, r: 4.2 }), svg("path", { d: "M6 1.8a4.2 4.2 0 0 1 0 8.4z" })],
};

/** A small shape that indicates severity. */
export const mark = (kind) => svg("svg", { class: `mark ${kind}`, viewBox: "0 0 12 12", "aria-hidden": "true" }, SHAPES[kind]());

/** The mark kind and label for each host state. */
export const HOST_STATES = { running: ["good", "running"], starting: ["warn", "starting"], stopping: ["warn", "stopping"], down: ["bad", "down"], stopped: ["warn", "stopped"] };

/** A mark with a label. */
export const badge = (kind, text) => html("span", { class: `badge ${kind}` }, mark(kind), text);

/**
 * A section of a view with a heading. `aside` appears to the right of the heading.
 * @param {string} heading
 * @param {{aside?: Element|string, hint?: string, kind?: string}} options
 * @param {import("./elements.js").Child[]} children
 */
export function card(heading, { aside, hint, kind = "" }, ...children) {
  const top = html("header", {}, html("h2", {}, heading), aside && html("div", { class: "aside" }, aside));
  return html("section", { class: `card ${kind}`, "aria-label": heading }, top, hint && html("p", { class: "hint" }, hint), ...children);
}

/** An empty state: describes the missing content and how to get it. */
export const empty = (text, detail, ...more) => html("div", { class: "empty" }, html("p", { class: "strong" }, text), detail && html("p", {}, detail), ...more);

/** A service's state on a host: `up`, `down` if it should run but does not, or `none` if it is not placed there. */
export const standing = ({ hosts, running }, { name, state }) => (!hosts.includes(name) ? "none" : state === "running" && running.includes(name) ? "up" : "down");

/**
 * The initial of each host, in a fixed position. It is filled if the service runs on that host, and
 * red if the service should run there but does not.
 * @param {import("./types.js").Service} service
 * @param {import("./types.js").Host[]} hosts
 */
export function pips(service, hosts) {
  const kindOf = (host) => standing(service, host);
  const label = hosts.filter((host) => kindOf(host) !== "none").map((host) => `${host.name}${kindOf(host) === "down" ? " (down)" : ""}`).join(", ");
  const letters = hosts.map((host) => html("span", { class: `pip ${kindOf(host)}`, "aria-hidden": "true" }, kindOf(host) === "none" ? "·" : host.name[0]));
  return html("span", { class: "pips", title: label }, ...letters, html("span", { class: "unseen" }, label));
}

/**
 * A button that sends a command. With `ask`, it first asks for confirmation and shows the
 * equivalent command line.
 * @param {string} text
 * @param {string} command
 * @param {Record<string, string|number>} details
 * @param {{ask?: string, tell?: string, line?: string, kind?: string, disabled?: boolean, label?: string}} options
 */
export function button(text, command, details = {}, { ask, tell, line, kind = "", disabled, label } = {}) {
  const data = Object.fromEntries(Object.entries(details).map(([name, value]) => [`data-${name}`, value]));
  return html("button", { type: "button", class: kind, "data-do": command, "data-ask": ask, "data-tell": tell, "data-line": line, disabled, "aria-label": label, ...data }, text);
}

/** Mutually exclusive tabs. They are links, so each has a URL. */
export function tabs(label, choices, chosen) {
  const items = choices.map(({ value, text, href }) => html("a", { href, "aria-current": value === chosen ? "true" : undefined }, text));
  return html("nav", { class: "tabs", "aria-label": label }, ...items);
}

/**
 * A table whose columns are `[heading, class]`. It is a separate region, so it scrolls
 * independently on narrow screens.
 */
export function table(label, columns, rows) {
  const head = html("tr", {}, ...columns.map(([text, kind = ""]) => html("th", { scope: "col", class: kind }, text)));
  return html("div", { class: "scroll", role: "region", "aria-label": label, tabindex: "0" }, html("table", {}, html("thead", {}, head), html("tbody", {}, ...rows)));
}

/** A table row. Each cell is a child or a list of children. */
export const row = (columns, key, cells, kind = "") =>
  html("tr", { "data-key": key, class: kind }, ...cells.map((cell, index) => html("td", { class: columns[index][1] ?? "" }, cell)));
