// The call graph: a diagram on wide screens, a tree-shaped list on narrow ones. No service name is
// hard-coded.

import { html, svg } from "./elements.js";
import { percent, rate, span } from "./format.js";
import { mark, standing } from "./parts.js";

/** The sources of calls that do not come from a service. */
const WAYS_IN = { http: "HTTP", api: "API" };
const NODE = { width: 184, height: 48 };
const SOURCE_WIDTH = 92;
const GAP = 84;
const ROW = 68;
const TOP = 18;

/**
 * Lays out the services: one column per call depth, one row per leaf. A service is placed under its
 * deepest caller.
 * @param {import("./types.js").Call[]} calls
 */
export function layout(calls) {
  const names = [...new Set(calls.flatMap(({ from, to }) => [from, to]))];
  const callers = (name) => calls.filter(({ to }) => to === name).map(({ from }) => from);
  // The first column is reserved for entry points. A service without callers goes in the second.
  const depth = (name, seen = []) => (seen.includes(name) ? 0 : Math.max(name in WAYS_IN ? -1 : 0, ...callers(name).map((from) => depth(from, [...seen, name]))) + 1);
  const column = Object.fromEntries(names.map((name) => [name, depth(name)]));
  const owner = (name) => callers(name).reduce((best, from) => (best === undefined || column[from] > column[best] ? from : best), undefined);
  const children = (name) => names.filter((other) => owner(other) === name && column[other] > column[name]).sort((one, other) => children(one).length - children(other).length);
  const row = {};
  const order = [];
  let free = 0;
  const place = (name) => {
    order.push(name);
    const below = children(name).map(place);
    row[name] = below.length > 0 ? (below[0] + below.at(-1)) / 2 : free++;
    return row[name];
  };
  names.filter((name) => owner(name) === undefined || column[owner(name)] >= column[name]).forEach(place);
  return { order, column, row, rows: free, owner };
}

/** Renders the call graph as a diagram. */
export function graph({ calls, services, hosts }) {
  const { order, column, row, rows } = layout(calls);
  const x = (name) => (column[name] === 0 ? 0 : SOURCE_WIDTH + GAP + (column[name] - 1) * (NODE.width + GAP));
  const right = (name) => x(name) + (column[name] === 0 ? SOURCE_WIDTH : NODE.width);
  const y = (name) => TOP + row[name] * ROW + NODE.height / 2;
  const far = calls.filter(({ from, to }) => column[to] - column[from] > 1);
  const edges = calls.map((call) => {
    const [from, to] = [{ x: right(call.from), y: y(call.from) }, { x: x(call.to) - 2, y: y(call.to) }];
    const lane = far.indexOf(call);
    if (lane < 0) {
      return edge(call, near(from, to), { x: to.x - 5, y: to.y - 5 });
    }
    const below = ROW / 2 + (lane % 2 ? 4 : -3);
    return edge(call, around(from, to, below), { x: to.x - 50, y: to.y + below + (lane % 2 ? 13 : -5) });
  });
  const nodes = order.map((name) => node(name, services.find((service) => service.name === name), hosts, x(name), y(name) - NODE.height / 2));
  const width = Math.max(...order.map(right)) + 2;
  const height = TOP + (rows - 1) * ROW + NODE.height + 6;
  return svg("svg", { class: "graph", viewBox: `-1 0 ${width} ${height}`, role: "img", "aria-label": "Calls between services; the tables have the same metrics" }, ...edges, ...nodes);
}

/** An edge that bends early, so that its label sits above a straight segment. */
const near = (from, to) => `M${from.x} ${from.y}C${from.x + 22} ${from.y} ${from.x + 12} ${to.y} ${from.x + 40} ${to.y}H${to.x}`;

/** An edge that bypasses intermediate services: it follows the gap below the target's row, then turns up. */
function around(from, to, below) {
  const lane = to.y + below;
  const end = to.y + 14;
  return `M${from.x} ${from.y}C${from.x + 30} ${from.y} ${from.x + 16} ${lane} ${from.x + 48} ${lane}H${to.x - 44}C${to.x - 18} ${lane} ${to.x - 26} ${end} ${to.x} ${end}`;
}

/** Whether the rate would be displayed as 0.0. */
const isQuiet = (calls_per_s) => calls_per_s < 0.05;

function edge({ from, to, calls_per_s, errors_percent }, path, figure) {
  const kind = errors_percent > 1 ? "bad" : "";
  return svg("g", { class: `edge ${kind}`, "data-key": `${from} ${to}` }, svg("path", { d: path, "stroke-width": (1 + Math.log10(1 + calls_per_s)).toFixed(1) }), svg("text", figure, isQuiet(calls_per_s) ? "" : rate(calls_per_s)));
}

function node(name, service, hosts, x, y) {
  if (service === undefined) {
    return svg("g", { class: "node source", "data-key": name }, svg("rect", { x, y: y + 8, width: SOURCE_WIDTH, height: NODE.height - 16, rx: 16 }), svg("text", { class: "name", x: x + SOURCE_WIDTH / 2, y: y + 28, "text-anchor": "middle" }, WAYS_IN[name] ?? name));
  }
  const isUp = (host) => standing(service, host) === "up";
  const kind = !hosts.some(isUp) || service.errors_percent > 1 ? "bad" : service.canary ? "change" : "";
  const says = !hosts.some(isUp) ? "unavailable" : service.errors_percent > 1 ? `${percent(service.errors_percent)} fail` : service.calls_per_s > 0 ? span(service.p99_us) : "no calls";
  const letters = hosts.map((host, index) => {
    const of = standing(service, host);
    const left = x + NODE.width - 12 - (hosts.length - index) * 15;
    return svg("g", { class: `pip ${of}` }, svg("rect", { x: left, y: y + 27, width: 13, height: 13, rx: 3 }), svg("text", { x: left + 6.5, y: y + 37, "text-anchor": "middle" }, of === "none" ? "" : host.name[0]));
  });
  return svg(
    "g",
    { class: `node ${kind}`, "data-key": name },
    svg("rect", { class: "box", x, y, ...NODE, rx: 7 }),
    svg("text", { class: "name", x: x + 12, y: y + 19 }, name),
    svg("text", { class: "figure", x: x + 12, y: y + 37 }, says),
    ...letters,
    service.canary && svg("text", { class: "trial", x: x + NODE.width - 2, y: y - 5, "text-anchor": "end" }, `version ${service.canary.ordinal}: ${service.canary.percent} %`),
  );
}

/** Renders the call graph as a list, with each call below its caller. */
export function list({ calls, services }) {
  const { order, column, owner } = layout(calls);
  const rows = order.map((name) => {
    const service = services.find((one) => one.name === name);
    const call = calls.find(({ from, to }) => to === name && from === owner(name));
    const isBad = service && service.errors_percent > 1;
    const figures = call ? [html("span", {}, isQuiet(call.calls_per_s) ? "–" : rate(call.calls_per_s)), html("span", { class: isBad ? "bad" : "" }, isBad ? percent(service.errors_percent) : call.p99_us > 0 ? span(call.p99_us) : "–")] : [];
    return html("li", { "data-key": name, class: `depth-${Math.min(column[name], 6)}` }, html("span", { class: "name" }, isBad && mark("bad"), service ? name : (WAYS_IN[name] ?? name)), ...figures);
  });
  return html("ul", { class: "call-list", "aria-label": "Calls: each below its caller, with calls per second and the 99th percentile" }, ...rows);
}
