//! The cost of one command on three replicas, summed over their hosts. Any increase needs a comment
//! that justifies it.

use crate::durability::hosts::Hosts;
use crate::replication::group_fixture::{HOSTS, enqueue, leader, queue, until_voters};
use crate::support::cluster::{KEYS, until};

/// The path of each counter in `status`, and how much one command adds to it.
const KEPT: [(&str, u64); 5] = [
    // Only the leader runs the command.
    ("/services/0/counters/instances", 1),
    // The entry to each follower, and their responses. The commit index is sent with the next
    // entry.
    ("/services/0/counters/consensus_messages", 4),
    // Each replica handles the entry and its fsync completion. The leader also handles two
    // responses.
    ("/services/0/counters/consensus_steps", 8),
    ("/log/entries", 3),
    ("/log/syncs", 3),
];
const COMMANDS: u64 = 20;
/// Heartbeats are counted too, so make them rare and use the cheapest round.
const RARE_HEARTBEATS: &str = "heartbeat-interval = \"1s\"\nelection-timeout = \"5s\"\n";
const ROUNDS: u64 = 10;

#[tokio::test]
async fn a_command_costs_no_more_than_it_did() {
    let keys = format!("{KEYS}{RARE_HEARTBEATS}");
    let mut hosts = Hosts::prepare(&HOSTS, &keys, &queue(&HOSTS));
    for host in HOSTS {
        hosts.launch(host);
    }
    let leader = leader(&hosts, &HOSTS).await;
    until_voters(&hosts, &leader, &HOSTS).await;
    let mut rounds = Vec::new();
    for round in 0..ROUNDS {
        let before = counts(&hosts).await;
        for command in 0..COMMANDS {
            enqueue(&hosts, &leader, &format!("{round}-{command}")).await;
        }
        rounds.push((before, counts(&hosts).await));
    }
    for (place, (path, kept)) in KEPT.into_iter().enumerate() {
        let added = rounds
            .iter()
            .map(|(before, after)| after[place] - before[place]);
        let each =
            (added.min().expect("there should be at least one round") + COMMANDS / 2) / COMMANDS;
        println!("{path}: {each}");
        // A lagging follower receives several entries in one batch, so the count may be lower.
        assert!(
            (1..=kept).contains(&each),
            "{path}: {each}, but the baseline is {kept}"
        );
    }
    hosts.stop_all().await;
}

async fn counts(hosts: &Hosts) -> [u64; KEPT.len()] {
    let mut sums = [0; KEPT.len()];
    for host in HOSTS {
        let status = until("the host responds", async || hosts.status(host).await).await;
        for (sum, (path, _)) in sums.iter_mut().zip(KEPT) {
            let count = status.pointer(path).and_then(serde_json::Value::as_u64);
            *sum += count.unwrap_or_else(|| panic!("{status} has no {path}"));
        }
    }
    sums
}
