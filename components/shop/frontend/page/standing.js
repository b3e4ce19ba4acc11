// Order status: past steps, remaining steps and final states.

import { html } from "./elements.js";

const KINDS = { approved: "good", completed: "good", delivered: "good", rejected: "bad", failed: "bad" };

/** The steps from approval to delivery. The steps of the parcel start at `announced`. */
const WAY = ["approved", "queued", "processing", "announced", "completed", "picked-up", "out-for-delivery", "delivered"];

/** Display names that differ from the names in the API. */
const NAMES = { announced: "parcel announced", "picked-up": "picked up", "out-for-delivery": "out for delivery" };

const nameOf = (state) => NAMES[state] ?? state;

/** A coloured badge for a state. */
export const badge = (state) => html("span", { class: `badge ${KINDS[state] ?? "open"}` }, nameOf(state));

/** The past steps, oldest first. Each has `state`, the time `at` and, if known, `service` and `reason`. */
export function steps({ history, shipment }) {
  const own = history.map(({ status, ...rest }) => ({ state: status, ...rest }));
  // The timestamps share one format, so string order is chronological.
  return [...own, ...(shipment?.legs ?? [])].sort((one, other) => (one.at < other.at ? -1 : Number(one.at > other.at)));
}

/** The current state. */
export function standing({ status, shipment }) {
  const parcel = shipment?.legs.at(-1).state;
  // An announced parcel adds nothing to the order status.
  return status === "failed" || !parcel || parcel === "announced" ? status : parcel;
}

/** Whether the order is in a final state. */
export const isOver = (order) => ["rejected", "failed", "delivered"].includes(standing(order));

/** The remaining steps, assuming success. */
export function toCome(order) {
  const done = steps(order).map(({ state }) => WAY.indexOf(state));
  return isOver(order) ? [] : WAY.slice(Math.max(...done) + 1);
}

/** Renders the past and remaining steps as a list. */
export function progress(order) {
  const done = steps(order).map(({ state, at, service, reason }) =>
    html(
      "li",
      {},
      html("strong", {}, nameOf(state)),
      service && ` by ${service}`,
      html("time", { datetime: at }, new Date(at).toLocaleString()),
      reason && html("p", {}, reason),
    ),
  );
  const coming = toCome(order).map((state) => html("li", { class: "coming" }, nameOf(state), html("span", { class: "unseen" }, ", upcoming")));
  return html("ol", { class: "history" }, ...done, ...coming);
}

/** Describes the current state in a sentence. */
export const told = (order) => `The order is ${nameOf(standing(order))}.`;
