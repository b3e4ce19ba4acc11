// The logged-in customer. The session token is in a cookie that scripts cannot read, so this module
// only records whether a session may exist.

import { ask } from "./ask.js";

const KEY = "has-session";

/** The customer's account, or `undefined` when logged out. */
let account;
const listeners = [];

function set(customer) {
  account = customer;
  try {
    if (customer) {
      localStorage.setItem(KEY, "yes");
    } else {
      localStorage.removeItem(KEY);
    }
  } catch {
    // Without storage, the customer must log in again after the next page load.
  }
  listeners.forEach((listener) => listener(account));
}

function mayBeLoggedIn() {
  try {
    return localStorage.getItem(KEY) !== null;
  } catch {
    return false;
  }
}

/** Restores the session of an earlier visit. */
export async function load() {
  if (mayBeLoggedIn()) {
    const answer = await ask("GET", "/me");
    if (!answer.error) {
      set(answer);
    } else if (answer.error.code === "NO_SESSION") {
      set(undefined);
    }
  }
}

/** Logs in (`/sessions`) or registers (`/users`). Returns the error, if any. */
export async function enter(path, form) {
  const answer = await ask("POST", path, form);
  if (!answer.error) {
    set(answer.account);
  }
  return answer.error;
}

/** Logs out. Returns the error, if any. */
export async function leave() {
  const { error } = await ask("DELETE", "/sessions");
  if (!error) {
    set(undefined);
  }
  return error;
}

/** Clears the account after the shop reports that the session has ended. */
export const forget = () => set(undefined);

/** Calls `listener` with the account, or `undefined`, now and after every change. */
export function onChange(listener) {
  listeners.push(listener);
  listener(account);
}
