//! Swaps services to a different version of their interface while callers of the first version keep
//! running. Covers in-process calls, cross-host calls, and stored results of retried calls.

use crate::peers::cluster::{call_with, placed};
use crate::replication::cluster::HOSTS;
use crate::support::cluster::Cluster;
use crate::support::paths;
use crate::swaps::stateless::{command, start_with};
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::task::JoinSet;

/// The first version's result as its readers see it, and the next version's result after
/// conversion.
const FIRST: &str = "1 Some(\"Emma\") Kind::Novel";
const NEXT: &str = "2 None Kind::Novel";

/// Returns a config with a reader on alpha and beta that calls a shelf on beta and gamma, and a
/// clerk on alpha that calls an archive with three replicas.
fn sections() -> String {
    let link = |to: &str| format!("links = {{ \"fixture:evolution/shelf\" = {{ to = {to:?} }} }}");
    placed(
        "reader",
        "fixture-shelf-reader",
        &["alpha", "beta"],
        &link("shelf"),
    ) + &placed(
        "shelf",
        "fixture-shelf",
        &["beta", "gamma"],
        "swap = { watch = \"50ms\" }",
    ) + &placed(
        "clerk",
        "fixture-shelf-reader",
        &["alpha"],
        &link("archive"),
    ) + &placed(
        "archive",
        "fixture-shelf",
        &HOSTS,
        "replicated = { replicas = 3 }\nswap = { watch = \"50ms\" }",
    )
}

async fn put(cluster: &Cluster, through: &str, service: &str, key: Option<&str>) -> Value {
    let options = CallOptions {
        timeout: Some(Duration::from_secs(10)),
        idempotency_key: key.map(Into::into),
        ..CallOptions::default()
    };
    let (function, arguments) = (format!("{service}.put"), json!(["Emma", 474]));
    let put = call_with(cluster, through, &function, &arguments, &options);
    put.await.expect("call should succeed")
}

async fn replace(cluster: &Cluster, service: &str, guest: &str) {
    let file = paths::guest(guest).display().to_string();
    let (code, output) = command(cluster, "gamma", &["swap", service, &file]).await;
    assert_eq!(code, 0, "{output}");
}

#[tokio::test]
async fn callers_of_another_version_of_the_interface_are_served_on_all_hosts_meanwhile() {
    let cluster = Arc::new(start_with(&sections()).await);
    for host in ["alpha", "beta", "gamma"] {
        assert_eq!(put(&cluster, host, "reader", None).await, FIRST, "{host}");
    }
    let is_over = Arc::new(AtomicBool::new(false));
    let mut readers = JoinSet::new();
    for host in ["alpha", "beta"] {
        let (cluster, is_over) = (Arc::clone(&cluster), Arc::clone(&is_over));
        readers.spawn(async move {
            let mut answers = [0_u32; 2];
            while !is_over.load(Ordering::SeqCst) {
                let answer = put(&cluster, host, "reader", None).await;
                let which = [FIRST, NEXT].iter().position(|known| answer == *known);
                answers[which.expect("result should come from one of the two versions")] += 1;
            }
            answers
        });
    }
    replace(&cluster, "shelf", "fixture-shelf-next").await;
    for host in ["alpha", "beta", "gamma"] {
        assert_eq!(put(&cluster, host, "reader", None).await, NEXT, "{host}");
    }
    is_over.store(true, Ordering::SeqCst);
    while let Some(answers) = readers.join_next().await {
        let answers = answers.expect("no call should fail");
        assert!(answers[1] > 0, "{answers:?}");
    }
    // A new caller sees the running version with all its functions.
    let options = CallOptions::default();
    let rows = call_with(&cluster, "alpha", "shelf.rows", &json!([]), &options).await;
    assert_eq!(rows, Ok(json!(2)));
    let (code, output) = command(&cluster, "alpha", &["rollback", "shelf"]).await;
    assert_eq!(code, 0, "{output}");
    assert_eq!(put(&cluster, "alpha", "reader", None).await, FIRST);
    let cluster = Arc::into_inner(cluster).expect("all callers should have finished");
    cluster.terminate().await;
}

#[tokio::test]
async fn an_answer_that_was_kept_comes_again_as_its_caller_knows_it() {
    let cluster = start_with(&sections()).await;
    assert_eq!(put(&cluster, "beta", "clerk", Some("one")).await, FIRST);
    replace(&cluster, "archive", "fixture-shelf-next").await;
    assert_eq!(put(&cluster, "gamma", "clerk", Some("one")).await, FIRST);
    assert_eq!(put(&cluster, "gamma", "clerk", Some("two")).await, NEXT);
    replace(&cluster, "archive", "fixture-shelf").await;
    assert_eq!(put(&cluster, "alpha", "clerk", Some("two")).await, NEXT);
    assert_eq!(put(&cluster, "alpha", "clerk", Some("three")).await, FIRST);
    cluster.terminate().await;
}
