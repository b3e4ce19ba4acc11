//! Services that move to other hosts while serving, and in-place restarts of a service's only host.

use crate::peers::cluster as between_cluster;
use crate::peers::cluster::{AT_ONCE, call, hostile_on};
use crate::replication::cluster::HOSTS;
use crate::swaps::canaries::Customers;
use crate::swaps::stateless::{command, start};
use serde_json::json;
use std::cell::Cell;

#[tokio::test]
async fn no_checkout_fails_while_a_service_moves() {
    let cluster = start("300ms").await;
    let customers = Customers::come(&cluster, &HOSTS);
    for to in ["alpha", "beta,gamma"] {
        let (code, output) =
            command(&cluster, "beta", &["move", "fraud-detection", "--to", to]).await;
        assert_eq!(code, 0, "{output}");
        let is_there = format!("fraud-detection is on {}", to.replace(',', ", "));
        assert!(output.contains(&is_there), "{output}");
    }
    let (approved, failed) = customers.end().await;
    assert_eq!(failed, 0, "{approved} were approved");
    let elsewhere = ["move", "fraud-detection", "--to", "delta"];
    let (code, output) = command(&cluster, "beta", &elsewhere).await;
    assert!(code != 0 && output.contains("delta"), "{output}");
    cluster.terminate().await;
}

#[tokio::test]
async fn calls_wait_for_a_host_that_restarts_in_place() {
    let cluster = between_cluster::start(&["alpha", "beta"], &hostile_on(&["beta"])).await;
    let is_back = Cell::new(false);
    let restart = async {
        let (code, output) = command(&cluster, "alpha", &["restart-host", "beta"]).await;
        assert_eq!(code, 0, "{output}");
        cluster.until_said("host stopped").await;
        between_cluster::until_link(&cluster, "alpha", "beta", "up").await;
        is_back.set(true);
    };
    let calls = async {
        while !is_back.get() {
            let answer = call(&cluster, "alpha", "hostile.echo", &json!([[1]]), AT_ONCE).await;
            assert_eq!(answer, Ok(json!([1])));
        }
    };
    tokio::join!(restart, calls);
    cluster.terminate().await;
}
