// Entry point. Receives state updates, renders the view that the URL selects, and handles all user
// input.

import * as address from "./address.js";
import * as changes from "./changes.js";
import * as cluster from "./cluster.js";
import * as dialog from "./dialog.js";
import * as faults from "./faults.js";
import * as logs from "./logs.js";
import * as orders from "./orders.js";
import * as replicas from "./replicas.js";
import * as sql from "./sql.js";
import * as traces from "./traces.js";
import { waiting } from "./waiting.js";
import { byId, morphChildren } from "./elements.js";
import { VIEWS, side, strip, viewsOf } from "./shell.js";
import { problems } from "./status.js";
import { open } from "./stream.js";

const SHOWS = { cluster, replicas, orders, traces, changes, logs, faults, sql };
/** How long the result of a successful command stays on screen. */
const NOTICE_MS = 8000;

/** @type {import("./types.js").State} */
let latest;
let isPaused = false;
let areKeysOn = true;
let announced = "";
let noticed = 0;

function draw() {
  const at = address.read();
  const views = viewsOf(latest);
  const view = SHOWS[at.view] ? at.view : "cluster";
  const isThere = latest.connection === "live" || latest.connection === "lost";
  document.title = `${VIEWS[view]} – ${latest.cluster}`;
  morphChildren(byId("side"), side(latest, view, views));
  morphChildren(byId("strip"), strip(latest, isPaused));
  const log = byId("main").querySelector("[data-follow]");
  const isAtEnd = !log || log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  const content = isThere ? SHOWS[view].show(latest, at, source.read) : waiting(latest);
  morphChildren(byId("main"), content.flat().filter(Boolean));
  byId("main").className = `view-${view} is-${latest.connection}`;
  const followed = byId("main").querySelector("[data-follow]");
  if (followed && isAtEnd) {
    followed.scrollTop = followed.scrollHeight;
  }
  announce();
}

/**
 * Focuses the view if the button that opened a dialog is now disabled or gone, so that Tab does not
 * restart at the top of the page.
 */
function keepFocus() {
  /** @type {any} */
  const held = document.activeElement;
  if (held === document.body || held.disabled || held.closest("dialog:not([open])")) {
    byId("main").focus({ preventScroll: true });
  }
}

/** Announces the worst current problem to screen readers, once. */
function announce() {
  const worst = problems(latest).find(({ kind }) => kind === "bad");
  // Compare keys, because the text of a problem contains numbers that change every second.
  const key = worst && latest.connection === "live" ? worst.key : "";
  if (key !== announced) {
    announced = key;
    byId("announcement").textContent = worst && key ? worst.text : "No critical problems remain";
  }
}

/** Sends a command to the cluster and shows the result. */
async function send(command, details) {
  const { isDone, text } = await source.send(command, details);
  const notice = byId("notice");
  notice.textContent = text;
  notice.className = isDone ? "" : "bad";
  notice.hidden = false;
  clearTimeout(noticed);
  // An error stays on screen until the next notice replaces it.
  noticed = isDone ? setTimeout(() => (notice.hidden = true), NOTICE_MS) : 0;
}

/**
 * Adds a delegated listener, which also covers elements created later.
 * @param {string} name
 * @param {(event: any) => void} hear
 */
const on = (name, hear) => document.addEventListener(name, hear);

const ACTIONS = {
  pause: () => (isPaused = !isPaused),
  keys: () => dialog.keys([...viewsOf(latest).map(([, text], index) => [String(index + 1), text]), ["/", "Search the logs"], ["p", "Pause and resume"], ["?", "This list"]], areKeysOn),
  close: () => byId("dialog").close(),
};

function act(element) {
  const { do: command, ask, ...details } = element.dataset;
  if (ACTIONS[command]) {
    ACTIONS[command]();
  } else if (ask) {
    dialog.ask(element.dataset, element.textContent, () => send(command, details));
  } else {
    send(command, details);
  }
  draw();
}

on("click", (event) => {
  const element = event.target.closest("button[data-do]");
  if (element) {
    act(element);
  }
});

on("submit", (event) => {
  if (event.target.method !== "dialog") {
    event.preventDefault();
  }
  /** @type {Record<string, any>} */
  const fields = Object.fromEntries(new FormData(event.target));
  if (event.target.dataset.do === "inject") {
    const { fault, ...details } = fields;
    const [command, amount] = fault.split(" ");
    send(command, { ...details, amount: Number(amount) });
  } else if (event.target.dataset.do === "find") {
    location.hash = address.to("traces", fields.id.trim());
  } else if (event.target.dataset.do === "admit") {
    source.admit(fields.token.trim());
  }
});

on("input", ({ target }) => {
  if (target.dataset.filter) {
    history.replaceState(null, "", address.turn(address.read(), { [target.dataset.filter]: target.value }));
    draw();
  } else if (target.id === "keys-on") {
    areKeysOn = target.checked;
  }
});

on("keydown", (event) => {
  // A closed dialog keeps the focus until the next frame.
  const isTaken = event.target.closest("input, select, textarea, dialog") && !event.target.closest("dialog:not([open])");
  if (!areKeysOn || event.ctrlKey || event.metaKey || event.altKey || isTaken) {
    return;
  }
  const view = viewsOf(latest)[Number(event.key) - 1];
  if (view) {
    location.hash = `#/${view[0]}`;
  } else if (event.key === "/") {
    event.preventDefault();
    location.hash = "#/logs";
    setTimeout(() => byId("search")?.focus(), 50);
  } else if (event.key === "p" || event.key === "?") {
    ACTIONS[event.key === "p" ? "pause" : "keys"]();
    draw();
  }
});

byId("dialog").addEventListener("close", () => requestAnimationFrame(keepFocus));
byId("skip").addEventListener("click", (event) => {
  event.preventDefault();
  byId("main").focus();
});
window.addEventListener("hashchange", () => {
  draw();
  window.scrollTo(0, 0);
});

const source = open((state) => {
  if (!isPaused || !latest || state.connection !== "live") {
    latest = state;
    queueMicrotask(draw);
  }
}, () => latest && draw());
