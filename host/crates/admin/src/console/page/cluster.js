// The Cluster view: hosts, recent events, the call graph and service metrics. Rows keep their
// order.

import { lines } from "./chart.js";
import { graph, list } from "./calls.js";
import { html } from "./elements.js";
import { clock, lasting, mebibytes, percent, rate, span } from "./format.js";
import { HOST_STATES, badge, card, empty, mark, pips, row, table } from "./parts.js";

const COLUMNS = [["Service"], ["Hosts"], ["Version", "wide"], ["Calls", "number"], ["Errors", "number"], ["Median", "number wide"], ["p99", "number"], ["p99, last minute", "wide chart"]];

/** @param {object} state */
export function show(state) {
  const isIdle = state.calls.every(({ calls_per_s }) => calls_per_s < 0.05);
  return [
    html("h1", { class: "unseen" }, "Cluster"),
    html("div", { class: "hosts" }, ...state.hosts.map((host) => hostCard(host, state)), happenings(state)),
    card(
      "Calls",
      { aside: html("span", { class: "legend" }, "box: p99 and hosts · line: calls per second") },
      isIdle ? empty("No recent calls", "The call graph appears here after the first call. To call a function yourself:", html("code", {}, "bookshop-host call SERVICE.FUNCTION ARGUMENTS")) : [html("div", { class: "only-wide" }, graph(state)), html("div", { class: "only-narrow" }, list(state))],
    ),
    card("Services", {}, table("Services", COLUMNS, state.services.map((service) => serviceRow(service, state)))),
  ];
}

function hostCard(host, { groups, now }) {
  const [kind, word] = HOST_STATES[host.state];
  const leads = groups.filter(({ leader }) => leader === host.name).map(({ service }) => service);
  const isUp = host.state === "running";
  const figure = (name, value) => html("div", {}, html("dt", {}, name), html("dd", {}, isUp ? value : "–"));
  const note = isUp ? (leads.length > 0 ? `Leads ${leads.join(", ")}` : "Leads no groups") : { down: host.reason, stopped: "Stopped by an operator", stopping: "Draining calls", starting: "Reading the log and linking services" }[host.state];
  return html(
    "section",
    { class: `card host ${kind}`, "data-key": host.name, "aria-label": host.name },
    html("header", {}, html("h2", {}, host.name), badge(kind, `${word} ${lasting(now - host.since_ms)}`)),
    html("dl", { class: "figures" }, figure("Calls", rate(host.calls_per_s)), figure("CPU", percent(Math.round(host.cpu_percent))), figure("Memory", mebibytes(host.memory_bytes))),
    html("p", { class: "note", title: note }, note),
  );
}

function happenings({ happenings }) {
  const items = happenings.slice(0, 4).map(({ at_ms, kind, text, href }) =>
    html("li", { "data-key": `${at_ms} ${text}` }, html("time", {}, clock(at_ms)), html("a", { href, title: text }, mark(kind), text)),
  );
  const content = items.length > 0 ? html("ol", {}, ...items) : html("p", { class: "hint" }, "Elections, changes and failures appear here.");
  return html("section", { class: "card happenings", "data-key": " happenings", "aria-label": "Recent events" }, html("header", {}, html("h2", {}, "Recent events")), content);
}

function serviceRow(service, { hosts }) {
  const { name, version, canary } = service;
  const isFailing = service.errors_percent > 1;
  // Without calls there is nothing to measure.
  const measured = (text) => (service.calls_per_s < 0.05 ? "–" : text);
  const versions = [...(version ? [`${version.ordinal} `, html("code", {}, version.digest.slice(0, 8))] : ["–"]), canary && html("a", { class: "trial", href: "#/changes" }, `${canary.ordinal} at ${canary.percent} %`)];
  const cells = [
    html("a", { href: `#/logs?service=${name}`, title: `Logs of ${name}` }, name),
    pips(service, hosts),
    versions,
    rate(service.calls_per_s),
    html("span", { class: isFailing ? "bad" : service.errors_percent === 0 ? "quiet" : "" }, measured(percent(service.errors_percent))),
    measured(span(service.p50_us)),
    measured(span(service.p99_us)),
    measured("") === "–" ? "" : lines(`99th percentile of ${name}`, [{ values: service.p99_history_us }], { length: 60, kind: "spark" }),
  ];
  return row(COLUMNS, name, cells, isFailing ? "bad" : "");
}
