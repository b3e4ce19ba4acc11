// The trace of one request, or of all work on one order: where the time was spent, and the causal
// order of events across hosts.

import { to, turn } from "./address.js";
import { html } from "./elements.js";
import { clock, counted, short, span } from "./format.js";
import { badge, card, empty, tabs } from "./parts.js";
import { spacetime } from "./spacetime.js";
import { waterfall } from "./waterfall.js";

/** The refresh interval. Work on an order continues after the request, so its trace can grow. */
const FRESH_MS = 3000;
/** The maximum number of calls in a space-time diagram. More would make it too tall to read. */
const DRAWN_MAX = 60;
const HINTS = {
  time: "Dark: time spent queued. Grey: started after the caller returned, as messages do.",
  causes: "Time runs down; arrows go from host to host. Two events are concurrent if no path of lines and arrows connects them.",
};

/** @param {import("./types.js").State} state @param {import("./address.js").Address} address @param {import("./types.js").Read} read */
export function show(state, address, read) {
  const isOrder = address.view === "orders";
  const back = html("a", { class: "back", href: `#/${address.view}` }, isOrder ? "← Orders" : "← Traces");
  const title = html("h1", {}, isOrder ? "Order " : "Trace ", html("code", { title: address.id }, short(address.id)));
  const { value: way, error } = read(`v1/traces/${encodeURIComponent(address.id)}`, FRESH_MS);
  if (!way) {
    return [html("header", { class: "title" }, back, title), error ? empty("Trace not found", error) : empty("Querying the hosts", "")];
  }
  const how = address.query.get("as") === "causes" ? "causes" : "time";
  const chosen = way.calls.find((call) => call.span === address.query.get("call")) ?? slowest(way.calls);
  const choices = [{ value: "time", text: "Time spent", href: turn(address, { as: "" }) }, { value: "causes", text: "Cause and effect", href: turn(address, { as: "causes" }) }];
  const hosts = new Set(way.calls.map(({ host }) => host));
  const failed = way.calls.filter(({ error: code }) => code && code !== "cancelled").length;
  const drawing = how === "causes" ? causes(way.calls, state.hosts) : waterfall(way.calls, chosen.span, (call) => turn(address, { call }));
  return [
    html("header", { class: "title" }, back, title, failed > 0 && badge("bad", `${counted(failed, "call")} failed`), html("span", { class: "quiet" }, `${clock(way.began_ms, true)}, ${span(way.took_us)}, ${counted(way.calls.length, "call")} on ${counted(hosts.size, "host")}`)),
    way.silent.length > 0 && html("p", { class: "hint" }, `${way.silent.join(", ")} did not respond, so the trace may be incomplete.`),
    html("div", { class: "split order" }, card("Calls", { aside: tabs("Diagram type", choices, how), hint: HINTS[how] }, drawing), details(chosen)),
  ];
}

/** Adds the index of each call's caller, which is `undefined` for root calls. */
function withCallers(calls) {
  const above = [];
  return calls.map((call, index) => {
    above.length = call.depth;
    above.push(index);
    return { ...call, caller_at: call.depth > 0 ? above[call.depth - 1] : undefined };
  });
}

/** The call with the most self time, that is, time not spent in nested calls. */
function slowest(calls) {
  const own = calls.map(({ took_us }) => took_us);
  for (const { caller_at, took_us, is_later } of withCallers(calls)) {
    if (caller_at !== undefined && !is_later) {
      own[caller_at] -= took_us;
    }
  }
  return calls[own.indexOf(Math.max(...own))];
}

function details(call) {
  const outcome = call.error ? badge("bad", call.error) : badge("good", "ok");
  const facts = [
    ["Service", call.version ? `${call.service}, version ${call.version}` : call.service], ["Host", call.host], ["Called by", call.caller],
    ["Started", `after ${span(call.start_us)}`], ["Duration", span(call.took_us)], ["Queued", span(call.waited_us)],
    call.attempts > 0 && ["Sent to host", call.attempts === 1 ? "once" : `${call.attempts} times`], ["Outcome", outcome],
  ].filter(Boolean);
  const rows = facts.flatMap(([name, value]) => [html("dt", {}, name), html("dd", {}, value)]);
  return card(call.function, { kind: "call" }, html("dl", { class: "facts" }, ...rows), html("p", {}, html("a", { href: to("logs", undefined, { service: call.service }) }, `Logs of ${call.service}`)));
}

/** Draws the space-time diagram. Causality needs only the start of each call and the messages between hosts. */
function causes(calls, hosts) {
  const points = [];
  const arrows = [];
  const point = (lane, at_us, text, kind = "") => points.push({ place: points.length, lane, at_us, text, kind }) - 1;
  const known = withCallers(calls);
  for (const call of known.slice(0, DRAWN_MAX)) {
    const caller = known[call.caller_at];
    const kind = call.is_later ? "message" : "";
    const end_us = call.start_us + call.took_us;
    if (caller && caller.host !== call.host) {
      const [from_us, to_us] = call.served ? [call.served.start_us, call.served.start_us + call.served.took_us] : [call.start_us, end_us];
      const began = point(call.host, from_us, call.function, kind);
      arrows.push([point(caller.host, call.start_us, ""), began]);
      if (call.error) {
        point(call.host, to_us, call.error, "bad");
      } else if (!call.is_later) {
        arrows.push([point(call.host, to_us, ""), point(caller.host, end_us, "")]);
      }
    } else {
      point(call.host, call.start_us, call.function, kind);
      if (!caller) {
        point(call.host, end_us, call.error ?? "returns", call.error ? "bad" : "good");
      }
    }
  }
  const sorted = [...points].sort((one, other) => one.at_us - other.at_us);
  const placeOf = new Map(sorted.map(({ place }, index) => [place, index]));
  const more = known.length > DRAWN_MAX && html("p", { class: "hint" }, `The first ${DRAWN_MAX} of ${known.length} calls.`);
  return html("div", {}, more, spacetime("Space-time diagram of the calls", hosts.map(({ name }) => name), sorted, arrows.map(([from, end]) => [placeOf.get(from), placeOf.get(end)]), 236));
}
