// The connection to the host: receives events, holds the latest state and sends commands.
//
// The stream is read with `fetch`, because `EventSource` can neither send a token nor report why a
// request was rejected.

import { COMMANDS } from "./commands.js";

/** The host sends an event every second. After this long without one, the host or the connection is considered lost. */
const SILENT_MS = 5000;
const RETRY_MS = 1000;
/** The maximum number of cached responses, including those of views that the user has left. */
const ANSWERS_MAX = 16;
/** The maximum number of log lines held. */
const LINES_MAX = 1200;
/** The key of the token in session storage, which lasts until the tab is closed. */
const TOKEN = "console-token";

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @returns {import("./types.js").State} */
const first = () => ({
  connection: "loading", refusal: null, now: Date.now(), heard_ms: 0, cluster: "Console", here: "", faults: false,
  hosts: [], links: [], problems: [], services: [], databases: [], calls: [], groups: [], elections: [], queue: null, changes: null, happenings: [], log: [],
});

/** How each event changes the state. */
const EVENTS = {
  cluster: (state, part) => Object.assign(state, part, { ahead_ms: part.now_ms - Date.now() }),
  services: Object.assign,
  groups: Object.assign,
  queue: (state, queue) => Object.assign(state, { queue }),
  changes: (state, changes) => Object.assign(state, { changes }),
  happenings: (state, happenings) => Object.assign(state, { happenings }),
  log: (state, lines) => Object.assign(state, { log: [...state.log, ...lines].slice(-LINES_MAX) }),
};

/**
 * Follows the cluster until the page is closed.
 * @param {(state: import("./types.js").State) => void} hear Receives each new state, about once a second.
 * @param {() => void} answered Called when a request started by `read` completes.
 */
export function open(hear, answered) {
  const state = first();
  /** @type {(value?: any) => void} */
  let wake = () => {};
  // Use the host's time, because the browser's clock may differ.
  const tell = () => hear({ ...state, now: Date.now() + (state.ahead_ms ?? 0) });
  const headers = () => {
    const token = sessionStorage.getItem(TOKEN);
    return token ? { authorization: `Bearer ${token}` } : {};
  };
  const post = (path, body) => fetch(path, { method: "POST", headers: { ...headers(), "content-type": "application/json" }, body: JSON.stringify(body) });

  /** @type {Map<string, import("./types.js").Answer & {asked_ms: number, isAsked: boolean}>} */
  const answers = new Map();

  /** @type {import("./types.js").Read} */
  function read(path, fresh_ms, body) {
    const key = JSON.stringify([path, body]);
    const known = answers.get(key) ?? { asked_ms: -Infinity, isAsked: false };
    // Reinsert the entry, so that the least recently used one is evicted first.
    answers.delete(key);
    answers.set(key, known);
    if (answers.size > ANSWERS_MAX) {
      answers.delete(answers.keys().next().value);
    }
    if (!known.isAsked && performance.now() - known.asked_ms > fresh_ms) {
      Object.assign(known, { isAsked: true, asked_ms: performance.now() });
      ask(path, body).then((answer) => {
        Object.assign(known, answer, { isAsked: false });
        answered();
      });
    }
    return known;
  }

  /** @returns {Promise<import("./types.js").Answer>} */
  async function ask(path, body) {
    try {
      const response = await (body ? post(path, body) : fetch(path, { headers: headers() }));
      const value = await response.json();
      return response.ok ? { value, error: undefined, code: undefined } : { error: value.error.message, code: value.error.code };
    } catch {
      // Leave `value` untouched: stale data is better than no data.
      return { error: "The host did not respond." };
    }
  }

  async function follow() {
    const silence = new AbortController();
    let timer = setTimeout(() => silence.abort(), SILENT_MS);
    try {
      const response = await fetch("v1/console/events", { headers: headers(), signal: silence.signal });
      if (!response.ok) {
        const { error } = await response.json();
        Object.assign(state, { connection: "refused", refusal: error });
        return;
      }
      // The host resends the whole state, including the latest log lines.
      state.log = [];
      let rest = "";
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      for (let read = await reader.read(); !read.done; read = await reader.read()) {
        clearTimeout(timer);
        timer = setTimeout(() => silence.abort(), SILENT_MS);
        const events = (rest + read.value).split("\n\n");
        rest = events.pop() ?? "";
        events.forEach((event) => take(state, event));
        if (events.length > 0) {
          Object.assign(state, { connection: "live", refusal: null, heard_ms: Date.now() + state.ahead_ms });
          tell();
        }
      }
    } finally {
      clearTimeout(timer);
    }
  }

  async function always() {
    for (;;) {
      // Reconnect regardless of how the stream ended.
      await follow().catch(() => {});
      if (state.connection === "live") {
        state.connection = "lost";
      }
      tell();
      await Promise.race([pause(RETRY_MS), new Promise((resolve) => (wake = resolve))]);
    }
  }

  always();
  return {
    read,
    /** Sends a command. Returns the host's message and whether the command succeeded. */
    async send(command, details) {
      const [path, body] = COMMANDS[command](details, state);
      try {
        const response = await post(path, body);
        const answer = await response.json();
        return { isDone: response.ok, text: response.ok ? (answer.message ?? `Revision ${answer.revision} is active`) : answer.error.message };
      } catch {
        return { isDone: false, text: "The host did not respond. Check whether the command took effect before you retry." };
      }
    },
    /** Sends this token with all further requests. */
    admit(token) {
      sessionStorage.setItem(TOKEN, token);
      wake();
    },
  };
}

/** Applies one event, which consists of a name line and a data line. */
function take(state, event) {
  const [, name, data] = event.match(/^event: (\w+)\ndata: (.*)$/) ?? [];
  // Ignore unknown events, which a newer host may send.
  EVENTS[name]?.(state, JSON.parse(data));
}
