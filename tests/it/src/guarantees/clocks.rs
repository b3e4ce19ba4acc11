//! Three hosts whose leader has a wrong clock.

use super::replicated_bounds;
use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::{HOSTS, operate, run};
use crate::support::cluster::until;
use serde_json::json;
use std::time::{SystemTime, UNIX_EPOCH};

fn now_ms() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.expect("clock should be after 1970").as_millis() as u64
}

/// Makes gamma the leader of both groups, and checks their time through the hosts that are `up`.
async fn check_with_gamma_leading(hosts: &Hosts, up: &[&str]) {
    let admin = hosts.address("gamma").admin.to_string();
    for group in ["bounds", "carts"] {
        let transfer = [
            "group", "transfer", group, "--to", "gamma", "--admin", &admin,
        ];
        until("gamma is the leader", async || {
            (run(&transfer).await.0 == 0).then_some(())
        })
        .await;
    }
    operate(hosts, "gamma", &["store", "set", "carts", "bob", "1"]).await;
    for host in up {
        for function in ["bounds.query-time", "bounds.command-time"] {
            let time = hosts.call(host, function, &json!([])).await;
            let time_ms = time
                .expect("call should succeed")
                .as_u64()
                .expect("time should be a number");
            // The wrong clock is hours off, so the margin can be generous.
            let error_ms = time_ms.abs_diff(now_ms());
            assert!(
                error_ms < 600_000,
                "{function} at {host}: {error_ms} ms off"
            );
        }
        for key in ["ann", "bob"] {
            operate(hosts, host, &["store", "get", "carts", key]).await;
        }
    }
}

#[tokio::test]
async fn a_leader_with_a_wrong_clock_does_not_move_the_time_of_its_groups() {
    let sections = replicated_bounds(3, "limits = { time = \"60s\" }")
        + "[store.carts]\nreplicas = 3\nttl = \"1h\"\n";
    let mut hosts = Hosts::prepare(&HOSTS, KEYS, &sections);
    hosts.launch("alpha");
    hosts.launch("beta");
    hosts.launch_with("gamma", &["--clock-behind", "3h"]);
    for host in HOSTS {
        hosts.serves(host).await;
    }
    until("every host has read both other clocks", async || {
        for host in HOSTS {
            let status = hosts.status(host).await?;
            let mut links = status["links"].as_array()?.iter();
            links.all(|link| link["skew_ms"].is_i64()).then_some(())?;
        }
        Some(())
    })
    .await;
    operate(&hosts, "gamma", &["store", "set", "carts", "ann", "1"]).await;
    check_with_gamma_leading(&hosts, &HOSTS).await;
    // Gamma restarts, and only one other clock can contradict it.
    hosts.kill("beta").await;
    hosts.kill("gamma").await;
    hosts.launch_with("gamma", &["--clock-ahead", "2h"]);
    hosts.serves("gamma").await;
    check_with_gamma_leading(&hosts, &["alpha", "gamma"]).await;
    hosts.stop_all().await;
}
