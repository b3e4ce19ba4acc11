// Fault injection: kill or stop hosts, and cut, delay or drop traffic between them. The link table
// shows the injected faults.

import { html } from "./elements.js";
import { lasting, span } from "./format.js";
import { HOST_STATES, badge, button, card, empty } from "./parts.js";


/** @param {object} state */
export function show(state) {
  if (!state.faults) {
    return [html("h1", { class: "unseen" }, "Faults"), card("Faults", {}, empty("Fault injection is disabled", "Enable it in the cluster file, but only on a cluster that can afford to fail:", html("code", {}, "[chaos] enabled = true")))];
  }
  const injected = state.links.filter(({ fault }) => fault);
  const heal = button("Heal all", "heal", {}, { kind: injected.length > 0 ? "primary" : "", disabled: injected.length === 0 });
  return [
    html("h1", { class: "unseen" }, "Faults"),
    html("div", { class: "split even" }, card("Hosts", { hint: "The cluster keeps running if any one host fails." }, html("ul", { class: "victims" }, ...state.hosts.map((host) => victim(host, state)))), card("Links", { aside: heal, hint: "Round-trip time from the host in the row to the host in the column." }, links(state))),
    forms(state),
  ];
}

function victim({ name, pid, state: stands }, { groups, hosts }) {
  const leads = groups.filter(({ leader }) => leader === name).map(({ service }) => service);
  const isUp = stands === "running";
  const left = hosts.filter((host) => host.name !== name && host.state === "running").length;
  const others = hosts.map((host) => host.name).filter((other) => other !== name);
  const effect = leads.length > 0 ? `It leads ${leads.join(", ")}. The others will elect a new leader.` : "It leads no groups. The other hosts will take over its calls.";
  const tell = left > hosts.length / 2 ? effect : `Only ${left} of ${hosts.length} hosts will be left: writes will fail until another host is back.`;
  const does = stands === "stopped" ? [button("Start", "start", { host: name }, { label: `Start ${name}` })] : [
    button("Kill", "kill", { host: name }, { disabled: !isUp, ask: `Kill ${name}?`, tell: `${tell} The host restarts automatically.`, line: `kill -9 ${pid}`, label: `Kill ${name}` }),
    button("Stop", "stop", { host: name }, { disabled: !isUp, ask: `Stop ${name}?`, tell: `${tell} The host stays stopped until you start it.`, line: `bookshop-host stop-host ${name}`, label: `Stop ${name}` }),
    button("Isolate", "partition", { host: name, lasts_s: 20 }, { disabled: !isUp, ask: `Isolate ${name} for 20 s?`, tell: `The host keeps running but cannot reach its peers. ${tell}`, line: `bookshop-host chaos partition ${name} ${others.join(",")} --for 20s`, label: `Isolate ${name}` }),
  ];
  return html("li", { "data-key": name }, html("b", {}, name), badge(...HOST_STATES[stands]), html("span", { class: "quiet leads" }, leads.length > 0 ? `leads ${leads.join(", ")}` : "leads no groups"), html("span", { class: "pair" }, ...does));
}

function links({ hosts, links: all, now }) {
  const cell = (from, to) => {
    const link = all.find((one) => one.from === from && one.to === to);
    if (!link) {
      return html("td", { class: "none" }, "·");
    }
    const { fault, state, round_trip_us } = link;
    const texts = { cut: () => "cut", delay: () => `+${fault.amount} ms`, drop: () => `${fault.amount} % lost` };
    const ends = fault?.until_ms ? html("span", { class: "hint" }, `${lasting(fault.until_ms - now)} left`) : html("span", { class: "hint" }, fault ? "until healed" : state === "up" ? "" : "no response");
    return html("td", { class: fault ? "warn" : state === "up" ? "" : "bad" }, html("b", {}, fault ? texts[fault.kind]() : state === "up" ? span(round_trip_us) : "down"), ends);
  };
  const head = html("tr", {}, html("td", {}), ...hosts.map(({ name }) => html("th", { scope: "col" }, name)));
  return html("table", { class: "matrix" }, html("thead", {}, head), html("tbody", {}, ...hosts.map(({ name }) => html("tr", {}, html("th", { scope: "row" }, name), ...hosts.map((other) => cell(name, other.name))))));
}

function forms({ hosts }) {
  const names = hosts.map(({ name }) => name);
  const choose = (label, name, values, chosen) => html("label", {}, html("span", {}, label), html("select", { name }, ...values.map(([value, text]) => html("option", { value, selected: value === chosen }, text))));
  const pairs = names.map((name) => [name, name]);
  return card(
    "Inject a link fault",
    {},
    html(
      "form",
      { class: "filters", "data-do": "inject" },
      choose("From", "from", pairs, names[0]),
      choose("To", "to", pairs, names[1]),
      choose("Fault", "fault", [["delay 50", "50 ms delay"], ["delay 250", "250 ms delay"], ["drop 20", "20 % of messages lost"], ["drop 100", "All messages lost"]], "delay 50"),
      choose("For", "lasts_s", [["10", "10 s"], ["60", "1 min"], ["", "Until healed"]], "10"),
      html("button", { type: "submit" }, "Inject"),
    ),
  );
}
