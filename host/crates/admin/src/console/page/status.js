// Presents the host's list of problems. The page detects no problems itself: the status bar, the
// navigation marks and the screen reader announcement all use this list.

/**
 * The view with details for each kind of problem. Other kinds link to the Cluster view.
 * @type {Record<string, string>}
 */
const VIEWS = {
  "no-leader": "replicas", "group-waiting": "replicas", "replica-behind": "replicas", "replica-missing": "replicas", diverged: "replicas", "slices-moving": "replicas",
  "revision-not-running": "changes", "faults-injected": "faults", "dead-letters": "orders",
};
/** The kinds of problem that link to the service's log. */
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
