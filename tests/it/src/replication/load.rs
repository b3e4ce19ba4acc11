//! Clients that read and write through all three hosts during failures, and record their
//! acknowledgements.
//!
//! Each host has three kinds of writer. One retries with an idempotency key until it gets a
//! response. One sends each write once, regardless of the outcome. One builds a chain with
//! compare-and-swap, so that a lost or duplicated write breaks it.
//!
//! Readers check the chains: a read must not return anything older than what was acknowledged
//! before it started. Other clients contend for a few keys (`replicas_registers`).

use crate::replication::cluster::{HOSTS, Trio, scan, within};
use crate::replication::registers::Shared;
use crate::support::cluster::{PATIENCE, until};
use bookshop_host::client::{CallOptions, Client, ClientError};
use bookshop_os::Os;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// Retry delay after a failed attempt. The client switches to another host if it may.
const AGAIN_AFTER: Duration = Duration::from_millis(5);
/// Delay between a client's writes. Saturated hosts would hide what happens when a request arrives
/// while they are idle.
pub const PAUSE: Duration = Duration::from_millis(2);
/// Timeout of one attempt. Shorter than a whole outage, so that some attempts fail.
const ATTEMPT: Duration = Duration::from_millis(1_500);

/// The known state of a chain.
#[derive(Default)]
struct Chain {
    /// Length at the last acknowledgement.
    acknowledged: AtomicU64,
    /// Length if every attempted write took effect.
    asked: AtomicU64,
    /// Revision of the last acknowledged link.
    revision: AtomicU64,
}

/// Acknowledgements and failures that the clients received.
#[derive(Default)]
struct Told {
    /// Acknowledged keys and their revisions.
    written: Mutex<BTreeMap<String, u64>>,
    /// Keys that a client tried to write, whether acknowledged or not.
    offered: Mutex<BTreeSet<String>>,
    chains: [Chain; HOSTS.len()],
    answers: AtomicU64,
    /// Number of successful reads.
    reads: AtomicU64,
    /// Number of failed attempts by error code.
    failures: Mutex<BTreeMap<String, u64>>,
    /// Longest duration of a write with an idempotency key.
    slowest: Mutex<Duration>,
    /// When the last write was acknowledged.
    last: Mutex<Option<Instant>>,
    is_enough: AtomicBool,
}

impl Told {
    fn failed(&self, code: &str) {
        let mut failures = self.failures.lock().expect("lock poisoned");
        *failures.entry(code.to_owned()).or_default() += 1;
    }

    fn answered(&self) {
        self.answers.fetch_add(1, Ordering::SeqCst);
        *self.last.lock().expect("lock poisoned") = Some(Instant::now());
    }

    fn goes_on(&self) -> bool {
        !self.is_enough.load(Ordering::SeqCst)
    }
}

/// The running clients.
pub struct Load {
    told: Arc<Told>,
    registers: Shared,
    clients: JoinSet<()>,
}

/// A client with at most one connection, to one of the hosts.
pub struct Caller {
    addresses: Vec<SocketAddr>,
    /// Index of the current host.
    at: usize,
    /// Whether the client switches hosts after a failure.
    moves: bool,
    client: Option<Client>,
    os: Os,
    told: Arc<Told>,
}

impl Caller {
    /// Returns whether the client should keep running.
    pub fn goes_on(&self) -> bool {
        self.told.goes_on()
    }

    /// Makes one attempt. Returns `None` if it fails.
    pub async fn attempt(
        &mut self,
        function: &str,
        arguments: &Value,
        key: Option<&str>,
    ) -> Option<Value> {
        let options = CallOptions {
            idempotency_key: key.map(Into::into),
            ..within(ATTEMPT)
        };
        let answer =
            tokio::time::timeout(ATTEMPT * 2, self.ask(function, arguments, &options)).await;
        let code = match answer {
            Ok(Ok(value)) => return Some(value),
            Ok(Err(ClientError::Refused(error))) => {
                let is_passing = matches!(
                    error.code(),
                    "unavailable" | "overloaded" | "deadline-exceeded" | "cancelled"
                );
                assert!(is_passing, "{function}: {error}");
                error.code().to_owned()
            }
            Ok(Err(error)) => {
                self.client = None;
                match error {
                    ClientError::Connect { .. } => "no-connection".to_owned(),
                    ClientError::Lost { .. } | ClientError::Timeout { .. } => "lost".to_owned(),
                    error => error.to_string(),
                }
            }
            Err(_) => {
                // The host is paused.
                self.client = None;
                "silent".to_owned()
            }
        };
        self.told.failed(&code);
        if self.moves {
            self.client = None;
            self.at = (self.at + 1) % self.addresses.len();
        }
        tokio::time::sleep(AGAIN_AFTER).await;
        None
    }

    async fn ask(
        &mut self,
        function: &str,
        arguments: &Value,
        options: &CallOptions,
    ) -> Result<Value, ClientError> {
        let client = match &self.client {
            Some(client) => client.clone(),
            None => {
                let client = Client::connect(self.addresses[self.at], &self.os).await?;
                self.client.insert(client).clone()
            }
        };
        client
            .call_json("database", function, arguments, options)
            .await
    }

    /// Retries a call with the same idempotency key until it succeeds.
    pub async fn insist(&mut self, function: &str, arguments: &Value, key: &str) -> Value {
        let started = Instant::now();
        let answer = loop {
            if let Some(answer) = self.attempt(function, arguments, Some(key)).await {
                break answer;
            }
            let waited = started.elapsed();
            assert!(
                waited < PATIENCE,
                "database.{function} with key {key} did not succeed within {waited:?}"
            );
        };
        let mut slowest = self.told.slowest.lock().expect("lock poisoned");
        *slowest = started.elapsed().max(*slowest);
        answer
    }
}

async fn write_with_key(mut caller: Caller, host: usize) {
    let told = Arc::clone(&caller.told);
    let mut number = 0;
    while told.goes_on() {
        number += 1;
        let key = format!("key-{host}-{number}");
        told.offered
            .lock()
            .expect("lock poisoned")
            .insert(key.clone());
        let answer = caller.insist("set", &json!([key, [1]]), &key).await;
        let revision = answer["ok"]
            .as_u64()
            .unwrap_or_else(|| panic!("{key}: {answer}"));
        told.written
            .lock()
            .expect("lock poisoned")
            .insert(key, revision);
        told.answered();
        tokio::time::sleep(PAUSE).await;
    }
}

async fn write_once(mut caller: Caller, host: usize) {
    let told = Arc::clone(&caller.told);
    let mut number = 0;
    while told.goes_on() {
        number += 1;
        let key = format!("once-{host}-{number}");
        told.offered
            .lock()
            .expect("lock poisoned")
            .insert(key.clone());
        if let Some(answer) = caller.attempt("set", &json!([key, [1]]), None).await {
            let revision = answer["ok"]
                .as_u64()
                .unwrap_or_else(|| panic!("{key}: {answer}"));
            told.written
                .lock()
                .expect("lock poisoned")
                .insert(key, revision);
            told.answered();
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn chain_key(host: usize) -> String {
    format!("chain-{host}")
}

async fn write_chain(mut caller: Caller, host: usize) {
    let told = Arc::clone(&caller.told);
    let chain = &told.chains[host];
    let (mut number, mut before) = (0_u64, Value::Null);
    while told.goes_on() {
        number += 1;
        chain.asked.store(number, Ordering::SeqCst);
        let arguments = json!([chain_key(host), before, number.to_le_bytes()]);
        let key = format!("chain-{host}-{number}");
        let answer = caller.insist("compare-and-swap", &arguments, &key).await;
        let Some(revision) = answer["ok"].as_u64() else {
            panic!(
                "chain {host} has a single writer, but link {number} found an unexpected predecessor: {answer}"
            );
        };
        before = json!(revision);
        chain.revision.store(revision, Ordering::SeqCst);
        chain.acknowledged.store(number, Ordering::SeqCst);
        told.answered();
        tokio::time::sleep(PAUSE).await;
    }
}

fn length(value: &Value) -> u64 {
    let bytes = value.as_array().map(|bytes| {
        let bytes = bytes.iter().map(|byte| byte.as_u64().unwrap_or_default());
        bytes.rev().fold(0, |sum, byte| sum << 8 | byte)
    });
    bytes.unwrap_or_default()
}

/// Reads all chains through one host, and checks that no read is older than what was acknowledged
/// before it started.
async fn read(mut caller: Caller, host: usize) {
    let told = Arc::clone(&caller.told);
    let mut turn = host;
    while told.goes_on() {
        turn = (turn + 1) % told.chains.len();
        let chain = &told.chains[turn];
        let least = chain.acknowledged.load(Ordering::SeqCst);
        if let Some(answer) = caller.attempt("get", &json!([chain_key(turn)]), None).await {
            let most = chain.asked.load(Ordering::SeqCst);
            let seen = length(&answer["ok"]["value"]);
            assert!(
                (least..=most).contains(&seen),
                "{} returned link {seen} of chain {turn}, but {least} was already acknowledged and {most} attempted",
                HOSTS[host]
            );
            told.reads.fetch_add(1, Ordering::SeqCst);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

impl Load {
    /// Starts clients for all hosts.
    pub fn start(trio: &Trio) -> Self {
        let (told, registers) = (Arc::new(Told::default()), Shared::default());
        let mut clients = JoinSet::new();
        let addresses: Vec<SocketAddr> = HOSTS.iter().map(|host| trio.address(host).api).collect();
        for host in 0..HOSTS.len() {
            let caller = |moves| Caller {
                addresses: addresses.clone(),
                at: host,
                moves,
                client: None,
                os: Os::real(),
                told: Arc::clone(&told),
            };
            clients.spawn(write_with_key(caller(true), host));
            clients.spawn(write_once(caller(false), host));
            clients.spawn(write_chain(caller(true), host));
            clients.spawn(read(caller(false), host));
            clients.spawn(registers.clone().use_keys(caller(true), host));
        }
        Self {
            told,
            registers,
            clients,
        }
    }

    /// Waits until `more` further writes are acknowledged.
    pub async fn until_answers(&mut self, more: u64) {
        let enough = self.told.answers.load(Ordering::SeqCst) + more;
        until(
            &format!("{more} more writes are acknowledged"),
            async || {
                if let Some(ended) = self.clients.try_join_next() {
                    panic!("a client exited: {ended:?}");
                }
                (self.told.answers.load(Ordering::SeqCst) >= enough).then_some(())
            },
        )
        .await;
    }

    /// Returns the number of acknowledged writes.
    pub fn answers(&self) -> u64 {
        self.told.answers.load(Ordering::SeqCst)
    }

    /// Returns the number of failed attempts by error code.
    pub fn failures(&self) -> BTreeMap<String, u64> {
        self.told.failures.lock().expect("lock poisoned").clone()
    }

    /// Returns and resets the longest duration of a write with an idempotency key.
    pub fn slowest(&self) -> Duration {
        std::mem::take(&mut *self.told.slowest.lock().expect("lock poisoned"))
    }

    /// Stops the clients and waits for their current calls.
    async fn finish(&mut self) {
        self.told.is_enough.store(true, Ordering::SeqCst);
        let ended = async {
            while let Some(ended) = self.clients.join_next().await {
                ended.expect("client task panicked");
            }
        };
        let ended = tokio::time::timeout(PATIENCE, ended).await;
        ended.expect("every call should finish");
    }

    /// Stops the load, waits until all hosts agree, and compares each host's data with the clients'
    /// acknowledgements.
    pub async fn compare(mut self, trio: &Trio) -> String {
        self.finish().await;
        trio.until_equal(&HOSTS).await;
        for host in HOSTS {
            let client = Client::connect(trio.address(host).api, &trio.os).await;
            let all = scan(&client.expect("failed to connect")).await;
            self.check(host, &all.expect("database should respond"));
        }
        let told = &self.told;
        format!(
            "{} writes acknowledged, {} reads, {} linearizable calls on shared keys, failed attempts: {:?}",
            told.answers.load(Ordering::SeqCst),
            told.reads.load(Ordering::SeqCst),
            self.registers.check(),
            self.failures(),
        )
    }

    fn check(&self, host: &str, there: &BTreeMap<String, u64>) {
        let told = &self.told;
        for (key, revision) in told.written.lock().expect("lock poisoned").iter() {
            assert_eq!(there.get(key), Some(revision), "{key} on {host}");
        }
        let offered = told.offered.lock().expect("lock poisoned");
        for (key, revision) in there {
            if let Some(chain) = key.strip_prefix("chain-") {
                // A chain has a single writer, so its value must have the last acknowledged
                // revision.
                let chain = &told.chains[chain
                    .parse::<usize>()
                    .expect("chain suffix should be a number")];
                assert_eq!(
                    *revision,
                    chain.revision.load(Ordering::SeqCst),
                    "{key} on {host}"
                );
            } else if key.starts_with("key-") || key.starts_with("once-") {
                assert!(offered.contains(key), "{key} on {host} was never written");
            }
        }
        let revisions: BTreeSet<u64> = there.values().copied().collect();
        assert_eq!(
            revisions.len(),
            there.len(),
            "each write should have its own revision"
        );
    }
}
