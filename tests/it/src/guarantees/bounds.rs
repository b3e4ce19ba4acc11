//! Limits of a call and of a host, and what a failed call leaves behind.

use super::replicated_bounds;
use crate::sandbox::hostile_host::{assert_failure, hostile, neighbour};
use crate::support::cluster::{KEYS, until, write_config_with};
use crate::support::paths::{self, guest};
use crate::support::test_host::{TestHost, cluster_file, service};
use bookshop_os::clock::Sleep;
use bookshop_os::{Clock, Os};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

fn volatile(more: &str) -> String {
    let keys =
        format!("storage = \"volatile\"\nlimits = {{ time = \"60s\", cpu = \"30s\" }}\n{more}");
    service("bounds", &guest("fixture-bounds"), &keys)
}

async fn ok(host: &TestHost, function: &str, arguments: &[&str]) -> String {
    let called = host.call(function, arguments).await;
    called.expect("call should succeed").join(" ")
}

#[tokio::test]
async fn handles_reads_and_scans_end_at_their_limits() {
    let folder = paths::data().join(paths::unique("files"));
    std::fs::create_dir_all(&folder).expect("failed to create the directory");
    std::fs::write(folder.join("large"), vec![0; (1 << 20) + 7]).expect("failed to write the file");
    let host = TestHost::start(&volatile(&format!("files = {folder:?}"))).await;
    // Each timer takes two handles.
    ok(&host, "bounds.hold", &["2048"]).await;
    let failure = host.call("bounds.hold", &["2049"]).await;
    assert_failure(
        &failure.expect_err("too many handles should trap"),
        "trapped",
        &["4096 open handles"],
    );
    for (offset, expected) in [("0", "1048576"), ("1048576", "7")] {
        let read = ok(&host, "bounds.read-once", &["\"large\"", offset]).await;
        assert_eq!(read, expected);
    }
    assert_eq!(ok(&host, "bounds.fill-and-scan", &["10001"]).await, "10000");
    host.stop().await;
    std::fs::remove_dir_all(folder).expect("failed to remove the directory");
}

#[tokio::test]
async fn more_than_sixteen_mebibytes_of_randomness_at_once_trap() {
    let host = hostile(r#"limits = { result = "32MiB" }"#).await;
    let failure = host.call("hostile.random-bytes", &["16777217"]).await;
    assert_failure(
        &failure.expect_err("too many random bytes should trap"),
        "trapped",
        &["16777216"],
    );
    host.stop().await;
}

#[tokio::test]
async fn scratch_outlives_a_trap_and_nothing_volatile_outlives_the_host() {
    let name = paths::unique("host");
    let start = async || {
        let started = TestHost::try_start(&name, &volatile("")).await;
        started.expect("host should start")
    };
    let host = start().await;
    ok(&host, "bounds.keep", &["\"done\"", "false"]).await;
    let trapped = host.call("bounds.keep", &["\"trapped\"", "true"]).await;
    assert_failure(&trapped.expect_err("call should trap"), "trapped", &[]);
    assert_eq!(
        ok(&host, "bounds.kept", &["\"done\""]).await,
        "(true, true)"
    );
    assert_eq!(
        ok(&host, "bounds.kept", &["\"trapped\""]).await,
        "(true, false)"
    );
    host.host.stop().await;
    let host = start().await;
    assert_eq!(
        ok(&host, "bounds.kept", &["\"done\""]).await,
        "(false, false)"
    );
    host.stop().await;
}

#[tokio::test]
async fn a_message_has_the_time_limit_of_its_callee() {
    let keeper = service(
        "keeper",
        &guest("fixture-keeper"),
        "replicated = { replicas = 1 }",
    );
    let callee = replicated_bounds(1, "limits = { time = \"10min\" }");
    let host = TestHost::start(&(keeper + &callee + &neighbour())).await;
    let message = ["\"fixture:bounds/bounds\"", "\"sent\""];
    assert_eq!(ok(&host, "keeper.count-elsewhere", &message).await, "ok");
    let left_ms: u64 = until("the message arrives", async || {
        let left = ok(&host, "bounds.time-left", &["\"sent\""]).await;
        left.strip_prefix("some(")?.strip_suffix(')')?.parse().ok()
    })
    .await;
    assert!((300_000..=600_000).contains(&left_ms), "{left_ms} ms");
    host.stop().await;
}

/// A clock whose monotonic time runs [`SPEED`] times as fast.
struct Fast(Arc<dyn Clock>);

const SPEED: u32 = 50;

impl Clock for Fast {
    fn monotonic(&self) -> Duration {
        self.0.monotonic() * SPEED
    }

    fn wall(&self) -> Duration {
        self.0.wall()
    }

    fn sleep_until(&self, moment: Duration) -> Sleep {
        self.0.sleep_until(moment / SPEED)
    }
}

#[tokio::test]
async fn a_wait_for_a_change_returns_the_old_position_after_a_minute() {
    let limits = "limits = { time = \"1h\", cpu = \"1h\" }";
    let sections =
        service("waiter", &guest("fixture-waiter"), limits) + &replicated_bounds(1, limits);
    // The first host compiles the components, for which the fast clock leaves too little time.
    TestHost::start(&sections).await.stop().await;
    let (name, real) = (paths::unique("host"), Os::real());
    let clock: Arc<dyn Clock> = Arc::new(Fast(Arc::clone(&real.clock)));
    let os = Os {
        clock: Arc::clone(&clock),
        ..real
    };
    let file = cluster_file(&name, &sections);
    let (host, _) = crate::support::test_host::start_on(os, &name, &file)
        .await
        .expect("host should start");
    let client = bookshop_host::client::Client::connect(host.api, &Os::real()).await;
    let client = client.expect("failed to connect");
    let (began, far) = (clock.monotonic(), 1_000_000);
    let arguments = serde_json::json!(["bounds", far, 86_400_000]);
    let options = bookshop_host::client::CallOptions::default();
    let waited = client
        .call_json("waiter", "wait", &arguments, &options)
        .await;
    let position = waited.expect("call should succeed")["ok"].as_u64();
    assert!(position.is_some_and(|position| position <= far));
    assert!(clock.monotonic() - began >= Duration::from_secs(60));
    host.stop().await;
    paths::remove_kept(&paths::data().join(name));
}

#[tokio::test]
async fn a_host_without_address_space_for_its_pool_says_so_and_serves() {
    let (file, addresses) = write_config_with(&["alpha"], KEYS, &neighbour());
    // 64 GiB, in KiB: enough for a few calls, but not for 128.
    let limited = "ulimit -v 67108864; exec \"$0\" run \"$1\" --host alpha";
    let mut shell = Command::new("sh");
    shell.args(["-c", limited]).arg(paths::program()).arg(&file);
    let shell = shell.stdin(Stdio::null()).stderr(Stdio::piped());
    let mut process = shell
        .kill_on_drop(true)
        .spawn()
        .expect("failed to run the binary");
    let mut lines = BufReader::new(process.stderr.take().expect("piped")).lines();
    let mut log = String::new();
    while !log.contains("alpha serves") {
        let line = lines.next_line().await.expect("log should be UTF-8");
        log += &line.unwrap_or_else(|| panic!("the host exited: {log}"));
    }
    assert!(log.contains("cannot reserve memory"), "{log}");
    let api = addresses[0].api.to_string();
    let (code, answer, output) =
        crate::replication::group_fixture::run(&["call", "neighbour.ping", "7", "--api", &api])
            .await;
    assert_eq!((code, answer.trim()), (0, "7"), "{output}");
}

#[tokio::test]
async fn a_request_with_too_many_header_bytes_is_refused_in_json() {
    let host = TestHost::start(&neighbour()).await;
    let padding = "x".repeat(64 << 10);
    let request =
        format!("GET / HTTP/1.1\r\nHost: test\r\nConnection: close\r\nPadding: {padding}\r\n\r\n");
    let reply = host.send(request.as_bytes()).await;
    assert_eq!(reply.status, 431);
    assert_eq!(reply.error().0, "HEADERS_TOO_LARGE");
    host.stop().await;
}
