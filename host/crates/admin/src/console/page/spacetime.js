// A space-time diagram: one lane per host, time running down, one arrow per message. Rows are
// evenly spaced for readability, and the elapsed time is shown on the left.

import { svg } from "./elements.js";
import { span } from "./format.js";

const LEFT = 54;
const TOP = 28;
const ROW = 31;
const BOX_HEIGHT = 23;
/** The approximate width of a character. Text that is wider than its box is condensed. */
const LETTER_WIDTH = 6.8;
/** Lane and box widths for wide and narrow screens. */
const WIDTHS = { wide: { lane: 160, box: 112 }, narrow: { lane: 104, box: 97 } };
const narrow = matchMedia("(max-width: 48rem)");

/**
 * @param {string} label
 * @param {string[]} lanes
 * @param {import("./types.js").Point[]} points In chronological order. Points without text are dots.
 * @param {[number, number][]} messages Source and target, as indices into `points`.
 * @param {number} room The lane width on wide screens.
 */
export function spacetime(label, lanes, points, messages = [], room = WIDTHS.wide.lane) {
  const { lane, box } = narrow.matches ? WIDTHS.narrow : { ...WIDTHS.wide, lane: room };
  const x = (name) => LEFT + (lanes.indexOf(name) + 0.5) * lane;
  const y = (index) => TOP + 22 + index * ROW;
  const half = ({ text }) => (text ? box / 2 : 4);
  const width = LEFT + lanes.length * lane;
  const height = y(points.length - 1) + 20;
  const tip = svg("marker", { id: "tip", viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 6, markerHeight: 6, orient: "auto" }, svg("path", { d: "M0 0L8 4L0 8z" }));
  const arrow = ([from, to]) => {
    const [cause, effect] = [points[from], points[to]];
    const way = Math.sign(x(effect.lane) - x(cause.lane));
    return svg("line", { class: "arrow", x1: x(cause.lane) + way * half(cause), y1: y(from), x2: x(effect.lane) - way * (half(effect) + 1), y2: y(to), "marker-end": "url(#tip)" });
  };
  return svg(
    "svg",
    { class: "spacetime", viewBox: `0 0 ${width} ${height}`, width, role: "img", "aria-label": label },
    svg("defs", {}, tip),
    ...lanes.map((name) => svg("g", { class: "lane" }, svg("text", { x: x(name), y: 14 }, name), svg("line", { x1: x(name), x2: x(name), y1: 22, y2: height }))),
    ...messages.map(arrow),
    ...points.map((point, index) => pointAt(point, x(point.lane), y(index), box, index > 0 && span(points[index - 1].at_us) === span(point.at_us))),
  );
}

const fit = (text, width) => (text.length * LETTER_WIDTH > width ? { textLength: width, lengthAdjust: "spacingAndGlyphs" } : {});

function pointAt({ at_us, text, kind = "" }, x, y, width, isSameTime) {
  const shape = text
    ? [svg("rect", { x: x - width / 2, y: y - BOX_HEIGHT / 2, width, height: BOX_HEIGHT, rx: 5 }), svg("text", { x, y: y + 4, ...fit(text, width - 8) }, text)]
    : [svg("circle", { cx: x, cy: y, r: 3.5 })];
  return svg("g", { class: `point ${kind}` }, !isSameTime && svg("text", { class: "time", x: LEFT - 10, y: y + 4 }, span(at_us)), ...shape);
}
