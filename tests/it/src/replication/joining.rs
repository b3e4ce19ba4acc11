//! How three hosts bootstrap together, and how a host that joins later catches up.

use crate::durability::hosts::with_key;
use crate::replication::cluster::{HOSTS, Trio, set_large, within};
use crate::replication::group_fixture::run;
use crate::replication::load::Load;
use crate::sandbox::hostile_host::report;
use crate::support::cluster::until;
use bookshop_call::call_error::CallError;
use bookshop_host::client::CallOptions;
use serde_json::json;
use std::time::Duration;

#[tokio::test]
async fn nobody_serves_before_all_hosts_have_answered() {
    let mut trio = Trio::prepare();
    let brief = within(Duration::from_millis(500));
    let refused = async |trio: &Trio, host: &str| {
        let answer = trio.set(host, "early", &brief).await;
        assert!(
            matches!(answer, Err(CallError::Unavailable { .. })),
            "{host}: {answer:?}"
        );
        assert!(trio.get_with(host, "early", &brief).await.is_err());
    };
    trio.launch("alpha");
    trio.serves("alpha").await;
    refused(&trio, "alpha").await;
    trio.launch("beta");
    trio.serves("beta").await;
    refused(&trio, "alpha").await;
    refused(&trio, "beta").await;
    // The same holds if a host is killed during the bootstrap.
    trio.kill("alpha").await;
    trio.launch("gamma");
    trio.serves("gamma").await;
    refused(&trio, "beta").await;
    trio.launch("alpha");
    trio.until_settled().await;
    for host in HOSTS {
        assert_eq!(trio.get(host, "early").await, Ok(None), "{host}");
        trio.set(host, host, &CallOptions::default())
            .await
            .expect("write should succeed with all hosts up");
    }
    trio.until_equal(&HOSTS).await;
    trio.0.stop_all().await;
}

#[tokio::test]
async fn every_host_shows_what_was_written_through_any_other() {
    let trio = Trio::start().await;
    for round in 0..10 {
        for writer in HOSTS {
            let key = format!("{writer}-{round}");
            let revision = trio.set(writer, &key, &CallOptions::default()).await;
            let revision = revision.expect("write should succeed with all hosts up");
            for reader in HOSTS {
                assert_eq!(
                    trio.get(reader, &key).await,
                    Ok(Some(revision)),
                    "{key} on {reader}"
                );
            }
        }
    }
    for host in HOSTS {
        let figures = trio.call(host, "database.status", &json!([])).await;
        assert_eq!(figures.expect("call should succeed")["ok"]["keys"], 30);
    }
    trio.until_equal(&HOSTS).await;
    trio.0.stop_all().await;
}

/// Size and number of values. The total is several times what a leader retains for lagging
/// followers.
const VALUE_BYTES: usize = 200_000;
const VALUES: u32 = 150;

#[tokio::test]
async fn a_host_that_is_killed_while_it_fetches_the_state_fetches_it_again() {
    let mut trio = Trio::start().await;
    let leader = trio.until_led(&HOSTS).await;
    let late = Trio::others(leader)[0];
    trio.set(late, "before", &CallOptions::default())
        .await
        .expect("write should succeed with all hosts up");
    trio.kill(late).await;
    for number in 0..VALUES {
        set_large(&trio, leader, &format!("large-{number}"), VALUE_BYTES).await;
    }
    // A checkpoint releases the log entries.
    until("the leader has checkpointed all values", async || {
        let state = trio.folder(leader).join("state/state.redb");
        let length = std::fs::metadata(state).ok()?.len();
        (length > u64::from(VALUES) * VALUE_BYTES as u64).then_some(())
    })
    .await;
    let mut interrupted = 0;
    for _ in 0..3 {
        let fetches = trio.log(late).matches("fetching a snapshot").count();
        trio.launch(late);
        until("the host starts fetching the state", async || {
            (trio.log(late).matches("fetching a snapshot").count() > fetches).then_some(())
        })
        .await;
        let installs = trio.log(late).matches("follows the log from there").count();
        trio.kill(late).await;
        if installs > 0 {
            break;
        }
        interrupted += 1;
    }
    trio.launch(late);
    trio.until_settled().await;
    trio.until_equal(&HOSTS).await;
    report(&format!("killed {interrupted} times while fetching"));
    let got = trio.get(late, &format!("large-{}", VALUES - 1)).await;
    assert!(matches!(got, Ok(Some(_))), "{got:?}");
    let load = Load::start(&trio);
    report(&load.compare(&trio).await);
    trio.0.stop_all().await;
}

/// Tiny keys, loaded a thousand per call. Together they span several snapshot parts, which consist
/// mostly of length fields rather than content.
const TINY_KEYS: u64 = 60_000;
const LOADED_AT_ONCE: u64 = 1_000;

#[tokio::test]
async fn a_host_that_lost_its_disk_gets_a_state_of_many_parts_and_counts_as_a_copy_then() {
    let mut trio = Trio::start().await;
    let leader = trio.until_led(&HOSTS).await;
    let lost = Trio::others(leader)[0];
    for first in (0..TINY_KEYS).step_by(LOADED_AT_ONCE as usize) {
        let numbers = first..first + LOADED_AT_ONCE;
        let pairs: Vec<_> = numbers
            .map(|number| json!({ "key": format!("{number:x}"), "value": [] }))
            .collect();
        let (pairs, options) = (json!([pairs]), with_key(&format!("load {first}")));
        until("keys are loaded", async || {
            let loaded = trio.call_with(leader, "database.load", &pairs, &options);
            loaded.await.ok()?["ok"]["added"].as_u64()
        })
        .await;
    }
    for number in 0..10 {
        set_large(&trio, leader, &format!("large-{number}"), VALUE_BYTES).await;
    }
    trio.kill(lost).await;
    std::fs::remove_dir_all(trio.folder(lost)).expect("failed to remove the data directory");
    let copies = async |trio: &Trio| {
        let admin = trio.address(leader).admin.to_string();
        let (code, output, _) = run(&["group", "members", "database", "--admin", &admin]).await;
        assert_eq!(code, 0, "{output}");
        output
    };
    let missing = "2 of 3 replicas are voters with the complete state:";
    until("the missing copy is reported", async || {
        copies(&trio).await.contains(missing).then_some(())
    })
    .await;
    trio.launch(lost);
    trio.until_settled().await;
    until("all replicas are complete voters", async || {
        let output = copies(&trio).await;
        let is_voter = output.matches("voter").count() == HOSTS.len();
        (is_voter && !output.contains("replicas are voters with the complete state")).then_some(())
    })
    .await;
    trio.until_equal(&HOSTS).await;
    let log = trio.log(lost);
    assert!(log.contains("fetching a snapshot"), "{log}");
    assert!(!log.contains("cannot fetch a snapshot"), "{log}");
    // The rejoined host counts towards the quorum. Otherwise the group would not survive losing the
    // leader.
    trio.kill(leader).await;
    let last = format!("{:x}", TINY_KEYS - 1);
    until("the other two hosts serve", async || {
        let got = trio.get(lost, &last).await;
        matches!(got, Ok(Some(_))).then_some(())
    })
    .await;
    trio.set(lost, "after", &CallOptions::default())
        .await
        .expect("write should succeed with two of three hosts");
    trio.0.stop_all().await;
}
