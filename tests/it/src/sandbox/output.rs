//! Guests that log too much. The log keeps lines up to the limit and reports how many it dropped.

use crate::sandbox::hostile_host::{endure, hostile};
use crate::support::cluster::until;
use crate::support::test_host::TestHost;
use std::time::Instant;

const LINES: u64 = 1_000_000;
/// A low rate, because the kept lines also go to this test's stderr.
const LIMITS: &str = r#"limits = { log-lines-per-second = 20, cpu = "2min", time = "5min" }"#;
const LINES_PER_SECOND: u64 = 20;

#[tokio::test]
async fn a_million_logged_lines_are_kept_to_the_limit_and_the_rest_is_counted() {
    check("hostile.log-lines", "line ").await;
}

#[tokio::test]
async fn a_million_printed_lines_are_kept_to_the_limit_and_the_rest_is_counted() {
    check("hostile.print-lines", "line ").await;
}

/// Checks that every line is either in the log or included in its count of dropped lines.
async fn check(function: &str, start: &str) {
    let host = hostile(LIMITS).await;
    let started = Instant::now();
    endure(&host, function, &[&LINES.to_string()]).await;
    let mut written = LINES;
    // The count of dropped lines is logged with the next allowed line.
    let (kept, dropped) = until("every line is accounted for", async || {
        host.call(function, &["1"])
            .await
            .expect("writing one more line should succeed");
        written += 1;
        let (kept, dropped) = count(&host, start).await;
        (kept + dropped == written).then_some((kept, dropped))
    })
    .await;
    let allowed = LINES_PER_SECOND * (started.elapsed().as_secs() + 2);
    assert!(kept <= allowed, "{kept} lines were kept, {allowed} allowed");
    assert!(dropped >= LINES - allowed, "{dropped} lines were dropped");
    host.stop().await;
}

/// Returns the number of kept lines, and the number of dropped lines that the log reports.
async fn count(host: &TestHost, start: &str) -> (u64, u64) {
    let log = host.log("hostile").await;
    let kept = log.iter().filter(|line| line.starts_with(start)).count() as u64;
    let dropped = log.iter().filter_map(|line| {
        let number =
            line.strip_suffix(" lines were dropped: limits.log-lines-per-second exceeded")?;
        Some(number.parse::<u64>().expect("count should be a number"))
    });
    (kept, dropped.sum())
}
