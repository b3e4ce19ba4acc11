//! Three host processes with replicas of the same services, and helpers to check leadership,
//! applied entries and agreement.

use crate::durability::hosts::{Hosts, with_key};
use crate::peers::cluster::command;
use crate::support::cluster::{kill, until};
use crate::support::paths;
use bookshop_call::call_error::CallError;
use bookshop_host::client::{CallOptions, Client, ClientError};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::time::Duration;

/// The hosts. Each has a replica of each replicated service.
pub const HOSTS: [&str; 3] = ["alpha", "beta", "gamma"];

/// Elections take at most half a second, even when two cores run all hosts of several tests. A
/// checkpoint every second, so that some failures hit one.
const KEYS: &str = "workers = 1\ndrain-timeout = \"5s\"\nprobe-interval = \"50ms\"\nprobe-timeout = \"2s\"\ncheckpoint-interval = \"1s\"\n";

/// Upper bound for an operation that should be immediate, on a busy machine.
pub const AT_ONCE: Duration = Duration::from_secs(5);

/// The status that one replica reports.
#[derive(Debug, Clone)]
pub struct Replica {
    pub role: String,
    pub leader: Option<String>,
    pub applied: u64,
    /// Hash of its state, if there is one as of `applied`.
    pub hash: Option<String>,
    /// Whether its disk is full.
    pub is_disk_full: bool,
}

/// The hosts of a cluster.
pub struct Trio(pub Hosts);

impl Deref for Trio {
    type Target = Hosts;

    fn deref(&self) -> &Hosts {
        &self.0
    }
}

impl DerefMut for Trio {
    fn deref_mut(&mut self) -> &mut Hosts {
        &mut self.0
    }
}

/// Returns the section of a service with three replicas. `queries` are functions of `interface`.
fn replicated(name: &str, interface: &str, queries: &[&str]) -> String {
    let wasm = paths::guest(name);
    let wasm = wasm.display();
    let queries = queries.iter().map(|query| format!("{interface}.{query}"));
    let queries: Vec<String> = queries.collect();
    format!(
        "\n[service.{name}]\nwasm = \"{wasm}\"\nhosts = {HOSTS:?}\nreplicated = {{ replicas = 3, queries = {queries:?} }}\nlimits = {{ storage = \"512MiB\" }}\nswap = {{ watch = \"50ms\" }}\n"
    )
}

/// Returns the sections of the database and the queue.
pub fn sections() -> String {
    let queue = ["depth", "oldest-age", "in-flight", "dead", "peek", "find"];
    replicated(
        "database",
        "bookshop:shop/database",
        &["get", "scan", "changes", "status"],
    ) + &replicated("order-queue", "bookshop:shop/order-queue", &queue)
        + "\n[chaos]\nenabled = true\n"
}

impl Trio {
    /// Prepares three hosts without starting them.
    pub fn prepare() -> Self {
        Self::prepare_with("")
    }

    /// Like `prepare`, with extra cluster keys.
    pub fn prepare_with(keys: &str) -> Self {
        Self(Hosts::prepare(
            &HOSTS,
            &format!("{KEYS}{keys}"),
            &sections(),
        ))
    }

    /// Starts three hosts and waits until they agree on a leader.
    pub async fn start() -> Self {
        let mut trio = Self::prepare();
        trio.launch_all();
        trio.until_settled().await;
        trio
    }

    /// Starts all hosts that are not running.
    pub fn launch_all(&mut self) {
        for name in HOSTS {
            if !self.runs(name) {
                self.launch(name);
            }
        }
    }

    /// Returns the status of a service's replica on a host, or `None` if it is unavailable.
    pub async fn replica(&self, host: &str, service: &str) -> Option<Replica> {
        let status = self.status(host).await?;
        let groups = status["groups"].as_array()?;
        let group = groups.iter().find(|group| group["service"] == service)?;
        let applied = group["position"].as_u64()?;
        let hash = &group["state_hash"];
        let hash = (hash[0] == applied).then(|| hash[1].as_str().map(str::to_owned));
        Some(Replica {
            role: group["role"].as_str()?.to_owned(),
            leader: group["leader"].as_str().map(str::to_owned),
            applied,
            hash: hash.flatten(),
            is_disk_full: group["is_disk_full"].as_bool()?,
        })
    }

    /// Waits until one of these hosts reports that it leads the database and the others follow it.
    /// Returns the leader.
    pub async fn until_led(&self, among: &[&'static str]) -> &'static str {
        until(&format!("one of {among:?} leads"), async || {
            let mut leader = None;
            for host in among {
                let replica = self.replica(host, "database").await?;
                if replica.role == "leader" {
                    leader = Some(*host);
                }
            }
            let leader = leader?;
            for host in among {
                let replica = self.replica(host, "database").await?;
                if replica.leader.as_deref() != Some(leader) {
                    return None;
                }
            }
            Some(leader)
        })
        .await
    }

    /// Waits until all hosts serve and agree on the database's leader. Returns the leader.
    pub async fn until_settled(&self) -> &'static str {
        for host in HOSTS {
            self.serves(host).await;
        }
        self.until_led(&HOSTS).await
    }

    /// Returns all hosts except `host`.
    pub fn others(host: &str) -> Vec<&'static str> {
        HOSTS.into_iter().filter(|other| *other != host).collect()
    }

    /// Waits until the replicas on these hosts have the same applied index and state hash.
    pub async fn until_equal(&self, among: &[&str]) {
        for service in ["database", "order-queue"] {
            until(
                &format!("the replicas of {service} on {among:?} are equal"),
                async || {
                    let mut replicas = Vec::new();
                    for host in among {
                        replicas.push(self.replica(host, service).await?);
                    }
                    let first = &replicas[0];
                    let agree = |other: &Replica| {
                        other.hash.is_some()
                            && (other.applied, &other.hash) == (first.applied, &first.hash)
                    };
                    replicas.iter().all(agree).then_some(())
                },
            )
            .await;
        }
    }

    /// Runs `bookshop-host chaos …` against a host.
    pub async fn chaos(&self, asked: &str, arguments: &[&str]) -> String {
        let admin = self.address(asked).admin.to_string();
        command(&[&["chaos"], arguments, &["--admin", &admin]].concat()).await
    }

    /// Sends a signal to a host's process.
    pub async fn signal(&self, host: &str, signal: &str) {
        kill(self.pid(host), signal).await;
    }

    /// Sets a database key through a host.
    pub async fn set(&self, at: &str, key: &str, options: &CallOptions) -> Result<u64, CallError> {
        let arguments = json!([key, [1]]);
        let set = self
            .call_with(at, "database.set", &arguments, options)
            .await?;
        let revision = set["ok"].as_u64();
        Ok(revision.unwrap_or_else(|| panic!("{set}")))
    }

    /// Reads a key's revision through a host. Returns `None` if the key has no value.
    pub async fn get(&self, at: &str, key: &str) -> Result<Option<u64>, CallError> {
        self.get_with(at, key, &CallOptions::default()).await
    }

    /// Like `get`, with options.
    pub async fn get_with(
        &self,
        at: &str,
        key: &str,
        options: &CallOptions,
    ) -> Result<Option<u64>, CallError> {
        let got = self
            .call_with(at, "database.get", &json!([key]), options)
            .await?;
        Ok(got["ok"]["revision"].as_u64())
    }
}

/// Returns call options with this timeout.
pub fn within(time: Duration) -> CallOptions {
    CallOptions {
        timeout: Some(time),
        ..CallOptions::default()
    }
}

/// Writes a large value through a host, with an idempotency key. Retries until it succeeds, because
/// a busy machine may not write every copy in time.
pub async fn set_large(trio: &Trio, at: &str, key: &str, bytes: usize) {
    // A byte list can be given as a string.
    let arguments = [format!("{key:?}"), format!("{:?}", "7".repeat(bytes))];
    let set = until(&format!("{key} is written through {at}"), async || {
        let client = Client::connect(trio.address(at).api, &trio.os).await.ok()?;
        let options = with_key(key);
        let set = client.call_wave("database", "set", &arguments, &options);
        set.await.ok()
    })
    .await;
    assert!(
        set[0].wave.starts_with("ok("),
        "{key} through {at}: {}",
        set[0].wave
    );
}

/// All keys of the database with their revisions, read through this client.
pub async fn scan(client: &Client) -> Result<BTreeMap<String, u64>, ClientError> {
    let (mut after, mut all) = (Value::Null, BTreeMap::new());
    loop {
        let arguments = json!([{ "prefix": "" }, after, 1000, true]);
        let mut page = client
            .call_json("database", "scan", &arguments, &CallOptions::default())
            .await?;
        for entry in page["ok"]["entries"].as_array().expect("a list") {
            let key = entry["key"].as_str().expect("a text").to_owned();
            all.insert(
                key,
                entry["revision"]
                    .as_u64()
                    .expect("revision should be a number"),
            );
        }
        after = page["ok"]["next"].take();
        if after.is_null() {
            return Ok(all);
        }
    }
}
