//! Group membership changes, made by an operator or through the cluster file.

use crate::durability::hosts::Hosts;
use crate::replication::group_fixture::{
    HOSTS, QUEUE, depth, enqueue, leader, members, operate, place, queue, replica, run, three,
    until_equal, until_voters,
};
use crate::support::cluster::until;
use serde_json::json;

#[tokio::test]
async fn a_host_is_removed_and_added_again_wherever_that_is_typed() {
    let mut hosts = three().await;
    enqueue(&hosts, "alpha", "one").await;
    until_voters(&hosts, "beta", &HOSTS).await;
    // The others can commit without gamma, so it may lag behind.
    until("gamma follows", async || {
        let group = members(&hosts, "beta").await?;
        let gamma = replica(&group, "gamma");
        (gamma["active"] == true && gamma["matched"].as_u64() > Some(1)).then_some(())
    })
    .await;
    let leads = leader(&hosts, &HOSTS).await;
    let other = HOSTS
        .into_iter()
        .find(|host| *host != leads)
        .expect("another host should exist");
    // Remove the leader, with the command sent to another host.
    operate(&hosts, other, &["group", "remove", QUEUE, &leads]).await;
    let stay: Vec<&str> = HOSTS.into_iter().filter(|host| *host != leads).collect();
    let group = until_voters(&hosts, other, &stay).await;
    assert_eq!(group["kept_out"], json!([leads]));
    until("the host reports that it was removed", async || {
        let group = members(&hosts, &leads).await?;
        (replica(&group, &leads)["role"] == "removed").then_some(())
    })
    .await;
    // The removed host still serves calls by forwarding them.
    enqueue(&hosts, &leads, "two").await;
    assert_eq!(depth(&hosts, &leads).await, 2);
    // It stays out of the group after a restart.
    let name = HOSTS
        .into_iter()
        .find(|host| *host == leads)
        .expect("leader should be one of the hosts");
    hosts.restart(name).await;
    enqueue(&hosts, &leads, "three").await;
    until_voters(&hosts, &leads, &stay).await;
    let admin = hosts.address(other).admin.to_string();
    let (code, _, output) = run(&["group", "remove", QUEUE, "delta", "--admin", &admin]).await;
    assert_eq!(code, 1, "{output}");
    assert!(output.contains("no such replica"), "{output}");
    operate(&hosts, other, &["group", "add", QUEUE, &leads]).await;
    let group = until_voters(&hosts, other, &HOSTS).await;
    assert!(replica(&group, &leads)["id"].as_u64() > Some(3), "{group}");
    until_equal(&hosts, &HOSTS).await;
    assert_eq!(depth(&hosts, &leads).await, 3);
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_replica_that_the_majority_needs_is_not_removed() {
    let mut hosts = three().await;
    until_voters(&hosts, "alpha", &HOSTS).await;
    hosts.kill("gamma").await;
    enqueue(&hosts, "alpha", "one").await;
    let follower = until("the leader marks gamma as inactive", async || {
        let group = members(&hosts, "alpha").await?;
        let follower = ["alpha", "beta"]
            .into_iter()
            .find(|it| group["leader"] != *it);
        follower.filter(|_| replica(&group, "gamma")["active"] == false)
    })
    .await;
    let admin = hosts.address("alpha").admin.to_string();
    let (code, _, output) = run(&["group", "remove", QUEUE, follower, "--admin", &admin]).await;
    assert_eq!(code, 1, "{output}");
    enqueue(&hosts, "alpha", "two").await;
    operate(&hosts, "alpha", &["group", "remove", QUEUE, "gamma"]).await;
    until_voters(&hosts, "alpha", &["alpha", "beta"]).await;
    assert_eq!(depth(&hosts, "beta").await, 2);
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_group_grows_and_shrinks_with_the_file_as_hosts_are_started_again() {
    let mut hosts = Hosts::start(&HOSTS, &queue(&["alpha"])).await;
    enqueue(&hosts, "gamma", "one").await;
    place(&hosts, &HOSTS);
    for host in HOSTS {
        hosts.stop(host).await;
        hosts.launch(host);
        hosts.serves(host).await;
    }
    until_voters(&hosts, "alpha", &HOSTS).await;
    until_equal(&hosts, &HOSTS).await;
    enqueue(&hosts, "beta", "two").await;
    assert_eq!(depth(&hosts, "gamma").await, 2);
    place(&hosts, &["alpha"]);
    for host in HOSTS {
        hosts.stop(host).await;
        hosts.launch(host);
        hosts.serves(host).await;
    }
    until_voters(&hosts, "beta", &["alpha"]).await;
    enqueue(&hosts, "beta", "three").await;
    assert_eq!(depth(&hosts, "gamma").await, 3);
    // Replicas that were removed through the file can be added back through it.
    place(&hosts, &HOSTS);
    for host in ["gamma", "beta", "alpha"] {
        hosts.stop(host).await;
        hosts.launch(host);
        hosts.serves(host).await;
    }
    until_voters(&hosts, "alpha", &HOSTS).await;
    until_equal(&hosts, &HOSTS).await;
    assert_eq!(depth(&hosts, "beta").await, 3);
    hosts.stop_all().await;
}
