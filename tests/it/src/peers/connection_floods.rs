//! Floods of unauthenticated connections to the peer port must not keep hosts from reaching each
//! other.

use crate::peers::cluster::{AT_ONCE, call, calls_on, pid, placed, start, timed, until_link};
use crate::peers::impostor::{PREFACE, throw};
use crate::support::cluster::{Cluster, kill};
use serde_json::json;
use std::time::Duration;
use tokio::net::TcpStream;

/// A truncated TLS ClientHello: the first six bytes of a 512-byte record.
const HALF_A_GREETING: &[u8] = b"\x16\x03\x01\x02\x00\x01";

async fn assert_reaches(cluster: &Cluster) {
    let (answer, took) = timed(call(
        cluster,
        "alpha",
        "hostile.echo",
        &json!([[1]]),
        AT_ONCE,
    ))
    .await;
    assert_eq!(answer, Ok(json!([1])), "after {took:?}");
}

/// Returns the CPU time that a process has used, in ticks of 10 ms.
fn ticks(pid: u32) -> u64 {
    let stat =
        std::fs::read_to_string(format!("/proc/{pid}/stat")).expect("process should be running");
    let (_, fields) = stat
        .rsplit_once(')')
        .expect("process name should be in parentheses");
    let fields: Vec<&str> = fields.split_whitespace().collect();
    let field = |index: usize| {
        fields[index]
            .parse::<u64>()
            .expect("field should be a number")
    };
    field(11) + field(12)
}

#[tokio::test]
async fn greetings_that_never_end_neither_keep_a_host_busy_nor_others_out() {
    let sections = placed("hostile", "fixture-hostile", &["beta"], "");
    let cluster = start(&["alpha", "beta"], &sections).await;
    assert_reaches(&cluster).await;
    let (beta, address) = (pid(&cluster, "beta").await, cluster.host("beta").peer);
    let quiet = {
        let before = ticks(beta);
        tokio::time::sleep(Duration::from_secs(1)).await;
        ticks(beta) - before
    };
    let mut crowd = Vec::new();
    let before = ticks(beta);
    for said in [HALF_A_GREETING, b"", &PREFACE[..3], HALF_A_GREETING] {
        for _ in 0..100 {
            let mut stream = TcpStream::connect(address)
                .await
                .expect("failed to connect");
            throw(&mut stream, said).await;
            crowd.push(stream);
        }
        assert_reaches(&cluster).await;
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    let busy = ticks(beta) - before;
    assert!(
        busy < quiet + 50,
        "{busy} ticks, compared with {quiet} without the flood"
    );
    until_link(&cluster, "alpha", "beta", "up").await;

    // A restarted host can open new connections during the flood.
    kill(pid(&cluster, "alpha").await, "KILL").await;
    until_link(&cluster, "beta", "alpha", "up").await;
    until_link(&cluster, "alpha", "beta", "up").await;
    assert_reaches(&cluster).await;
    assert!(calls_on(&cluster, "beta", "hostile").await >= 6);
    drop(crowd);
    cluster.terminate().await;
}
