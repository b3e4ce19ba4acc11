//! More calls than a service can handle: which are refused, and whether the error reports that they
//! may have been executed.

use super::replicated_bounds;
use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::HOSTS;
use crate::sandbox::hostile_host::assert_failure;
use crate::support::paths::guest;
use crate::support::test_host::{TestHost, service};
use bookshop_call::call_error::CallError;
use bookshop_host::client::{CallOptions, Client, ClientError};
use serde_json::json;
use std::time::Duration;
use tokio::task::JoinSet;

#[tokio::test]
async fn a_command_that_cannot_begin_in_time_is_refused_without_effect() {
    let host = TestHost::start(&replicated_bounds(1, "limits = { time = \"1h\" }")).await;
    let within = |seconds| CallOptions {
        timeout: Some(Duration::from_secs(seconds)),
        ..CallOptions::default()
    };
    host.call("bounds.count", &["\"first\""])
        .await
        .expect("replica should be the leader");
    let refused = async {
        host.until_under_way("bounds", 1, 0).await;
        let options = within(3);
        host.call_with("bounds.count", &["\"late\""], &options)
            .await
    };
    let (slow, refused) = tokio::join!(host.call("bounds.nap", &["4000"]), refused);
    slow.expect("slow command should succeed");
    assert_failure(
        &refused.expect_err("command should not start in time"),
        "overloaded",
        &[],
    );
    host.call("bounds.count", &["\"last\""])
        .await
        .expect("queue should be empty");
    let counted = host.call("bounds.time-left", &["\"late\""]).await;
    assert_eq!(counted, Ok(vec!["none".to_owned()]));
    host.stop().await;
}

#[tokio::test]
async fn a_caller_that_an_overloaded_callee_ends_may_have_been_executed() {
    let narrow = "limits = { concurrency = 1, queue = 0, time = \"1h\" }";
    let sections = service("neighbour", &guest("fixture-neighbour"), narrow)
        + &service("caller", &guest("fixture-caller"), "");
    let host = TestHost::start(&sections).await;
    let nested = async {
        host.until_under_way("neighbour", 1, 0).await;
        let (arguments, options) = (json!([1]), CallOptions::default());
        host.client
            .call_json("caller", "call-ping", &arguments, &options)
            .await
    };
    let failed = tokio::select! {
        ended = host.call("neighbour.ping-after", &["1", "600000"]) => panic!("{ended:?}"),
        failed = nested => failed,
    };
    let Err(ClientError::Refused(CallError::Unavailable {
        maybe_executed,
        message,
        ..
    })) = failed
    else {
        panic!("{failed:?}");
    };
    assert!(
        maybe_executed && message.contains("overloaded"),
        "{message}"
    );
    host.end().await;
}

#[tokio::test]
async fn the_call_after_4096_that_wait_for_a_leader_is_refused() {
    let sections = replicated_bounds(3, "limits = { time = \"1h\" }");
    let mut hosts = Hosts::prepare(&HOSTS, KEYS, &sections);
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    let mut calls = JoinSet::new();
    // One connection carries at most 1,024 calls.
    for count in [1_000, 1_000, 1_000, 1_000, 97] {
        let client = Client::connect(hosts.address("alpha").api, &hosts.os).await;
        let client = client.expect("failed to connect");
        for client in std::iter::repeat_n(client, count) {
            calls.spawn(async move {
                let (arguments, options) = (json!([]), CallOptions::default());
                client
                    .call_json("bounds", "query-time", &arguments, &options)
                    .await
            });
        }
    }
    let first = calls.join_next().await.expect("calls should be in flight");
    let first = first.expect("task panicked");
    assert!(
        matches!(
            first,
            Err(ClientError::Refused(CallError::Overloaded { .. }))
        ),
        "{first:?}"
    );
    hosts.kill("alpha").await;
    hosts.stop_all().await;
}
