//! Clients of a remote handler that stall, trickle or send too much, and handlers that do the same.
//! Each test checks that well-behaved clients are still served.

use crate::peers::cluster::{AT_ONCE, assert_says, placed, start, timed, until_under_way};
use crate::support::cluster::Cluster;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

/// Longer than anything here takes, including the slowest handler.
const PATIENCE: Duration = Duration::from_secs(30);

/// Starts a cluster with the handler on beta. Requests enter through alpha.
async fn started() -> Cluster {
    let patient = "http = { path = \"/\" }\nlimits = { time = \"10min\", cpu = \"20s\" }";
    let sections = placed("hello", "fixture-http-hello", &["beta"], patient);
    start(&["alpha", "beta"], &sections).await
}

async fn connect(cluster: &Cluster) -> TcpStream {
    let stream = TcpStream::connect(cluster.host("alpha").http).await;
    stream.expect("failed to connect")
}

/// Sends a request head with extra headers.
async fn begin(cluster: &Cluster, request: &str, headers: &str) -> TcpStream {
    let mut stream = connect(cluster).await;
    let head = format!("{request} HTTP/1.1\r\nHost: shop.example\r\n{headers}\r\n");
    let written = stream.write_all(head.as_bytes()).await;
    written.expect("failed to send the request");
    stream
}

/// Reads until the host closes the connection.
async fn rest(mut stream: TcpStream) -> String {
    let mut bytes = Vec::new();
    let read = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut bytes)).await;
    // Ignore a reset: only the bytes received before it matter.
    let _ = read.expect("host should respond in time");
    String::from_utf8_lossy(&bytes).into_owned()
}

async fn get(cluster: &Cluster, path: &str) -> String {
    rest(begin(cluster, &format!("GET {path}"), "Connection: close\r\n").await).await
}

#[track_caller]
fn assert_answered(answer: &str, with: &str) {
    let start = &answer[..answer.len().min(300)];
    assert!(answer.starts_with("HTTP/1.1 200 "), "{start}");
    assert!(answer.contains(with), "{with:?} is not in {start}");
}

/// Asserts that several well-behaved clients get prompt responses.
async fn assert_serves(cluster: &Cluster) {
    for _ in 0..8 {
        let (answer, took) = timed(get(cluster, "/")).await;
        assert_answered(&answer, "Hello, world!");
        assert!(took < AT_ONCE, "{took:?}");
    }
}

/// Well-behaved clients with slow requests in flight. None of their responses may be lost.
struct Bystanders(JoinSet<String>);

impl Bystanders {
    async fn wait(cluster: &Cluster, ms: u32) -> Self {
        let mut waiting = JoinSet::new();
        for _ in 0..8 {
            let headers = "Connection: close\r\n";
            let stream = begin(cluster, &format!("GET /nap?{ms}"), headers).await;
            waiting.spawn(rest(stream));
        }
        until_under_way(cluster, "beta", "hello", 8).await;
        Self(waiting)
    }

    async fn assert_answered(mut self) {
        while let Some(answer) = self.0.join_next().await {
            assert_answered(&answer.expect("task panicked"), "at last");
        }
    }
}

#[tokio::test]
async fn downloads_and_uploads_that_stand_still_stop_nobody_else() {
    let cluster = started().await;
    let mut standing = Vec::new();
    for _ in 0..50 {
        standing.push(begin(&cluster, "GET /download?40", "").await);
    }
    until_under_way(&cluster, "beta", "hello", 50).await;
    assert_serves(&cluster).await;
    for _ in 0..20 {
        let length = "Content-Length: 100000000\r\n";
        let mut stream = begin(&cluster, "POST /nap?30000", length).await;
        // Send as much as the host accepts.
        let chunk = vec![b'x'; 1 << 20];
        let sending = async { while stream.write_all(&chunk).await.is_ok() {} };
        let _ = tokio::time::timeout(Duration::from_millis(50), sending).await;
        standing.push(stream);
    }
    until_under_way(&cluster, "beta", "hello", 70).await;
    assert_serves(&cluster).await;
    // A client that resumes reading gets the whole body.
    let mut download = standing.swap_remove(0);
    let mut left = 40_usize << 20;
    let mut buffer = vec![0; 1 << 20];
    while left > 0 {
        let read = tokio::time::timeout(PATIENCE, download.read(&mut buffer)).await;
        let read = read
            .expect("download should resume")
            .expect("failed to read the body");
        assert!(read > 0, "{left} bytes are missing");
        left = left.saturating_sub(read);
    }
    // Downloads end when their clients disconnect. The other handlers' naps also end soon.
    drop(standing);
    until_under_way(&cluster, "beta", "hello", 0).await;
    cluster.terminate().await;
}

#[tokio::test]
async fn an_upload_in_tiny_pieces_that_nobody_reads_arrives_and_harms_nobody() {
    let cluster = started().await;
    let bystanders = Bystanders::wait(&cluster, 4_000).await;
    let headers = "Transfer-Encoding: chunked\r\nConnection: close\r\n";
    let mut upload = begin(&cluster, "POST /nap?3000", headers).await;
    for _ in 0..40_000 {
        let written = upload.write_all(b"5\r\nline\n\r\n").await;
        written.expect("failed to send the body");
    }
    upload
        .write_all(b"0\r\n\r\n")
        .await
        .expect("failed to send the body");
    assert_answered(&rest(upload).await, "at last");
    bystanders.assert_answered().await;
    cluster.terminate().await;
}

#[tokio::test]
async fn an_answer_in_tiny_or_empty_pieces_arrives_and_harms_nobody() {
    let cluster = started().await;
    let bystanders = Bystanders::wait(&cluster, 6_000).await;
    // A response in small chunks, which the client leaves unread for a while.
    let lines = begin(&cluster, "GET /lines?50000", "Connection: close\r\n").await;
    for _ in 0..250 {
        let answer = get(&cluster, "/empty").await;
        assert_answered(&answer, "");
    }
    let lines = rest(lines).await;
    assert_answered(&lines, "a line\n");
    assert_eq!(lines.matches("a line\n").count(), 50_000);
    bystanders.assert_answered().await;
    cluster.terminate().await;
}

#[tokio::test]
async fn headers_pass_as_large_as_they_may_be_and_larger_ones_are_refused_alone() {
    let cluster = started().await;
    let bystanders = Bystanders::wait(&cluster, 3_000).await;
    for bytes in [15_000, 60_000, 120_000] {
        let answer = get(&cluster, &format!("/headers?{bytes}")).await;
        assert_answered(&answer, "long\n");
        let sent = answer.matches('v').count();
        assert!(sent >= bytes, "{sent} of {bytes}");
    }
    let long = format!("Connection: close\r\nX-Long: {}\r\n", "v".repeat(60_000));
    let answer = rest(begin(&cluster, "GET /", &long).await).await;
    assert_answered(&answer, "Hello, world!");
    // Two megabytes by HTTP/2's header size accounting.
    let answer = get(&cluster, "/names?500").await;
    assert!(answer.starts_with("HTTP/1.1 500 "), "{answer}");
    // External clients get a trace ID, which the operator uses to find the reason in the log.
    let body = answer.rsplit("\r\n").next().unwrap_or_default();
    let body: serde_json::Value = serde_json::from_str(body).expect("error should be JSON");
    let id = body["error"]["id"]
        .as_str()
        .expect("error should include the trace ID");
    let mut log = String::new();
    for host in ["alpha", "beta"] {
        let said = cluster.admin(host, "/v1/logs?service=hello", None).await;
        log += &said.expect("host should respond").to_string();
    }
    assert_says(&log, &[id, "bytes of headers"]);
    bystanders.assert_answered().await;
    assert_serves(&cluster).await;
    cluster.terminate().await;
}
