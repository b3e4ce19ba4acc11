//! WASI 0.3 handlers, which return their response and then keep writing it. They have the same
//! limits, streaming and effects as 0.2 handlers.

use crate::sandbox::hostile_host::assert_parts;
use crate::support::cluster::until;
use crate::support::paths::guest;
use crate::support::test_host::{Reply, TestHost, service};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Starts a host with the handler and these extra keys.
async fn next(more: &str) -> TestHost {
    let keys = format!("http = {{ path = \"/\" }}\nstorage = \"volatile\"\n{more}");
    TestHost::start(&service("next", &guest("fixture-http-next"), &keys)).await
}

async fn send(host: &TestHost, method: &str, path: &str, body: &str) -> Reply {
    let length = body.len();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nHost: shop.test:81\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    host.send(request.as_bytes()).await
}

#[tokio::test]
async fn a_handler_gets_requests_as_they_came_and_its_answers_leave_as_it_writes_them() {
    let host = next("").await;
    let reply = send(&host, "GET", "/", "").await;
    assert_eq!(reply.status, 200);
    assert_parts(&reply.body, &["Hello, WASI 0.3!", "Http", "shop.test:81"]);
    let reply = send(&host, "POST", "/echo", "over and out").await;
    assert_parts(&reply.body, &["over and out"]);
    let reply = send(&host, "GET", "/lines?1000", "").await;
    assert_eq!(reply.body.matches("a line\n").count(), 1000);
    assert!(
        reply.body.ends_with("0\r\n\r\n"),
        "response should be complete"
    );
    let reply = send(&host, "HEAD", "/lines?3", "").await;
    assert_eq!((reply.status, reply.body.as_str()), (200, ""));
    // Larger than any buffer on the path.
    let large = "x".repeat(4 << 20);
    let reply = send(&host, "POST", "/echo", &large).await;
    assert_eq!(reply.body.matches('x').count(), large.len());
    assert_eq!(host.service("next").await["kind"], "http");
    until("all calls are counted", async || {
        (host.service("next").await["calls"] == 5).then_some(())
    })
    .await;
    assert_eq!(host.service("next").await["errors"], 0);
    host.stop().await;
}

#[tokio::test]
async fn an_instance_may_serve_many_requests() {
    let host = next(r#"instance = "pooled""#).await;
    for _ in 0..20 {
        assert_eq!(send(&host, "GET", "/lines?2", "").await.status, 200);
        let reply = send(&host, "POST", "/echo", "again").await;
        assert_parts(&reply.body, &["again"]);
    }
    host.stop().await;
}

#[tokio::test]
async fn a_handler_that_takes_too_much_is_ended() {
    for (limits, path, status, reason) in [
        ("time = \"300ms\"", "/slow", 504, "did not respond"),
        ("cpu = \"50ms\"", "/spin", 500, "limits.cpu"),
    ] {
        let host = next(&format!("limits = {{ {limits} }}")).await;
        assert_eq!(host.get(path).await.status, status);
        assert_parts(&host.log("next").await.join("\n"), &[reason]);
        host.until_under_way("next", 0, 0).await;
        host.stop().await;
    }
}

#[tokio::test]
async fn a_handler_that_fails_is_an_internal_error_or_an_answer_that_is_visibly_cut_off() {
    let host = next("").await;
    assert_eq!(host.get("/error").await.status, 500);
    let request = b"GET /trap HTTP/1.1\r\nHost: test\r\n\r\n";
    let answer = host.send_raw(request).await;
    assert!(!answer.ends_with("0\r\n\r\n"), "{answer:?}");
    host.until_under_way("next", 0, 0).await;
    assert_parts(
        &host.log("next").await.join("\n"),
        &["ConnectionTimeout", "the fixture was asked to trap"],
    );
    assert_eq!(host.service("next").await["errors"], 2);
    host.stop().await;
}

#[tokio::test]
async fn a_client_that_leaves_cancels_the_handler_before_and_in_the_middle_of_its_answer() {
    let host = next(r#"limits = { time = "10min", cpu = "10min", memory = "256MiB" }"#).await;
    let mut client = host.connect().await;
    let request = b"GET /spin HTTP/1.1\r\nHost: test\r\n\r\n";
    client
        .write_all(request)
        .await
        .expect("failed to send the request");
    host.until_under_way("next", 1, 0).await;
    drop(client);
    host.until_under_way("next", 0, 0).await;

    // Larger than the socket buffers.
    let mut client = host.connect().await;
    let request = b"GET /download?64 HTTP/1.1\r\nHost: test\r\n\r\n";
    client
        .write_all(request)
        .await
        .expect("failed to send the request");
    let mut start = [0; 64];
    let read = client.read_exact(&mut start).await;
    read.expect("response should start");
    assert_eq!(host.under_way("next").await, (1, 0));
    drop(client);
    host.until_under_way("next", 0, 0).await;
    host.stop().await;
}

/// The same rule as for 0.2 handlers: see `handlers`.
#[tokio::test]
async fn what_a_handler_wrote_takes_effect_in_step_with_its_answer() {
    let host = next("").await;
    let count = async || {
        let reply = host.get("/count/read").await;
        let line = reply.body.lines().nth(1).map(str::to_owned);
        line.expect("body should have one chunk")
    };
    assert_eq!(host.get("/count/before").await.status, 200);
    assert_eq!(count().await, "1");
    assert_parts(&host.get("/count/middle").await.body, &["counted: "]);
    assert_eq!(count().await, "2");
    assert_eq!(host.get("/count/after").await.status, 200);
    until("the write after the response takes effect", async || {
        (count().await == "3").then_some(())
    })
    .await;
    host.stop().await;
}

#[tokio::test]
async fn requests_leave_where_they_are_granted() {
    let hello = service(
        "hello",
        &guest("fixture-http-hello"),
        r#"http = { path = "/" }"#,
    );
    let other = TestHost::start(&hello).await;
    let address = other.host.http;
    let host = next("").await;
    let reply = host.get(&format!("/fetch?{address}")).await;
    assert_parts(&reply.body, &["HttpRequestDenied"]);
    let grant = format!("grants = [\"http:{address}\"]");
    assert_parts(&host.log("next").await.join("\n"), &[&grant]);
    host.stop().await;

    let host = next(&grant).await;
    let reply = host.get(&format!("/fetch?{address}")).await;
    assert_parts(&reply.body, &["Hello, world!"]);
    for host in [host, other] {
        host.stop().await;
    }
}
