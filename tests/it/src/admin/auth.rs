//! Access control on the admin interface, and isolation from clients that tie up connections.

use crate::sandbox::hostile_host::{assert_parts, neighbour};
use crate::support::outside::with_users;
use crate::support::paths::{data, guest, unique};
use crate::support::test_host::{TestHost, cluster_file};
use bookshop_admin::client::{TOKEN_FILE, hand_over, read_token, request_with};
use bookshop_os::Os;
use bookshop_os::network::TcpStream;
use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const PATIENCE: Duration = Duration::from_secs(30);

/// A user ID that is neither root nor the user running the tests.
const OTHER_USER: u32 = 4242;

async fn started(os: Os, keys: &str) -> (TestHost, std::path::PathBuf) {
    let name = unique("host");
    let file = cluster_file(&name, &neighbour());
    let file = file.replace("workers = 1", &format!("workers = 1\n{keys}"));
    let host = TestHost::try_start_on(os, &name, &file).await;
    (
        host.expect("host should start"),
        data().join(name).join(TOKEN_FILE),
    )
}

async fn status(host: &TestHost, token: Option<&str>) -> u16 {
    let (os, admin) = (&host.os, host.host.admin);
    let answer = request_with(token, os, admin, "/v1/status", None, PATIENCE).await;
    answer.expect("host should respond").0.as_u16()
}

#[tokio::test]
async fn other_users_need_the_token() {
    let (host, file) = started(with_users(|_| Ok(Some(OTHER_USER))), "").await;
    let token = read_token(&file, &host.os).expect("host should have created the token");
    assert_eq!(status(&host, None).await, 403);
    assert_eq!(status(&host, Some(&token)).await, 200);
    assert_eq!(
        status(&host, Some(&token.replace(&token[..1], "x"))).await,
        403
    );
    let refused = host
        .admin("/v1/services/neighbour/stop", Some(&serde_json::json!({})))
        .await;
    let refused = refused.expect_err("a non-operator should be rejected");
    assert_eq!(refused.code, "not-allowed");
    let file = file.display().to_string();
    assert_parts(&refused.message, &["root", "--admin-token", &file]);
    host.host.stop().await;
}

#[tokio::test]
async fn who_only_reads_changes_nothing_and_changes_are_written_down() {
    let (host, file) = started(with_users(|_| Ok(Some(OTHER_USER))), "").await;
    let token = |name: &str| read_token(&file.with_file_name(name), &host.os);
    let reading = token("read-token").expect("host should have created the token");
    let operating = token(TOKEN_FILE).expect("host should have created the token");
    assert_eq!(status(&host, Some(&reading)).await, 200);
    let stop = async |token: &str| {
        let (os, admin, body) = (&host.os, host.host.admin, serde_json::json!({}));
        let path = "/v1/services/neighbour/stop";
        let answer = request_with(Some(token), os, admin, path, Some(&body), PATIENCE).await;
        answer.expect("host should respond")
    };
    let (code, refused) = stop(&reading).await;
    assert_eq!(
        (code.as_u16(), &refused["error"]["code"]),
        (403, &"not-allowed".into())
    );
    let message = refused["error"]["message"]
        .as_str()
        .expect("error should have a message");
    assert_parts(
        message,
        &["has read-only access", &file.display().to_string()],
    );
    assert_eq!(stop(&operating).await.0, 200);
    let lines = host.host.log.lock().last(100, |_| true);
    let logged = lines
        .iter()
        .filter(|line| line.message.contains("neighbour/stop"));
    let logged: Vec<&str> = logged.map(|line| line.message.as_str()).collect();
    assert_eq!(
        logged,
        ["a holder of admin-token: POST /v1/services/neighbour/stop"]
    );
    host.host.stop().await;
}

/// On systems that do not list sockets, the CLI reads the token from the path that the host
/// reports.
#[tokio::test]
async fn where_nobody_tells_users_apart_the_token_decides() {
    let unknown = |_| Err(io::ErrorKind::Unsupported.into());
    let (host, _) = started(with_users(unknown), "").await;
    assert_eq!(status(&host, None).await, 200);
    assert_eq!(status(&host, Some("")).await, 403);
    host.stop().await;
}

/// Opens connections that send `bytes` and then stall.
async fn stand_still(address: SocketAddr, count: usize, bytes: &str) -> Vec<TcpStream> {
    let mut streams = Vec::new();
    for _ in 0..count {
        let mut stream = TcpStream::connect(address)
            .await
            .expect("failed to connect");
        // The host closes connections beyond its limit.
        let _ = stream.write_all(bytes.as_bytes()).await;
        streams.push(stream);
    }
    streams
}

#[tokio::test]
async fn crowds_of_strangers_take_no_operators_place() {
    let strangers: Arc<Mutex<BTreeSet<SocketAddr>>> = Arc::default();
    let known = Arc::clone(&strangers);
    let own = bookshop_os::process::user();
    let user = move |theirs| {
        let is_stranger = known.lock().expect("lock poisoned").contains(&theirs);
        Ok(Some(if is_stranger { OTHER_USER } else { own }))
    };
    let (host, _) = started(with_users(user), "").await;
    let mut crowd = Vec::new();
    for _ in 0..200 {
        let socket = tokio::net::TcpSocket::new_v4().expect("failed to create a socket");
        socket
            .bind("127.0.0.1:0".parse().expect("address should parse"))
            .expect("a port");
        let address = socket.local_addr().expect("socket should be bound");
        strangers.lock().expect("lock poisoned").insert(address);
        crowd.push(
            socket
                .connect(host.host.admin)
                .await
                .expect("failed to connect"),
        );
    }
    for _ in 0..20 {
        assert_eq!(status(&host, None).await, 200);
    }
    drop(crowd);
    host.stop().await;
}

#[tokio::test]
async fn uploads_that_stand_still_keep_nobody_out() {
    let (host, _) = started(Os::real(), "control = true").await;
    let head = "POST /v1/control/components HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/wasm\r\ncontent-length: 1000000\r\n\r\n";
    let mut rude = stand_still(host.host.admin, 8, head).await;
    rude.extend(stand_still(host.host.admin, 8, &format!("{head}\0asm")).await);
    let component = std::fs::read(guest("fixture-neighbour")).expect("guest should be built");
    let (os, admin) = (&host.os, host.host.admin);
    let (code, kept) = hand_over(None, os, admin, component.into(), PATIENCE)
        .await
        .expect("upload should be accepted");
    assert_eq!(code, 200, "{kept}");
    drop(rude);
    host.stop().await;
}

/// Sends an HTTP/1.0 GET with these header lines and returns the raw response.
pub async fn get(address: SocketAddr, path: &str, headers: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(address).await?;
    let request = format!("GET {path} HTTP/1.0\r\n{headers}\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    Ok(answer)
}

#[tokio::test]
async fn probes_and_token_holders_may_ask_by_name() {
    let (host, file) = started(Os::real(), "").await;
    let token = read_token(&file.with_file_name("read-token"), &host.os)
        .expect("host should have created the token");
    let name = "Host: alpha.example.org:9101\r\n";
    let bearer = format!("{name}Authorization: Bearer {token}\r\n");
    let page = format!("{bearer}Origin: http://alpha.example.org:9101\r\n");
    for (path, headers, expected) in [
        ("/livez", name, "200"),
        ("/livez", "", "200"),
        ("/metrics", bearer.as_str(), "200"),
        // The connection's user is not enough: it could be a browser under a DNS rebinding attack.
        ("/metrics", name, "400"),
        ("/metrics", page.as_str(), "400"),
    ] {
        let answer = get(host.host.admin, path, headers).await;
        let answer = answer.expect("host should respond");
        assert_eq!(&answer[9..12], expected, "{path} {headers}");
    }
    host.host.stop().await;
}
