//! Canary rollouts: shares that grow automatically even if a host dies, and canaries that are
//! withdrawn because they perform worse.

use crate::control::processes::good_order;
use crate::control::restart_in_place::{Visitors, visit};
use crate::peers::cluster::placed;
use crate::replication::cluster::HOSTS;
use crate::sandbox::hostile_host::report;
use crate::support::cluster::{Cluster, kill, until};
use crate::support::paths;
use crate::swaps::stateless::{command, digest, running, start, start_with};
use serde_json::Value;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::task::JoinSet;

const SERVICE: &str = "fraud-detection";

/// Customers that check out continuously on the given hosts and count approved and failed
/// checkouts.
pub struct Customers {
    is_over: Arc<AtomicBool>,
    tasks: JoinSet<(u32, u32)>,
}

impl Customers {
    pub fn come(cluster: &Cluster, hosts: &[&str]) -> Self {
        let (is_over, mut tasks) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
        for host in hosts {
            let (address, is_over) = (cluster.host(host).http, Arc::clone(&is_over));
            tasks.spawn(async move {
                let (mut approved, mut failed) = (0, 0);
                while !is_over.load(Ordering::SeqCst) {
                    let output = visit(address, "POST", &good_order().to_string()).await;
                    match output.is_ok_and(|output| output.starts_with("HTTP/1.1 200 ")) {
                        true => approved += 1,
                        false => failed += 1,
                    }
                }
                (approved, failed)
            });
        }
        Self { is_over, tasks }
    }

    pub async fn end(mut self) -> (u32, u32) {
        self.is_over.store(true, Ordering::SeqCst);
        let (mut approved, mut failed) = (0, 0);
        while let Some(ended) = self.tasks.join_next().await {
            let (some, others) = ended.expect("customer task panicked");
            approved += some;
            failed += others;
        }
        (approved, failed)
    }
}

/// Returns the canary's entry in `status`.
async fn canary(cluster: &Cluster, host: &str) -> Option<Value> {
    let status = cluster.admin(host, "/v1/status", None).await?;
    let services = status["services"].as_array()?;
    let service = services.iter().find(|it| it["name"] == SERVICE)?;
    Some(service["canary"].clone()).filter(|it| !it.is_null())
}

/// Minimum number of calls, across both versions, for the shares to be meaningful. All calls of one
/// request go to the same version.
const CALLS_MIN: u64 = 150;

/// Waits until the canary has this share and enough calls have been counted for it and the stable
/// version.
async fn until_share(cluster: &Cluster, host: &str, percent: u64) -> Value {
    until(&format!("a canary has {percent} %"), async || {
        let canary = canary(cluster, host).await?;
        let (its, stable) = (canary["calls"].as_u64()?, canary["stable_calls"].as_u64()?);
        let is_called = its > 0 && its + stable >= CALLS_MIN;
        (canary["percent"] == percent && is_called).then_some(canary)
    })
    .await
}

async fn rollout(cluster: &Cluster, at: &str, guest: &str, more: &[&str]) -> (i32, String) {
    let file = paths::guest(guest).display().to_string();
    command(cluster, at, &[&["swap", SERVICE, &file], more].concat()).await
}

#[tokio::test]
async fn a_canary_gets_larger_shares_and_then_all_calls_and_fails_none() {
    let cluster = start("50ms").await;
    let customers = Customers::come(&cluster, &HOSTS);
    let shares = ["--canary", "10%,50%,100%", "--every", "4s"];
    let (output, small, large) = tokio::join!(
        rollout(&cluster, "beta", "fraud-detection-v2", &shares),
        until_share(&cluster, "alpha", 10),
        until_share(&cluster, "gamma", 50),
    );
    assert_eq!(output.0, 0, "{}", output.1);
    assert!(output.1.contains("gets 10 % of the calls"), "{}", output.1);
    for host in HOSTS {
        let good = digest(&paths::guest("fraud-detection-v2"));
        assert_eq!(running(&cluster, host).await.0, good, "{host}");
    }
    assert_eq!(canary(&cluster, "alpha").await, None);
    let calls = |canary: &Value| {
        let number = |name: &str| canary[name].as_u64().expect("field should be a number");
        (number("calls"), number("calls") + number("stable_calls"))
    };
    let (few, of_few) = calls(&small);
    assert!(few * 3 < of_few, "{small}");
    let (approved, failed) = customers.end().await;
    report(&format!(
        "canary at 10 % {small}, at 50 % {large}; {approved} checkouts"
    ));
    assert_eq!(failed, 0, "of {approved}");
    let (_, output) = command(&cluster, "beta", &["versions", SERVICE]).await;
    assert!(
        output.contains("active") && output.contains("before"),
        "{output}"
    );
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}

#[tokio::test]
async fn a_canary_that_is_worse_is_withdrawn_from_all_hosts() {
    let cluster = start("50ms").await;
    let before = running(&cluster, "alpha").await;
    let customers = Customers::come(&cluster, &HOSTS);
    let shares = ["--canary", "20%,100%", "--every", "1min"];
    let (code, output) = rollout(&cluster, "gamma", "fraud-detection-v3", &shares).await;
    assert_eq!(code, 1, "{output}");
    assert!(output.contains("canary withdrawn by "), "{output}");
    assert!(output.contains("calls failed since the swap"), "{output}");
    until("no host has a canary", async || {
        canary(&cluster, "beta").await.is_none().then_some(())
    })
    .await;
    for host in HOSTS {
        assert_eq!(running(&cluster, host).await, before, "{host}");
    }
    let (approved, failed) = customers.end().await;
    report(&format!(
        "bad canary at 20 %: {failed} of {} checkouts failed before it was withdrawn",
        approved + failed
    ));
    // Three failures on one host are enough. Other hosts may have seen as many at the same time.
    assert!((3..=12).contains(&failed), "{failed} of {approved}");
    let (_, output) = command(&cluster, "beta", &["versions", SERVICE]).await;
    assert!(output.contains("canary withdrawn by "), "{output}");
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}

#[tokio::test]
async fn a_rollout_goes_on_when_the_host_dies_that_was_told() {
    let cluster = start("50ms").await;
    let customers = Customers::come(&cluster, &["alpha", "gamma"]);
    let shares = ["--canary", "20%,60%,100%", "--every", "5s", "--no-wait"];
    // Watch concurrently: on a busy machine, the rollout may reach the next share before the
    // command exits.
    let ((code, output), _) = tokio::join!(
        rollout(&cluster, "beta", "fraud-detection-v2", &shares),
        until_share(&cluster, "alpha", 20),
    );
    assert_eq!(code, 0, "{output}");
    let beta = cluster.until_state("beta", "running").await;
    let pid = beta["pid"].as_u64().expect("it runs") as u32;
    kill(pid, "KILL").await;
    let good = digest(&paths::guest("fraud-detection-v2"));
    until("all hosts run the new version", async || {
        for host in HOSTS {
            let status = cluster.admin(host, "/v1/status?scope=host", None).await?;
            let services = status["services"].as_array()?;
            let service = services.iter().find(|it| it["name"] == SERVICE)?;
            let runs = service["version"]["digest"] == *good && service["canary"].is_null();
            if !runs {
                return None;
            }
        }
        Some(())
    })
    .await;
    let (approved, _) = customers.end().await;
    assert!(approved > 0);
    cluster.terminate().await;
}

#[tokio::test]
async fn a_canary_may_stay_at_its_share_and_be_taken_back_by_hand() {
    let cluster = start("50ms").await;
    let before = running(&cluster, "alpha").await;
    let mut visitors = Visitors::start(cluster.host("alpha").http);
    let (code, output) = rollout(
        &cluster,
        "alpha",
        "fraud-detection-v2",
        &["--canary", "30%"],
    )
    .await;
    assert_eq!(code, 0, "{output}");
    let (_, output) = command(&cluster, "gamma", &["versions", SERVICE]).await;
    assert!(output.contains("canary, 30 % of the calls"), "{output}");
    let (_, output) = command(&cluster, "gamma", &["status"]).await;
    assert!(
        output.contains("CANARY OF") && output.contains("30 %"),
        "{output}"
    );
    // A restarted process restores the canary's share.
    let alpha = cluster.until_state("alpha", "running").await;
    visitors.until_answers(5).await;
    visitors.end().await;
    kill(alpha["pid"].as_u64().expect("it runs") as u32, "KILL").await;
    until("alpha has the canary again", async || {
        let status = cluster
            .admin("alpha", "/v1/status?scope=host", None)
            .await?;
        let services = status["services"].as_array()?;
        let service = services.iter().find(|it| it["name"] == SERVICE)?;
        (service["canary"]["percent"] == 30).then_some(())
    })
    .await;
    let (code, output) = command(&cluster, "beta", &["rollback", SERVICE]).await;
    assert!(
        code == 0 && output.contains("no longer gets calls"),
        "{output}"
    );
    for host in HOSTS {
        assert_eq!(running(&cluster, host).await.0, before.0, "{host}");
    }
    assert_eq!(canary(&cluster, "gamma").await, None);
    cluster.terminate().await;
}

#[tokio::test]
async fn what_needs_more_is_refused_until_that_is_granted() {
    let cluster = start_with(&placed("plain", "fixture-neighbour", &HOSTS, "")).await;
    let file = paths::guest("fixture-http-visits").display().to_string();
    let swap = ["swap", "plain", &file];
    let (code, output) = command(&cluster, "beta", &swap).await;
    let line = "add to [service.plain]: replicated = ";
    assert!(code == 1 && output.contains(line), "{output}");
    let grant = ["--grant", "storage = \"volatile\""];
    let (code, output) = command(&cluster, "beta", &[&swap[..], &grant].concat()).await;
    assert_eq!(code, 0, "{output}");
    let (_, output) = command(&cluster, "alpha", &["control", "--file", "2"]).await;
    assert!(output.contains("storage = \"volatile\""), "{output}");
    let bad = ["--grant", "grant = 7"];
    let other = paths::guest("fixture-neighbour").display().to_string();
    let (code, output) = command(
        &cluster,
        "beta",
        &[&["swap", "plain", &other], &bad[..]].concat(),
    )
    .await;
    assert!(code != 0 && output.contains("grant"), "{output}");
    cluster.terminate().await;
}
