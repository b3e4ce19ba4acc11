//! The web console: access to its page and its data, and the limit on concurrent consoles.

use crate::admin::observability::page;
use crate::sandbox::hostile_host::neighbour;
use crate::support::cluster::until;
use crate::support::outside::with_users;
use crate::support::paths::{data, unique};
use crate::support::test_host::{TestHost, cluster_file};
use bookshop_admin::client::{TOKEN_FILE, read_token};
use bookshop_os::network::TcpStream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Maximum number of concurrent consoles per host.
const CONSOLES_MAX: usize = 32;
/// A user ID that is neither root nor the user running the tests.
const OTHER_USER: u32 = 4242;
const EVENTS: &str = "GET /v1/console/events";

/// Sends a request as a browser would, with these headers, and returns the connection.
async fn send(host: &TestHost, request: &str, headers: &[&str]) -> TcpStream {
    let address = host.host.admin;
    let mut stream = TcpStream::connect(address)
        .await
        .expect("failed to connect");
    let own = format!("host: {address}");
    let mut lines = vec![format!("{request} HTTP/1.1")];
    if !headers.iter().any(|header| header.starts_with("host:")) {
        lines.push(own);
    }
    lines.extend(headers.iter().map(|header| (*header).to_owned()));
    let head = lines.join("\r\n") + "\r\n\r\n";
    let sent = stream.write_all(head.as_bytes()).await;
    sent.expect("failed to send the request");
    stream
}

/// Reads until `part` arrives, and returns everything received.
async fn read_to(stream: &mut TcpStream, part: &str) -> String {
    let mut read = Vec::new();
    loop {
        let text = String::from_utf8_lossy(&read).into_owned();
        if text.contains(part) {
            return text;
        }
        let count = stream
            .read_buf(&mut read)
            .await
            .expect("failed to read the response");
        assert!(count > 0, "{part:?} is not in {text}");
    }
}

/// Sends a request and returns the response status.
async fn status(host: &TestHost, request: &str, headers: &[&str]) -> u16 {
    let mut stream = send(host, request, headers).await;
    let head = read_to(&mut stream, "\r\n\r\n").await;
    let status = head.split(' ').nth(1).and_then(|it| it.parse().ok());
    status.expect("response should have a status")
}

#[tokio::test]
async fn the_page_gets_what_it_shows_and_other_pages_do_not() {
    let host = TestHost::start(&neighbour()).await;
    let own = format!("origin: http://{}", host.host.admin);
    let stop = "POST /v1/services/neighbour/stop";
    let (json, body) = ("content-type: application/json", "content-length: 0");
    assert_eq!(status(&host, "GET /", &[]).await, 200);
    assert_eq!(
        status(&host, "GET /main.js", &["sec-fetch-site: same-origin"]).await,
        200
    );
    assert_eq!(
        status(&host, EVENTS, &["sec-fetch-site: same-origin"]).await,
        200
    );
    for elsewhere in [
        "origin: http://127.0.0.1:8080",
        "origin: https://shop.example",
        "origin: null",
        "sec-fetch-site: same-site",
        "sec-fetch-site: cross-site",
        "host: shop.example",
    ] {
        assert_eq!(
            status(&host, EVENTS, &[elsewhere]).await,
            400,
            "{elsewhere}"
        );
        assert_eq!(
            status(&host, "GET /v1/status", &[elsewhere]).await,
            400,
            "{elsewhere}"
        );
        assert_eq!(
            status(&host, stop, &[elsewhere, json, body]).await,
            400,
            "{elsewhere}"
        );
        assert_eq!(
            status(&host, "GET /main.js", &[elsewhere]).await,
            400,
            "{elsewhere}"
        );
    }
    // Content types that a page may send cross-origin without a CORS preflight.
    for simple in ["text/plain", "application/x-www-form-urlencoded"] {
        let simple = format!("content-type: {simple}");
        assert_eq!(status(&host, stop, &[&simple, body]).await, 400);
    }
    let asks = [
        "origin: http://127.0.0.1:8080",
        "access-control-request-method: POST",
    ];
    assert_eq!(status(&host, "OPTIONS /v1/status", &asks).await, 400);
    assert_eq!(host.service("neighbour").await["state"], "running");
    assert_eq!(status(&host, stop, &[&own, json, body]).await, 200);
    assert_eq!(host.service("neighbour").await["state"], "stopped");
    host.stop().await;
}

#[tokio::test]
async fn a_link_leads_to_the_page_which_nobody_may_frame() {
    let host = TestHost::start(&neighbour()).await;
    let followed = ["sec-fetch-site: cross-site", "sec-fetch-mode: navigate"];
    let mut stream = send(&host, "GET /", &followed).await;
    let head = read_to(&mut stream, "\r\n\r\n").await;
    assert!(head.contains("200 OK"), "{head}");
    for part in [
        "default-src 'none'",
        "frame-ancestors 'none'",
        "script-src 'self'",
    ] {
        assert!(head.contains(part), "{head}");
    }
    assert_eq!(status(&host, "GET /v1/status", &followed).await, 400);
    host.stop().await;
}

#[tokio::test]
async fn other_users_get_the_page_and_need_the_token_for_the_rest() {
    let name = unique("host");
    let os = with_users(|_| Ok(Some(OTHER_USER)));
    let file = cluster_file(&name, &neighbour());
    let host = TestHost::try_start_on(os, &name, &file).await;
    let host = host.expect("host should start");
    let token = read_token(&data().join(name).join(TOKEN_FILE), &host.os)
        .expect("host should have created the token");
    assert_eq!(status(&host, "GET /", &[]).await, 200);
    assert_eq!(status(&host, EVENTS, &[]).await, 403);
    let shown = format!("authorization: Bearer {token}");
    assert_eq!(status(&host, EVENTS, &[&shown]).await, 200);
    host.host.stop().await;
}

#[tokio::test]
async fn a_console_hears_what_happens_until_the_host_stops() {
    let host = TestHost::start(&neighbour()).await;
    let mut stream = send(&host, EVENTS, &[]).await;
    let all = read_to(&mut stream, "event: log").await;
    for part in [
        "event: cluster",
        "event: services",
        "\"name\":\"neighbour\"",
        "event: groups",
    ] {
        assert!(all.contains(part), "{part:?} is not in {all}");
    }
    let called = host.call("neighbour.ping", &["41"]).await;
    assert!(called.is_ok(), "{called:?}");
    read_to(&mut stream, "\"from\":\"api\",").await;
    let (_, ended) = tokio::join!(host.stop(), async {
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).await
    });
    ended.expect("the response should end cleanly");
}

#[tokio::test]
async fn status_console_and_metrics_report_the_same_problem() {
    let host = TestHost::start(&neighbour()).await;
    let problems = async || {
        let status = host
            .admin("/v1/status", None)
            .await
            .expect("host should respond");
        status["problems"].clone()
    };
    assert_eq!(problems().await, serde_json::json!([]));
    let stop = host
        .admin("/v1/services/neighbour/stop", Some(&serde_json::json!({})))
        .await;
    stop.expect("service should stop");
    let listed = problems().await;
    assert_eq!(listed[0]["kind"], "service-unavailable", "{listed}");
    let mut stream = send(&host, EVENTS, &[]).await;
    read_to(&mut stream, &format!("\"problems\":{listed}")).await;
    let metrics = page(host.host.admin, "/metrics")
        .await
        .expect("host should respond")
        .body;
    let line =
        r#"bookshop_problems{kind="service-unavailable",about="neighbour",severity="critical"} 1"#;
    assert!(metrics.contains(line), "{metrics}");
    drop(stream);
    host.stop().await;
}

#[tokio::test]
async fn one_console_too_many_is_told_so_and_the_others_go_on() {
    let host = TestHost::start(&neighbour()).await;
    let mut open = Vec::new();
    for _ in 0..CONSOLES_MAX {
        let mut stream = send(&host, EVENTS, &[]).await;
        read_to(&mut stream, "200 OK").await;
        open.push(stream);
    }
    let mut refused = send(&host, EVENTS, &[]).await;
    let answer = read_to(&mut refused, "}}").await;
    assert!(
        answer.contains("503") && answer.contains("close one"),
        "{answer}"
    );
    for stream in &mut open {
        read_to(stream, "event: cluster").await;
    }
    // Closing a console frees a slot.
    open.pop();
    until("a slot is free again", async || {
        (status(&host, EVENTS, &[]).await == 200).then_some(())
    })
    .await;
    drop(open);
    host.stop().await;
}
