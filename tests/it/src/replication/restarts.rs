//! A rolling restart of three hosts, as for an upgrade, while clients keep running.

use crate::replication::cluster::{HOSTS, Trio};
use crate::replication::load::Load;
use crate::sandbox::hostile_host::report;

#[tokio::test]
async fn a_rolling_restart_under_load_fails_no_call() {
    let mut trio = Trio::start().await;
    let mut load = Load::start(&trio);
    for host in HOSTS {
        load.until_answers(100).await;
        trio.stop(host).await;
        load.until_answers(50).await;
        trio.launch(host);
        trio.until_settled().await;
    }
    load.until_answers(50).await;
    let failures = load.failures();
    let slowest = load.slowest();
    let summary = load.compare(&trio).await;
    report(&format!(
        "rolling restart: {summary}; slowest write {} ms",
        slowest.as_millis()
    ));
    // A client whose host stops gets a connection error and moves to another host. No host may
    // refuse or drop a call.
    let refused: Vec<_> = failures
        .iter()
        .filter(|(code, _)| !matches!(code.as_str(), "no-connection" | "lost"))
        .collect();
    assert!(refused.is_empty(), "{refused:?}");
    trio.0.stop_all().await;
}
