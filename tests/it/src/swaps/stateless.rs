//! Hot swaps of components. No call fails, no host restarts, and an incompatible component changes
//! nothing.

use crate::control::processes::good_order;
use crate::control::restart_in_place::{Visitors, visit};
use crate::durability::hosts::KEYS;
use crate::peers::cluster::placed;
use crate::replication::cluster::HOSTS;
use crate::replication::group_fixture::run;
use crate::sandbox::hostile_host::report;
use crate::support::cluster::{Cluster, shop, until, write_config_with};
use crate::support::paths;
use bookshop_runtime as component;
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::task::JoinSet;

const SERVICE: &str = "fraud-detection";

/// Starts three hosts with the whole shop on each. They watch a swapped-in component for the
/// duration `watch`.
pub async fn start(watch: &str) -> Cluster {
    let sections = shop().replace(
        "\n[service.suggestions]",
        &format!("swap = {{ watch = {watch:?} }}\n\n[service.suggestions]"),
    );
    start_with(&sections).await
}

fn spawn(sections: &str) -> Cluster {
    let keys = format!("{KEYS}control = true\n");
    let (file, addresses) = write_config_with(&HOSTS, &keys, sections);
    Cluster::spawn(&file, addresses, &[])
}

/// Starts three hosts with these services, and waits until all run the first revision.
pub async fn start_with(sections: &str) -> Cluster {
    let cluster = spawn(sections);
    for host in HOSTS {
        cluster.until_state(host, "running").await;
    }
    until("all hosts run the first revision", async || {
        let state = cluster.admin("beta", "/v1/control", None).await?;
        (state["standings"].as_array()?.len() == HOSTS.len()).then_some(())
    })
    .await;
    cluster
}

/// Runs a command against a host, and returns its exit code and all its output.
pub async fn command(cluster: &Cluster, at: &str, arguments: &[&str]) -> (i32, String) {
    let admin = cluster.host(at).admin.to_string();
    let (code, stdout, stderr) = run(&[arguments, &["--admin", &admin]].concat()).await;
    (code, stdout + &stderr)
}

async fn swap(cluster: &Cluster, at: &str, file: &Path) -> (i32, String) {
    let file = file.display().to_string();
    command(cluster, at, &["swap", SERVICE, &file]).await
}

/// Returns the digest and version number of the service on a host.
pub async fn running(cluster: &Cluster, host: &str) -> (String, u64) {
    let path = "/v1/status?scope=host";
    let status = cluster
        .admin(host, path, None)
        .await
        .expect("host should respond");
    let services = status["services"].as_array().expect("a list");
    let service = services.iter().find(|it| it["name"] == SERVICE);
    let version = &service.expect("service should be on this host")["version"];
    let ordinal = version["ordinal"]
        .as_u64()
        .expect("ordinal should be a number");
    let digest = version["digest"].as_str().expect("it runs");
    (digest.to_owned(), ordinal)
}

pub fn digest(file: &Path) -> String {
    component::digest(&std::fs::read(file).expect("guest should be built"))
}

#[tokio::test]
async fn twenty_swaps_under_load_fail_no_call_and_restart_no_host() {
    let cluster = start("50ms").await;
    let files = [paths::guest("fraud-detection-v2"), paths::guest(SERVICE)];
    let mut visitors: Vec<Visitors> = HOSTS
        .iter()
        .map(|host| Visitors::start(cluster.host(host).http))
        .collect();
    for turn in 0..20 {
        let file = &files[turn % 2];
        let (code, output) = swap(&cluster, HOSTS[turn % 3], file).await;
        assert_eq!(code, 0, "{output}");
        for host in HOSTS {
            let (digest_of, ordinal) = running(&cluster, host).await;
            assert_eq!(digest_of, digest(file), "{host}");
            // The process is the same: a restarted one would count from 1.
            assert_eq!(ordinal, turn as u64 + 2, "{host}");
        }
    }
    let mut answers = 0;
    for visitor in &mut visitors {
        visitor.until_answers(10).await;
    }
    for visitor in visitors {
        answers += visitor.end().await;
    }
    report(&format!(
        "twenty swaps on three hosts: {answers} requests, all successful"
    ));
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}

#[tokio::test]
async fn a_cluster_that_is_up_takes_writes_and_swaps() {
    let cluster = spawn(&shop());
    cluster.until_said(" is up: ").await;
    // A replicated service records the checkout.
    let (status, output) = cluster
        .checkout("beta", &good_order())
        .await
        .expect("host should respond");
    assert_eq!(status, 200, "{output}");
    let (code, output) = swap(&cluster, "gamma", &paths::guest("fraud-detection-v2")).await;
    assert_eq!(code, 0, "{output}");
    cluster.terminate().await;
}

#[tokio::test]
async fn what_does_not_run_is_replaced_only_by_what_does() {
    // This component and the next one import an interface that no service in this cluster exports.
    let cluster = start_with(&placed("caller", "fixture-caller", &HOSTS, "")).await;
    let swap = async |guest: &str| {
        let file = paths::guest(guest).display().to_string();
        command(&cluster, "alpha", &["swap", "caller", &file]).await
    };
    let (code, output) = swap("fixture-cycle-a").await;
    assert!(code == 1 && output.contains("which no service"), "{output}");
    let (code, output) = swap("fixture-neighbour").await;
    assert_eq!(code, 0, "{output}");
    cluster.terminate().await;
}

#[tokio::test]
async fn what_its_callers_cannot_call_changes_nothing_and_says_why() {
    let cluster = start("50ms").await;
    let before = running(&cluster, "alpha").await;
    let mut visitors = Visitors::start(cluster.host("alpha").http);
    visitors.until_answers(20).await;
    // The first component lacks all the functions that the orchestrator calls. The second one's
    // result lacks a required field.
    let refusals = [
        (
            "suggestions",
            "orchestrator imports bookshop:shop/fraud-detection",
        ),
        (
            "fraud-detection-v4",
            "orchestrator imports bookshop:shop/fraud-detection@0.1.check-card-fraud, which fraud-detection exports with an incompatible type; build both against the same interface: result, ok: the caller requires the field assessment, which the callee does not provide; only a field of type option may be missing",
        ),
    ];
    for (guest, expected) in refusals {
        let file = paths::guest(guest).display().to_string();
        for more in [&[] as &[&str], &["--dry-run"], &["--canary", "5%,100%"]] {
            let (code, output) = command(
                &cluster,
                "beta",
                &[&["swap", SERVICE, &file], more].concat(),
            )
            .await;
            assert!(code == 1 && output.contains(expected), "{output}");
        }
    }
    let good = paths::guest("fraud-detection-v2");
    let file = good.display().to_string();
    let (code, output) = command(&cluster, "beta", &["swap", SERVICE, &file, "--dry-run"]).await;
    assert!(
        code == 0 && output.contains("is possible; nothing was changed"),
        "{output}"
    );
    for host in HOSTS {
        assert_eq!(running(&cluster, host).await, before, "{host}");
    }
    let (code, output) = command(&cluster, "gamma", &["versions", SERVICE]).await;
    // The command may first print that it is waiting for a leader.
    let table = output.lines().filter(|line| !line.starts_with("waiting"));
    assert!(code == 0 && table.count() == 2, "{output}");

    // A file that is not a component is never sent.
    let text = cluster.file.clone();
    let (code, output) = swap(&cluster, "beta", &text).await;
    assert!(
        code == 1 && output.contains("is not a WebAssembly component"),
        "{output}"
    );
    let (code, output) = command(
        &cluster,
        "beta",
        &["swap", "fraud", &text.display().to_string()],
    )
    .await;
    assert_ne!(code, 0, "{output}");

    let (code, output) = command(&cluster, "gamma", &["rollback", SERVICE]).await;
    assert!(
        code == 1 && output.contains("has no other component"),
        "{output}"
    );
    let (code, output) = swap(&cluster, "alpha", &good).await;
    assert_eq!(code, 0, "{output}");
    for host in HOSTS {
        assert_eq!(running(&cluster, host).await.0, digest(&good), "{host}");
    }
    let (code, output) = command(&cluster, "beta", &["rollback", SERVICE]).await;
    assert_eq!(code, 0, "{output}");
    assert_eq!(running(&cluster, "beta").await.0, before.0);
    let (code, output) = command(&cluster, "beta", &["versions", SERVICE, "--json"]).await;
    let versions: Value = serde_json::from_str(&output).expect("JSON");
    let current = &versions[0];
    assert!(
        code == 0 && current["digest"] == before.0 && current["is_current"] == true,
        "{output}"
    );
    visitors.until_answers(20).await;
    visitors.end().await;
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}

#[tokio::test]
async fn what_fails_more_than_before_is_withdrawn_by_itself() {
    let cluster = start("30s").await;
    let before = running(&cluster, "alpha").await.0;
    let is_enough = Arc::new(AtomicBool::new(false));
    let mut customers = JoinSet::new();
    for host in HOSTS {
        let (address, is_enough) = (cluster.host(host).http, Arc::clone(&is_enough));
        customers.spawn(async move {
            let (mut approved, mut failed) = (0_u32, 0_u32);
            while !is_enough.load(Ordering::SeqCst) {
                let output = visit(address, "POST", &good_order().to_string()).await;
                match output
                    .expect("host should respond")
                    .starts_with("HTTP/1.1 200 ")
                {
                    true => approved += 1,
                    false => failed += 1,
                }
            }
            (approved, failed)
        });
    }
    // This version traps on one order in five.
    let (code, output) = swap(&cluster, "gamma", &paths::guest("fraud-detection-v3")).await;
    assert_eq!(code, 1, "{output}");
    assert!(output.contains("calls failed since the swap"), "{output}");
    assert!(
        output.contains("fraud-detection: rolled back by "),
        "{output}"
    );
    for host in HOSTS {
        assert_eq!(running(&cluster, host).await.0, before, "{host}");
    }
    let (_, output) = command(&cluster, "beta", &["versions", SERVICE]).await;
    assert!(output.contains("calls failed since the swap"), "{output}");
    is_enough.store(true, Ordering::SeqCst);
    let (mut approved, mut failed) = (0, 0);
    while let Some(ended) = customers.join_next().await {
        let (some, others) = ended.expect("customer task panicked");
        approved += some;
        failed += others;
    }
    report(&format!(
        "bad component: {failed} of {} checkouts failed before it was withdrawn",
        approved + failed
    ));
    // Only one host's checkouts fail, and only briefly.
    assert!(
        failed >= 1 && failed * 5 < approved,
        "{failed} of {approved}"
    );
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}
