//! API clients that stall, trickle, or send garbage or too much. Each test checks that a
//! well-behaved client is still served.

use crate::api::raw_client::{assert_error, call, request, value};
use crate::peers::impostor::{PREFACE, noise, throw};
use crate::sandbox::hostile_host::{assert_parts, hostile, while_neighbour_serves};
use crate::support::test_host::{Reply, TestHost};
use bytes::Bytes;
use http::Request;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const HEAD: &str = "POST /call/neighbour/ping HTTP/1.1\r\nHost: localhost\r\n";

async fn connect(host: &TestHost) -> TcpStream {
    let stream = TcpStream::connect(host.host.api).await;
    stream.expect("failed to connect")
}

#[tokio::test]
async fn hundreds_that_say_nothing_or_half_of_it_are_in_nobodys_way() {
    let host = hostile("").await;
    let half_a_body = format!("{HEAD}Content-Length: 100\r\n\r\n[");
    let nonsense = noise(1 << 12);
    let crowd = async {
        let mut crowd = Vec::new();
        for prefix in [
            b"",
            &HEAD.as_bytes()[..30],
            half_a_body.as_bytes(),
            PREFACE,
            b"\x16\x03\x01\x02\x00\x01",
            &nonsense,
        ] {
            for _ in 0..50 {
                let mut stream = connect(&host).await;
                throw(&mut stream, prefix).await;
                crowd.push(stream);
            }
        }
        crowd
    };
    let crowd = while_neighbour_serves(&host, crowd).await;
    let still = tokio::time::sleep(Duration::from_millis(500));
    while_neighbour_serves(&host, still).await;
    drop(crowd);
    host.stop().await;
}

#[tokio::test]
async fn a_body_may_come_in_any_pieces_and_an_answer_be_read_as_slowly() {
    let host = hostile(r#"limits = { time = "60s" }"#).await;
    let trickle = async {
        let mut stream = connect(&host).await;
        let head = format!("{HEAD}Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n");
        throw(&mut stream, head.as_bytes()).await;
        for byte in [" "; 2_000].iter().chain(&["[", "7", "]"]) {
            throw(&mut stream, format!("1\r\n{byte}\r\n").as_bytes()).await;
        }
        throw(&mut stream, b"0\r\n\r\n").await;
        Reply::read(&mut stream).await
    };
    let reply = while_neighbour_serves(&host, trickle).await;
    assert_eq!((reply.status, value(&reply)), (200, json!({ "result": 7 })));

    let frames = async {
        let stream = connect(&host).await;
        let shaken = h2::client::handshake(stream).await;
        let (sender, connection) = shaken.expect("HTTP/2 handshake should succeed");
        let driver = tokio::spawn(async move { drop(connection.await) });
        let request = Request::post("http://localhost/call/neighbour/ping").body(());
        let mut sender = sender.ready().await.expect("connection should be ready");
        let sent = sender.send_request(request.expect("request should be valid"), false);
        let (answer, mut body) = sent.expect("failed to send the request");
        for _ in 0..2_000 {
            let sent = body.send_data(Bytes::from_static(b" "), false);
            sent.expect("failed to send the body");
            tokio::task::yield_now().await;
        }
        let sent = body.send_data(Bytes::from_static(b"[7]"), true);
        sent.expect("failed to send the body");
        let status = answer.await.expect("host should respond").status();
        driver.abort();
        status
    };
    assert_eq!(while_neighbour_serves(&host, frames).await, 200);

    // Request large responses and leave them unread.
    let echo = json!([vec![1; 30_000]]).to_string();
    let unread = async {
        let mut unread = Vec::new();
        for _ in 0..10 {
            let mut stream = connect(&host).await;
            let length = echo.len();
            let head = format!(
                "POST /call/hostile/echo HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n"
            );
            throw(&mut stream, head.as_bytes()).await;
            throw(&mut stream, echo.as_bytes()).await;
            unread.push(stream);
        }
        tokio::time::sleep(Duration::from_millis(300)).await;
        unread
    };
    let mut unread = while_neighbour_serves(&host, unread).await;
    // A client that eventually reads in small pieces gets the whole response.
    let mut slow = unread.swap_remove(0);
    let mut answer = Vec::new();
    let mut buffer = [0; 1_000];
    loop {
        match slow
            .read(&mut buffer)
            .await
            .expect("host should keep the connection open")
        {
            0 => break,
            length => answer.extend_from_slice(&buffer[..length]),
        }
    }
    let answer = String::from_utf8(answer).expect("text");
    assert_parts(&answer, &["HTTP/1.1 200 ", "{\"result\":[1,1,"]);
    assert_eq!(answer.matches(",1").count(), 29_999);
    drop(unread);
    host.stop().await;
}

#[tokio::test]
async fn large_heads_are_refused_and_a_client_that_leaves_is_forgotten() {
    let host = hostile("").await;
    let large = async {
        let head = format!("{HEAD}X: {}\r\n", "x".repeat(100 << 10));
        request(&host, &head, b"[1]").await
    };
    let reply = while_neighbour_serves(&host, large).await;
    assert_eq!(reply.status, 431);
    let leaving = async {
        for _ in 0..50 {
            let mut stream = connect(&host).await;
            let head = "POST /call/hostile/nap HTTP/1.1\r\nHost: localhost\r\nContent-Length: 7\r\n\r\n[60000]";
            stream
                .write_all(head.as_bytes())
                .await
                .expect("failed to send the request");
            drop(stream);
        }
    };
    while_neighbour_serves(&host, leaving).await;
    host.until_under_way("hostile", 0, 0).await;
    host.stop().await;
}

#[tokio::test]
async fn what_people_write_as_json_is_read_as_they_mean_it() {
    let host = hostile("").await;
    let result = |reply: &Reply| value(reply)["result"].clone();
    let marked = call(&host, "neighbour/ping", "\u{feff}[41.0]").await;
    assert_eq!((marked.status, result(&marked)), (200, json!(41)));
    for bytes in [
        json!("aé"),
        json!([97, 195, 169]),
        json!({ "base64": "YcOp" }),
    ] {
        let echoed = call(&host, "hostile/echo", &json!([bytes]).to_string()).await;
        assert_eq!(result(&echoed), json!([97, 195, 169]), "{bytes}");
        let named = json!({ "bytes": bytes }).to_string();
        assert_eq!(
            result(&call(&host, "hostile/echo", &named).await),
            json!([97, 195, 169])
        );
    }
    let wrong: Value = json!([{ "base64": "?" }]);
    let refused = call(&host, "hostile/echo", &wrong.to_string()).await;
    assert_error(&refused, 400, "incompatible", &["$.base64", "RFC 4648"]);
    host.stop().await;
}
