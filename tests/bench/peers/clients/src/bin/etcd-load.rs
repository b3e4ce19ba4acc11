//! A load generator for etcd: `etcd-load put|get|gap URL[,URL…] CLIENTS SECONDS` prints one line of
//! JSON.
//!
//! `put` and `get` use the first URL, and `get` does linearizable reads of the keys that `put`
//! wrote. `gap` writes continuously, switches to the next member after an error or 100 ms, and
//! reports the longest interval without an acknowledged write.

use anyhow::{Context, Result, bail, ensure};
use etcd::{PutRequest, RangeRequest};
use peer_clients::{Arguments, VALUE, closed_loop};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

mod etcd {
    tonic::include_proto!("etcdserverpb");
}

type Connection = etcd::kv_client::KvClient<tonic::transport::Channel>;

const KEYS: u64 = 10_000;
/// Clients that share one HTTP/2 connection.
const CLIENTS_PER_CONNECTION: usize = 32;
/// A follower holds a write for a dead leader for seconds, so a longer timeout would measure only
/// the timeout itself.
const PATIENCE: Duration = Duration::from_millis(100);
const PAUSE: Duration = Duration::from_millis(2);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments = Arguments::parse()?;
    let report = match arguments.what.as_str() {
        "put" => load(&arguments, put).await?,
        "get" => load(&arguments, get).await?,
        "gap" => gap(&arguments).await?,
        other => bail!("expected put, get or gap, found {other}"),
    };
    println!("{report}");
    Ok(())
}

async fn load<Running: Future<Output = Result<()>> + Send + 'static>(
    arguments: &Arguments,
    operation: fn(Connection, u64) -> Running,
) -> Result<Value> {
    let mut connections = Vec::new();
    for _ in 0..arguments.clients.div_ceil(CLIENTS_PER_CONNECTION) {
        connections.push(Connection::connect(arguments.urls[0].clone()).await?);
    }
    let connections = Arc::new(connections);
    closed_loop(arguments.clients, arguments.time, move |client, turn| {
        let connection = connections[client % connections.len()].clone();
        operation(connection, scattered(client, turn))
    })
    .await
}

async fn put(mut connection: Connection, number: u64) -> Result<()> {
    let (key, value) = (key(number), VALUE.into());
    connection.put(PutRequest { key, value }).await?;
    Ok(())
}

async fn get(mut connection: Connection, number: u64) -> Result<()> {
    let found = connection.range(RangeRequest { key: key(number) }).await?;
    ensure!(!found.get_ref().kvs.is_empty(), "key {number} is missing");
    Ok(())
}

fn key(number: u64) -> Vec<u8> {
    format!("key/{number:08}").into()
}

/// Visits all keys in a per-client order that looks random to the server.
fn scattered(client: usize, turn: u64) -> u64 {
    (client as u64 * 7_919 + turn).wrapping_mul(2_654_435_761) % KEYS
}

async fn gap(arguments: &Arguments) -> Result<Value> {
    let end = Instant::now() + arguments.time;
    let mut members = Vec::new();
    for url in &arguments.urls {
        members.push(Connection::connect(url.clone()).await?);
    }
    let mut tasks = JoinSet::new();
    for client in 0..arguments.clients {
        let members = members.clone();
        tasks.spawn(async move {
            let (mut member, mut acknowledged) = (0, Vec::new());
            for turn in (0..).take_while(|_| Instant::now() < end) {
                let write = put(members[member].clone(), scattered(client, turn));
                if let Ok(Ok(())) = tokio::time::timeout(PATIENCE, write).await {
                    acknowledged.push(Instant::now());
                } else {
                    member = (member + 1) % members.len();
                    tokio::time::sleep(PAUSE).await;
                }
            }
            acknowledged
        });
    }
    let mut times = tasks.join_all().await.concat();
    times.sort_unstable();
    let gap = times.windows(2).map(|pair| pair[1] - pair[0]).max();
    let gap = gap.context("no write was acknowledged")?;
    Ok(json!({ "gap_ms": gap.as_secs_f64() * 1e3 }))
}
