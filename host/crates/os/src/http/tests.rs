//! Tests of the client against servers and proxies on loopback.

use super::*;
use crate::network::TcpListener;
use crate::{task, trust};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::{RootCertStore, ServerConfig};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsAcceptor;

fn listen(os: &Os) -> (TcpListener, SocketAddr) {
    let listener = os.network.listen("127.0.0.1:0".parse().unwrap()).unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// Reads a request head, responds with 200, and returns the head.
async fn answer(stream: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap());
    }
    let response = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
    stream.write_all(response).await.unwrap();
    stream.flush().await.unwrap();
    String::from_utf8(head).unwrap()
}

fn through(proxy: SocketAddr) -> Proxies {
    Proxies::read(|name| (name == "all_proxy").then(|| format!("http://ann:books@{proxy}")))
}

fn get(url: &str) -> Request<Bytes> {
    Request::get(url).body(Bytes::new()).unwrap()
}

#[test]
fn proxies_follow_the_environment_and_never_serve_loopback() {
    let check = |no_proxy: &str, url: &str, expected: Option<&str>| {
        let proxies = Proxies::read(|name| match name {
            "HTTP_PROXY" => Some(String::new()),
            "http_proxy" => Some("plain.test:1".into()),
            "ALL_PROXY" => Some("http://all.test:1".into()),
            "no_proxy" => Some(no_proxy.into()),
            _ => None,
        });
        let proxy = proxies.matcher().intercept(&url.parse().unwrap());
        let proxy = proxy.as_ref().and_then(|proxy| proxy.uri().host());
        assert_eq!(proxy, expected, "{url}");
    };
    check("", "http://a.test", Some("plain.test"));
    check("", "https://a.test", Some("all.test"));
    for loopback in ["LOCALHOST", "127.0.0.2:80", "[::1]:80"] {
        check("", &format!("http://{loopback}"), None);
    }
    check("b.test, *.a.test", "http://x.a.test", None);
    check("192.0.2.0/24", "http://192.0.2.1", None);
    check("*", "http://192.0.2.1", None);
}

#[tokio::test]
async fn https_is_tunnelled_and_the_certificate_is_checked() {
    let os = Os::real();
    let made = rcgen::generate_simple_self_signed(["shop.test".to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    let server = ServerConfig::builder().with_no_client_auth();
    let server = server.with_single_cert(vec![made.cert.der().clone()], key.into());
    let acceptor = TlsAcceptor::from(Arc::new(server.unwrap()));
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trust::parse(made.cert.pem().as_bytes()));
    let trusting = ClientConfig::builder().with_root_certificates(roots);
    let (listener, proxy) = listen(&os);
    // The proxy is also the server at the end of the tunnel.
    let serving = task::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let tunnel = answer(&mut stream).await;
            if let Ok(mut secured) = acceptor.accept(stream).await {
                return (tunnel, answer(&mut secured).await);
            }
        }
    });
    let fetch = async |tls| {
        let options = Options {
            proxies: through(proxy),
            tls,
            ..Options::default()
        };
        let client = Client::new(options, &os);
        client.fetch(get("https://shop.test/a"), 0).await
    };
    let untrusted = fetch(None).await.unwrap_err();
    assert!(matches!(
        untrusted,
        SendError::Connect(ConnectError::Tls(_))
    ));
    let trusted = fetch(Some(Arc::new(trusting.with_no_client_auth()))).await;
    assert_eq!(trusted.unwrap().status(), 200);
    let (tunnel, request) = serving.await.unwrap();
    assert!(tunnel.starts_with("CONNECT shop.test:443 "), "{tunnel}");
    assert!(tunnel.contains("Basic YW5uOmJvb2tz"), "{tunnel}");
    assert!(request.starts_with("GET /a "), "{request}");
    assert!(!request.contains("YW5uOmJvb2tz"), "{request}");
}

#[tokio::test]
async fn a_closed_address_is_refused_in_any_spelling_and_behind_a_proxy() {
    let os = Os::real();
    let (_listener, own) = listen(&os);
    // Nothing is exempt, so every request of the second client would go to the proxy.
    let proxy_for_all = Proxies {
        exempt: String::new(),
        ..through(own)
    };
    for proxies in [Proxies::default(), proxy_for_all] {
        let options = Options {
            proxies,
            closed: Arc::new([own]),
            ..Options::default()
        };
        let client = Client::new(options, &os);
        for host in ["127.0.0.1", "0.0.0.0", "[::ffff:127.0.0.1]"] {
            let url = format!("http://{host}:{}/", own.port());
            let error = client.fetch(get(&url), 0).await.unwrap_err();
            let is_closed = matches!(error, SendError::Connect(ConnectError::Closed(_)));
            assert!(is_closed, "{url}: {error}");
        }
    }
}

#[tokio::test]
async fn a_proxy_is_never_asked_to_echo_its_password() {
    let os = Os::real();
    let (_listener, proxy) = listen(&os);
    let options = Options {
        proxies: through(proxy),
        ..Options::default()
    };
    let mut request = get("http://shop.test/");
    *request.method_mut() = Method::TRACE;
    let sent = Client::new(options, &os).fetch(request, 0).await;
    assert!(matches!(sent, Err(SendError::NotForProxy)));
}

#[test]
fn retry_after_is_seconds_or_a_date() {
    let clock = crate::fake::ManualClock::default();
    clock.advance(Duration::from_secs(50));
    for (value, seconds) in [
        ("7", Some(7)),
        ("Thu, 01 Jan 1970 00:01:00 GMT", Some(10)),
        ("Thu, 01 Jan 1970 00:00:01 GMT", Some(0)),
        ("soon", None),
    ] {
        let headers = HeaderMap::from_iter([(header::RETRY_AFTER, value.parse().unwrap())]);
        let expected = seconds.map(Duration::from_secs);
        assert_eq!(retry_after(&headers, &clock), expected, "{value}");
    }
}
