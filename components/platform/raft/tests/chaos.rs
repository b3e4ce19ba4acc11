//! Seeded chaos tests of a cluster.
//!
//! `BOOKSHOP_RAFT_SEEDS` sets the number of seeds, and `BOOKSHOP_RAFT_SEED` selects a single one.

mod cluster;

use cluster::{Cluster, chaos};
use raft_engine as engine;

/// Default number of seeds, which takes a few seconds.
const SEEDS: u64 = 300;
#[allow(
    clippy::disallowed_methods,
    reason = "the test runner sets the number of seeds; this code does not run on a host"
)]
fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

#[test]
fn three_replicas_agree_whatever_happens() {
    run(3, 0);
}

#[test]
fn five_replicas_agree_whatever_happens() {
    run(5, 1 << 32);
}

fn run(count: u64, from: u64) {
    if let Some(seed) = number("BOOKSHOP_RAFT_SEED") {
        return chaos::run(&mut Cluster::new(count, seed), count);
    }
    let seeds = number("BOOKSHOP_RAFT_SEEDS").unwrap_or(SEEDS);
    for seed in from..from + seeds {
        let result = std::panic::catch_unwind(|| chaos::run(&mut Cluster::new(count, seed), count));
        assert!(
            result.is_ok(),
            "BOOKSHOP_RAFT_SEED={seed} with {count} replicas"
        );
    }
}

#[test]
fn what_a_seed_does_is_known() {
    let traces: Vec<u64> = (1..=8).map(chaos::trace).collect();
    assert_eq!(
        traces,
        chaos::TRACES,
        "the component must produce the same traces: see host/crates/groups/src/consensus"
    );
}
