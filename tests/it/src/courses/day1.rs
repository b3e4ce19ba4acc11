//! The first-day course exercise in `config/day1.toml`: nodes that fail and recover, and a network
//! that drops messages.

use crate::support::paths;
use crate::support::test_host::TestHost;
use bookshop_host::client::CallOptions;
use std::time::{Duration, Instant};

/// The demo's output with three nodes and seed 7. Its unit tests and the manual use the same
/// output.
const SEED_7: &str = include_str!("../../../../components/courses/day1-demo/src/play/seed-7.txt");

/// Starts a host with the services of the shipped cluster file.
async fn start() -> TestHost {
    let file = paths::repository().join("config/day1.toml");
    let text = std::fs::read_to_string(file).expect("failed to read config/day1.toml");
    let (_, services) = text
        .split_once("[service.nodes]")
        .expect("file should have [service.nodes]");
    let mut sections = format!("[service.nodes]{services}");
    for guest in ["day1-node", "day1-demo"] {
        // Use the prebuilt component, as for all guests in these tests.
        let built = format!("build = {{ cargo = \"{guest}\" }}\n");
        let wasm = format!("\"{}.wasm\"", guest.replace('-', "_"));
        assert!(sections.contains(&built) && sections.contains(&wasm));
        let path = format!("\"{}\"", paths::guest(guest).display());
        sections = sections.replace(&built, "").replace(&wasm, &path);
    }
    TestHost::start(&sections).await
}

/// Calls a function and returns its result as WAVE.
async fn call(host: &TestHost, function: &str, arguments: &[&str]) -> String {
    let options = CallOptions {
        timeout: Some(Duration::from_secs(30)),
        ..CallOptions::default()
    };
    let results = host.call_with(function, arguments, &options).await;
    results.expect("call should succeed").concat()
}

#[tokio::test]
async fn the_demonstration_says_the_same_each_time_and_takes_as_long_as_its_messages() {
    let host = start().await;
    let expected = format!("ok({:?})", SEED_7.trim_end());
    for _ in 0..2 {
        let started = Instant::now();
        assert_eq!(call(&host, "network.play", &["3", "7"]).await, expected);
        let delays = SEED_7.lines().filter_map(|line| {
            let (_, delay) = line.split_once(" after ")?;
            delay.strip_suffix(" ms")?.parse::<u64>().ok()
        });
        assert!(started.elapsed() >= Duration::from_millis(delays.sum()));
    }
    let other = call(&host, "network.play", &["3", "8"]).await;
    assert_ne!(other.replace("seed 8", "seed 7"), expected);
    host.stop().await;
}

#[tokio::test]
async fn a_node_that_recovers_differs_until_it_is_resynchronised() {
    let host = start().await;
    let check = async |function: &str, arguments: &[&str], expected: &str| {
        let said = call(&host, function, arguments).await;
        assert_eq!(said, expected, "{function} {arguments:?}");
    };
    let (node, key) = ("\"Node-1\"", "\"colour\"");
    check("nodes.start", &["3"], "ok").await;
    check("nodes.replicate", &[key, "\"red\""], "ok(3)").await;
    check("nodes.fail", &[node], "ok").await;
    let sent = ["\"Node-0\"", node, "1"];
    check("network.send", &sent, "ok(receiver-down)").await;
    let sent = [node, "\"Node-0\"", "1"];
    check("network.send", &sent, "ok(sender-down)").await;
    check("nodes.replicate", &[key, "\"blue\""], "ok(2)").await;
    check("nodes.is-consistent", &[key], "true").await;
    check("nodes.recover", &[node, "unchanged"], "ok").await;
    check("nodes.is-consistent", &[key], "false").await;
    check("nodes.fail", &[node], "ok").await;
    check("nodes.recover", &[node, "resynchronised"], "ok").await;
    check("nodes.is-consistent", &[key], "true").await;
    let unknown = "err(unknown-node(\"Node-3\"))";
    check("nodes.fail", &["\"Node-3\""], unknown).await;
    let refused = call(&host, "network.play", &["1", "7"]).await;
    assert!(refused.contains("there must be 2 to 16 nodes"), "{refused}");
    host.stop().await;
}
