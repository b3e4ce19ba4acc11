// An order's state from `init` to `clear`: its book names, this service's clock, and the result of
// this service's only event.
//
// Plain JavaScript. `store.get(key)` returns a string and its revision, or null.
// `replace(key, revision, text)` and `remove(key, revision)` return whether the key still had that
// revision.

const PLACES = ["orchestrator", "transactionVerification", "fraudDetection", "suggestions"];
const OWN = "suggestions";
// The predecessors of the event.
const BEFORE = "check-card-fraud";
// The maximum number of attempts at a contended write.
const ATTEMPTS_MAX = 16;

const covers = (clock, other) => PLACES.every((place) => clock[place] >= other[place]);

const later = (clock, other) => {
  const merged = PLACES.map((place) => [place, Math.max(clock[place], other[place])]);
  const next = Object.fromEntries(merged);
  next[OWN] += 1;
  return next;
};

const read = (store, orderId) => {
  const found = store.get(`order/${orderId}`);
  if (!found) return {};
  try {
    return { kept: JSON.parse(found.text), revision: found.revision };
  } catch {
    // Another version stored the order in a different format.
    return { revision: found.revision };
  }
};

const attempt = (act) => {
  for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts += 1) {
    const done = act();
    if (done !== undefined) return done;
  }
  throw { tag: "busy" };
};

/// Stores an order. An existing order is unchanged, except that its clock advances.
export const init = (store, orderId, names, clock) =>
  attempt(() => {
    const { kept = { clock, names }, revision = null } = read(store, orderId);
    const next = later(kept.clock, clock);
    const text = JSON.stringify({ ...kept, clock: next });
    return store.replace(`order/${orderId}`, revision, text) ? next : undefined;
  });

/// Runs the event by calling `work` on the names. A repeat gets the same result.
export const perform = (store, orderId, { clock, done }, work) =>
  attempt(() => {
    const { kept, revision } = read(store, orderId);
    if (!kept) throw { tag: "unknown-order", val: orderId };
    if (kept.answer) return kept.answer;
    if (!done.some((it) => it.event === BEFORE && covers(clock, it.clock))) {
      throw { tag: "out-of-order", val: { event: "suggest", missing: [BEFORE] } };
    }
    const answer = { books: work(kept.names), clock: later(kept.clock, clock) };
    const text = JSON.stringify({ ...kept, clock: answer.clock, answer });
    return store.replace(`order/${orderId}`, revision, text) ? answer : undefined;
  });

/// Deletes an order if the caller has seen all its events.
export const clear = (store, orderId, final) =>
  attempt(() => {
    const { kept, revision } = read(store, orderId);
    if (revision === undefined) return true;
    if (kept && !covers(final, kept.clock)) throw { tag: "ahead", val: kept.clock };
    return store.remove(`order/${orderId}`, revision) || undefined;
  });
