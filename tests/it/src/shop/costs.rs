//! The cost of a checkout in counted operations, which unlike time does not depend on the machine
//! or its load.
//!
//! `costs.toml` holds the baseline. This test fails if a count exceeds it, and prints the line to
//! change.

use crate::control::processes::good_order;
use crate::http_port::handlers::join_all;
use crate::support::cluster::{Cluster, KEEPER, shop, until};
use crate::support::paths;
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::Sub;

/// Number of checkouts of each kind. Timers also fire, more of them on a busy machine, but too few
/// to change the mean cost of a checkout.
const CHECKOUTS: u64 = 100;
const FILE: &str = "tests/it/costs.toml";

/// Costs that concurrent checkouts share through batching. Batch sizes depend on the machine, so
/// these may be below the baseline.
const SHARED: [&str; 3] = ["log-syncs", "log-kib", "consensus-steps"];
const AT_ONCE: &str = "at-once";

/// Counts since the host started.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Counted(BTreeMap<&'static str, u64>);

impl Counted {
    fn of(status: &Value) -> Self {
        let sum = |path: &str| -> u64 {
            let services = status["services"]
                .as_array()
                .expect("services should be an array");
            let count = |service: &Value| service.pointer(path).and_then(Value::as_u64);
            let counts = services.iter().map(count);
            counts.map(|count| count.expect("a count")).sum()
        };
        let log = |key: &str| status["hosts"][0]["log"][key].as_u64().expect("a count");
        Self(BTreeMap::from([
            ("calls", sum("/calls")),
            ("instances", sum("/counters/instances")),
            ("commands", sum("/counters/commands")),
            ("messages", sum("/counters/messages_delivered")),
            ("log-entries", log("entries")),
            ("log-syncs", log("syncs")),
            ("log-kib", log("bytes") / 1024),
            ("consensus-steps", sum("/counters/consensus_steps")),
        ]))
    }
}

impl Sub for &Counted {
    type Output = Counted;

    fn sub(self, before: Self) -> Counted {
        let since = |(name, count): (&&'static str, &u64)| (*name, count - before.0[name]);
        Counted(self.0.iter().map(since).collect())
    }
}

#[tokio::test]
async fn a_checkout_costs_no_more_than_it_did() {
    // A hundred concurrent checkouts are slow on a busy machine.
    let limits = "\nlimits = { time = \"55s\", cpu = \"20s\" }\nwasm = ";
    let sections = shop().replace("\nwasm = ", limits);
    let cluster = Cluster::start(&[KEEPER], &sections, &[]).await;
    // Exclude the first checkout, which runs against an empty shop.
    buy(&cluster).await;
    let before = settled(&cluster).await;
    for _ in 0..CHECKOUTS {
        buy(&cluster).await;
        // Let the follow-up work finish. Otherwise it would be batched with the next checkout, to a
        // degree that depends on the machine.
        settled(&cluster).await;
    }
    let one_by_one = settled(&cluster).await;
    join_all((0..CHECKOUTS).map(|_| buy(&cluster))).await;
    let at_once = settled(&cluster).await;
    let counted = [
        ("one-after-another", &one_by_one - &before),
        (AT_ONCE, &at_once - &one_by_one),
    ];
    let kept = std::fs::read_to_string(paths::repository().join(FILE));
    let kept = kept.expect("failed to read the baseline");
    let problems: Vec<String> = counted
        .iter()
        .flat_map(|(section, counted)| compare(&kept, section, counted))
        .collect();
    assert!(problems.is_empty(), "\n{}\n", problems.join("\n"));
    cluster.terminate().await;
}

async fn buy(cluster: &Cluster) {
    let answer = cluster.checkout(KEEPER, &good_order()).await;
    let (status, answer) = answer.expect("shop should respond");
    assert_eq!(answer["status"], "Order Approved", "{status} {answer}");
}

/// Waits until all follow-up work of the checkouts is done, and returns the counts.
async fn settled(cluster: &Cluster) -> Counted {
    let mut last = None;
    until("no message is in flight", async || {
        let status = cluster.admin(KEEPER, "/v1/status", None).await?;
        let groups = status["groups"].as_array()?;
        let is_done = groups
            .iter()
            .all(|group| group["replicas"][0]["messages"] == 0);
        let counted = Counted::of(&status);
        let is_same = last.replace(counted.clone()) == Some(counted.clone());
        (is_done && is_same).then_some(counted)
    })
    .await
}

/// Compares the cost of one checkout with a section of the baseline. Returns the differences, each
/// with the line to change.
fn compare(kept: &str, section: &str, counted: &Counted) -> Vec<String> {
    let header = format!("[{section}]");
    let begin = kept.lines().position(|line| line == header);
    let begin = begin.unwrap_or_else(|| panic!("{FILE} has no {header}"));
    let lines = kept.lines().enumerate().skip(begin + 1);
    let lines: Vec<(usize, &str)> = lines
        .take_while(|(_, line)| !line.starts_with('['))
        .collect();
    let compared = counted.0.iter().filter_map(|(name, count)| {
        let count = (count + CHECKOUTS / 2) / CHECKOUTS;
        let found = lines.iter().find_map(|(number, line)| {
            let (key, rest) = line.split_once('=')?;
            let value = rest.split('#').next()?.trim().parse::<u64>().ok()?;
            (key.trim() == *name).then_some((number + 1, value))
        });
        let Some((line, limit)) = found else {
            return Some(format!("{FILE}: {header} needs the line `{name} = {count}`"));
        };
        let what = format!("{FILE}:{line}: a checkout ({section}) takes {count} {name}");
        if count > limit {
            return Some(format!("{what}, but the baseline is {limit}. Find out why; if the increase is justified, write `{name} = {count}  # REASON`"));
        }
        let is_less = count < limit && !(section == AT_ONCE && SHARED.contains(name));
        is_less.then(|| format!("{what}, fewer than the baseline of {limit}. Write `{name} = {count}` to lock in the improvement"))
    });
    compared.collect()
}

#[test]
fn a_count_that_grew_or_shrank_is_named_with_its_line() {
    let kept = "# About\n[a]\ncalls = 10\nlog-syncs = 3\n[at-once]\n# Why\ncalls = 17  # reason\nlog-syncs = 3\n";
    let check = |section, calls, syncs, expected: &[&str]| {
        let counted = Counted(BTreeMap::from([("calls", calls), ("log-syncs", syncs)]));
        let found = compare(kept, section, &counted);
        assert_eq!(found.len(), expected.len(), "{found:?}");
        for (found, expected) in found.iter().zip(expected) {
            assert!(found.contains(expected), "{found}");
        }
    };
    check("at-once", 1_700, 300, &[]);
    check("at-once", 1_749, 90, &[]);
    check(
        "at-once",
        1_750,
        300,
        &["costs.toml:7: a checkout (at-once) takes 18 calls, but the baseline is 17"],
    );
    check("at-once", 1_600, 350, &["`calls = 16`", "costs.toml:8"]);
    check("a", 1_000, 200, &["`log-syncs = 2`"]);
}
