//! Misbehaving clients on the `http` listener. Each test checks that a well-behaved client is still
//! served.

use crate::peers::cluster::{placed, until_connected};
use crate::sandbox::hostile_host::assert_parts;
use crate::support::cluster::{Cluster, until, write_config};
use crate::support::paths::guest;
use crate::support::test_host::{Reply, TestHost, service};
use bookshop_os::network::TcpStream;
use bookshop_os::process::raise_open_files;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Maximum response time for a well-behaved client, on a busy machine.
const SOON: Duration = Duration::from_secs(3);

/// Starts a handler with so few slots that a few misbehaving clients could take them all.
async fn hello(more: &str) -> TestHost {
    let keys = format!(
        "http = {{ path = \"/\" }}\nlimits = {{ concurrency = 4, queue = 4, memory = \"256MiB\", {more} }}"
    );
    TestHost::start(&service("hello", &guest("fixture-http-hello"), &keys)).await
}

/// Asserts that a well-behaved client gets prompt responses.
async fn assert_polite(host: &TestHost) {
    for _ in 0..3 {
        let started = Instant::now();
        let request =
            b"POST /echo HTTP/1.1\r\nHost: test\r\nConnection: close\r\nContent-Length: 5\r\n\r\nhello";
        let reply = host.send(request).await;
        assert_eq!(reply.status, 200, "{reply:?}");
        assert_parts(&reply.body, &["hello"]);
        assert!(started.elapsed() < SOON, "{:?}", started.elapsed());
    }
}

async fn send(host: &TestHost, request: &[u8]) -> TcpStream {
    let mut stream = host.connect().await;
    stream
        .write_all(request)
        .await
        .expect("failed to send the request");
    stream
}

/// Opens `count` connections that each send `request` and nothing more.
async fn crowd(host: &TestHost, count: usize, request: &[u8]) -> Vec<TcpStream> {
    let mut clients = Vec::new();
    for _ in 0..count {
        clients.push(send(host, request).await);
    }
    clients
}

#[tokio::test]
async fn requests_whose_bodies_never_come_take_no_place() {
    let host = hello(r#"stall = "2s""#).await;
    let head = b"POST /echo HTTP/1.1\r\nHost: test\r\nContent-Length: 100\r\n\r\n12345";
    let mut clients = crowd(&host, 50, head).await;
    assert_polite(&host).await;
    assert_eq!(host.under_way("hello").await, (0, 0));
    let reply = Reply::read(&mut clients[0]).await;
    assert_eq!(reply.status, 408);
    assert_eq!(reply.error().0, "REQUEST_TIMEOUT");
    assert_eq!(host.service("hello").await["errors"], 0);
    host.stop().await;
}

/// Each upload sends enough to be admitted and then stalls. Half of the slots are reserved for
/// other requests, and a stalled upload loses its slot when another request is waiting.
#[tokio::test]
async fn uploads_that_stand_still_do_not_keep_others_out() {
    let host = hello("").await;
    let head = b"POST /echo HTTP/1.1\r\nHost: test\r\nContent-Length: 1000000\r\n\r\n";
    let request = [&head[..], &[b'x'; 100_000]].concat();
    let mut clients = crowd(&host, 5, &request).await;
    host.until_under_way("hello", 2, 0).await;
    assert_polite(&host).await;
    let mut refused = 0;
    for client in &mut clients {
        let mut start = [0; 12];
        let read = tokio::time::timeout(Duration::from_millis(100), client.read_exact(&mut start));
        if read.await.is_ok() {
            assert_eq!(&start, b"HTTP/1.1 503");
            refused += 1;
        }
    }
    assert_eq!(refused, 3);
    // Four calls take all slots, so the fifth has to wait.
    let slow = (0..3).map(|_| host.get("/slow"));
    let [first, second, third] = <[_; 3]>::try_from(slow.collect::<Vec<_>>())
        .ok()
        .expect("there should be three futures");
    let (first, second, third) = tokio::join!(first, second, third);
    for reply in [first, second, third] {
        assert_eq!(reply.status, 200);
    }
    drop(clients);
    host.until_under_way("hello", 0, 0).await;
    assert_eq!(host.service("hello").await["errors"], 0);
    host.stop().await;
}

#[tokio::test]
async fn a_slow_client_has_all_the_time_it_needs_as_long_as_it_moves() {
    let host = hello(r#"time = "1s", stall = "20s""#).await;
    let head =
        b"POST /echo HTTP/1.1\r\nHost: test\r\nConnection: close\r\nContent-Length: 300000\r\n\r\n";
    let mut client = send(&host, head).await;
    // Twice the handler's time limit in total.
    for _ in 0..10 {
        client
            .write_all(&[b'x'; 30_000])
            .await
            .expect("failed to send the body");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let reply = Reply::read(&mut client).await;
    assert_eq!(reply.status, 200, "{}", reply.head);
    assert!(reply.body.len() >= 300_000);
    assert_polite(&host).await;
    host.stop().await;
}

#[tokio::test]
async fn an_answer_arrives_before_the_end_of_the_request_was_read() {
    let host = hello("").await;
    const LENGTH: usize = 8_000_000;
    for (path, status) in [("/early", 200), ("/", 200)] {
        let head =
            format!("POST {path} HTTP/1.1\r\nHost: test\r\nContent-Length: {LENGTH}\r\n\r\n");
        let mut client = send(&host, head.as_bytes()).await;
        // Send everything before reading anything, as most libraries do.
        client
            .write_all(&vec![b'x'; LENGTH])
            .await
            .expect("host should accept the whole body");
        assert_eq!(Reply::read(&mut client).await.status, status);
    }
    assert_polite(&host).await;
    host.stop().await;
}

#[tokio::test]
async fn a_client_that_closes_its_sending_side_gets_its_answer() {
    let host = hello("").await;
    for request in [
        &b"GET /slow HTTP/1.1\r\nHost: test\r\n\r\n"[..],
        b"POST /slow HTTP/1.1\r\nHost: test\r\nContent-Length: 5\r\n\r\nhello",
        b"GET /slow HTTP/1.0\r\n\r\n",
    ] {
        let mut client = send(&host, request).await;
        client
            .shutdown()
            .await
            .expect("failed to shut down the stream");
        let reply = Reply::read(&mut client).await;
        assert_eq!(reply.status, 200);
        assert_parts(&reply.body, &["at last"]);
    }
    host.stop().await;
}

#[tokio::test]
async fn a_request_that_names_no_host_is_the_clients_mistake() {
    let host = hello("").await;
    for (host_header, said) in [
        (&b""[..], "no Host header"),
        (b"Host: \xff\r\n", "not a host"),
        (b"Host: a b\r\n", "not a host"),
        (b"Host: a\r\nHost: b\r\n", "more than one"),
    ] {
        let request = [
            b"GET / HTTP/1.1\r\nConnection: close\r\n",
            host_header,
            b"\r\n",
        ]
        .concat();
        let reply = host.send(&request).await;
        assert_eq!(reply.status, 400);
        let (code, message) = reply.error();
        assert_eq!(code, "BAD_REQUEST");
        assert_parts(&message, &[said]);
    }
    let service = host.service("hello").await;
    assert_eq!(
        (&service["calls"], &service["errors"]),
        (&0.into(), &0.into())
    );
    host.stop().await;
}

#[tokio::test]
async fn tiny_chunks_and_large_heads_are_read_like_any_other() {
    let host = hello("").await;
    let text = "x".repeat(5_000);
    let mut chunks = b"POST /echo HTTP/1.1\r\nHost: test\r\nConnection: close\r\nTransfer-Encoding: chunked\r\nX-Long: ".to_vec();
    chunks.extend_from_slice(&[b'y'; 50_000]);
    chunks.extend_from_slice(b"\r\n\r\n");
    chunks.extend("1\r\nx\r\n".repeat(text.len()).bytes());
    chunks.extend_from_slice(b"0\r\n\r\n");
    let reply = host.send(&chunks).await;
    assert_eq!(reply.status, 200);
    assert_parts(&reply.body, &[&text]);
    assert_polite(&host).await;
    host.stop().await;
}

/// Uses a login shell's usual file descriptor limit as both the soft and the hard limit.
#[tokio::test]
async fn a_host_with_few_files_serves_customers_and_peers_beside_thousands_of_idle_connections() {
    const IDLE: usize = 2_000;
    assert!(
        raise_open_files() > 2 * IDLE as u64,
        "this test needs a higher file descriptor limit"
    );
    let http = "http = { path = \"/\" }";
    let sections = placed("hello", "fixture-http-hello", &["alpha"], http);
    let (file, hosts) = write_config(&["alpha", "beta"], &sections);
    let cluster = Cluster::spawn_with_open_files(1_024, &file, hosts);
    until_connected(&cluster).await;
    let address = cluster.host("alpha").http;
    let mut idle = Vec::new();
    for _ in 0..IDLE {
        idle.push(
            TcpStream::connect(address)
                .await
                .expect("failed to connect"),
        );
    }
    // Connect directly, and through the other host, which needs new connections to alpha.
    for host in ["alpha", "beta"] {
        for _ in 0..20 {
            let address = cluster.host(host).http;
            let mut client = TcpStream::connect(address)
                .await
                .expect("failed to connect");
            let request = b"GET / HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n";
            client
                .write_all(request)
                .await
                .expect("failed to send the request");
            assert_eq!(Reply::read(&mut client).await.status, 200);
        }
    }
    until_connected(&cluster).await;
    cluster.terminate().await;
}

/// An overloaded service must still respond to a browser's CORS preflight.
#[tokio::test]
async fn a_browser_may_ask_whether_a_page_may_ask_while_others_are_refused() {
    let host = hello("").await;
    let preflight = b"OPTIONS / HTTP/1.1\r\nHost: test\r\nConnection: close\r\nOrigin: http://a\r\nAccess-Control-Request-Method: POST\r\n\r\n";
    let mut busy = crowd(&host, 8, b"GET /slow HTTP/1.1\r\nHost: test\r\n\r\n").await;
    host.until_under_way("hello", 4, 4).await;
    let (refused, allowed) = tokio::join!(host.get("/"), host.send(preflight));
    assert_eq!((refused.status, allowed.status), (503, 200));
    assert_parts(
        &refused.head,
        &[
            "retry-after: ",
            "access-control-expose-headers: retry-after",
        ],
    );
    busy.clear();
    until("no call is in flight", async || {
        (host.under_way("hello").await == (0, 0)).then_some(())
    })
    .await;
    host.stop().await;
}
