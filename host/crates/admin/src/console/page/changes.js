// The Changes view: revision history, running canaries and rollback.

import { bar } from "./chart.js";
import { html } from "./elements.js";
import { clock, count, lasting, percent, short, span } from "./format.js";
import { badge, button, card, empty } from "./parts.js";

/** Revisions older than this show a date instead of a time. */
const DAY_MS = 86_400_000;
/** A canary counts as worse if its failure rate is higher by more than this many percentage points. */
const WORSE_PERCENT = 1;

/** @param {import("./types.js").State} state */
export function show({ changes, hosts, now }) {
  const title = html("h1", { class: "unseen" }, "Changes");
  if (!changes?.is_kept) {
    return [title, card("Changes", {}, empty("This cluster keeps no history", "With this setting, the cluster stores its cluster file and applies changes without downtime:", html("code", {}, "[cluster]\ncontrol = true")))];
  }
  if (changes.problem) {
    return [title, card("Changes", {}, empty("The history cannot be read now", changes.problem))];
  }
  const top = changes.trials.length > 0 ? changes.trials.map((trial) => trialCard(trial, now)) : [rest(changes, hosts)];
  return [title, ...top, revisions(changes, now)];
}

const active = ({ revisions: all }) => all.find(({ state }) => state === "active")?.revision;

/** The hosts that run the active revision. Hosts switch one at a time. */
const runs = (changes) => changes.standings.filter(({ revision, outcome }) => revision === active(changes) && outcome === "running").map(({ host }) => host);

function rest(changes, hosts) {
  const there = runs(changes);
  const failed = changes.standings.filter(({ revision, outcome }) => revision === active(changes) && outcome === "failed");
  const says = there.length === hosts.length ? `All hosts run revision ${active(changes)}` : `Revision ${active(changes)} is on ${there.length} of ${hosts.length} hosts`;
  const reasons = failed.map(({ host, reason }) => html("p", { class: "bad" }, badge("bad", `${host}: ${reason}`)));
  return card("No canary in progress", {}, empty(says, "To send a quarter of a service's calls to a new version:", html("code", {}, "bookshop-host swap SERVICE new.wasm --canary 25%,100%"), ...reasons));
}

const failedPercent = ({ calls, failed }) => (100 * failed) / Math.max(1, calls);

function trialCard({ service, since_ms, percent: share, then, step_ends_ms, now: old, next }, now) {
  const isWorse = failedPercent(next) > failedPercent(old) + WORSE_PERCENT;
  const does = [
    button("Promote", "take", { service }, { ask: `Send all calls to version ${next.ordinal}?`, tell: `Calls in flight finish on version ${old.ordinal}.`, line: `bookshop-host swap ${service} FILE.wasm` }),
    button("Roll back", "end", { service }, { kind: isWorse ? "primary" : "", ask: `Roll back to version ${old.ordinal}?`, tell: `Version ${next.ordinal} gets no more calls. Calls in flight finish on it.`, line: `bookshop-host rollback ${service}` }),
  ];
  const verdict = next.calls === 0 ? badge("quiet", `Version ${next.ordinal} has had no calls yet`) : isWorse ? badge("bad", `Version ${next.ordinal} fails more often`) : badge("good", `Version ${next.ordinal} is no worse so far`);
  const steps = [share, ...then].map((step) => html("li", { class: step === share ? "now" : "" }, `${step} %`));
  const left = step_ends_ms ? (step_ends_ms > now ? `, next step in ${lasting(step_ends_ms - now)}` : ", next step is due") : "";
  return card(
    `${service}: version ${old.ordinal} to ${next.ordinal}`,
    { aside: html("span", { class: "pair" }, ...does), kind: "trial-card" },
    html("div", { class: "shares", "aria-hidden": "true" }, html("span", {}, `Version ${old.ordinal}: ${100 - share} %`), html("span", { class: "next" }, `Version ${next.ordinal}: ${share} %`)),
    bar(`Version ${next.ordinal} gets ${share} % of the calls`, [{ percent: 100 - share, kind: "old" }, { percent: share, kind: "next" }], "shares-bar"),
    html("div", { class: "compare" }, sides(old, next)),
    html("footer", {}, verdict, html("ol", { class: "stepper", "aria-label": "Rollout steps" }, ...steps), html("span", { class: "quiet" }, `for ${lasting(now - since_ms)}${left}`)),
  );
}

function sides(old, next) {
  const line = (name, of) => html("tr", {}, html("th", { scope: "row" }, name), html("td", { class: "number" }, of(old)), html("td", { class: "number next" }, of(next)));
  const failed = (side) => (side.failed === 0 ? "0" : `${count(side.failed)} (${percent(failedPercent(side))})`);
  const time = (of) => (side) => (side.calls === 0 ? "–" : span(of(side)));
  const head = html("tr", {}, html("td", {}), html("th", { scope: "col", class: "number" }, `Version ${old.ordinal}`), html("th", { scope: "col", class: "number next" }, `Version ${next.ordinal}`));
  const body = [line("Component", ({ digest }) => html("code", {}, short(digest))), line("Calls", ({ calls }) => count(calls)), line("Failed", failed), line("Median", time(({ p50_us }) => p50_us)), line("p99", time(({ p99_us }) => p99_us))];
  return html("table", {}, html("thead", {}, head), html("tbody", {}, ...body));
}

function revisions(changes, now) {
  const items = changes.revisions.map(({ revision, at_ms, by, summary, state, has_config }) => {
    const isActive = state === "active";
    const back = has_config && button("Roll back to this", "restore", { revision }, { kind: "quiet", label: `Roll back to revision ${revision}`, ask: `Roll back to revision ${revision}?`, tell: "The hosts switch to that cluster file one at a time, without refusing connections.", line: `bookshop-host apply --revision ${revision}` });
    const when = now - at_ms > DAY_MS ? new Date(at_ms).toLocaleDateString() : clock(at_ms);
    return html(
      "li",
      { "data-key": revision, class: state },
      html("span", { class: "revision" }, String(revision)),
      html("div", {}, html("p", {}, summary), html("p", { class: "hint" }, `${by}, ${when}`, isActive && ` · on ${runs(changes).join(", ") || "no host yet"}`)),
      html("span", {}, isActive && badge("good", "active")),
      isActive ? html("span") : html("span", {}, back),
    );
  });
  return card("Revisions", { hint: "The cluster stores its cluster file. Every change, including a rollback, creates a revision." }, html("ol", { class: "revisions" }, ...items));
}
