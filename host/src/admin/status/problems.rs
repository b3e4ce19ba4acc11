//! What is wrong in a cluster, in plain words, and what to do about it: the first thing that `status` shows.

use super::{HostPart, ServicePart};
use crate::admin::groups::{GroupPart, Replica};
use crate::admin::parent::HostStatus;
use serde::{Deserialize, Serialize};

/// Percent of `limits.storage` from which on somebody should know: there is time left to raise it.
const STORAGE_PERCENT: u64 = 80;
/// Changes that a copy may lack without being a problem: what a busy service writes in a second, about.
const LAG_MAX: u64 = 1_000;

/// Something that an operator should do something about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The service or host that has it.
    pub about: String,
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub remedy: String,
}

fn problem(about: &str, message: String, remedy: impl Into<String>) -> Problem {
    Problem {
        about: about.to_owned(),
        message,
        remedy: remedy.into(),
    }
}

/// All problems, those of hosts first.
pub fn find(hosts: &[HostStatus], parts: &[HostPart], groups: &[GroupPart]) -> Vec<Problem> {
    let mut problems: Vec<Problem> = hosts.iter().filter_map(silent).collect();
    problems.extend(parts.iter().filter_map(full_disk));
    for group in groups {
        problems.extend(leaderless(group));
        let newest = group.newest();
        // A host that does not answer is a problem of its own.
        let answers = |it: &&Replica| parts.iter().any(|part| part.host.name == it.host);
        let copies = group.replicas.iter().filter(answers);
        problems.extend(copies.filter_map(|copy| behind(&group.service, copy, newest)));
    }
    for (service, message) in crate::admin::groups::unsettled(groups) {
        let remedy = "they move by themselves once all of its hosts run the active cluster file";
        problems.push(problem(service, message, remedy));
    }
    for part in parts {
        let host = &part.host.name;
        problems.extend(part.services.iter().flat_map(|it| of_service(it, host)));
    }
    problems
}

/// What hosts say of their own disks and services.
pub fn own<'a>(parts: impl Iterator<Item = &'a HostPart>) -> Vec<Problem> {
    let of = |part: &HostPart| {
        let services = part.services.iter();
        let services = services.flat_map(|it| of_service(it, &part.host.name));
        full_disk(part)
            .into_iter()
            .chain(services)
            .collect::<Vec<_>>()
    };
    parts.flat_map(of).collect()
}

fn silent(host: &HostStatus) -> Option<Problem> {
    let is_silent = matches!(host.state.as_str(), "unknown" | "restarting");
    let message = || match host.state.as_str() {
        "restarting" => "it ended, and is started again".to_owned(),
        _ => "it does not answer".to_owned(),
    };
    let remedy = "the output of `bookshop-host run` says why";
    is_silent.then(|| problem(&host.name, message(), remedy))
}

fn full_disk(part: &HostPart) -> Option<Problem> {
    let is_full = part.groups.iter().any(super::ReplicaPart::is_disk_full);
    let message = "its disk is full: nothing more can be kept on it";
    let remedy = "make room; it goes on by itself";
    is_full.then(|| problem(&part.host.name, message.into(), remedy))
}

fn leaderless(group: &GroupPart) -> Option<Problem> {
    let of = group.replicas.len();
    let here = group.replicas.iter().filter(|it| it.role != "unreachable");
    let message = format!(
        "it has no leader and takes no writes; {} of its {of} copies answer",
        here.count()
    );
    let remedy = format!(
        "start the hosts of the others: more than half have to answer; `bookshop-host group members {}` lists them",
        group.service
    );
    (group.leader.is_none()).then(|| problem(&group.service, message, remedy))
}

/// A copy that lacks much, or all.
fn behind(service: &str, copy: &Replica, newest: u64) -> Option<Problem> {
    let host = &copy.host;
    if let Some(how) = &copy.diverged {
        let message = format!("the copy on {host} differs from the others ({how})");
        let remedy = format!("it is fetched again; look for a bad disk or memory of {host}");
        return Some(problem(service, message, remedy));
    }
    if let Some(fetching) = &copy.fetching {
        let from = &fetching.from;
        let (message, remedy) = match &fetching.problem {
            Some(reason) => (
                format!("{host} cannot fetch its copy from {from}: {reason}"),
                "correct that; it is tried again by itself",
            ),
            None => (
                format!("the copy on {host} is not whole yet ({fetching})"),
                "it goes on by itself; until then no other copy should be stopped",
            ),
        };
        return Some(problem(service, message, remedy));
    }
    let lacks = newest.saturating_sub(copy.applied.unwrap_or(0));
    let message = match copy.applied {
        None => format!("{host} has no copy yet"),
        Some(_) if lacks > LAG_MAX => format!("the copy on {host} lacks {lacks} changes"),
        Some(_) => return None,
    };
    let remedy = format!(
        "it catches up by itself; until then no other copy should be stopped. If it does not get further: `bookshop-host logs host` on {host}"
    );
    Some(problem(service, message, remedy))
}

fn of_service(service: &ServicePart, host: &str) -> Vec<Problem> {
    let name = &service.name;
    let mut problems = Vec::new();
    let mut add = |message: String, remedy: String| problems.push(problem(name, message, remedy));
    if let Some(reason) = &service.reason {
        add(
            format!("it does not run on {host}: {reason}"),
            format!(
                "correct that and `bookshop-host swap {name}`, or `apply`; it is tried again by itself"
            ),
        );
    }
    if let Some(daemon) = service.daemon.as_ref().filter(|it| it.state == "waiting") {
        let reason = daemon.last_error.as_deref().unwrap_or("no reason is known");
        add(
            format!(
                "it failed on {host}, {} times so far: {reason}",
                daemon.restarts + 1
            ),
            format!("it runs again by itself; `bookshop-host logs {name}` has more"),
        );
    }
    if let Some(storage) = service.storage {
        let percent = storage.bytes.saturating_mul(100) / storage.limit.max(1);
        if percent >= STORAGE_PERCENT {
            add(
                format!("it keeps {percent} % of what limits.storage allows on {host}"),
                "raise that with `bookshop-host apply`, or delete something; at 100 % writes are refused".into(),
            );
        }
    }
    if service.given_up > 0 {
        add(
            format!(
                "{} of its messages were given up since {host} started",
                service.given_up
            ),
            format!(
                "`bookshop-host logs {name}` on {host} says which and why; what they were for has to be done again"
            ),
        );
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};
    use serde_json::{Value, json};

    /// A host with one service, of which these fields are other than usual.
    fn part(host: &str, fields: Value) -> HostPart {
        let mut service = json!({
            "name": "orders", "kind": "service", "state": "running", "reason": null, "version": null, "daemon": null, "running": 0, "waiting": 0,
            "figures": { "calls": 0, "errors": 0, "latency": {} },
        });
        for (key, value) in fields.as_object().expect("fields") {
            service[key] = value.clone();
        }
        let host = json!({ "name": host, "state": "running", "pid": 1, "uptime_s": 1 });
        let part = json!({ "host": host, "services": [service], "links": [] });
        serde_json::from_value(part).expect("a host")
    }

    fn group(leader: Option<&str>, copies: &[(&str, &str, Option<u64>)]) -> GroupPart {
        let copy = |(host, role, applied): &(&str, &str, Option<u64>)| json!({ "host": host, "role": role, "applied": applied });
        let copies: Vec<Value> = copies.iter().map(copy).collect();
        let group = json!({ "service": "orders", "partition": 0, "leader": leader, "term": 3, "replicas": copies });
        serde_json::from_value(group).expect("a group")
    }

    #[track_caller]
    fn check(parts: &[HostPart], groups: &[GroupPart], expected: Expect) {
        let hosts: Vec<HostStatus> = parts.iter().map(|part| part.host.clone()).collect();
        let said = find(&hosts, parts, groups).into_iter();
        let said: Vec<String> = said
            .map(|it| format!("{}: {}", it.about, it.message))
            .collect();
        expected.assert_eq(&said.join("\n"));
    }

    #[test]
    fn a_healthy_cluster_has_none() {
        let storage = json!({ "storage": { "bytes": 79, "limit": 100 } });
        let copies = [
            ("alpha", "leader", Some(5_000)),
            ("beta", "follower", Some(4_500)),
        ];
        check(
            &[part("alpha", storage), part("beta", json!({}))],
            &[group(Some("alpha"), &copies)],
            expect![""],
        );
    }

    #[test]
    fn what_a_service_lacks_is_said_for_each_host() {
        let daemon =
            json!({ "state": "waiting", "since_s": 1, "restarts": 6, "last_error": "no such key" });
        check(
            &[
                part(
                    "alpha",
                    json!({ "storage": { "bytes": 92, "limit": 100 }, "given_up": 3 }),
                ),
                part("beta", json!({ "reason": "it imports a:b/c" })),
                part("gamma", json!({ "daemon": daemon })),
            ],
            &[],
            expect![[r"
                orders: it keeps 92 % of what limits.storage allows on alpha
                orders: 3 of its messages were given up since alpha started
                orders: it does not run on beta: it imports a:b/c
                orders: it failed on gamma, 7 times so far: no such key"]],
        );
    }

    #[test]
    fn copies_that_are_missing_or_behind_are_named() {
        let parts = ["alpha", "beta", "gamma"].map(|host| part(host, json!({})));
        check(
            &parts,
            &[group(
                Some("alpha"),
                &[
                    ("alpha", "leader", Some(90_000)),
                    ("beta", "follower", Some(70_000)),
                    ("gamma", "unreachable", None),
                ],
            )],
            expect![[r"
                orders: the copy on beta lacks 20000 changes
                orders: gamma has no copy yet"]],
        );
        let copies = [("alpha", "leader", Some(9)), ("beta", "learner", Some(0))];
        let mut fetching = group(Some("alpha"), &copies);
        let fetched = json!({ "from": "alpha", "bytes": 43, "total_bytes": 100, "problem": null });
        fetching.replicas[1].fetching = serde_json::from_value(fetched).expect("it is one");
        let mut failing = fetching.clone();
        let shown = failing.replicas[1].fetching.as_mut().expect("it is there");
        shown.problem = Some("the disk is full".into());
        check(
            &parts,
            &[fetching, failing],
            expect![[r"
                orders: the copy on beta is not whole yet (fetching, 43 %)
                orders: beta cannot fetch its copy from alpha: the disk is full"]],
        );
        let copies = [
            ("alpha", "follower", Some(9)),
            ("beta", "unreachable", None),
            ("gamma", "unreachable", None),
        ];
        check(
            &parts[..1],
            &[group(None, &copies)],
            expect!["orders: it has no leader and takes no writes; 1 of its 3 copies answer"],
        );
    }

    #[test]
    fn hosts_come_first() {
        let status = |name: &str, state: &str| HostStatus {
            name: name.into(),
            state: state.into(),
            pid: None,
            uptime_s: None,
        };
        let hosts = [
            status("alpha", "unknown"),
            status("beta", "restarting"),
            status("gamma", "stopped"),
        ];
        let mut full = part("delta", json!({ "given_up": 1 }));
        let copy = json!({
            "service": "orders", "host": "delta", "role": "follower", "term": 1, "leader": null, "is_disk_full": true,
            "position": 1, "data_bytes": 1, "session_bytes": 1, "timers": 0, "messages": 0,
        });
        full.groups = vec![serde_json::from_value(copy).expect("a copy")];
        let about: Vec<String> = find(&hosts, &[full], &[])
            .into_iter()
            .map(|it| it.about)
            .collect();
        assert_eq!(about, ["alpha", "beta", "delta", "orders"]);
    }
}
