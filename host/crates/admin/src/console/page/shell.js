// The frame around each view: the navigation and the status bar. Their size does not depend on
// their content.

import { html, svg } from "./elements.js";
import { clock, counted, lasting, rate } from "./format.js";
import { mark } from "./parts.js";
import { problems } from "./status.js";

const ICONS = {
  cluster: "M8 1.8 13.5 5v6L8 14.2 2.5 11V5zM8 8v6M8 8l5.3-3M8 8 2.7 5",
  replicas: "M2 4.5h12M2 8h12M2 11.5h7M11.5 10v3",
  orders: "M3 2.5h10v11l-2.5-1.5L8 13.5 5.5 12 3 13.5zM5.5 6h5M5.5 8.8h3",
  traces: "M2 3.5h6M4.5 7h6M7 10.5h4.5M10 14h4",
  changes: "M4.5 2v12M11.5 6v1.5a2.5 2.5 0 0 1-2.5 2.5H4.5M11.5 2.2a1.9 1.9 0 1 1-.01 0",
  logs: "M2.5 3.5h11M2.5 6.5h7M2.5 9.5h11M2.5 12.5h5",
  faults: "M9 1.5 3.5 9H8l-1 5.5L12.5 7H8z",
  sql: "M3 4a5 2 0 0 0 10 0A5 2 0 0 0 3 4v8a5 2 0 0 0 10 0V4M3 8a5 2 0 0 0 10 0",
};

/** The title of each view. */
export const VIEWS = { cluster: "Cluster", replicas: "Replicas", orders: "Orders", traces: "Traces", changes: "Changes", logs: "Logs", faults: "Faults", sql: "SQL" };

/** The views in order, which also determines their shortcut keys. Orders is hidden if there is no queue. */
export const viewsOf = ({ queue }) => Object.entries(VIEWS).filter(([name]) => name !== "orders" || queue !== null);

/** The content of the navigation. */
export function side(state, view, views) {
  const known = ["live", "lost"].includes(state.connection) ? problems(state) : [];
  /** @type {Map<string, string>} */
  const worst = new Map(known.reverse().map((problem) => [problem.view, problem.kind]));
  if (!worst.has("changes") && state.changes?.trials.length) {
    worst.set("changes", "change");
  }
  const links = views.map(([name, text], index) => {
    const icon = svg("svg", { class: "icon", viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: ICONS[name] }));
    const note = worst.has(name) ? [mark(worst.get(name)), html("span", { class: "unseen" }, " (needs attention)")] : [];
    return html("a", { href: `#/${name}`, "aria-current": name === view ? "page" : undefined, title: `${text} (${index + 1})` }, icon, html("span", {}, text), html("span", { class: "note" }, ...note));
  });
  return [html("a", { class: "brand", href: "#/cluster" }, html("img", { src: "icon.svg", alt: "", width: 24, height: 24 }), state.cluster), html("div", { class: "views" }, ...links), html("p", { class: "here hint" }, state.here && `Connected to ${state.here}`)];
}

/** The content of the status bar. */
export function strip(state, isPaused) {
  return [html("div", { class: "says" }, ...says(state)), html("div", { class: "stream" }, ...stream(state, isPaused))];
}

function says(state) {
  if (state.connection === "loading" || state.connection === "refused") {
    return [html("span", { class: "quiet" }, state.connection === "loading" ? "Connecting" : "Not connected")];
  }
  if (state.connection === "lost") {
    return [html("strong", { class: "worst bad" }, mark("bad"), html("span", {}, `Disconnected for ${lasting(state.now - state.heard_ms)}`)), html("span", { class: "also" }, `Showing data from ${clock(state.heard_ms)}. Reconnecting…`)];
  }
  const [worst, ...others] = problems(state);
  if (worst === undefined) {
    const [trial] = state.changes?.trials ?? [];
    const up = state.hosts.length;
    // The rate of calls from outside the cluster.
    const served = state.calls.filter(({ from }) => !state.services.some(({ name }) => name === from)).reduce((sum, { calls_per_s }) => sum + calls_per_s, 0);
    const facts = trial ? link({ kind: "change", text: `${trial.service}: version ${trial.next.ordinal} gets ${trial.percent} % of the calls`, href: "#/changes" }, "also change") : html("span", { class: "also" }, `${counted(up, "host")}, ${counted(state.services.length, "service")}, ${rate(served)} from outside`);
    return [html("strong", { class: "worst good" }, mark("good"), html("span", {}, "Healthy")), facts];
  }
  const more = others.length > 2 && html("span", { class: "more" }, `+${others.length - 2}`);
  return [link(worst, `worst ${worst.kind}`), ...others.slice(0, 2).map((problem) => link(problem, `also ${problem.kind}`)), more].filter(Boolean);
}

/** @param {{kind: string, text: string, href: string, remedy?: string}} item @param {string} classes */
const link = ({ kind, text, href, remedy }, classes) => html("a", { class: classes, href, title: remedy ? `${text}\n→ ${remedy}` : text }, mark(kind), html("span", {}, text));

function stream({ connection }, isPaused) {
  const text = connection !== "live" ? "Offline" : isPaused ? "Paused" : "Live";
  return [
    html("span", { class: `live ${text.toLowerCase()}` }, text),
    html("button", { type: "button", class: "quiet", "data-do": "pause", disabled: connection !== "live", "aria-pressed": String(isPaused), title: "Pause updates (p)" }, isPaused ? "Resume" : "Pause"),
    html("button", { type: "button", class: "quiet keys", "data-do": "keys", "aria-label": "Keyboard", title: "Keyboard (?)" }, "?"),
  ];
}
