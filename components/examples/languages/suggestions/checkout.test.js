import assert from "node:assert/strict";
import { test } from "node:test";
import { clear, init, perform } from "./checkout.js";

const clock = (...counts) => {
  const [orchestrator, transactionVerification, fraudDetection, suggestions] = counts;
  return { orchestrator, transactionVerification, fraudDetection, suggestions };
};

// A minimal fake of the host's scratch cache.
const store = () => {
  const values = new Map();
  let last = 0;
  const is = (key, revision) => (values.get(key)?.revision ?? null) === revision;
  return {
    values,
    get: (key) => values.get(key) ?? null,
    replace: (key, revision, text) => is(key, revision) && !!values.set(key, { text, revision: (last += 1) }),
    remove: (key, revision) => is(key, revision) && values.delete(key),
  };
};

test("an order gets one result, after the event's predecessors", () => {
  const kept = store();
  const start = clock(1, 0, 0, 0);
  const books = (names) => names.map((title) => ({ title }));
  assert.throws(() => perform(kept, "1", { clock: start, done: [] }, books), { tag: "unknown-order" });
  assert.deepEqual(init(kept, "1", ["Emma"], start), clock(1, 0, 0, 1));
  assert.throws(() => perform(kept, "1", { clock: start, done: [] }, books), { tag: "out-of-order" });
  const done = [{ event: "check-card-fraud", clock: clock(1, 2, 2, 0) }];
  const answer = perform(kept, "1", { clock: clock(3, 2, 2, 1), done }, books);
  assert.deepEqual(answer, { books: [{ title: "Emma" }], clock: clock(3, 2, 2, 2) });
  assert.deepEqual(perform(kept, "1", { clock: start, done: [] }, () => []), answer);
  assert.throws(() => clear(kept, "1", start), { tag: "ahead" });
  clear(kept, "1", answer.clock);
  clear(kept, "1", answer.clock);
  assert.equal(kept.values.size, 0);
});

test("an order stored by another version must be sent again", () => {
  const kept = store();
  kept.replace("order/1", null, "\u0001");
  const start = clock(1, 0, 0, 0);
  assert.throws(() => perform(kept, "1", { clock: start, done: [] }, () => []), { tag: "unknown-order" });
  assert.deepEqual(init(kept, "1", [], start), clock(1, 0, 0, 1));
});
