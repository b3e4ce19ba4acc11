//! Invalid traffic on the peer port: noise, malformed frames, false lengths and incomplete
//! envelopes. After each, the host must still serve and must not retain the data.

use crate::control::processes::good_order;
use crate::peers::cluster::{
    AT_ONCE, GROWTH_BYTES_MAX, assert_says, pid, placed, resident_bytes, shop_with, start, timed,
    until_log,
};
use crate::peers::impostor::{
    PREFACE, Papers, Visitor, call_request, certificates, noise, shake_hands, throw, types_hash,
    until_closed,
};
use crate::support::cluster::Cluster;
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Request, StatusCode};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

const ECHO: &str = "hostile/fixture:hostile/hostile@0.1.echo";
/// A length of four billion in the binary value format.
const FOUR_BILLION: &[u8] = b"\xff\xff\xff\xff\x0f";

/// Beta is the target, and the attacker has alpha's certificate.
struct Attacked {
    cluster: Cluster,
    pid: u32,
    resident_before: u64,
}

impl Attacked {
    async fn start() -> Self {
        let sections = shop_with("fraud-detection", &["beta"])
            + &placed("hostile", "fixture-hostile", &["beta"], "");
        let cluster = start(&["alpha", "beta"], &sections).await;
        let pid = pid(&cluster, "beta").await;
        let attacked = Self {
            resident_before: 0,
            cluster,
            pid,
        };
        // Warm up, so that memory allocated for the first calls is not counted.
        for _ in 0..20 {
            attacked.assert_serves().await;
        }
        let resident_before = resident_bytes(pid);
        Self {
            resident_before,
            ..attacked
        }
    }

    fn papers(&self) -> Papers {
        Papers::read(&certificates(&self.cluster.file), "alpha")
    }

    async fn visitor(&self) -> Visitor {
        Visitor::connect(self.cluster.host("beta").peer, self.papers()).await
    }

    /// Opens a connection that has completed the TLS handshake and sent nothing else.
    async fn connection(&self) -> tokio_rustls::client::TlsStream<TcpStream> {
        let shaken = shake_hands(self.cluster.host("beta").peer, Some(self.papers())).await;
        shaken.expect("certificate should be accepted")
    }

    /// Returns the type hashes of `echo`.
    async fn echo_hash(&self) -> String {
        let client = self.cluster.client("beta").await;
        let function = client
            .function("hostile", "echo")
            .await
            .expect("function should exist");
        types_hash(&function)
    }

    async fn assert_serves(&self) {
        for host in ["alpha", "beta"] {
            let answer = self.cluster.checkout(host, &good_order()).await;
            let (status, answer) = answer.expect("host should respond");
            assert_eq!(status, 200, "{answer}");
        }
    }

    /// Asserts that the host still serves, has not restarted and has released the memory.
    async fn end(self) {
        self.assert_serves().await;
        assert_eq!(
            pid(&self.cluster, "beta").await,
            self.pid,
            "the host restarted"
        );
        let grown = resident_bytes(self.pid).saturating_sub(self.resident_before);
        assert!(grown < GROWTH_BYTES_MAX, "memory grew by {grown} bytes");
        self.cluster.terminate().await;
    }
}

#[tokio::test]
async fn noise_at_the_peer_port_is_closed_and_reported() {
    let attacked = Attacked::start().await;
    let address = attacked.cluster.host("beta").peer;
    for bytes in [
        noise(1 << 16),
        PREFACE.to_vec(),
        b"GET / HTTP/1.1\r\nHost: a\r\n\r\n".to_vec(),
    ] {
        let mut stream = TcpStream::connect(address)
            .await
            .expect("failed to connect");
        throw(&mut stream, &bytes).await;
        let ((), took) = timed(until_closed(&mut stream)).await;
        assert!(took < AT_ONCE, "closed after {took:?}");
        attacked.assert_serves().await;
    }
    until_log(
        &attacked.cluster,
        "beta",
        &["refused 127.0.0.1:", "as a peer", "does not speak TLS"],
    )
    .await;
    for garbage in [
        noise(1 << 20),
        b"GET / HTTP/1.1\r\n\r\n".to_vec(),
        [PREFACE, &noise(1 << 16)].concat(),
    ] {
        let mut stream = attacked.connection().await;
        throw(&mut stream, &garbage).await;
        let ((), took) = timed(until_closed(&mut stream)).await;
        assert!(took < AT_ONCE, "closed after {took:?}");
        attacked.assert_serves().await;
    }
    attacked.end().await;
}

#[tokio::test]
async fn connections_on_which_nothing_more_comes_are_not_kept() {
    let attacked = Attacked::start().await;
    let address = attacked.cluster.host("beta").peer;
    // A client that sends nothing, one that stalls in the handshake, and peers that stall before,
    // during and after the preface, and inside a frame.
    let stranger = TcpStream::connect(address)
        .await
        .expect("failed to connect");
    let mut halfway = TcpStream::connect(address)
        .await
        .expect("failed to connect");
    throw(&mut halfway, b"\x16\x03\x01\x02\x00\x01").await;
    let mut silent = Vec::new();
    for output in [
        &b""[..],
        &PREFACE[..10],
        PREFACE,
        &[PREFACE, b"\x00\x00\xff\x01\x05\x00\x00\x00\x01short"].concat(),
    ] {
        let mut stream = attacked.connection().await;
        throw(&mut stream, output).await;
        silent.push(stream);
    }
    attacked.assert_serves().await;
    let strangers = async {
        for mut stream in [stranger, halfway] {
            until_closed(&mut stream).await;
        }
    };
    let peers = async {
        for mut stream in silent {
            until_closed(&mut stream).await;
        }
    };
    tokio::join!(strangers, peers);
    until_log(
        &attacked.cluster,
        "beta",
        &["as a peer", "did not finish its handshake within"],
    )
    .await;

    // End of stream inside a frame closes the connection immediately.
    let mut stream = attacked.connection().await;
    throw(
        &mut stream,
        &[PREFACE, b"\x00\x00\xff\x01\x05\x00\x00\x00\x01short"].concat(),
    )
    .await;
    stream
        .shutdown()
        .await
        .expect("failed to shut down the stream");
    let ((), took) = timed(until_closed(&mut stream)).await;
    assert!(took < AT_ONCE, "closed after {took:?}");
    attacked.end().await;
}

/// Builds an HTTP/2 frame from its type, flags, stream ID and payload.
fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len())
        .expect("frame length should fit in u32")
        .to_be_bytes();
    let head = [&length[1..], &[kind, flags], &stream.to_be_bytes()].concat();
    [&head, payload].concat()
}

#[tokio::test]
async fn floods_of_headers_and_resets_end_their_own_connection_only() {
    const HEADERS: u8 = 1;
    const RESET: u8 = 3;
    const CONTINUATION: u8 = 9;
    let attacked = Attacked::start().await;
    // An endless header: a thousand CONTINUATION frames of 16 KiB.
    let mut stream = attacked.connection().await;
    throw(
        &mut stream,
        &[PREFACE.to_vec(), frame(HEADERS, 0, 1, b"\x82")].concat(),
    )
    .await;
    let more = frame(CONTINUATION, 0, 1, &vec![0; 16 << 10]);
    for _ in 0..1_000 {
        throw(&mut stream, &more).await;
    }
    until_closed(&mut stream).await;
    attacked.assert_serves().await;

    // Rapid reset: ten thousand requests that are cancelled immediately (CVE-2023-44487).
    let mut stream = attacked.connection().await;
    let request = b"\x83\x87\x84\x41\x01a";
    let mut flood = PREFACE.to_vec();
    for number in 0..10_000 {
        let id = number * 2 + 1;
        flood.extend(frame(HEADERS, 4, id, request));
        flood.extend(frame(RESET, 0, id, &8_u32.to_be_bytes()));
    }
    throw(&mut stream, &flood).await;
    attacked.assert_serves().await;
    drop(stream);

    let mut visitor = attacked.visitor().await;
    let mut request = call_request(ECHO, "0");
    for number in 0..200 {
        let name = HeaderName::try_from(format!("x-{number}")).expect("a name");
        let value = HeaderValue::try_from("v".repeat(1_000)).expect("text");
        request.headers_mut().insert(name, value);
    }
    let answer = visitor.ask(request, Some(Bytes::new())).await;
    let is_refused = match &answer {
        Ok((status, _, _)) => *status == StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
        Err(_) => true,
    };
    assert!(is_refused, "{answer:?}");
    attacked.end().await;
}

#[tokio::test]
async fn calls_that_lie_about_their_arguments_are_refused_before_memory_is_taken() {
    let attacked = Attacked::start().await;
    let hash = attacked.echo_hash().await;
    let mut visitor = attacked.visitor().await;
    let good = Bytes::from_static(b"\x03abc");
    let answer = visitor
        .ask(call_request(ECHO, &hash), Some(good.clone()))
        .await;
    let (status, _, echoed) = answer.expect("a valid call should succeed");
    assert_eq!((status, echoed.as_bytes()), (StatusCode::OK, &good[..]));

    // Declare a gigabyte and never send it.
    let mut huge = call_request(ECHO, &hash);
    huge.headers_mut()
        .insert("content-length", HeaderValue::from_static("1000000000"));
    let without = |name: &str| {
        let mut request = call_request(ECHO, &hash);
        request
            .headers_mut()
            .remove(name)
            .expect("header should exist");
        (request, Some(good.clone()))
    };
    let with = |name: &'static str, value: &'static str| {
        let mut request = call_request(ECHO, &hash);
        request
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
        (request, Some(good.clone()))
    };
    let sending = |bytes: &[u8]| {
        (
            call_request(ECHO, &hash),
            Some(Bytes::copy_from_slice(bytes)),
        )
    };
    let telling = |bytes: &'static [u8]| {
        let request = Request::post(format!("https://peer/types/{ECHO}"));
        let request = request.body(()).expect("request should be valid");
        (request, Some(Bytes::from_static(bytes)))
    };
    let calling = |path: &str| (call_request(path, &hash), Some(good.clone()));
    let asking = |path: &str| {
        let request = Request::get(format!("https://peer{path}"))
            .body(())
            .expect("request should be valid");
        (request, Some(Bytes::new()))
    };
    let too_large = ["incompatible", "limits.arguments"];
    let unreadable = ["incompatible", "cannot decode the arguments"];
    for ((request, body), parts) in [
        ((huge, None), too_large),
        (
            sending(&[b"\xff\xff\xff\x03", &noise(8 << 20)[..]].concat()),
            too_large,
        ),
        (sending(FOUR_BILLION), unreadable),
        (sending(&[FOUR_BILLION, &[7; 1_000]].concat()), unreadable),
        (sending(b"\x03ab"), unreadable),
        (sending(b"\x03abcd"), unreadable),
        (sending(b""), unreadable),
        (
            sending(b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x7f"),
            unreadable,
        ),
        (
            telling(b"{\"arguments\": 7}"),
            ["incompatible", "invalid types"],
        ),
        (
            with("bookshop-type", "0000000000000000"),
            ["incompatible", "has different types for"],
        ),
        (
            without("bookshop-type"),
            ["incompatible", "has different types for"],
        ),
        (
            without("traceparent"),
            ["incompatible", "the header traceparent is missing"],
        ),
        (
            without("bookshop-timeout-us"),
            ["incompatible", "the header bookshop-timeout-us is missing"],
        ),
        (
            without("bookshop-caller"),
            ["incompatible", "the header bookshop-caller is missing"],
        ),
        (
            without("bookshop-hops-left"),
            ["incompatible", "the header bookshop-hops-left is missing"],
        ),
        (
            with("bookshop-timeout-us", "18446744073709551616"),
            ["incompatible", "not a number"],
        ),
        (
            with("bookshop-timeout-us", "0"),
            ["deadline-exceeded", "hostile"],
        ),
        (with("bookshop-hops-left", "0"), ["hop-limit", "hostile"]),
        (
            calling("nobody/fixture:hostile/hostile@0.1.echo"),
            ["not-found", "nobody"],
        ),
        (
            calling("hostile/fixture:hostile/hostile@0.1.nothing"),
            ["not-found", "no function"],
        ),
        (
            calling("hostile"),
            ["incompatible", "is not SERVICE/INTERFACE.FUNCTION"],
        ),
        (asking("/"), ["incompatible", "unknown peer request GET /"]),
        (
            asking("/probe"),
            ["incompatible", "unknown peer request GET /probe"],
        ),
    ] {
        let what = format!("{request:?}");
        let (answer, took) = timed(visitor.ask(request, body)).await;
        let (status, headers, output) = answer.unwrap_or_else(|error| panic!("{what}: {error}"));
        assert!(status.as_u16() >= 400, "{what}: {status} {output}");
        assert!(
            headers.contains_key("bookshop-error"),
            "{what}: {headers:?}"
        );
        assert_says(&output, &parts);
        assert!(took < AT_ONCE, "{what}: after {took:?}");
    }
    attacked.assert_serves().await;

    // A call and a probe whose bodies never end.
    let mut slow = call_request(ECHO, &hash);
    slow.headers_mut()
        .insert("bookshop-timeout-us", HeaderValue::from_static("500000"));
    let probe = Request::post("https://peer/probe")
        .body(())
        .expect("request should be valid");
    for (request, part) in [
        (slow, "deadline-exceeded"),
        (probe, "timed out reading the probe"),
    ] {
        let (answer, took) = timed(visitor.ask(request, None)).await;
        let (_, _, output) = answer.expect("host should still respond");
        assert_says(&output, &[part]);
        assert!(took < 2 * AT_ONCE, "{output} after {took:?}");
    }

    // Malformed probes, and a probe that claims to be from another host.
    for body in [
        &noise(1_000)[..],
        b"{}",
        br#"{"host":"beta","peer":"127.0.0.1:1","wall_ms":0,"is_stopping":true,"services":{}}"#,
    ] {
        let request = Request::post("https://peer/probe")
            .body(())
            .expect("request should be valid");
        let answer = visitor
            .ask(request, Some(Bytes::copy_from_slice(body)))
            .await;
        let (status, _, output) = answer.expect("connection should stay open");
        assert_eq!(status, StatusCode::BAD_REQUEST, "{output}");
    }
    attacked.end().await;
}
