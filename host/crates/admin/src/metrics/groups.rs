//! Metrics for this host's replicas: leadership, progress and state size.

use crate::Admin;
use crate::groups::ReplicaStatus;
use bookshop_os::clock::timeout_at;
use bookshop_telemetry::exposition::Page;
use std::time::Duration;

/// Total time limit for reading the memberships of all groups, each of which executes one command
/// at a time. Groups that miss the deadline are omitted.
const WITHIN: Duration = Duration::from_millis(500);

/// Writes each replica's own metrics.
pub(super) fn replicas(page: &mut Page, groups: &[ReplicaStatus]) {
    type Table<'a> = &'a [(&'a str, &'a str, fn(&ReplicaStatus) -> u64)];
    let table: Table = &[
        (
            "bookshop_group_leads",
            "Whether the replica on this host leads its group.",
            |it| u64::from(it.role == "leader"),
        ),
        (
            "bookshop_group_has_leader",
            "Whether the replica knows a leader.",
            |it| u64::from(it.leader.is_some()),
        ),
        (
            "bookshop_group_term",
            "Latest term known to the replica; increases with each election.",
            |it| it.term,
        ),
        (
            "bookshop_group_applied_entries",
            "Entries applied by the replica.",
            |it| it.status.position,
        ),
        (
            "bookshop_group_state_bytes",
            "Size of the service's data in the replica.",
            |it| it.status.data_bytes,
        ),
        (
            "bookshop_group_answers_bytes",
            "Size of the results stored for idempotency keys.",
            |it| it.status.session_bytes,
        ),
        ("bookshop_group_timers", "Pending timers.", |it| {
            it.status.timers
        }),
        (
            "bookshop_group_messages",
            "Pending outbox messages.",
            |it| it.status.messages,
        ),
        (
            "bookshop_group_disk_full",
            "Whether the replica's disk is full.",
            |it| u64::from(it.status.is_disk_full),
        ),
        (
            "bookshop_group_diverged",
            "Whether the replica's state has diverged from the other replicas.",
            |it| u64::from(it.status.diverged.is_some()),
        ),
    ];
    for (name, help, of) in table {
        let mut family = page.gauge(name, help);
        groups
            .iter()
            .for_each(|it| family.is(&[("group", &it.service)], of(it)));
    }
}

/// Writes the replication lag of the other replicas in each group that this host leads.
pub(crate) async fn lags(page: &mut Page, admin: &Admin) {
    let clock = admin.os.clock.as_ref();
    let until = clock.monotonic().saturating_add(WITHIN);
    let mut known = Vec::new();
    for slot in admin.services.iter() {
        let groups = slot.service.config.groups().zip(&slot.groups);
        for (name, group) in groups.filter(|(_, group)| group.serves()) {
            let members = timeout_at(clock, until, group.members()).await;
            let members = members.ok().flatten().into_iter().flat_map(|it| it.members);
            known.extend(members.map(|member| (name.to_string(), member)));
        }
    }
    let mut family = page.gauge(
        "bookshop_group_lag_entries",
        "Entries by which a remote replica trails the leader, reported by the leader.",
    );
    for (group, member) in &known {
        let others = member.lag.filter(|_| member.host != admin.host.as_str());
        family.may_be(&[("group", group), ("replica", &member.host)], others);
    }
    let mut family = page.gauge(
        "bookshop_group_replica_active",
        "Whether the leader has recently received a message from the remote replica.",
    );
    for (group, member) in &known {
        let others = member.active.filter(|_| member.host != admin.host.as_str());
        family.may_be(
            &[("group", group), ("replica", &member.host)],
            others.map(u8::from),
        );
    }
}
