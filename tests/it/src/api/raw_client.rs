//! Sends raw HTTP requests to the `api` port and checks the responses.

use crate::sandbox::hostile_host::assert_parts;
use crate::support::test_host::{Reply, TestHost};
use bookshop_os::network::TcpStream;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;

pub async fn connect(host: &TestHost) -> TcpStream {
    let stream = host.os.network.connect(host.host.api).await;
    stream.expect("failed to connect")
}

/// Sends raw bytes and reads the response.
pub async fn send(host: &TestHost, request: &[u8]) -> Reply {
    let mut stream = connect(host).await;
    stream
        .write_all(request)
        .await
        .expect("failed to send the request");
    Reply::read(&mut stream).await
}

/// Sends a request. `head` holds the request line and headers, each with its line ending.
pub async fn request(host: &TestHost, head: &str, body: &[u8]) -> Reply {
    let length = body.len();
    let head = format!(
        "{head}Host: localhost:7201\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n"
    );
    send(host, &[head.as_bytes(), body].concat()).await
}

pub async fn get(host: &TestHost, path: &str) -> Reply {
    request(host, &format!("GET {path} HTTP/1.1\r\n"), b"").await
}

/// Calls a function with a JSON body. `path` is the part after `/call/`.
pub async fn call(host: &TestHost, path: &str, body: &str) -> Reply {
    let head = format!("POST /call/{path} HTTP/1.1\r\nContent-Type: application/json\r\n");
    request(host, &head, body.as_bytes()).await
}

/// Calls a function with custom headers and body.
pub async fn call_as(host: &TestHost, path: &str, headers: &str, body: &[u8]) -> Reply {
    request(
        host,
        &format!("POST /call/{path} HTTP/1.1\r\n{headers}"),
        body,
    )
    .await
}

pub fn value(reply: &Reply) -> Value {
    assert!(
        reply.head.contains("content-type: application/json"),
        "{reply:?}"
    );
    serde_json::from_str(&reply.body).unwrap_or_else(|error| panic!("{error}: {reply:?}"))
}

#[track_caller]
pub fn assert_result(reply: &Reply, expected: &Value) {
    assert_eq!(
        (reply.status, value(reply)),
        (200, json!({ "result": expected }))
    );
}

#[track_caller]
pub fn assert_error(reply: &Reply, status: u16, code: &str, parts: &[&str]) {
    let (found, message) = reply.error();
    assert_eq!((reply.status, found.as_str()), (status, code), "{reply:?}");
    assert_parts(&message, parts);
}
