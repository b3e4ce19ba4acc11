// Placeholders shown while the first state is loading, or when the host rejects the connection.

import { html } from "./elements.js";
import { empty } from "./parts.js";

/** @param {import("./types.js").State} state */
export function waiting({ connection, refusal }) {
  if (connection === "refused") {
    const isStranger = refusal.code === "not-allowed";
    return [html("section", { class: "card" }, isStranger ? stranger(refusal) : empty("The console is unavailable on this host", refusal.message))];
  }
  // The placeholders have the size of the real content, to avoid a layout shift.
  const hosts = html("div", { class: "hosts" }, ...["", "", ""].map(() => html("div", { class: "card host ghost" })), html("div", { class: "card happenings ghost" }));
  return [html("p", { class: "unseen", role: "status" }, "Connecting to the cluster"), hosts, html("div", { class: "card ghost tall" }), html("div", { class: "card ghost tall" })];
}

/** @param {{token_file?: string}} refusal */
function stranger({ token_file }) {
  const form = html(
    "form",
    { class: "filters", "data-do": "admit" },
    html("label", { class: "search" }, html("span", {}, "Token"), html("input", { type: "password", name: "token", required: true, autocomplete: "off" })),
    html("button", { type: "submit", class: "primary" }, "Open"),
  );
  return empty("Authentication required", "Root and the user who runs the host have access. Other users need the token from this file:", html("code", {}, token_file), form);
}
