//! Daemons: components that run as long as their host, restart after a failure, and finish on
//! request.

use crate::peers::cluster::{AT_ONCE, assert_says, timed};
use crate::support::cluster::until;
use crate::support::paths::guest;
use crate::support::test_host::{TestHost, service};
use bookshop_host::client::CallOptions;
use bookshop_telemetry::Log;
use serde_json::{Value, json};
use std::time::Duration;

/// Longer than any daemon in these tests takes to finish, and shorter than any test timeout.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the config of the daemon fixture in the given mode.
fn daemon(mode: &str) -> String {
    let more = format!("storage = \"volatile\"\nconfig = {{ mode = \"{mode}\" }}\n");
    service("daemon", &guest("fixture-daemon"), &more)
}

/// Returns the config of the service that receives the daemon's heartbeats, and of a second one
/// that receives none.
fn shelf() -> String {
    let queries = r#"replicated = { replicas = 1, queries = ["fixture:state/shelf.get"] }"#;
    let links = "\n[service.daemon.links]\n\"fixture:state/shelf\" = { to = \"shelf\" }\n";
    service(
        "shelf",
        &guest("fixture-keyvalue"),
        "storage = \"volatile\"\n",
    ) + &service("state", &guest("fixture-keyvalue"), queries)
        + links
}

async fn started(mode: &str) -> TestHost {
    TestHost::start(&(daemon(mode) + &shelf())).await
}

/// Returns a value that the daemon stored on the shelf.
async fn get(host: &TestHost, bucket: &str, name: &str) -> Option<String> {
    let options = CallOptions::default();
    let arguments = json!([bucket, name]);
    let got = host
        .client
        .call_json("shelf", "get", &arguments, &options)
        .await;
    got.expect("call should succeed")["ok"]
        .as_str()
        .map(str::to_owned)
}

/// Returns how many heartbeats the daemon has recorded under `name`.
async fn beats(host: &TestHost, name: &str) -> u64 {
    let beats = get(host, "beats", name).await;
    beats.map_or(0, |beats| beats.parse().expect("count should be a number"))
}

async fn until_beats(host: &TestHost, at_least: u64) {
    until("the daemon has sent enough heartbeats", async || {
        (beats(host, "round").await >= at_least).then_some(())
    })
    .await;
}

/// Returns the daemon's entry in `status`.
async fn condition(host: &TestHost) -> Value {
    host.service("daemon").await["daemons"][0].clone()
}

async fn until_condition(host: &TestHost, state: &str) -> Value {
    until(&format!("the daemon is {state}"), async || {
        Some(condition(host).await).filter(|found| found["state"] == state)
    })
    .await
}

async fn control(host: &TestHost, verb: &str) {
    let path = format!("/v1/services/daemon/{verb}");
    let done = host.admin(&path, Some(&json!({}))).await;
    done.unwrap_or_else(|failure| panic!("{verb}: {failure:?}"));
}

/// Returns whether a line of the daemon's log contains `text`.
async fn has_logged(host: &TestHost, text: &str) -> bool {
    host.log("daemon")
        .await
        .iter()
        .any(|line| line.contains(text))
}

/// Counts the log lines that contain `text`. Works after the host has stopped.
fn count_lines(log: &Log, text: &str) -> usize {
    log.lock()
        .last(usize::MAX, |line| line.message.contains(text))
        .len()
}

#[tokio::test]
async fn a_daemon_runs_beside_its_service_until_the_host_stops() {
    let host = started("beat").await;
    until_beats(&host, 10).await;
    let service = host.service("daemon").await;
    assert_eq!(
        (&service["kind"], &service["state"]),
        (&json!("daemon"), &json!("running"))
    );
    let daemon = &service["daemons"][0];
    assert_eq!(
        (&daemon["state"], &daemon["restarts"], &daemon["last_error"]),
        (&json!("running"), &json!(0), &Value::Null)
    );
    assert!(daemon["since_s"].is_u64(), "{daemon}");
    // Its exports are served by other instances.
    assert_eq!(
        host.call("daemon.beats", &[]).await,
        Ok(vec!["0".to_owned()])
    );
    let log = host.host.log.clone();
    let ((), took) = timed(host.stop()).await;
    assert!(
        took < DRAIN_TIMEOUT,
        "daemon should finish before the drain timeout, but took {took:?}"
    );
    assert_eq!(count_lines(&log, "the daemon stopped as requested"), 1);
}

#[tokio::test]
async fn each_call_of_a_daemon_is_a_request_of_its_own() {
    let host = started("beat").await;
    let caller = async |before: Option<String>| {
        until("another heartbeat arrives", async || {
            let caller = get(&host, "callers", "round").await?;
            let trace = caller.split(' ').nth(1).map(str::to_owned);
            (trace != before).then_some(caller)
        })
        .await
    };
    let part = |caller: &str, index| {
        caller
            .split(' ')
            .nth(index)
            .expect("caller should have three parts")
            .to_owned()
    };
    let first = caller(None).await;
    let second = caller(Some(part(&first, 1))).await;
    for caller in [&first, &second] {
        assert_eq!(part(caller, 0), "daemon");
        // Each call gets the service's time limit (5 s by default) from when it starts.
        let left_ms: u64 = part(caller, 2)
            .parse()
            .expect("time left should be a number");
        assert!((3_000..=5_000).contains(&left_ms), "{caller}");
    }
    host.stop().await;
}

#[tokio::test]
async fn a_daemon_that_fails_runs_again_after_ever_longer_pauses() {
    for (mode, reason) in [("trap", "trapped: "), ("fail", "returned an error")] {
        let ((host, daemon), took) = timed(async {
            let host = started(mode).await;
            let daemon = until("the daemon has failed four times", async || {
                let daemon = condition(&host).await;
                let is_fourth = daemon["restarts"].as_u64()? >= 3;
                (is_fourth && daemon["state"] == "waiting").then_some(daemon)
            });
            let daemon = daemon.await;
            (host, daemon)
        })
        .await;
        let error = daemon["last_error"]
            .as_str()
            .expect("status should include the last error");
        assert!(error.contains(reason), "{error}");
        // Backoff of 0.1, 0.2 and 0.4 s.
        assert!(took > Duration::from_millis(500), "{took:?}");
        assert!(beats(&host, "round").await >= 4);
        for pause in [100, 200, 400] {
            assert!(has_logged(&host, &format!("failed and restarts in {pause} ms: ")).await);
        }
        let (_, took) = timed(control(&host, "stop")).await;
        assert!(
            took < AT_ONCE,
            "a daemon in backoff should stop immediately, but took {took:?}"
        );
        until_condition(&host, "stopped").await;
        host.stop().await;
    }
}

#[tokio::test]
async fn a_daemon_that_returns_is_finished_until_its_service_is_started_again() {
    for mode in ["once", "exit"] {
        let host = started(mode).await;
        let daemon = until_condition(&host, "finished").await;
        assert_eq!(
            (&daemon["restarts"], &daemon["last_error"]),
            (&json!(0), &Value::Null)
        );
        assert_eq!(beats(&host, "round").await, 1);
        assert_eq!(host.service("daemon").await["state"], "running");
        assert!(has_logged(&host, "the daemon has finished").await);
        // Start the service while it is running, then again after a stop.
        control(&host, "start").await;
        until_beats(&host, 2).await;
        until_condition(&host, "finished").await;
        control(&host, "stop").await;
        until_condition(&host, "stopped").await;
        control(&host, "start").await;
        until_beats(&host, 3).await;
        host.stop().await;
    }
}

#[tokio::test]
async fn a_stopped_service_tells_its_daemon_to_finish_however_it_waits() {
    for mode in ["beat", "wait", "told"] {
        let host = started(mode).await;
        until_beats(&host, 1).await;
        assert_eq!(beats(&host, "end").await, 0);
        let ((), took) = timed(control(&host, "stop")).await;
        assert!(
            took < DRAIN_TIMEOUT,
            "{mode} should finish before the drain timeout, but took {took:?}"
        );
        assert_eq!(condition(&host).await["state"], "stopped");
        assert_eq!(beats(&host, "end").await, 1, "{mode}");
        let rounds = beats(&host, "round").await;
        control(&host, "start").await;
        until_beats(&host, rounds + 1).await;
        host.stop().await;
    }
}

#[tokio::test]
async fn a_daemon_whose_run_is_async_does_many_things_at_a_time() {
    let daemon = service("daemon", &guest("fixture-many"), "");
    let host = TestHost::start(&(daemon + &shelf())).await;
    // Twenty naps of half a second.
    let ((), took) = timed(until_beats(&host, 20)).await;
    assert!(took < Duration::from_secs(5), "{took:?}");
    assert_eq!(host.service("daemon").await["kind"], "daemon");
    assert_eq!(
        (
            condition(&host).await["state"].clone(),
            beats(&host, "end").await
        ),
        (json!("running"), 0)
    );
    let ((), took) = timed(control(&host, "stop")).await;
    assert!(
        took < DRAIN_TIMEOUT,
        "daemon should finish before the drain timeout, but took {took:?}"
    );
    assert_eq!(
        (
            condition(&host).await["state"].clone(),
            beats(&host, "end").await
        ),
        (json!("stopped"), 20)
    );
    host.stop().await;
}

#[tokio::test]
async fn a_daemon_that_does_not_listen_is_ended_after_the_drain_timeout() {
    for mode in ["deaf", "spin"] {
        let host = started(mode).await;
        until_beats(&host, 1).await;
        let ((), took) = timed(control(&host, "stop")).await;
        assert!(
            took >= DRAIN_TIMEOUT && took < AT_ONCE + DRAIN_TIMEOUT,
            "{took:?}"
        );
        assert!(has_logged(&host, "did not stop within cluster.drain-timeout (2 s)").await);
        let rounds = beats(&host, "round").await;
        control(&host, "start").await;
        until_beats(&host, rounds + 1).await;
        let log = host.host.log.clone();
        // The daemon may be in the middle of a call.
        let (_cut_off, took) = timed(host.end()).await;
        assert!(
            took >= DRAIN_TIMEOUT && took < AT_ONCE + DRAIN_TIMEOUT,
            "{took:?}"
        );
        assert_eq!(count_lines(&log, "and was terminated"), 2);
    }
}

#[tokio::test]
async fn a_daemon_that_computes_without_end_has_no_budget_and_the_others_are_served() {
    let host = started("spin").await;
    // Run for twice a call's CPU limit, querying the shelf throughout.
    until("the daemon has run for two seconds", async || {
        assert!(beats(&host, "round").await <= 1);
        (condition(&host).await["since_s"].as_u64()? >= 2).then_some(())
    })
    .await;
    let daemon = condition(&host).await;
    assert_eq!(
        (&daemon["state"], &daemon["restarts"]),
        (&json!("running"), &json!(0))
    );
    host.stop().await;
}

#[tokio::test]
async fn a_daemon_wakes_when_what_it_waits_for_changes() {
    let host = started("wait").await;
    let mut rounds = 0;
    for value in ["1", "2", "3"] {
        until_beats(&host, rounds + 1).await;
        rounds = beats(&host, "round").await;
        let set = json!(["b", "k", value]);
        let options = CallOptions::default();
        let done = host.client.call_json("state", "set", &set, &options).await;
        done.expect("set should succeed");
        let ((), took) = timed(until_beats(&host, rounds + 1)).await;
        assert!(took < AT_ONCE, "{took:?}");
        rounds = beats(&host, "round").await;
        rounds -= 1;
    }
    host.stop().await;
}

#[tokio::test]
async fn a_daemon_has_no_state_of_its_own() {
    let host = started("keep").await;
    let daemon = until_condition(&host, "waiting").await;
    let error = daemon["last_error"]
        .as_str()
        .expect("status should include the last error");
    assert!(error.contains("a daemon has no storage"), "{error}");
    host.stop().await;
    let replicated = "replicated = { replicas = 1 }\nconfig = { mode = \"beat\" }\n";
    let sections = service("daemon", &guest("fixture-daemon"), replicated) + &shelf();
    let host = TestHost::start(&sections).await;
    let parts = ["daemon exports wasi:cli/run@0.2.run", "remove replicated"];
    let refused = host.service("daemon").await;
    assert_eq!(refused["state"], "failed");
    assert_says(&refused["reason"], &parts);
    host.stop().await;
}
