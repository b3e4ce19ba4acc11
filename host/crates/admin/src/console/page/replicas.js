// The Replicas view: leaders, replica progress, leader history and a timeline of the last election.

import { bar } from "./chart.js";
import { html, svg } from "./elements.js";
import { clock, count, rate, span } from "./format.js";
import { badge, card, empty } from "./parts.js";
import { spacetime } from "./spacetime.js";

/** A replica that is further behind than this is drawn as catching up. */
const BEHIND_MIN = 60;

/** The number of entries not yet applied. @param {import("./types.js").Group} group @param {{applied: number}} replica */
const behind = (group, replica) => Math.max(0, Math.max(...group.replicas.map(({ log }) => log)) - replica.applied);

const SHOWN_MS = 180_000;
/** The minimum width of a gap. At true scale, an election would be much narrower than a pixel. */
const GAP_MIN_PERCENT = 0.4;

/** @param {object} state @param {import("./address.js").Address} address */
export function show(state, { id }) {
  const { groups, elections } = state;
  if (groups.length === 0) {
    return [html("h1", {}, "Replicas"), empty("No replicated services", "Set replicas = 3 for a service in the cluster file to replicate its state on three hosts.")];
  }
  const newest = elections.reduce((last, one) => (last && last.at_ms > one.at_ms ? last : one), undefined);
  const chosen = elections.find(({ service }) => service === id) ?? newest;
  return [
    html("h1", { class: "unseen" }, "Replicas"),
    html("div", { class: "groups" }, ...groups.map(groupCard)),
    html("div", { class: "split" }, reigns(state), election(chosen, state)),
  ];
}

function groupCard(group) {
  const leader = group.leader ? html("span", { class: "quiet" }, "term ", html("b", {}, String(group.term))) : badge("bad", "no leader");
  return html(
    "section",
    { class: `card group ${group.leader ? "" : "bad"}`, "data-key": group.service, "aria-label": group.service },
    html("header", {}, html("h2", {}, group.service), html("div", { class: "aside" }, html("span", { class: "quiet" }, `${rate(group.writes_per_s)} writes`), leader)),
    html("ul", { class: "replicas" }, ...group.replicas.map((replica) => replicaRow(group, replica))),
  );
}

/** The bar shows the tail of the log: entries that are applied, stored but not yet applied, and missing. */
function replicaRow(group, replica) {
  const newest = Math.max(...group.replicas.map(({ log }) => log));
  const missing = behind(group, replica);
  const shown = Math.max(100, missing * 1.25);
  const share = (entries) => Math.max(0, Math.min(100, (100 * entries) / shown));
  const parts = [{ percent: 100 - share(missing), kind: "applied" }, { percent: share(replica.log - replica.applied), kind: "stored" }, { percent: share(newest - replica.log), kind: "missing" }];
  const isLate = missing > BEHIND_MIN;
  const says = replica.role === "absent" ? "no response" : replica.fetching ? "fetching state" : replica.role === "candidate" ? "no leader" : isLate ? `${count(missing)} behind` : "up to date";
  return html(
    "li",
    { class: `${replica.role} ${isLate ? "late" : ""}`, "data-key": replica.host },
    html("span", { class: "name" }, replica.host),
    html("span", { class: "role" }, replica.role === "absent" ? "–" : replica.role),
    bar(`${replica.host}: ${says}`, parts, "log"),
    html("span", { class: "number" }, count(replica.applied)),
    html("span", { class: "says" }, says),
  );
}

function reigns({ groups, hosts, now }) {
  const from = now - SHOWN_MS;
  const at = (ms) => Math.max(0, Math.min(100, (100 * (ms - from)) / SHOWN_MS));
  const rows = groups.map((group) => {
    const shown = (group.reigns ?? []).filter(({ to_ms }) => to_ms === null || to_ms > from);
    const parts = shown.map(({ term, leader, from_ms, to_ms }, index) => {
      const start = at(from_ms) + (index > 0 ? GAP_MIN_PERCENT : 0);
      const width = Math.max(0, (to_ms === null ? 100 : at(to_ms)) - start);
      const before = index > 0 && at(shown[index - 1].to_ms);
      const text = width > 18 && svg("text", { class: width < 40 ? "wide" : "", x: `${start + 1.5}%`, y: 16 }, `${leader}, term ${term}`);
      return svg("g", {}, index > 0 && svg("rect", { class: "gap", x: `${before}%`, width: `${start - before}%`, height: 24 }), svg("rect", { class: `reign of-${hosts.findIndex(({ name }) => name === leader) % 5}`, x: `${start}%`, width: `${width}%`, height: 24, rx: 3 }), text);
    });
    const open = group.leader === null && svg("rect", { class: "gap", x: `${at(shown.at(-1)?.to_ms ?? from)}%`, width: "100%", height: 24 });
    return html("li", { "data-key": group.service }, html("a", { href: `#/replicas/${group.service}` }, group.service), svg("svg", { class: "reigns", role: "img", "aria-label": `${group.service}: ${shown.map(({ leader, term }) => `${leader} in term ${term}`).join(", then ")}` }, ...parts, open));
  });
  const axis = html("div", { class: "axis", "aria-hidden": "true" }, html("span", {}, "3 min ago"), html("span", {}, "2"), html("span", {}, "1"), html("span", {}, "now"));
  const legend = hosts.map(({ name }, index) => [svg("svg", { class: "swatch", "aria-hidden": "true" }, svg("rect", { class: `reign of-${index % 5}`, width: "100%", height: "100%", rx: 2 })), name]);
  return card("Leader history", { aside: html("span", { class: "swatches" }, ...legend), hint: "Gaps are elections, during which writes were unavailable." }, html("ul", { class: "reign-list" }, ...rows), axis);
}

function election(chosen, { hosts }) {
  if (!chosen) {
    return card("Last election", {}, empty("No election yet", "When a leader is lost, the election of its successor appears here step by step."));
  }
  const { service, term, at_ms, took_us, points } = chosen;
  const hint = `${clock(at_ms)}: ${span(took_us)} from detecting the loss of the leader until the new leader accepted writes. Time runs down.`;
  return card(`Election of ${service}, term ${term}`, { hint }, spacetime(hint, hosts.map(({ name }) => name), points));
}
