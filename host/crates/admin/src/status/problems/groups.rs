//! Problems of replicated state: groups without a leader, and replicas that are missing or behind.

use super::{ClusterSnapshot, Problem, critical, warning};
use crate::groups::{GroupSummary, Replica, unsettled};
use bookshop_groups::discovery::LocalReplica;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum lag in entries before a replica is reported: about one second of writes for a busy
/// service.
const LAG_MAX: u64 = 1_000;

const CONFLICT: &str = "founding-conflict";

pub(super) fn find(facts: &ClusterSnapshot<'_>) -> Vec<Problem> {
    let mut problems = conflicts(facts);
    for group in &facts.groups {
        if let Some(waiting) = unfounded(facts, group) {
            problems.push(waiting);
            continue;
        }
        problems.extend(leaderless(facts, group));
        let is_in_conflict = |it: &Problem| it.kind == CONFLICT && it.about == group.service;
        if problems.iter().any(is_in_conflict) {
            continue;
        }
        let blocked = blocked(facts, group);
        let newest = group.newest();
        // An unresponsive host is reported separately.
        let answers = |it: &&Replica| facts.part(&it.host).is_some();
        let copies = group.replicas.iter().filter(answers);
        let copies = copies.filter(|it| !blocked.contains_key(it.host.as_str()));
        problems.extend(copies.filter_map(|copy| behind(&group.service, copy, newest)));
        problems.extend(blocked.into_values());
    }
    for (service, message) in unsettled(&facts.groups) {
        let remedy = "the slices move automatically once all of the service's hosts run the active cluster file";
        problems.push(warning("slices-moving", service, message, remedy));
    }
    problems
}

/// Returns the replicas of all hosts that responded.
fn replicas<'a>(
    facts: &'a ClusterSnapshot<'_>,
) -> impl Iterator<Item = (&'a str, &'a LocalReplica)> {
    facts.parts.iter().flat_map(|part| {
        let replicas = part.replicas.iter().flatten();
        replicas.map(|replica| (part.host.name.as_str(), replica))
    })
}

/// Returns the reason why a replica of the group is not running yet.
fn waiting_reason<'a>(facts: &'a ClusterSnapshot<'_>, group: &GroupSummary) -> Option<&'a str> {
    let mut own = replicas(facts).filter(|(_, it)| it.group == group.service);
    own.find_map(|(_, it)| it.waiting.as_deref())
}

/// Reports, by host, the replicas that cannot start although their group has a leader.
fn blocked<'a>(facts: &'a ClusterSnapshot<'_>, group: &GroupSummary) -> BTreeMap<&'a str, Problem> {
    let own = replicas(facts).filter(|(_, it)| it.group == group.service && group.leader.is_some());
    own.filter_map(|(host, replica)| {
        let message = format!("{host} has no replica yet: {}", replica.waiting.as_ref()?);
        let remedy = format!("if this persists, check that {host} runs the current cluster file");
        Some((
            host,
            warning("replica-behind", &group.service, message, remedy),
        ))
    })
    .collect()
}

/// Finds groups whose replicas belong to different foundings.
fn conflicts(facts: &ClusterSnapshot<'_>) -> Vec<Problem> {
    let mut involved: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (host, replica) in replicas(facts).filter(|(_, it)| !it.conflicts.is_empty()) {
        let others = replica.conflicts.iter().map(String::as_str);
        involved
            .entry(&replica.group)
            .or_default()
            .extend(others.chain([host]));
    }
    let problem = |(group, hosts): (&str, BTreeSet<&str>)| {
        let describe = |host: &str| {
            let own = replicas(facts).find(|(name, it)| *name == host && it.group == group);
            match own.and_then(|(_, it)| it.founding.as_ref()) {
                Some(founding) => format!("{host} ({founding})"),
                None => host.to_owned(),
            }
        };
        let hosts: Vec<String> = hosts.into_iter().map(describe).collect();
        let message = format!(
            "its replicas belong to different foundings, with different data: {}",
            hosts.join(", ")
        );
        let remedy = format!(
            "stop the hosts whose data should be discarded, and run `bookshop-host group discard {group} FILE --host HOST --accept-data-loss` for each"
        );
        critical(CONFLICT, group, message, remedy)
    };
    involved.into_iter().map(problem).collect()
}

/// Reports a new group that is waiting for its hosts. It has no data yet, so none is at risk.
fn unfounded(facts: &ClusterSnapshot<'_>, group: &GroupSummary) -> Option<Problem> {
    let waits = |host: &str| {
        let part = facts.part(host);
        part.is_some_and(|part| part.unfounded.contains(&group.service))
    };
    let hosts = || group.replicas.iter().map(|it| it.host.as_str());
    if group.leader.is_some() || group.newest() > 1 || !hosts().any(waits) {
        return None;
    }
    let missing = hosts().filter(|host| !waits(host) && !facts.is_unreported(host));
    let missing: Vec<&str> = missing.collect();
    let message = match (waiting_reason(facts, group), missing.as_slice()) {
        (Some(reason), _) => format!("it has not started yet: {reason}"),
        (None, []) => "it is new and has not started yet".to_owned(),
        (None, hosts) => format!(
            "it is new and has not started yet: waiting for {}",
            hosts.join(", ")
        ),
    };
    let remedy = "a new group starts once all of its hosts run a cluster file that includes it; start them, or `apply` a file that places it on other hosts";
    Some(warning("group-waiting", &group.service, message, remedy))
}

fn leaderless(facts: &ClusterSnapshot<'_>, group: &GroupSummary) -> Option<Problem> {
    let of = group.replicas.len();
    let here = group.replicas.iter().filter(|it| it.role != "unreachable");
    let here = here.count();
    let is_unknown = here == 0
        && group
            .replicas
            .iter()
            .any(|it| facts.is_unreported(&it.host));
    if group.leader.is_some() || is_unknown {
        return None;
    }
    let mut message = format!(
        "it has no leader and accepts no writes; {here} of its {of} replicas are reachable"
    );
    if let Some(reason) = waiting_reason(facts, group) {
        message += &format!("; {reason}");
    }
    let remedy = format!(
        "start the hosts of the other replicas, since a majority must be reachable; `bookshop-host group members {}` lists them",
        group.service
    );
    Some(critical("no-leader", &group.service, message, remedy))
}

/// Reports a replica that is far behind, diverged or missing.
fn behind(service: &str, copy: &Replica, newest: u64) -> Option<Problem> {
    let host = &copy.host;
    if let Some(how) = &copy.diverged {
        let message = format!("the replica on {host} has diverged from the others ({how})");
        let remedy = format!(
            "the state is fetched again automatically; check {host} for a faulty disk or memory"
        );
        return Some(critical("diverged", service, message, remedy));
    }
    if copy.role == "removed" {
        let message = format!("the replica on {host} was removed");
        let remedy = format!("`bookshop-host group add {service} {host}` adds it again");
        return Some(warning("replica-missing", service, message, remedy));
    }
    if let Some(fetching) = &copy.fetching {
        let from = &fetching.from;
        let (message, remedy) = match &fetching.problem {
            Some(reason) => (
                format!("{host} cannot fetch the state from {from}: {reason}"),
                "fix the cause; the transfer is retried automatically",
            ),
            None => (
                format!("the replica on {host} is still incomplete ({fetching})"),
                "the transfer continues automatically; do not stop other replicas until it finishes",
            ),
        };
        return Some(warning("replica-behind", service, message, remedy));
    }
    let lacks = newest.saturating_sub(copy.applied.unwrap_or(0));
    let message = match copy.applied {
        None => format!("{host} has no replica yet"),
        Some(_) if lacks > LAG_MAX => format!("the replica on {host} is {lacks} entries behind"),
        Some(_) => return None,
    };
    let remedy = format!(
        "it catches up automatically; do not stop other replicas until then. If it makes no progress, run `bookshop-host logs host` on {host}"
    );
    Some(warning("replica-behind", service, message, remedy))
}
