//! A host with a hostile guest and a well-behaved neighbour, and assertions that must hold whatever
//! the guest does.

use crate::support::paths::guest;
use crate::support::test_host::{Failure, TestHost, service};
use std::io::Write;

/// Returns the neighbour's section.
pub fn neighbour() -> String {
    service("neighbour", &guest("fixture-neighbour"), "")
}

/// Starts a host with the hostile guest and its neighbour. `more` holds extra keys for the guest.
pub async fn hostile(more: &str) -> TestHost {
    TestHost::start(&(service("hostile", &guest("fixture-hostile"), more) + &neighbour())).await
}

/// Asserts that the failure has this code and that its message contains all `parts`.
#[track_caller]
pub fn assert_failure(failure: &Failure, code: &str, parts: &[&str]) {
    assert_eq!(failure.code, code, "{failure:?}");
    assert_parts(&failure.message, parts);
}

/// Asserts that `text` contains all `parts`.
#[track_caller]
pub fn assert_parts(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in {text:?}");
    }
}

/// Asserts that a call to the neighbour succeeds.
pub async fn assert_neighbour_serves(host: &TestHost) {
    assert_eq!(
        host.call("neighbour.ping", &["41"]).await,
        Ok(vec!["41".to_owned()])
    );
}

/// Awaits `attack` while calling the neighbour continuously, and once more afterwards. Every call
/// must succeed.
pub async fn while_neighbour_serves<T>(host: &TestHost, attack: impl Future<Output = T>) -> T {
    let calls = async {
        loop {
            assert_neighbour_serves(host).await;
        }
    };
    let outcome = tokio::select! {
        outcome = attack => outcome,
        () = calls => unreachable!("the calls never end"),
    };
    assert_neighbour_serves(host).await;
    outcome
}

/// Makes a call that must fail, while checking that the neighbour keeps serving.
pub async fn attack(host: &TestHost, function: &str, arguments: &[&str]) -> Failure {
    let call = host.call(function, arguments);
    while_neighbour_serves(host, call)
        .await
        .expect_err("call should fail")
}

/// Makes a call that must succeed, while checking that the neighbour keeps serving.
pub async fn endure(host: &TestHost, function: &str, arguments: &[&str]) -> Vec<String> {
    let call = host.call(function, arguments);
    while_neighbour_serves(host, call)
        .await
        .expect("call should succeed")
}

/// Asserts that the service failed to load, that `status` and the log give a reason with all
/// `parts`, and that the neighbour serves. Returns the reason.
pub async fn assert_refused(host: &TestHost, name: &str, parts: &[&str]) -> String {
    let status = host.service(name).await;
    assert_eq!(status["state"], "failed", "{status}");
    let reason = status["reason"]
        .as_str()
        .expect("a failed service should have a reason")
        .to_owned();
    assert_parts(&reason, parts);
    let log = host.log(name).await;
    let line = format!("could not be loaded: {reason}");
    assert!(log.contains(&line), "{line:?} is not in {log:?}");
    assert_neighbour_serves(host).await;
    reason
}

/// Prints a measurement even if the test passes. Writes to stderr directly, because the test runner
/// only captures the print macros.
pub fn report(figure: &str) {
    let _ = std::io::stderr().write_all(format!("{figure}\n").as_bytes());
}
