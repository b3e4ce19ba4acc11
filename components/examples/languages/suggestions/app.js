// `bookshop:shop/suggestions`: a hot-swappable replacement for the Rust component.

import { deleteIf, get, putIf } from "bookshop:platform/scratch@0.1.0";
import { catalogue } from "./catalogue.js";
import * as checkout from "./checkout.js";
import { choose } from "./suggestions.js";

// Several times the time limit of a checkout.
const TTL_MS = 30_000n;
const BUSY = { tag: "overloaded", val: { service: "suggestions", retryAfterMs: 1_000n } };

// The host stores bytes, so escape the JSON to pure ASCII.
const toBytes = (text) => {
  const ascii = text.replace(/[^\0-\x7f]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return Uint8Array.from(ascii, (character) => character.charCodeAt(0));
};
const toText = (bytes) => Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");

const isDone = (act) => {
  try {
    act();
    return true;
  } catch (error) {
    if (error?.tag === "conflict") return false;
    throw { tag: "busy" };
  }
};

const store = {
  get(key) {
    const found = get(key);
    return found && { text: toText(found[0]), revision: found[1] };
  },
  replace: (key, revision, text) => isDone(() => putIf(key, revision, toBytes(text), TTL_MS)),
  remove: (key, revision) => isDone(() => deleteIf(key, revision)),
};

// Callers see a full cache as a failed call.
const answering = (act, busy) => {
  try {
    return act();
  } catch (error) {
    throw error?.tag === "busy" ? busy : error;
  }
};

const names = (items) => items.map(({ name }) => name);

export const suggestions = {
  init: (orderId, items, { clock }) =>
    answering(() => checkout.init(store, orderId, names(items), clock), BUSY),

  suggest(orderId, progress) {
    const work = (names) => choose(names, catalogue);
    return answering(() => checkout.perform(store, orderId, progress, work), { tag: "call", val: BUSY });
  },

  clear(orderId, finalClock) {
    answering(() => checkout.clear(store, orderId, finalClock), { tag: "call", val: BUSY });
  },

  recommend: (items) => choose(names(items), catalogue),
};
