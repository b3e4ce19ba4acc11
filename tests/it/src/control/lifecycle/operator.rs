//! An operator's view of three hosts: cluster files, commands, and the hosts' responses.

use crate::durability::hosts::{Hosts, KEYS, with_key};
use crate::replication::group_fixture::{HOSTS, run};
use crate::replication::partitions::booking;
use crate::support::cluster::{self, PATIENCE};
use crate::support::paths;
use bookshop_admin::client;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

/// The partitioned service. Every other name is a store.
pub const LEDGER: &str = "ledger";
/// What each migration of the ledger adds to every account.
const BONUS: u64 = 1_000_000;
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The section of a store or of the ledger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Section {
    pub hosts: Vec<&'static str>,
    /// Partition count. Only applies to the ledger.
    pub partitions: usize,
    /// Version of the ledger's component.
    pub version: u8,
}

/// The sections of a cluster file, by name.
pub type Layout = BTreeMap<&'static str, Section>;

pub fn on(hosts: &[&'static str]) -> Section {
    Section {
        hosts: hosts.to_vec(),
        partitions: 1,
        version: 0,
    }
}

/// Returns the groups of a section.
pub fn groups(name: &str, section: &Section) -> Vec<String> {
    match name {
        LEDGER => (1..=section.partitions)
            .map(|number| format!("{name}:{number}"))
            .collect(),
        _ => vec![name.to_owned()],
    }
}

pub struct Operator {
    pub hosts: Hosts,
    /// The cluster file up to its first service.
    head: String,
}

impl Operator {
    /// Prepares hosts with or without the control service, but does not start them.
    pub fn prepare(has_control: bool) -> Self {
        let hosts = Hosts::prepare(&HOSTS, &format!("{KEYS}control = {has_control}\n"), "");
        let head = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
        Self { hosts, head }
    }

    /// Starts all hosts of a cluster with `control`, and waits for the first revision.
    pub async fn start(layout: &Layout) -> Self {
        let mut operator = Self::prepare(true);
        operator.launch_all(layout).await;
        operator
    }

    pub async fn launch_all(&mut self, layout: &Layout) {
        for host in HOSTS {
            self.launch(host, layout);
        }
        self.until_current().await;
        self.until_complete(layout).await;
    }

    /// Starts a host with its own cluster file.
    pub fn launch(&mut self, host: &'static str, layout: &Layout) {
        self.hosts.file = self.file(layout, "");
        self.hosts.launch(host);
    }

    /// Writes a new cluster file.
    pub fn file(&self, layout: &Layout, more: &str) -> PathBuf {
        let mut text = self.head.clone();
        for (name, section) in layout {
            let (hosts, replicas) = (&section.hosts, section.hosts.len());
            text += &match *name {
                LEDGER => format!(
                    "\n[service.ledger]\nwasm = {:?}\nhosts = {hosts:?}\nreplicated = {{ replicas = {replicas}, partitions = {}, by = \"account\", across = [{all:?}], queries = [{all:?}] }}\n",
                    self.component(section.version),
                    section.partitions,
                    all = "fixture:partitions/ledger.balances",
                ),
                _ => format!("\n[store.{name}]\nreplicas = {replicas}\nhosts = {hosts:?}\n"),
            };
        }
        let file = self.path(&(paths::unique("file") + ".toml"));
        std::fs::write(&file, text + more).expect("failed to write the cluster file");
        file
    }

    /// Returns a version of the ledger: the same code with a different custom section.
    pub fn component(&self, version: u8) -> PathBuf {
        let file = self.path(&format!("ledger-{version}.wasm"));
        if !file.exists() {
            let mut bytes =
                std::fs::read(paths::guest("fixture-ledger")).expect("guest should be built");
            bytes.extend([0, 3, 1, b'v', version]);
            std::fs::write(&file, bytes).expect("failed to write the component");
        }
        file
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.hosts.file.with_file_name(name)
    }

    /// Returns the running hosts.
    pub fn up(&self) -> Vec<&'static str> {
        HOSTS
            .into_iter()
            .filter(|host| self.hosts.runs(host))
            .collect()
    }

    /// Kills a host and deletes everything in its data directory.
    pub async fn lose_disk(&mut self, host: &str) {
        self.hosts.kill(host).await;
        std::fs::remove_dir_all(self.hosts.folder(host))
            .expect("failed to remove the data directory");
    }

    /// Runs a command against the first running host. Returns the exit code and the output.
    pub async fn command(&self, words: &[&str]) -> (i32, String) {
        let admin = self.hosts.address(self.up()[0]).admin.to_string();
        let (code, stdout, stderr) = run(&[words, &["--admin", &admin]].concat()).await;
        (code, stdout + &stderr)
    }

    /// Runs a command that activates a revision, and waits until all hosts that are up run it.
    pub async fn roll_out(&self, words: &[&str]) -> (i32, String) {
        let waiting = if self.up() == HOSTS {
            "--wait=170s"
        } else {
            "--no-wait"
        };
        let (code, output) = self.command(&[words, &[waiting]].concat()).await;
        if code == 0 {
            self.until_current().await;
        }
        (code, output)
    }

    pub async fn try_apply(&self, layout: &Layout, flags: &[&str]) -> (i32, String) {
        let file = self.file(layout, "");
        let words = ["apply", file.to_str().expect("text"), "--yes"];
        self.roll_out(&[&words, flags].concat()).await
    }

    /// Applies a file that must be accepted. Returns the output.
    pub async fn apply(&self, layout: &Layout, flags: &[&str]) -> String {
        let (code, output) = self.try_apply(layout, flags).await;
        assert_eq!(code, 0, "{output}");
        output
    }

    /// Sends a request to a host's admin interface. Returns `None` unless it succeeds.
    pub async fn admin(&self, host: &str, path: &str, body: Option<&Value>) -> Option<Value> {
        let address = self.hosts.address(host).admin;
        let answer = client::request(&self.hosts.os, address, path, body, PATIENCE).await;
        let (status, value) = answer.ok()?;
        status.is_success().then_some(value)
    }

    /// Waits until every host that is up runs the active revision.
    pub async fn until_current(&self) {
        for host in self.up() {
            until(&format!("{host} runs the active revision"), async || {
                let control = self.admin(host, "/v1/control", None).await?;
                let active = control["current"]["revision"].as_u64()?;
                let standings = control["standings"].as_array()?;
                let standing = standings.iter().find(|it| it["host"] == host)?;
                assert!(
                    standing["revision"] != active || standing["outcome"]["failed"].is_null(),
                    "{standing}"
                );
                // After a lost disk the registry still has the host's earlier report.
                let own = self.hosts.status(host).await?;
                (own["rollout"]["running"] == active
                    && standing["revision"] == active
                    && standing["outcome"] == "running")
                    .then_some(())
            })
            .await;
        }
    }

    /// Waits until each group has exactly the voters of the layout, and all slices have moved.
    pub async fn until_complete(&self, layout: &Layout) {
        let mut wanted = vec![("control".to_owned(), HOSTS.to_vec())];
        for (name, section) in layout {
            wanted.extend(
                groups(name, section)
                    .into_iter()
                    .map(|it| (it, section.hosts.clone())),
            );
        }
        for (group, hosts) in wanted {
            until(&format!("{group} is complete on {hosts:?}"), async || {
                let found = self
                    .admin(hosts[0], &format!("/v1/groups/{group}"), None)
                    .await?;
                let replicas = found["replicas"].as_array()?;
                let votes = |it: &Value| {
                    it["member"] == "voter"
                        && matches!(it["role"].as_str(), Some("leader" | "follower"))
                };
                let has_slices = found["slices"]["owned"] == found["slices"]["wanted"];
                (replicas.len() == hosts.len()
                    && found["copies"] == hosts.len()
                    && replicas.iter().all(votes)
                    && has_slices)
                    .then_some(())
            })
            .await;
        }
    }

    /// Writes a key through a host. Returns whether the write was acknowledged.
    pub async fn try_write(&self, host: &str, name: &str, key: &str) -> bool {
        if name == LEDGER {
            let (arguments, options) = (booking(key), with_key(key));
            return self
                .hosts
                .try_call(host, "ledger.book", &arguments, &options)
                .await
                .is_ok();
        }
        let entries = json!({ "entries": [{ "key": key, "text": "1" }] });
        self.admin(host, &format!("/v1/stores/{name}/set"), Some(&entries))
            .await
            .is_some()
    }

    pub async fn write(&self, host: &str, name: &str, key: &str) {
        let what = format!("{name} accepts {key} through {host}");
        until(&what, async || {
            self.try_write(host, name, key).await.then_some(())
        })
        .await;
    }

    /// Reads all keys through a host.
    pub async fn keys(&self, host: &str, name: &str) -> BTreeSet<String> {
        until(&format!("{host} reads {name}"), async || {
            if name == LEDGER {
                let (arguments, options) = (json!([]), Default::default());
                let balances = self
                    .hosts
                    .try_call(host, "ledger.balances", &arguments, &options)
                    .await;
                let balances: Vec<(String, u64)> =
                    serde_json::from_value(balances.ok()?).expect("pairs");
                let accounts: BTreeSet<String> = balances
                    .iter()
                    .map(|(account, _)| account.clone())
                    .collect();
                let is_booked_once = balances.iter().all(|(_, amount)| amount % BONUS == 1);
                assert!(
                    is_booked_once && accounts.len() == balances.len(),
                    "{balances:?}"
                );
                return Some(accounts);
            }
            let listed = self
                .admin(host, &format!("/v1/stores/{name}/list"), Some(&json!({})))
                .await?;
            let entries = listed["entries"].as_array()?.iter();
            entries
                .map(|entry| Some(entry["key"].as_str()?.to_owned()))
                .collect()
        })
        .await
    }

    /// Checks that every host that is up reads exactly these keys.
    pub async fn expect_keys(&self, name: &str, expected: &[&str]) {
        for host in self.up() {
            let keys = self.keys(host, name).await;
            assert_eq!(Vec::from_iter(keys), expected, "{name} through {host}");
        }
    }

    /// Returns the founding of each group that has started on a host.
    pub async fn foundings(&self, host: &str) -> BTreeMap<String, String> {
        let status = until(&format!("{host} responds"), async || {
            self.hosts.status(host).await
        })
        .await;
        let replicas = status["replicas"].as_array().expect("a list").iter();
        let founding = |it: &Value| {
            Some((
                it["group"].as_str()?.to_owned(),
                it["founding"].as_str()?.to_owned(),
            ))
        };
        replicas.filter_map(founding).collect()
    }

    /// Waits until a host reports a problem with this text.
    pub async fn until_problem(&self, host: &str, text: &str) {
        until(&format!("{host} reports {text:?}"), async || {
            let status = self.admin(host, "/v1/status", None).await?;
            status["problems"].to_string().contains(text).then_some(())
        })
        .await;
    }

    /// Waits until exactly one host reports that it leads `group`, and returns that host.
    pub async fn until_one_leader(&self, group: &str) -> &'static str {
        until(&format!("{group} has one leader"), async || {
            let mut leaders = Vec::new();
            for host in self.up() {
                let status = self.hosts.status(host).await?;
                let mut groups = status["groups"].as_array()?.iter();
                let leads = groups.any(|it| it["service"] == group && it["role"] == "leader");
                leaders.extend(leads.then_some(host));
            }
            leaders.pop().filter(|_| leaders.is_empty())
        })
        .await
    }
}

/// Like [`cluster::until`], but polls less often: many clusters run concurrently, and each poll is
/// a request.
pub async fn until<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    cluster::until(what, async || {
        let found = look().await;
        if found.is_none() {
            tokio::time::sleep(LOOK_EVERY).await;
        }
        found
    })
    .await
}
