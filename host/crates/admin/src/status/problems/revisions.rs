//! Problems with the cluster file: a revision that hosts do not run, or no revision at all.

use super::{ClusterSnapshot, Problem, warning};
use crate::status::HostStatusReport;

/// Seconds that a host may take to switch to a revision before it is reported.
const SWITCH_S_MAX: u64 = 30;
const KIND: &str = "revision-not-running";

pub(super) fn find(facts: &ClusterSnapshot<'_>) -> Vec<Problem> {
    let parts = || facts.parts.iter().copied();
    let active = parts().map(|it| it.rollout.active).max().unwrap_or(0);
    let stuck = parts().filter_map(|part| Some((&part.host.name, obstacle(part, active)?)));
    let stuck: Vec<_> = stuck.collect();
    let Some((host, reason)) = stuck.first() else {
        return Vec::new();
    };
    if active == 0 {
        let message =
            format!("the cluster file has not become the first revision (on {host}: {reason})");
        let remedy = "fix the cause, or `bookshop-host apply` a file that the hosts can run";
        return vec![warning(KIND, "cluster", message, remedy)];
    }
    let remedy = "`bookshop-host revisions` shows each host's progress; apply a corrected file, or roll back with `bookshop-host apply --revision N`";
    if parts().all(|part| part.rollout.running < active) {
        let reasons = stuck
            .iter()
            .map(|(host, reason)| format!("{host}: {reason}"));
        let reasons = reasons.collect::<Vec<_>>().join("; ");
        let message = format!("revision {active} was applied, but no host runs it ({reasons})");
        return vec![warning(KIND, "cluster", message, remedy)];
    }
    let behind = stuck.iter().map(|(host, reason)| {
        let message = format!("it does not run the active revision {active}: {reason}");
        warning(KIND, host, message, remedy)
    });
    behind.collect()
}

/// Returns the reason why a host does not run the `active` revision, or `None` if it runs it or is
/// switching normally.
fn obstacle(part: &HostStatusReport, active: u64) -> Option<&str> {
    let rollout = &part.rollout;
    if active > 0 && rollout.running >= active {
        return None;
    }
    let waited = part.host.uptime_s?.saturating_sub(rollout.seen_at_s);
    let is_late = rollout.active > rollout.running && waited >= SWITCH_S_MAX;
    let late = is_late.then_some("it is still preparing the revision, or waiting for its turn");
    rollout.obstacle.as_deref().or(late)
}
