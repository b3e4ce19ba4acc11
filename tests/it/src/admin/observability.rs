//! Observability: metrics, health checks, logs and the live view. `cargo xtask test-metrics` checks
//! the metrics with a real Prometheus.

use crate::control::processes::good_order;
use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::{HOSTS, QUEUE, queue, run};
use crate::support::cluster::{Cluster, PATIENCE, shop, until, write_config};
use crate::support::paths;
use crate::support::test_host::{Reply, TestHost, service};
use bookshop_host::client::CallOptions;
use bookshop_os::network::TcpStream;
use bookshop_telemetry::metrics::SERIES_MAX;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::process::Stdio;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

/// Fetches a page from an admin interface as a plain HTTP client.
pub async fn page(admin: SocketAddr, path: &str) -> Option<Reply> {
    let mut stream = TcpStream::connect(admin).await.ok()?;
    let request = format!("GET {path} HTTP/1.1\r\nhost: {admin}\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.ok()?;
    Some(Reply::read(&mut stream).await)
}

/// Returns the value of a metric. `labels` is the metric name and labels, exactly as on the page.
fn metric(page: &str, labels: &str) -> Option<f64> {
    let line = page.lines().find_map(|line| line.strip_prefix(labels));
    line?.trim().parse().ok()
}

#[tokio::test]
async fn metrics_say_what_came_of_an_order() {
    let cluster = Cluster::start(&["alpha"], &shop(), &[]).await;
    cluster.until_said("is up").await;
    let bought = cluster.checkout("alpha", &good_order()).await;
    assert_eq!(bought.map(|(status, _)| status), Some(200));
    let admin = cluster.host("alpha").admin;
    let cpu = r#"bookshop_service_cpu_seconds_total{service="orchestrator"}"#;
    // A response may arrive before its call and CPU time have been counted.
    let page = until("the order is counted", async || {
        let page = page(admin, "/metrics").await?;
        assert!(
            page.head
                .contains("content-type: text/plain; version=0.0.4"),
            "{page:?}"
        );
        let calls = metric(
            &page.body,
            r#"bookshop_service_calls_total{service="frontend"}"#,
        );
        let is_counted = calls == Some(1.0) && metric(&page.body, cpu) > Some(0.0);
        is_counted.then_some(page.body)
    })
    .await;
    let is =
        |labels: &str, expected: f64| assert_eq!(metric(&page, labels), Some(expected), "{labels}");
    is(
        r#"bookshop_link_calls_total{caller="http",service="frontend"}"#,
        1.0,
    );
    is(
        r#"bookshop_link_calls_total{caller="orchestrator",service="fraud-detection"}"#,
        4.0,
    );
    is(
        r#"bookshop_service_duration_seconds_bucket{service="frontend",le="+Inf"}"#,
        1.0,
    );
    is(r#"bookshop_service_errors_total{service="frontend"}"#, 0.0);
    is(r#"bookshop_service_up{service="frontend"}"#, 1.0);
    is(
        r#"bookshop_guest_orders_total{service="orchestrator",outcome="approved",reason=""}"#,
        1.0,
    );
    is(r#"bookshop_group_leads{group="database"}"#, 1.0);
    is(
        r#"bookshop_queue_entries{service="order-queue",state="dead"}"#,
        0.0,
    );
    for some in [
        r#"bookshop_service_duration_seconds_sum{service="frontend"}"#,
        r#"bookshop_service_storage_bytes{service="orders"}"#,
        "bookshop_wal_entries_total",
        "process_resident_memory_bytes",
        "process_open_fds",
    ] {
        assert!(
            metric(&page, some).is_some_and(|value| value > 0.0),
            "{some}"
        );
    }
    cluster.terminate().await;
}

#[tokio::test]
async fn services_count_and_time_what_only_they_know() {
    let host = TestHost::start(&service("measured", &paths::guest("fixture-measured"), "")).await;
    // The failed call's increments of `running` must be undone.
    let failed = host.call("measured.fail", &[]).await;
    failed.expect_err("call should trap");
    for outcome in ["\"approved\"", "\"approved\"", "\"ann@example.org\""] {
        let called = host.call("measured.work", &[outcome]).await;
        called.expect("call should succeed");
    }
    let page = page(host.host.admin, "/metrics").await;
    let text = page.expect("host should respond").body;
    for (labels, expected) in [
        (
            r#"orders_total{service="measured",outcome="approved"}"#,
            2.0,
        ),
        (
            r#"orders_total{service="measured",outcome="[e-mail]"}"#,
            1.0,
        ),
        (r#"running{service="measured"}"#, 3.0),
        (r#"paper_ratio{service="measured"}"#, 0.25),
        (r#"weight_grams_bucket{service="measured",le="200"}"#, 0.0),
        (r#"weight_grams_bucket{service="measured",le="500"}"#, 3.0),
        (r#"weight_grams_sum{service="measured"}"#, 900.0),
    ] {
        let found = metric(&text, &format!("bookshop_guest_{labels}"));
        assert_eq!(found, Some(expected), "{labels} in {text}");
    }
    let calls = until("the call is recorded", async || {
        let lists = host.admin("/v1/traces", None).await.ok()?;
        let trace = lists["latest"][0]["trace"].as_str()?;
        let way = host
            .admin(&format!("/v1/traces/{trace}"), None)
            .await
            .ok()?;
        way["calls"].as_array().cloned()
    })
    .await;
    let shown = calls
        .iter()
        .map(|it| (it["function"].as_str(), it["depth"].as_u64()));
    assert_eq!(
        shown.collect::<Vec<_>>(),
        [("work", 0), ("weigh", 1), ("wrap", 1)].map(|(name, depth)| (Some(name), Some(depth)))
    );
    host.stop().await;
}

#[tokio::test]
async fn a_service_that_counts_wrongly_or_too_much_is_told_so_once() {
    let host = TestHost::start(&service("measured", &paths::guest("fixture-measured"), "")).await;
    for _ in 0..2 {
        let mistaken = host.call("measured.mistake", &[]).await;
        mistaken.expect("call should not trap");
        let flooded = host.call("measured.flood", &["1000"]).await;
        flooded.expect("call should not trap");
    }
    let log = host.log("measured").await;
    for warning in [
        "\"orders per day\" not recorded",
        "invalid label name \"service\"",
        "it is already a counter",
        "further ones are recorded as others",
    ] {
        let lines = log.iter().filter(|line| line.contains(warning));
        assert_eq!(lines.count(), 1, "{warning}: {log:?}");
    }
    let page = page(host.host.admin, "/metrics").await;
    let page = page.expect("host should respond").body;
    let visits = page
        .lines()
        .filter(|it| it.starts_with("bookshop_guest_visits_total{"));
    assert!(visits.count() <= SERIES_MAX + 1, "{page}");
    let others = r#"bookshop_guest_visits_total{service="measured",visitor="others"}"#;
    assert!(metric(&page, others) > Some(900.0), "{page}");
    host.stop().await;
}

/// Returns whether `text` contains `word` as a whole word.
fn has_word(text: &str, word: &str) -> bool {
    let is_part = |it: Option<char>| it.is_some_and(|it| it.is_ascii_alphanumeric());
    text.match_indices(word).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + word.len()..]);
        !is_part(before.chars().next_back()) && !is_part(after.chars().next())
    })
}

#[tokio::test]
async fn nothing_that_identifies_or_pays_for_a_customer_is_told() {
    let cluster = Cluster::start(&["alpha"], &shop(), &["--log", "json"]).await;
    cluster.until_said("is up").await;
    let mut order = good_order();
    order["creditCard"]["cvv"] = json!("7391");
    let mut refused = order.clone();
    refused["creditCard"]["number"] = json!("4111 1111 1111 1112");
    let mut wrong = order.clone();
    wrong["items"] = json!("john.doe@example.com");
    for order in [&order, &refused, &wrong] {
        assert!(cluster.checkout("alpha", order).await.is_some());
    }
    // Invalid arguments are reported to the caller only.
    let client = cluster.client("alpha").await;
    let arguments = [
        "{number: \"4111111111111111\", cvv: \"7391\", contact: \"john.doe@example.com\"}"
            .to_owned(),
    ];
    let options = CallOptions::default();
    let called = client
        .call_wave("payment", "charge", &arguments, &options)
        .await;
    assert!(called.is_err());
    let admin = cluster.host("alpha").admin;
    let mut told = Vec::new();
    for path in [
        "/metrics",
        "/v1/status",
        "/v1/logs",
        "/v1/console?scope=host",
        "/v1/queues",
    ] {
        let page = page(admin, path).await.expect("host should respond");
        assert_eq!(page.status, 200, "{path}");
        told.push((path, page.body));
    }
    let peeked = client
        .call_wave(QUEUE, "peek", &["10".to_owned()], &options)
        .await;
    let peeked = peeked.expect("queue should respond");
    told.push(("the queue", peeked.into_iter().map(|it| it.wave).collect()));
    let ended = cluster.terminate().await;
    for line in &ended.lines {
        let line: Value =
            serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        for key in ["time", "level", "message"] {
            assert!(line[key].is_string(), "{line}");
        }
    }
    told.push(("standard error", ended.lines.join("\n")));
    for (place, text) in told {
        assert!(!text.is_empty(), "{place}");
        for secret in ["4111", "7391", "john.doe", "John Doe"] {
            assert!(!has_word(&text, secret), "{secret} is in {place}: {text}");
        }
    }
}

#[tokio::test]
async fn a_host_is_ready_once_its_groups_are_led() {
    let mut hosts = Hosts::prepare(&HOSTS, KEYS, &queue(&HOSTS));
    hosts.launch("alpha");
    let alpha = hosts.address("alpha").admin;
    let waits = until("/readyz reports what the host is waiting for", async || {
        let page = page(alpha, "/readyz").await?;
        page.body.contains("has no leader").then_some(page)
    })
    .await;
    assert_eq!(waits.status, 503);
    assert_eq!(
        page(alpha, "/livez").await.map(|page| page.status),
        Some(200)
    );
    hosts.launch("beta");
    hosts.launch("gamma");
    for host in HOSTS {
        let admin = hosts.address(host).admin;
        until("the host is ready", async || {
            let page = page(admin, "/readyz").await?;
            (page.status == 200).then_some(())
        })
        .await;
    }
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_cluster_that_is_up_takes_orders_at_once() {
    let (file, addresses) = write_config(&["alpha", "beta", "gamma"], &shop());
    let cluster = Cluster::spawn(&file, addresses, &[]);
    cluster.until_said("is up").await;
    for host in ["gamma", "beta", "alpha"] {
        let (status, answer) = cluster
            .checkout(host, &good_order())
            .await
            .expect("host should respond");
        assert_eq!(status, 200, "{host}: {answer}");
    }
    cluster.terminate().await;
}

#[tokio::test]
async fn logs_of_all_hosts_are_found_by_time_level_text_and_service() {
    let cluster = Cluster::start(&["alpha", "beta"], &shop(), &[]).await;
    let admin = cluster.host("beta").admin.to_string();
    let lines = async |arguments: &[&str]| {
        let always = ["logs", "--all-hosts", "--json", "--admin", &admin];
        let (code, output, errors) = run(&[&always, arguments].concat()).await;
        assert_eq!(code, 0, "{errors}");
        let lines = output
            .lines()
            .map(|line| serde_json::from_str(line).expect("JSON"));
        lines.collect::<Vec<Value>>()
    };
    let host = |line: &Value| line["host"].as_str().expect("a host").to_owned();
    let all = lines(&["host", "--since", "1h"]).await;
    assert!(
        ["alpha", "beta"]
            .iter()
            .all(|name| all.iter().any(|line| host(line) == *name)),
        "{all:?}"
    );
    assert!(all.iter().map(|line| line["wall_ms"].as_u64()).is_sorted());
    // Changes are logged with their author and can be searched.
    let stopped = run(&["stop", "suggestions", "--admin", &admin]).await;
    assert_eq!(stopped.0, 0, "{}", stopped.2);
    let found = lines(&["host", "--grep", "/SERVICES/suggestions/stop"]).await;
    assert!(!found.is_empty());
    assert!(found.iter().all(|line| {
        line["message"]
            .as_str()
            .is_some_and(|it| it.contains("POST /v1/services/suggestions/stop"))
    }));
    assert_eq!(
        lines(&["host", "payment", "--level", "error"]).await,
        Vec::<Value>::new()
    );
    let last = lines(&["--lines", "1"]).await;
    assert_eq!(last.len(), 1);
    assert_eq!(lines(&["--since", "2999-01-01"]).await, Vec::<Value>::new());
    let (code, _, errors) = run(&["logs", "missing", "--admin", &admin]).await;
    assert!(
        code == 1 && errors.contains("no service missing"),
        "{code}: {errors}"
    );
    cluster.terminate().await;
}

#[tokio::test]
async fn top_shows_the_cluster_and_leaves_the_terminal_as_it_was() {
    let cluster = Cluster::start(&["alpha"], &shop(), &[]).await;
    let command = format!(
        "stty rows 50 cols 120; {} top --admin {}; echo code $?; stty -a",
        paths::program().display(),
        cluster.host("alpha").admin
    );
    // `script` provides a pseudo-terminal.
    let mut top = Command::new("script")
        .args(["--quiet", "--command", &command, "/dev/null"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .expect("failed to run script, which is part of every Debian system");
    let (mut keys, mut screen) = (
        top.stdin.take().expect("a pipe"),
        top.stdout.take().expect("a pipe"),
    );
    let mut seen = String::new();
    let mut until_seen = async |text: &str| {
        let read = async {
            while !seen.contains(text) {
                let mut bytes = [0; 4096];
                let count = screen
                    .read(&mut bytes)
                    .await
                    .expect("failed to read the screen");
                assert!(count > 0, "{text} is not in {seen}");
                seen.push_str(&String::from_utf8_lossy(&bytes[..count]));
            }
        };
        tokio::time::timeout(PATIENCE, read)
            .await
            .expect("top should draw in time");
    };
    for text in ["SERVICE", "orchestrator", "database", "STATE OF", "q quit"] {
        until_seen(text).await;
    }
    keys.write_all(b"nq")
        .await
        .expect("failed to send the keys");
    until_seen("\u{1b}[?1049l").await;
    until_seen("code 0").await;
    // `icanon` rather than `-icanon`: the terminal is back in line mode.
    until_seen(" icanon").await;
    drop(keys);
    let output = Command::new(paths::program())
        .arg("top")
        .stdin(Stdio::null())
        .output()
        .await;
    let output = output.expect("failed to run the binary");
    assert_eq!(
        output.status.code(),
        Some(2),
        "top should fail without a terminal"
    );
    cluster.terminate().await;
}
