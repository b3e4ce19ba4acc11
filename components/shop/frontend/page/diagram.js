// A space-time diagram: a lane for each service, time running down, lines from cause to effect.
//
// The order of events is derived from the vector clocks alone.

import { svg } from "./elements.js";

/** The entries of a vector clock in lane order, with names short enough for a lane. */
export const SERVICES = [
  { service: "orchestrator", name: "Orchestrator" },
  { service: "transaction-verification", name: "Verification" },
  { service: "fraud-detection", name: "Fraud" },
  { service: "suggestions", name: "Suggestions" },
];

const LANE_WIDTH = 94;
const ROW_HEIGHT = 64;
const TOP = 50;
const BOX = { width: 91, height: 35 };

/** Whether `one` happened before `other`: no entry is larger and at least one is smaller. */
export function happenedBefore(one, other) {
  const places = SERVICES.map(({ service }) => [one[service], other[service]]);
  return places.every(([count, later]) => count <= later) && places.some(([count, later]) => count < later);
}

/**
 * Assigns each event to the highest row below its causes. Also computes the edges: an edge joins a
 * cause to an effect only if no other event lies causally between them.
 */
export function layout(events) {
  const causes = events.map((event) => events.flatMap((other, index) => (happenedBefore(other.clock, event.clock) ? [index] : [])));
  const rows = [];
  const row = (index) => (rows[index] ??= Math.max(-1, ...causes[index].map(row)) + 1);
  events.forEach((_, index) => row(index));
  // Two events of one service would overlap in the same row, so one of them moves down.
  const taken = new Set();
  const inOrder = events.map((_, index) => index).sort((one, other) => rows[one] - rows[other]);
  for (const index of inOrder) {
    rows[index] = Math.max(rows[index], ...causes[index].map((cause) => rows[cause] + 1));
    while (taken.has(`${events[index].service} ${rows[index]}`)) {
      rows[index] += 1;
    }
    taken.add(`${events[index].service} ${rows[index]}`);
  }
  const edges = causes.flatMap((of, effect) =>
    of.filter((cause) => !of.some((between) => causes[between].includes(cause))).map((cause) => ({ cause, effect })),
  );
  return { rows, edges };
}

/** Draws events, each with its `event`, `service` and `clock`. */
export function diagram(events) {
  const { rows, edges } = layout(events);
  const lane = (service) => SERVICES.findIndex((place) => place.service === service);
  const at = (index) => ({ x: (lane(events[index].service) + 0.5) * LANE_WIDTH, y: TOP + rows[index] * ROW_HEIGHT });
  const width = SERVICES.length * LANE_WIDTH;
  const height = TOP + Math.max(0, ...rows) * ROW_HEIGHT + BOX.height / 2 + 8;
  return svg(
    "svg",
    { class: "diagram", viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": "Space-time diagram of the events; the table has the same events and clocks" },
    svg("defs", {}, svg("marker", { id: "tip", viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 7, markerHeight: 7, orient: "auto" }, svg("path", { class: "tip", d: "M0 0L8 4L0 8z" }))),
    ...SERVICES.map(({ name }, index) => laneOf(name, (index + 0.5) * LANE_WIDTH, height)),
    ...edges.map(({ cause, effect }) => edge(at(cause), at(effect))),
    ...events.map((event, index) => node(event, at(index))),
  );
}

function laneOf(name, x, height) {
  return svg("g", {}, svg("text", { class: "lane-name", x, y: 16 }, name), svg("line", { class: "lane", x1: x, x2: x, y1: 26, y2: height }));
}

/** A line from the bottom of a cause to the top of its effect. */
function edge(from, to) {
  const half = BOX.height / 2;
  return svg("line", { class: "edge", x1: from.x, y1: from.y + half, x2: to.x, y2: to.y - half - 1, "marker-end": "url(#tip)" });
}

function node({ event, clock }, { x, y }) {
  const counts = SERVICES.map(({ service }) => clock[service]).join(" ");
  const kind = event === "decision" ? "event decision" : "event";
  return svg(
    "g",
    { class: kind },
    svg("rect", { x: x - BOX.width / 2, y: y - BOX.height / 2, rx: 6, ...BOX }),
    svg("text", { x, y: y - 3 }, event),
    svg("text", { class: "clock", x, y: y + 11 }, counts),
  );
}
