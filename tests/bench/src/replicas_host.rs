//! Three hosts with replicated services, with leader lookup and fault injection.

use crate::cluster::Cluster;
use crate::cluster_file::{Addresses, ClusterFile, Draft};
use crate::shop_client::ShopClient;
use crate::{Outcome, paths};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The host names. Their directories are wiped before each start, so no other benchmark uses these
/// names.
pub const HOSTS: [&str; 3] = ["first", "second", "third"];
/// Timeout for a leader to be elected, or for a killed host to return.
pub const PATIENCE: Duration = Duration::from_secs(60);
/// The polling interval of waits.
const POLL: Duration = Duration::from_millis(20);
/// The services and their query functions.
const SERVICES: [(&str, &str); 2] = [
    ("database", "bookshop:shop/database.get"),
    ("order-queue", "bookshop:shop/order-queue.depth"),
];

/// Writes the cluster file: the database and the order queue on all hosts, each fresh and pooled,
/// as in the single-host benchmark.
///
/// # Errors
/// A component is not built.
pub fn file() -> Outcome<ClusterFile> {
    draft()?.write()
}

/// Writes the same file with hot swaps enabled.
///
/// # Errors
/// A component is not built.
pub fn controlled_file(swapped: &str) -> Outcome<ClusterFile> {
    draft()?.controlled(swapped)?.write()
}

fn draft() -> Outcome<Draft> {
    let mut text = "[cluster]\nname = \"replicas\"\n\n[chaos]\nenabled = true\n".to_owned();
    for host in HOSTS {
        text += &format!("\n[[host]]\nname = {host:?}\n");
    }
    for (name, query) in SERVICES {
        let wasm = paths::guest(name)?;
        for (suffix, instance) in [("", "per-call"), ("-pooled", "pooled")] {
            text += &format!(
                "\n[service.{name}{suffix}]\nwasm = {wasm:?}\ninstance = {instance:?}\nreplicated = {{ replicas = {}, queries = [{query:?}] }}\nlimits = {{ memory = \"16MiB\", storage = \"1GiB\", arguments = \"64MiB\" }}\n",
                HOSTS.len()
            );
        }
    }
    Draft::of(&text)
}

/// Returns one host's data directory, whose disk is used to measure the lower bounds.
///
/// # Errors
/// See [`paths::target`].
pub fn folder() -> Outcome<PathBuf> {
    Ok(paths::data()?.join(HOSTS[0]))
}

/// Three running hosts.
pub struct Hosts {
    cluster: Cluster,
    client: ShopClient,
}

/// A group's state as its hosts report it.
#[derive(Debug, Clone)]
pub struct Seen {
    /// The leader's host index.
    pub leader: usize,
    /// The newest term, a lower bound on the number of elections.
    pub term: u64,
}

impl Hosts {
    /// Starts the hosts empty and waits until every group has a leader and all its replicas.
    ///
    /// # Errors
    /// The hosts do not start.
    pub fn start(program: &Path, file: &ClusterFile) -> Outcome<Self> {
        let groups = SERVICES.map(|(name, _)| [name.to_owned(), format!("{name}-pooled")]);
        Self::start_groups(
            program,
            file,
            groups.as_flattened().iter().map(String::as_str),
        )
    }

    /// Like [`start`](Self::start), for a file with other groups.
    ///
    /// # Errors
    /// The hosts do not start.
    pub fn start_groups<'a>(
        program: &Path,
        file: &ClusterFile,
        groups: impl Iterator<Item = &'a str>,
    ) -> Outcome<Self> {
        paths::forget(&HOSTS)?;
        let mut cluster = Cluster::start(program, file)?;
        cluster.until_running(PATIENCE)?;
        let client = ShopClient::new()?;
        let hosts = Self { cluster, client };
        for group in groups {
            hosts.settled(group)?;
        }
        Ok(hosts)
    }

    /// Returns the hosts' addresses, in order.
    #[must_use]
    pub fn addresses(&self) -> &[Addresses] {
        &self.cluster.hosts
    }

    /// Returns the hosts' process IDs, in order.
    ///
    /// # Errors
    /// A host does not respond.
    pub fn pids(&self) -> Outcome<Vec<u32>> {
        self.cluster.host_pids()
    }

    /// Retries `attempt` until it succeeds.
    ///
    /// # Errors
    /// Same as [`Cluster::until`], after [`PATIENCE`].
    pub fn until(&mut self, attempt: impl FnMut() -> Outcome) -> Outcome {
        self.cluster.until(PATIENCE, attempt)
    }

    /// Waits until all replicas of a service are up and agree on the leader.
    ///
    /// # Errors
    /// They do not within [`PATIENCE`].
    pub fn settled(&self, service: &str) -> Outcome<Seen> {
        let end = Instant::now() + PATIENCE;
        loop {
            let error = match self.seen(service) {
                Ok(seen) => return Ok(seen),
                Err(error) => error,
            };
            if Instant::now() >= end {
                return Err(format!("{service} does not settle: {error}").into());
            }
            std::thread::sleep(POLL);
        }
    }

    /// Returns the current state of a service's group.
    ///
    /// # Errors
    /// A replica is missing, or there is no leader.
    pub fn seen(&self, service: &str) -> Outcome<Seen> {
        let mut seen = None;
        for host in self.addresses() {
            let status = self.client.status(host.admin)?;
            let groups = status["groups"].as_array().into_iter().flatten();
            let group = groups
                .filter(|group| group["service"] == service)
                .find_map(|group| self.group(group))
                .ok_or_else(|| {
                    format!("{service} as {} sees it: {}", host.name, status["groups"])
                })?;
            seen = Some(group);
        }
        seen.ok_or_else(|| "there are no hosts".into())
    }

    fn group(&self, group: &Value) -> Option<Seen> {
        let replicas = group["replicas"].as_array()?;
        let roles = || {
            replicas
                .iter()
                .filter_map(|replica| replica["role"].as_str())
        };
        let is_whole = roles().filter(|role| *role == "leader").count() == 1
            && roles().filter(|role| *role == "follower").count() == HOSTS.len() - 1;
        let leader = group["leader"].as_str().filter(|_| is_whole)?;
        Some(Seen {
            leader: HOSTS.iter().position(|host| *host == leader)?,
            term: group["term"].as_u64()?,
        })
    }

    /// Kills a host to simulate a crash. It is restarted automatically.
    ///
    /// # Errors
    /// The host cannot be killed.
    pub fn kill(&self, place: usize) -> Outcome {
        let pid = *self.pids()?.get(place).ok_or("there is no such host")?;
        crate::child::kill(pid)
    }

    /// Silently drops all messages between these pairs of hosts.
    ///
    /// # Errors
    /// A host refuses the request.
    pub fn cut(&self, pairs: &[(usize, usize)]) -> Outcome {
        let links: Vec<Value> = pairs
            .iter()
            .flat_map(|(one, other)| [(one, other), (other, one)])
            .map(|(from, to)| json!({ "from": HOSTS[*from], "to": HOSTS[*to] }))
            .collect();
        let injection = json!({ "links": links, "drop_percent": 100.0 });
        self.client
            .admin(self.addresses()[0].admin, "/v1/chaos", &injection)
    }

    /// Heals all faults.
    ///
    /// # Errors
    /// A host refuses the request.
    pub fn heal(&self) -> Outcome {
        self.client
            .admin(self.addresses()[0].admin, "/v1/chaos/heal", &json!({}))
    }

    /// Stops the hosts and deletes their data.
    ///
    /// # Errors
    /// The hosts do not stop.
    pub fn stop(self) -> Outcome {
        self.cluster.stop()?;
        paths::forget(&HOSTS)
    }
}
