//! Tests for deriving problems from host reports.

use super::*;
use expect_test::{Expect, expect};
use serde_json::{Value, json};

/// Returns the report of a host with one service, overriding the service's `fields`.
fn part(host: &str, fields: Value) -> HostStatusReport {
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

fn group(leader: Option<&str>, copies: &[(&str, &str, Option<u64>)]) -> GroupSummary {
    let copy = |(host, role, applied): &(&str, &str, Option<u64>)| json!({ "host": host, "role": role, "applied": applied });
    let copies: Vec<Value> = copies.iter().map(copy).collect();
    let group = json!({ "service": "orders", "partition": 0, "leader": leader, "term": 3, "replicas": copies });
    serde_json::from_value(group).expect("a group")
}

fn facts<'a>(parts: &'a [HostStatusReport], groups: &[GroupSummary]) -> ClusterSnapshot<'a> {
    ClusterSnapshot {
        hosts: parts.iter().map(|part| part.host.clone()).collect(),
        parts: parts.iter().collect(),
        groups: groups.to_vec(),
        placements: vec![("orders", vec!["alpha", "beta", "gamma"])],
        ..ClusterSnapshot::default()
    }
}

#[track_caller]
fn check(parts: &[HostStatusReport], groups: &[GroupSummary], expected: Expect) {
    let said = facts(parts, groups).problems().into_iter();
    let said: Vec<String> = said
        .map(|it| format!("{}: {}", it.about, it.message))
        .collect();
    expected.assert_eq(&said.join("\n"));
}

#[test]
fn a_healthy_cluster_has_none() {
    let storage = json!({ "storage": { "bytes": 88, "limit": 100 } });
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
        expect![[r#"
            orders: it uses 92 % of limits.storage on alpha
            orders: 3 of its messages have been abandoned since alpha started
            orders: it is not running on beta: it imports a:b/c
            orders: it failed on gamma, 7 times so far: no such key"#]],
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
        expect![[r#"
            orders: the replica on beta is 20000 entries behind
            orders: gamma has no replica yet"#]],
    );
    let copies = [("alpha", "leader", Some(9)), ("beta", "learner", Some(0))];
    let mut fetching = group(Some("alpha"), &copies);
    let fetched = json!({ "from": "alpha", "bytes": 43, "total_bytes": 100, "problem": null });
    fetching.replicas[1].fetching = serde_json::from_value(fetched).expect("valid fetch progress");
    let mut failing = fetching.clone();
    let shown = failing.replicas[1]
        .fetching
        .as_mut()
        .expect("fetch progress was just set");
    shown.problem = Some("the disk is full".into());
    check(
        &parts,
        &[fetching, failing],
        expect![[r#"
            orders: the replica on beta is still incomplete (fetching, 43 %)
            orders: beta cannot fetch the state from alpha: the disk is full"#]],
    );
    let copies = [
        ("alpha", "follower", Some(9)),
        ("beta", "unreachable", None),
        ("gamma", "unreachable", None),
    ];
    check(
        &parts[..1],
        &[group(None, &copies)],
        expect![
            "orders: it has no leader and accepts no writes; 1 of its 3 replicas are reachable"
        ],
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
    let parts = [full];
    let facts = ClusterSnapshot {
        hosts: hosts.to_vec(),
        ..facts(&parts, &[])
    };
    let about: Vec<String> = facts.problems().into_iter().map(|it| it.about).collect();
    assert_eq!(about, ["alpha", "beta", "delta", "gamma", "orders"]);
}

#[test]
fn failing_calls_are_reported_unless_they_are_few() {
    let latest = |calls: u64, errors: u64, faults: u64| {
        let counts = json!({ "calls": calls, "errors": errors, "faults": faults });
        [part("alpha", json!({ "latest": counts }))]
    };
    check(
        &latest(1, 1, 1),
        &[],
        expect!["orders: 100 % of its calls fail (1 of the last 1)"],
    );
    check(
        &latest(40, 4, 0),
        &[],
        expect!["orders: 10 % of its calls fail (4 of the last 40)"],
    );
    check(&latest(1, 1, 0), &[], expect![""]);
    check(&latest(1_000, 4, 4), &[], expect![""]);
}

#[test]
fn one_full_partition_is_reported_and_an_old_loss_is_not() {
    let storage = json!({ "bytes": 30, "limit": 100, "fullest_percent": 97 });
    let fields = json!({ "storage": storage, "given_up": 2, "given_up_s": 4_000 });
    check(
        &[part("alpha", fields)],
        &[],
        expect!["orders: its fullest partition uses 97 % of limits.storage on alpha"],
    );
}

#[test]
fn a_new_group_waits_and_is_not_lost() {
    let mut alpha = part("alpha", json!({}));
    alpha.unfounded = vec!["orders".into()];
    let copies = [
        ("alpha", "unreachable", None),
        ("gamma", "unreachable", None),
    ];
    check(
        &[alpha],
        &[group(None, &copies)],
        expect!["orders: it is new and has not started yet: waiting for gamma"],
    );
}

#[test]
fn a_revision_is_reported_where_it_does_not_run() {
    let host = |name: &str, running: u64, obstacle: Option<&str>| {
        let mut part = part(name, json!({}));
        (part.rollout.running, part.rollout.active) = (running, 2);
        part.rollout.obstacle = obstacle.map(str::to_owned);
        part
    };
    check(
        &[host("alpha", 1, None), host("beta", 2, None)],
        &[],
        expect![""],
    );
    check(
        &[host("alpha", 1, Some("no room")), host("beta", 1, None)],
        &[],
        expect!["cluster: revision 2 was applied, but no host runs it (alpha: no room)"],
    );
    check(
        &[host("alpha", 1, Some("no room")), host("beta", 2, None)],
        &[],
        expect!["alpha: it does not run the active revision 2: no room"],
    );
}

#[test]
fn a_host_that_answers_only_probes_is_not_down() {
    let link = |state: &str, reason: Option<&str>| {
        let link = json!({ "from": "alpha", "to": "beta", "state": state, "reason": reason, "since_s": 12 });
        let mut alpha = part("alpha", json!({}));
        alpha.links = vec![serde_json::from_value(link).expect("a link")];
        [alpha]
    };
    let kinds = |parts: &[HostStatusReport]| {
        let mut facts = facts(parts, &[]);
        facts.hosts.push(HostStatus {
            name: "beta".into(),
            state: "unknown".into(),
            pid: None,
            uptime_s: None,
        });
        facts
            .problems()
            .into_iter()
            .map(|it| it.kind)
            .collect::<Vec<_>>()
    };
    assert_eq!(kinds(&link("up", None)), [""; 0]);
    assert_eq!(kinds(&link("down", Some("is gone"))), ["host-down"]);
}
