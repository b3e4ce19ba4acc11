//! Hosts that restart in place while clients keep running.

use crate::control::processes::good_order;
use crate::peers::cluster::command;
use crate::replication::cluster::{HOSTS, Trio};
use crate::replication::load::Load;
use crate::sandbox::hostile_host::report;
use crate::support::cluster::{Cluster, PATIENCE, is_alive, shop, until};
use crate::support::paths;
use crate::support::test_host::TestHost;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

/// Number of clients. Each opens a new connection for every request.
const CLIENTS: usize = 4;

/// HTTP clients of one host that never retry a request.
pub struct Visitors {
    answers: Arc<AtomicU64>,
    is_enough: Arc<AtomicBool>,
    clients: JoinSet<()>,
}

impl Visitors {
    pub fn start(address: SocketAddr) -> Self {
        let (answers, is_enough) = (
            Arc::new(AtomicU64::new(0)),
            Arc::new(AtomicBool::new(false)),
        );
        let mut clients = JoinSet::new();
        for number in 0..CLIENTS {
            let (answers, is_enough) = (Arc::clone(&answers), Arc::clone(&is_enough));
            clients.spawn(async move {
                while !is_enough.load(Ordering::SeqCst) {
                    // Half of the clients check out, which writes persistent state. The others only
                    // read.
                    let output = match number % 2 {
                        0 => visit(address, "GET", "").await,
                        _ => visit(address, "POST", &good_order().to_string()).await,
                    };
                    let output =
                        output.unwrap_or_else(|error| panic!("a request was lost: {error}"));
                    assert!(output.starts_with("HTTP/1.1 200 "), "{output:?}");
                    answers.fetch_add(1, Ordering::SeqCst);
                }
            });
        }
        Self {
            answers,
            is_enough,
            clients,
        }
    }

    /// Waits for `more` further responses. Fails immediately if a request failed.
    pub async fn until_answers(&mut self, more: u64) {
        let enough = self.answers.load(Ordering::SeqCst) + more;
        until("visitors have enough responses", async || {
            if let Some(ended) = self.clients.try_join_next() {
                ended.expect("no request should fail");
            }
            (self.answers.load(Ordering::SeqCst) >= enough).then_some(())
        })
        .await;
    }

    pub async fn end(mut self) -> u64 {
        self.is_enough.store(true, Ordering::SeqCst);
        while let Some(ended) = self.clients.join_next().await {
            ended.expect("no request should fail");
        }
        self.answers.load(Ordering::SeqCst)
    }
}

/// Sends one request on a new connection and returns the raw response.
pub async fn visit(address: SocketAddr, method: &str, body: &str) -> std::io::Result<String> {
    let path = if body.is_empty() { "/" } else { "/checkout" };
    let mut stream = TcpStream::connect(address).await?;
    let request = format!(
        "{method} {path} HTTP/1.1\r\nhost: {address}\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    let read = stream.read_to_end(&mut answer);
    tokio::time::timeout(PATIENCE, read).await??;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

fn uptime(host: &Value) -> Option<u64> {
    host["uptime_s"].as_u64()
}

/// Restarts `host` in place through the admin interface of `asked`, and waits until it serves
/// again.
async fn restart(cluster: &Cluster, host: &str, asked: &str) {
    // Uptime is in whole seconds, and the new uptime must be lower than the old one.
    let before = until("the host has been up for two seconds", async || {
        let status = cluster.status_of(host).await?;
        (uptime(&status)? >= 2).then_some(status)
    })
    .await;
    let admin = cluster.host(asked).admin.to_string();
    let output = command(&["restart-host", host, "--admin", &admin]).await;
    let expected = format!("host {host} is draining and will restart in place\n");
    assert_eq!(output, expected);
    let after = until("the host has restarted", async || {
        let status = cluster.status_of(host).await?;
        let is_new = status["state"] == "running" && uptime(&status)? < uptime(&before)?;
        is_new.then_some(status)
    })
    .await;
    assert_eq!(after["pid"], before["pid"]);
}

#[tokio::test]
async fn a_restart_in_place_refuses_no_connection() {
    let cluster = Cluster::start(&["alpha"], &shop(), &[]).await;
    let mut visitors = Visitors::start(cluster.host("alpha").http);
    for _ in 0..3 {
        visitors.until_answers(100).await;
        restart(&cluster, "alpha", "alpha").await;
    }
    visitors.until_answers(100).await;
    let answers = visitors.end().await;
    report(&format!(
        "three restarts in place: {answers} requests, all successful"
    ));
    let ended = cluster.terminate().await;
    let output = ended.lines.join("\n");
    assert!(ended.status.success(), "{output}");
    assert!(!output.contains("exited unexpectedly"), "{output}");
    assert!(
        !output.contains("were aborted") && !output.contains("killed"),
        "{output}"
    );
}

#[tokio::test]
async fn a_host_that_restarted_in_place_still_ends_with_its_parent() {
    let mut cluster = Cluster::start(&["alpha", "beta"], &shop(), &[]).await;
    // Through another host, which forwards the request.
    restart(&cluster, "beta", "alpha").await;
    let mut children = Vec::new();
    for name in ["alpha", "beta"] {
        let status = cluster.status_of(name).await.expect("host should respond");
        children.push(status["pid"].as_u64().expect("it runs"));
    }
    let unknown = cluster
        .admin("alpha", "/v1/hosts/omega/restart", Some(&json!({})))
        .await
        .expect("alpha should respond");
    assert_eq!(
        unknown["error"]["message"],
        "unknown host omega; hosts of this cluster: alpha, beta"
    );
    cluster
        .process
        .kill()
        .await
        .expect("failed to kill the process");
    until("no child is left", async || {
        let is_gone = |pid: &u64| u32::try_from(*pid).is_ok_and(|pid| !is_alive(pid));
        children.iter().all(is_gone).then_some(())
    })
    .await;
}

/// Returns how many times a host has started, according to its log.
fn beginnings(trio: &Trio, host: &str) -> usize {
    trio.log(host).matches(" serves http://").count()
}

#[tokio::test]
async fn three_hosts_restart_in_place_one_after_another_under_writes() {
    let trio = Trio::start().await;
    let mut load = Load::start(&trio);
    for host in HOSTS {
        load.until_answers(100).await;
        let (pid, before) = (trio.pid(host), beginnings(&trio, host));
        let admin = trio.address(host).admin.to_string();
        command(&["restart-host", host, "--admin", &admin]).await;
        until("the host has restarted", async || {
            (beginnings(&trio, host) > before).then_some(())
        })
        .await;
        trio.until_settled().await;
        assert_eq!(trio.pid(host), pid);
        assert!(is_alive(pid));
    }
    load.until_answers(50).await;
    let failures = load.failures();
    let slowest = load.slowest();
    let summary = load.compare(&trio).await;
    report(&format!(
        "rolling restart in place: {summary}; slowest write {} ms; {failures:?}",
        slowest.as_millis()
    ));
    // Open connections are asked to close, so a call made at that moment may be lost. No call may
    // be refused.
    let refused: Vec<_> = failures
        .iter()
        .filter(|(code, _)| code.as_str() != "lost")
        .collect();
    assert!(refused.is_empty(), "{refused:?}");
    // Each host exits cleanly on SIGTERM.
    trio.0.stop_all().await;
}

#[tokio::test]
async fn a_host_inside_another_program_refuses_to_restart_in_place() {
    let name = paths::unique("host");
    let host = TestHost::try_start(&name, "").await;
    let host = host.expect("host should start");
    let path = format!("/v1/hosts/{name}/restart");
    let failure = host
        .admin(&path, Some(&json!({})))
        .await
        .expect_err("restart should be refused");
    assert_eq!(failure.code, "refused");
    assert!(
        failure.message.contains("embedded in another program"),
        "{}",
        failure.message
    );
    assert!(host.admin("/v1/status", None).await.is_ok());
}
