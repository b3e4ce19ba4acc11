// Follows an order through server-sent events. Falls back to polling when the stream fails.

import { ask } from "./ask.js";
import { isOver } from "./standing.js";

const ASK_EVERY_MS = 3000;

/** Calls `tell` with the order after each change, until the order is final. Returns a function that stops earlier. */
export function follow(id, tell) {
  let source;
  let timer;
  /** Whether the stream has delivered a message and has not failed since. */
  let isLive = false;

  function stop() {
    source?.close();
    clearInterval(timer);
    source = timer = undefined;
    isLive = false;
  }

  function end() {
    stop();
    document.removeEventListener("visibilitychange", look);
  }

  async function askInstead() {
    if (isLive) {
      return;
    }
    const asked = timer;
    const order = await ask("GET", `/orders/${id}`);
    if (timer === asked && !isLive && !order.error) {
      tell(order);
      if (isOver(order)) {
        end();
      }
    }
  }

  /** Browsers allow few connections per origin, so a hidden page closes its stream. */
  function look() {
    stop();
    if (document.hidden) {
      return;
    }
    source = new EventSource(`/orders/${id}/events`);
    source.addEventListener("message", ({ data }) => {
      isLive = true;
      tell(JSON.parse(data));
    });
    source.addEventListener("end", end);
    // The browser reconnects automatically, unless the shop rejected the request.
    source.addEventListener("error", () => (isLive = false));
    timer = setInterval(askInstead, ASK_EVERY_MS);
  }

  document.addEventListener("visibilitychange", look);
  look();
  return end;
}
