//! Problems of hosts and of the links between them.

use super::{ClusterSnapshot, Problem, critical, warning};
use crate::groups::ReplicaStatus;
use crate::parent::HostStatus;
use crate::status::LinkStatus;
use bookshop_config::duration;
use std::time::Duration;

/// Clock skew threshold. Beyond it, certificate dates and cross-host log comparisons become
/// unreliable.
const SKEW_MS_MAX: u64 = 1_000;

pub(super) fn find(facts: &ClusterSnapshot<'_>) -> Vec<Problem> {
    let links = || facts.parts.iter().flat_map(|part| &part.links);
    let mut problems = Vec::new();
    for host in &facts.hosts {
        let mut broken = links()
            .filter(|link| link.to == host.name)
            .filter_map(broken);
        match absent(facts, host) {
            // The broken links are a symptom, so one of them serves as the explanation.
            Some(mut problem) => {
                problem.message.extend(broken.next().map(|link| format!(" ({link})")));
                problems.push(problem);
            }
            None => problems.extend(broken.map(|message| {
                let remedy = "check the network and the certificates; `bookshop-host logs host --all-hosts` has details";
                warning("peer-unreachable", &host.name, message, remedy)
            })),
        }
    }
    for part in &facts.parts {
        if part.groups.iter().any(ReplicaStatus::is_disk_full) {
            let message = "its disk is full, so it cannot store more data";
            let remedy = "free up disk space; the host resumes automatically";
            problems.push(critical("disk-full", &part.host.name, message, remedy));
        }
    }
    problems.extend(links().filter_map(skewed));
    let faulty = links().filter(|link| link.has_fault).count();
    if faulty > 0 {
        let ending = if faulty == 1 { "" } else { "s" };
        let message = format!("faults are injected on {faulty} link{ending}");
        let remedy = "`bookshop-host chaos heal` removes them";
        problems.push(warning("faults-injected", "cluster", message, remedy));
    }
    problems
}

/// Reports a host that is not serving.
fn absent(facts: &ClusterSnapshot<'_>, host: &HostStatus) -> Option<Problem> {
    let name = &host.name;
    let answers = facts.part(name).is_some() || facts.is_unreported(name);
    let (kind, remedy) = (
        "host-down",
        "check the output of `bookshop-host run` for the cause",
    );
    Some(match (host.state.as_str(), answers) {
        (state @ ("stopped" | "stopping"), _) => {
            let remedy = format!("`bookshop-host start-host {name}` starts it");
            warning("host-stopped", name, format!("it is {state}"), remedy)
        }
        (_, true) => return None,
        ("starting", false) => warning("host-stopped", name, "it is starting", "wait for it"),
        ("restarting", false) => critical(kind, name, "it exited and is restarting", remedy),
        (_, false) => critical(kind, name, "it is not responding", remedy),
    })
}

fn broken(link: &LinkStatus) -> Option<String> {
    let LinkStatus { from, to, .. } = link;
    let reason = link.reason.as_ref()?;
    let since = span(link.since_s.unwrap_or_default());
    Some(format!(
        "{from} sends no calls to {to}: it {reason}, {since} ago"
    ))
}

fn skewed(link: &LinkStatus) -> Option<Problem> {
    let LinkStatus { from, to, .. } = link;
    let skew_ms = link.skew_ms.filter(|it| it.unsigned_abs() > SKEW_MS_MAX)?;
    let side = if skew_ms > 0 { "ahead of" } else { "behind" };
    let amount = span((skew_ms.unsigned_abs() + 500) / 1_000);
    let message = format!("the clock of {to} is {amount} {side} that of {from}");
    let remedy = "synchronise the clocks of the machines, for example with NTP";
    Some(warning("clocks-differ", to, message, remedy))
}

/// Formats a duration, in whole minutes from two minutes up.
fn span(seconds: u64) -> String {
    let rounded = if seconds < 120 {
        seconds
    } else {
        seconds / 60 * 60
    };
    duration::format(Duration::from_secs(rounded))
}
