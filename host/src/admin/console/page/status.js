// Presents the host's list of problems. The page finds none itself: the strip, the marks in the navigation and the announcement all read this list.

/** The view that shows more about a kind of problem. Other kinds lead to the cluster. @type {Record<string, string>} */
const VIEWS = {
  "no-leader": "replicas", "group-waiting": "replicas", "replica-behind": "replicas", "replica-missing": "replicas", diverged: "replicas", "slices-moving": "replicas",
  "revision-not-running": "changes", "faults-injected": "faults", "dead-letters": "orders",
};
/** Kinds that the log of the service explains. */
const LOGGED = ["calls-fail", "service-down", "service-unavailable", "daemon-fails", "messages-given-up"];

/**
 * The problems in the host's order, which has critical ones first.
 * @param {{problems: import("./types.js").Problem[]}} state
 * @returns {{kind: "bad"|"warn", key: string, text: string, remedy: string, view: string, href: string}[]}
 */
export function problems(state) {
  return state.problems.map(({ about, message, remedy, kind, severity }) => {
    const view = VIEWS[kind] ?? "cluster";
    const query = kind === "dead-letters" ? "?state=dead" : "";
    const href = LOGGED.includes(kind) ? `#/logs?service=${encodeURIComponent(about)}` : `#/${view}${query}`;
    return { kind: severity === "critical" ? "bad" : "warn", key: `${kind} ${about}`, text: `${about}: ${message}`, remedy, view, href };
  });
}
