//! The applications in docs/courses.md: a request that needs three services, some of which are
//! down, and TCP servers with ordinary clients.

use crate::replication::group_fixture::run;
use crate::support::cluster::{Cluster, PATIENCE, free_ports, until};
use crate::support::paths::guest;
use crate::support::test_host::service;
use bookshop_admin::client;
use bookshop_host::client::CallOptions;
use bookshop_os::process::raise_open_files;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Longer than it takes to detect a stopped service, and shorter than the API's time limit. For a
/// replicated service, detection can take its whole `limits.time`, because another replica might
/// become leader.
const QUICKLY: Duration = Duration::from_secs(3);

/// Number of concurrent clients of a server.
const CROWD: usize = 1000;

/// Starts the lab1 application with a worker that takes 50 ms.
async fn lab1() -> Cluster {
    let db = r#"replicated = { replicas = 3, queries = ["bookshop:courses/requests.latest"] }
limits = { time = "1s" }
"#;
    let sections = service("api", &guest("lab1-api"), "http = { path = \"/\" }\n")
        + &service(
            "worker",
            &guest("lab1-worker"),
            "config = { delay-seconds = \"0.05\" }\n",
        )
        + &service("db", &guest("lab1-db"), db);
    let cluster = Cluster::start(&["alpha", "beta", "gamma"], &sections, &[]).await;
    until_processed(&cluster).await;
    cluster
}

/// Returns the API's response to `GET /process`.
async fn process(cluster: &Cluster) -> (u16, Value) {
    let address = cluster.host("alpha").http;
    let answer = client::request(&cluster.os, address, "/process", None, PATIENCE).await;
    let (status, value) = answer.expect("API should respond");
    (status.as_u16(), value)
}

async fn until_processed(cluster: &Cluster) -> Value {
    until("a request is processed", async || {
        let (status, answer) = process(cluster).await;
        (status == 200).then_some(answer)
    })
    .await
}

/// Returns the number of the last stored request.
async fn last_kept(cluster: &Cluster) -> u64 {
    let options = CallOptions::default();
    let client = cluster.client("beta").await;
    let one = json!([1]);
    let kept = client.call_json("db", "latest", &one, &options);
    let kept = kept.await.expect("call should succeed");
    kept["ok"][0]["number"]
        .as_u64()
        .expect("a request should be stored")
}

/// Stops or starts a service on all hosts through the CLI.
async fn control(cluster: &Cluster, verb: &str, service: &str) {
    let admin = cluster.host("alpha").admin.to_string();
    let (code, _, output) = run(&[verb, service, "--admin", &admin]).await;
    assert_eq!(code, 0, "{verb} {service}: {output}");
}

/// Asserts that a request fails promptly with a message that contains `part`.
async fn assert_down(cluster: &Cluster, part: &str) {
    let began = Instant::now();
    let (status, answer) = process(cluster).await;
    let took = began.elapsed();
    let message = answer["error"]["message"]
        .as_str()
        .expect("error should have a message");
    assert_eq!(status, 503, "{answer}");
    assert!(message.contains(part), "{answer}");
    assert!(took < QUICKLY, "{took:?}");
}

#[tokio::test]
async fn a_request_is_kept_and_processed() {
    let cluster = lab1().await;
    let before = last_kept(&cluster).await;
    let (status, answer) = process(&cluster).await;
    assert_eq!(status, 200, "{answer}");
    assert_eq!(answer["worker_response"], json!({ "status": "done" }));
    let latency = answer["latency_seconds"]
        .as_f64()
        .expect("latency should be a number");
    assert!(latency >= 0.05, "{answer}");
    assert_eq!(last_kept(&cluster).await, before + 1);
    assert!(cluster.terminate().await.status.success());
}

#[tokio::test]
async fn without_its_worker_a_request_is_kept_and_refused_at_once() {
    let cluster = lab1().await;
    let before = last_kept(&cluster).await;
    control(&cluster, "stop", "worker").await;
    assert_down(&cluster, "worker is down").await;
    assert_eq!(last_kept(&cluster).await, before + 1);
    control(&cluster, "start", "worker").await;
    until_processed(&cluster).await;
    assert!(cluster.terminate().await.status.success());
}

#[tokio::test]
async fn without_its_database_a_request_is_refused_and_the_worker_lives() {
    let cluster = lab1().await;
    let before = last_kept(&cluster).await;
    control(&cluster, "stop", "db").await;
    assert_down(&cluster, "db is down").await;
    let options = CallOptions::default();
    let client = cluster.client("alpha").await;
    let one = json!([1]);
    let worked = client.call_json("worker", "process", &one, &options);
    assert_eq!(
        worked.await.expect("worker should respond"),
        json!({ "ok": "done" })
    );
    control(&cluster, "start", "db").await;
    until_processed(&cluster).await;
    assert!(
        last_kept(&cluster).await > before,
        "no request should be lost"
    );
    assert!(cluster.terminate().await.status.success());
}

/// Starts a cluster that runs one TCP server, and returns it with the server's address.
async fn server(name: &str) -> (Cluster, SocketAddr) {
    // The client sockets are in this process.
    let _ = raise_open_files();
    let address = SocketAddr::from(([127, 0, 0, 1], free_ports(1)[0]));
    let more = format!("config = {{ listen = \"{address}\" }}\ngrants = [\"listen:{address}\"]\n");
    let sections = service(name, &guest(name), &more);
    let cluster = Cluster::start(&["alpha"], &sections, &[]).await;
    until("the server listens", async || {
        TcpStream::connect(address).await.ok()
    })
    .await;
    (cluster, address)
}

async fn connect(address: SocketAddr) -> TcpStream {
    TcpStream::connect(address)
        .await
        .expect("failed to connect")
}

async fn say(stream: &mut TcpStream, text: &str) {
    let output = stream.write_all(text.as_bytes()).await;
    output.expect("failed to send");
}

/// Reads until the server closes the connection.
async fn read_all(stream: &mut TcpStream) -> String {
    let mut text = String::new();
    let read = tokio::time::timeout(PATIENCE, stream.read_to_string(&mut text)).await;
    read.expect("server should close in time")
        .expect("connection should not be reset");
    text
}

/// Reads `expected.len()` bytes and asserts that they match.
async fn assert_hears(stream: &mut TcpStream, expected: &str) {
    let mut bytes = vec![0; expected.len()];
    let read = tokio::time::timeout(PATIENCE, stream.read_exact(&mut bytes)).await;
    read.expect("server should respond in time")
        .expect("failed to read the response");
    assert_eq!(String::from_utf8_lossy(&bytes), expected);
}

#[tokio::test]
async fn the_echo_server_answers_once_and_closes() {
    let (cluster, address) = server("echo-server").await;
    // This client stays connected and idle for the whole test.
    let silent = connect(address).await;
    let mut crowd = Vec::new();
    for _ in 0..CROWD {
        crowd.push(connect(address).await);
    }
    for (number, client) in crowd.iter_mut().enumerate() {
        say(client, &format!("client {number}")).await;
    }
    for (number, client) in crowd.iter_mut().enumerate() {
        let expected = format!("Acknowledged: client {number}");
        assert_eq!(read_all(client).await, expected);
    }
    // Unread input does not cause the response to be lost.
    let mut talkative = connect(address).await;
    say(&mut talkative, &"a".repeat(5000)).await;
    let answer = read_all(&mut talkative).await;
    assert!(answer.starts_with("Acknowledged: a"), "{answer}");
    assert!(answer.len() <= "Acknowledged: ".len() + 1024, "{answer}");

    let program = guest("socket-client");
    let program = program.to_str().expect("text");
    let (grant, address) = (format!("tcp:{address}"), address.to_string());
    let (code, output, errors) = run(&["exec", "--grant", &grant, program, &address]).await;
    let expected = "Acknowledged: Hello Distributed World\n";
    assert_eq!((code, output.as_str()), (0, expected), "{errors}");
    drop(silent);
    assert!(cluster.terminate().await.status.success());
}

#[tokio::test]
async fn the_transcriptor_answers_each_line_of_a_thousand_clients() {
    let (cluster, address) = server("transcriptor").await;
    let mut slow = connect(address).await;
    say(&mut slow, "half a ").await;
    let mut half_open = connect(address).await;
    say(&mut half_open, "the last line").await;
    half_open
        .shutdown()
        .await
        .expect("failed to shut down the stream");
    assert_eq!(
        read_all(&mut half_open).await,
        "Server received: the last line\n"
    );

    let mut crowd = Vec::new();
    for _ in 0..CROWD {
        crowd.push(connect(address).await);
    }
    for round in 0..3 {
        for (number, client) in crowd.iter_mut().enumerate() {
            say(client, &format!("{round} of {number}\r\n")).await;
        }
        for (number, client) in crowd.iter_mut().enumerate() {
            assert_hears(client, &format!("Server received: {round} of {number}\n")).await;
        }
    }
    say(&mut slow, "line\nexit\n").await;
    assert_eq!(
        read_all(&mut slow).await,
        "Server received: half a line\nServer received: exit\n"
    );
    // Open connections do not prevent the host from exiting.
    assert!(cluster.terminate().await.status.success());
}
