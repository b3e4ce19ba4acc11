// The Logs view: log lines of all hosts, newest last. The filters are stored in the URL.

import { turn } from "./address.js";
import { html } from "./elements.js";
import { clock, counted } from "./format.js";
import { empty } from "./parts.js";

const LEVELS = ["trace", "debug", "info", "warn", "error"];
const SHOWN_MAX = 200;

/** @param {object} state @param {import("./address.js").Address} address */
export function show({ log, services, hosts }, address) {
  const { query } = address;
  const [level, service, host, text] = ["level", "service", "host", "text"].map((name) => query.get(name) ?? "");
  const isMeant = (line) =>
    LEVELS.indexOf(line.level) >= Math.max(0, LEVELS.indexOf(level || "info")) &&
    (!service || line.service === service) &&
    (!host || line.host === host) &&
    (!text || line.text.toLowerCase().includes(text.toLowerCase()));
  const found = log.filter(isMeant);
  const isFiltered = [...query.values()].some(Boolean);
  const clear = html("a", { href: "#/logs", hidden: !isFiltered }, "Clear");
  const filters = html(
    "form",
    { class: "filters", role: "search", "aria-label": "Filter log lines" },
    html("label", { class: "search" }, html("span", {}, "Contains"), html("input", { type: "search", "data-filter": "text", id: "search", value: text, placeholder: "Text", autocomplete: "off" })),
    choice("Service", "service", service, ["host", ...services.map(({ name }) => name)]),
    choice("Host", "host", host, hosts.map(({ name }) => name)),
    choice("Level", "level", level || "info", LEVELS, false),
    html("span", { class: "found" }, counted(found.length, "line"), " ", clear),
  );
  const lines = found.slice(-SHOWN_MAX).map((line) => lineRow(line, address));
  const content = lines.length > 0 ? html("ol", {}, ...lines) : empty("No matching lines", isFiltered ? "Remove a filter, or wait for new lines. The page holds about the last 1,000 lines; `bookshop-host logs` shows more." : "Log lines appear here as the hosts write them.");
  return [html("h1", { class: "unseen" }, "Logs"), filters, html("div", { class: "log card", "data-follow": true, role: "region", "aria-label": "Log lines, newest last", tabindex: "0" }, content)];
}

function choice(label, name, chosen, values, hasAll = true) {
  const options = values.map((value) => html("option", { value, selected: value === chosen }, value));
  return html("label", {}, html("span", {}, label), html("select", { "data-filter": name }, hasAll && html("option", { value: "", selected: !chosen }, "All"), ...options));
}

function lineRow({ number, at_ms, level, host, service, text }, address) {
  return html(
    "li",
    { "data-key": number, class: level },
    html("time", {}, clock(at_ms, true)),
    html("span", { class: "level" }, level),
    html("a", { class: "host-name", href: turn(address, { host }) }, host),
    html("a", { class: "service", href: turn(address, { service }) }, service),
    html("span", { class: "text" }, text),
  );
}
