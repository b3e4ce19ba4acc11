//! Commands that write more than one log entry holds.

use crate::durability::hosts::{Hosts, KEYS, with_key};
use crate::replication::cluster::{HOSTS, Trio};
use crate::replication::group_fixture::{QUEUE, enqueue, operate, queue};
use crate::sandbox::hostile_host::neighbour;
use crate::support::cluster::until;
use crate::support::paths;
use serde_json::{Value, json};

const VALUE_BYTES: u32 = 100_000;

/// Starts a keeper that may write 16 MiB per command and a queue, both led by alpha.
async fn start() -> Trio {
    let wasm = paths::guest("fixture-keeper");
    let wasm = wasm.display();
    let keeper = format!(
        "\n[service.keeper]\nwasm = \"{wasm}\"\nreplicated = {{ replicas = 3, queries = [\"fixture:hostile/keeper.length\"] }}\nlimits = {{ writes = \"16MiB\", time = \"30s\", cpu = \"30s\" }}\n"
    );
    // Other tests share the cores, and must not cause an election here.
    let keys = format!("{KEYS}election-timeout = \"1s\"\n");
    let sections = keeper + &neighbour() + &queue(&HOSTS);
    let mut trio = Trio(Hosts::prepare(&HOSTS, &keys, &sections));
    trio.launch_all();
    for host in HOSTS {
        trio.serves(host).await;
    }
    for service in ["keeper", QUEUE] {
        until_equal(&trio, service).await;
        operate(
            &trio,
            "alpha",
            &["group", "transfer", service, "--to", "alpha"],
        )
        .await;
    }
    trio
}

/// Waits until all replicas of a service have a leader and the same state.
async fn until_equal(trio: &Trio, service: &str) {
    until("the replicas are equal", async || {
        let mut states = Vec::new();
        for host in HOSTS {
            let replica = trio.replica(host, service).await?;
            states.push((replica.leader?, replica.applied, replica.hash?));
        }
        states.iter().all(|it| *it == states[0]).then_some(())
    })
    .await;
}

async fn terms(trio: &Trio) -> Vec<u64> {
    let status = trio.status("alpha").await.expect("alpha should respond");
    let groups = status["groups"].as_array().expect("groups");
    let term = |group: &Value| group["term"].as_u64().expect("a term");
    groups.iter().map(term).collect()
}

/// Writes `count` values in one command.
async fn fill(trio: &Trio, at: &str, prefix: &str, count: u32) -> Result<Value, String> {
    let (arguments, options) = (json!([prefix, count, VALUE_BYTES]), with_key(prefix));
    let filled = trio.call_with(at, "keeper.fill-many", &arguments, &options);
    filled.await.map_err(|error| error.to_string())
}

async fn has(trio: &Trio, at: &str, key: &str) -> bool {
    let length = trio.call(at, "keeper.length", &json!([key])).await;
    length.expect("the query should succeed") == json!(VALUE_BYTES)
}

#[tokio::test]
async fn a_large_command_causes_no_election_and_works_without_the_first_leader() {
    let mut trio = start().await;
    let before = terms(&trio).await;
    let (filled, ()) = tokio::join!(fill(&trio, "beta", "a", 150), async {
        for order in ["one", "two", "three"] {
            enqueue(&trio, "alpha", order).await;
        }
    });
    filled.expect("15 MB should be within the limit");
    assert!(has(&trio, "gamma", "a0").await && has(&trio, "gamma", "a149").await);
    assert_eq!(terms(&trio).await, before);

    let error = fill(&trio, "beta", "b", 170).await;
    let error = error.expect_err("17 MB should exceed the limit");
    assert!(error.contains("raise limits.writes"), "{error}");
    assert!(!has(&trio, "beta", "b0").await);

    // The next leader starts afresh, and never hears which entries alpha reads.
    trio.kill("alpha").await;
    trio.kill("beta").await;
    trio.kill("gamma").await;
    for host in ["beta", "gamma"] {
        trio.launch(host);
    }
    for host in ["beta", "gamma"] {
        trio.serves(host).await;
    }
    until("two hosts accept a large command", async || {
        fill(&trio, "beta", "c", 30).await.ok()
    })
    .await;
    trio.launch("alpha");
    until_equal(&trio, "keeper").await;
    assert!(has(&trio, "alpha", "a149").await && has(&trio, "alpha", "c29").await);
    trio.0.stop_all().await;
}
