//! Guests in infinite loops. A CPU budget or a deadline ends them, and until then they yield to the
//! other calls on their thread.

use crate::sandbox::hostile_host::{assert_failure, attack, hostile, neighbour, report};
use crate::support::paths::guest;
use crate::support::test_host::{TestHost, service};
use std::time::{Duration, Instant};

/// The p99 latency that each loop may add for a neighbour. A loop yields every millisecond, and a
/// request waits for its turn about three times. The rest is margin for machines that are running a
/// build.
const P99_MAX: Duration = Duration::from_millis(50);
/// Number of calls per measurement.
const CALLS: usize = 300;
/// Maximum number of measurements while p99 is above its limit. Other load on the machine can only
/// make it worse.
const ROUNDS: usize = 3;
/// Number of concurrent loops, all on the thread that serves the neighbour.
const LOOPS: usize = 4;

#[tokio::test]
async fn an_endless_loop_ends_with_its_cpu_budget() {
    let host = hostile(r#"limits = { cpu = "50ms" }"#).await;
    let failure = attack(&host, "hostile.spin", &[]).await;
    assert_failure(
        &failure,
        "trapped",
        &["hostile", "CPU time", "50 ms", "limits.cpu"],
    );
    host.stop().await;
}

#[tokio::test]
async fn an_endless_loop_ends_with_its_deadline_if_that_comes_first() {
    let host = hostile(r#"limits = { cpu = "1min", time = "100ms" }"#).await;
    let failure = attack(&host, "hostile.spin", &[]).await;
    assert_failure(
        &failure,
        "deadline-exceeded",
        &["hostile", "did not respond within"],
    );
    host.until_under_way("hostile", 0, 0).await;
    host.stop().await;
}

/// One thread serves all requests (`workers = 1`), so the neighbour can only respond if the loops
/// yield.
#[tokio::test]
async fn a_neighbour_on_the_same_thread_answers_in_time_while_guests_loop() {
    let looping = format!(
        "http = {{ path = \"/spin\" }}\nlimits = {{ cpu = \"10min\", time = \"10min\", concurrency = {LOOPS} }}"
    );
    let sections = service("looping", &guest("fixture-http-hello"), &looping)
        + &service(
            "hello",
            &guest("fixture-http-hello"),
            r#"http = { path = "/" }"#,
        )
        + &neighbour();
    let host = TestHost::start(&sections).await;
    let alone = measure(&host).await;
    let one = spin(&host, 1).await;
    let beside_one = measure(&host).await;
    let others = spin(&host, LOOPS).await;
    let beside_all = measure(&host).await;
    assert_eq!(
        host.under_way("looping").await.0,
        LOOPS as u64,
        "all loops should still be running"
    );
    report(&format!(
        "p99 of a neighbour's HTTP requests on the same thread: {} alone, {} with one endless loop, {} with {LOOPS} (p50 {}, {}, {})",
        shown(alone.p99),
        shown(beside_one.p99),
        shown(beside_all.p99),
        shown(alone.p50),
        shown(beside_one.p50),
        shown(beside_all.p50),
    ));
    assert!(beside_one.p99 <= P99_MAX, "{beside_one:?}");
    assert!(beside_all.p99 <= P99_MAX * LOOPS as u32, "{beside_all:?}");
    // Disconnecting the clients cancels their calls.
    drop((one, others));
    host.until_under_way("looping", 0, 0).await;
    host.stop().await;
}

type Client = bookshop_os::network::TcpStream;

/// Sends requests that never complete, until `running` calls to `looping` are in flight.
async fn spin(host: &TestHost, running: usize) -> Vec<Client> {
    use tokio::io::AsyncWriteExt;
    let mut clients = Vec::new();
    for _ in host.under_way("looping").await.0..running as u64 {
        let mut client = host.connect().await;
        client
            .write_all(b"GET /spin HTTP/1.1\r\nHost: test\r\n\r\n")
            .await
            .expect("failed to send the request");
        clients.push(client);
    }
    host.until_under_way("looping", running as u64, 0).await;
    clients
}

#[derive(Debug, Clone, Copy)]
struct Latency {
    p50: Duration,
    p99: Duration,
}

/// Measures the latency of whole requests, each on a new connection.
async fn measure(host: &TestHost) -> Latency {
    let mut best = measure_once(host).await;
    for _ in 1..ROUNDS {
        if best.p99 <= P99_MAX {
            break;
        }
        let next = measure_once(host).await;
        if next.p99 < best.p99 {
            best = next;
        }
    }
    best
}

async fn measure_once(host: &TestHost) -> Latency {
    let mut latencies = Vec::with_capacity(CALLS);
    for _ in 0..CALLS {
        let started = Instant::now();
        let reply = host.get("/").await;
        latencies.push(started.elapsed());
        assert_eq!(reply.status, 200, "{reply:?}");
    }
    latencies.sort_unstable();
    Latency {
        p50: latencies[CALLS / 2],
        p99: latencies[CALLS * 99 / 100],
    }
}

fn shown(latency: Duration) -> String {
    format!("{:.1} ms", latency.as_secs_f64() * 1e3)
}
