// A waterfall chart with each call below its caller. The gap between a request and its follow-up
// work can be much longer than either, so each part has a separate time axis.

import { html, svg } from "./elements.js";
import { span } from "./format.js";

const TICKS = [0, 0.25, 0.5, 0.75];

/** Splits the calls into parts. A root call starts a new part if the gap before it is longer than the current part. */
export function parts(calls) {
  const found = [];
  let part = [];
  let end_us = 0;
  for (const call of calls) {
    if (call.depth === 0 && part.length > 0 && call.start_us - end_us > end_us - part[0].start_us) {
      found.push(part);
      part = [];
    }
    part.push(call);
    end_us = Math.max(end_us, call.start_us + call.took_us);
  }
  return [...found, part];
}

/**
 * @param {import("./types.js").Step[]} calls
 * @param {string} chosen The call whose details are shown.
 * @param {(span: string) => string} linkTo
 */
export function waterfall(calls, chosen, linkTo) {
  let before_us = 0;
  const drawn = parts(calls).map((part, index) => {
    const start_us = Math.min(...part.map((call) => call.start_us));
    const end_us = Math.max(...part.map((call) => call.start_us + call.took_us));
    const length = Math.max(end_us - start_us, 1);
    const pause = index > 0 && html("p", { class: "pause hint" }, `${span(Math.max(start_us - before_us, 0))} later`);
    before_us = end_us;
    const ticks = TICKS.map((place) => html("span", {}, span(length * place)));
    const rows = part.map((call) => step(call, start_us, length, call.span === chosen, linkTo(call.span)));
    return [pause, html("div", { class: "ticks", "aria-hidden": "true" }, ...ticks), html("ol", {}, ...rows)];
  });
  return html("div", { class: "waterfall" }, ...drawn.flat().filter(Boolean));
}

function step(call, start_us, length, isChosen, href) {
  const kind = call.error ? "bad" : call.is_later ? "message" : "";
  const at = (us) => `${((100 * us) / length).toFixed(2)}%`;
  const from = call.start_us - start_us;
  const bars = svg(
    "svg",
    { class: "track", "aria-hidden": "true" },
    svg("rect", { class: `took ${kind}`, x: at(Math.min(from, length * 0.996)), width: at(Math.max(call.took_us, length / 250)), y: 7, height: 10, rx: 2 }),
    call.waited_us * 250 > length && svg("rect", { class: "waited", x: at(from), width: at(call.waited_us), y: 7, height: 10, rx: 2 }),
  );
  const name = html("span", { class: `name depth-${Math.min(call.depth, 6)}` }, html("b", { title: call.function }, call.function), html("span", { class: "quiet" }, call.service));
  const failed = call.error && html("span", { class: "unseen" }, `, ${call.error}`);
  return html("li", { "data-key": call.span, class: kind }, html("a", { href, "aria-current": isChosen ? "true" : undefined }, name, html("span", { class: "host-name" }, call.host), bars, html("span", { class: "number" }, span(call.took_us), failed)));
}
