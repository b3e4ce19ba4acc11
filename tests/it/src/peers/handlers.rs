//! HTTP requests whose handler runs on another host: bodies in both directions, truncated responses
//! and client disconnects.

use crate::peers::cluster::{AT_ONCE, assert_says, pid, placed, start, timed, until_under_way};
use crate::peers::impostor::noise;
use crate::support::cluster::{Cluster, kill, until};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Longer than any test waits for a handler that should end early.
const LONG: Duration = Duration::from_secs(20);

/// Starts a cluster with the handler on beta. Requests enter through alpha.
async fn started() -> Cluster {
    let patient =
        "http = { path = \"/\" }\nlimits = { time = \"20s\", cpu = \"20s\", arguments = \"2MiB\" }";
    let sections = placed("hello", "fixture-http-hello", &["beta"], patient);
    start(&["alpha", "beta"], &sections).await
}

async fn send(cluster: &Cluster, path: &str, body: &[u8]) -> TcpStream {
    let address = cluster.host("alpha").http;
    let mut stream = TcpStream::connect(address)
        .await
        .expect("failed to connect");
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    stream
        .write_all(&[head.as_bytes(), body].concat())
        .await
        .expect("failed to send the request");
    stream
}

/// Returns the response head, the raw body with any chunk framing, and whether the response is
/// complete.
async fn receive(mut stream: TcpStream) -> (String, Vec<u8>, bool) {
    let mut bytes = Vec::new();
    let read = tokio::time::timeout(LONG, stream.read_to_end(&mut bytes)).await;
    // Ignore a reset: only the bytes received before it matter.
    let _ = read.expect("host should respond in time");
    let end = bytes.windows(4).position(|bytes| bytes == b"\r\n\r\n");
    // A response that is cut off early enough has no head.
    let body = bytes.split_off(end.map_or(bytes.len(), |end| end + 4));
    let head = String::from_utf8(bytes)
        .expect("head should be UTF-8")
        .to_ascii_lowercase();
    let is_whole = end.is_some()
        && (!head.contains("transfer-encoding: chunked") || body.ends_with(b"0\r\n\r\n"));
    (head, body, is_whole)
}

/// Decodes a chunked body.
fn joined(mut chunked: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    loop {
        let end = chunked
            .windows(2)
            .position(|pair| pair == b"\r\n")
            .expect("chunk should have a length");
        let length = std::str::from_utf8(&chunked[..end]).expect("digits");
        let length = usize::from_str_radix(length, 16).expect("digits");
        if length == 0 {
            return bytes;
        }
        bytes.extend_from_slice(&chunked[end + 2..][..length]);
        chunked = &chunked[end + 2 + length + 2..];
    }
}

#[tokio::test]
async fn a_handler_on_another_host_gets_the_whole_body_and_its_answer_comes_back_whole() {
    let cluster = started().await;
    let body = noise(1 << 20);
    let (head, echoed, is_whole) = receive(send(&cluster, "/echo", &body).await).await;
    assert!(head.starts_with("http/1.1 200 ") && is_whole, "{head}");
    let echoed = if head.contains("chunked") {
        joined(&echoed)
    } else {
        echoed
    };
    assert!(
        echoed == body,
        "{} of {} bytes came back",
        echoed.len(),
        body.len()
    );
    cluster.terminate().await;
}

#[tokio::test]
async fn an_answer_that_breaks_off_on_another_host_is_not_taken_for_a_whole_one() {
    let cluster = started().await;
    let (head, body, is_whole) = receive(send(&cluster, "/trap", b"").await).await;
    // If the response fails before alpha has sent anything, alpha can still respond with the error.
    assert!(
        !is_whole || head.starts_with("http/1.1 503 "),
        "{head}{}",
        String::from_utf8_lossy(&body)
    );
    let (head, body, _) = receive(send(&cluster, "/silent", b"").await).await;
    assert!(head.starts_with("http/1.1 500 "), "{head}");
    // The host that ran the handler logs the reason under the trace ID that the client receives.
    let text = String::from_utf8_lossy(&body);
    let answer: serde_json::Value = serde_json::from_str(&text).expect("error should be JSON");
    let id = answer["error"]["id"]
        .as_str()
        .expect("error should include the trace ID");
    let log = cluster.admin("beta", "/v1/logs?service=hello", None).await;
    let log = log.expect("beta should respond").to_string();
    assert_says(&log, &[id, "returned without a response"]);

    let stream = send(&cluster, "/spin", b"").await;
    until_under_way(&cluster, "beta", "hello", 1).await;
    kill(pid(&cluster, "beta").await, "KILL").await;
    let ((head, body, _), took) = timed(receive(stream)).await;
    assert!(head.starts_with("http/1.1 503 "), "{head}");
    assert_says(
        &String::from_utf8_lossy(&body),
        &["hello", "beta", "may have been executed"],
    );
    assert!(took < LONG / 2, "error arrived after {took:?}");
    until("beta is back up and responds", async || {
        let (head, _, _) = receive(send(&cluster, "/", b"").await).await;
        head.starts_with("http/1.1 200 ").then_some(())
    })
    .await;
    cluster.terminate().await;
}

#[tokio::test]
async fn a_client_that_leaves_ends_the_handler_on_another_host() {
    let cluster = started().await;
    let stream = send(&cluster, "/spin", b"").await;
    until_under_way(&cluster, "beta", "hello", 1).await;
    drop(stream);
    let ((), took) = timed(until_under_way(&cluster, "beta", "hello", 0)).await;
    assert!(took < 2 * AT_ONCE, "ended after {took:?}");
    cluster.terminate().await;
}
