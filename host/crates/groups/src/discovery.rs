//! Discovery between hosts before their replicas can communicate: which replicas already exist, and
//! which ID a new one gets.

use bookshop_config::builtin::CONTROL;
use bookshop_config::{Config, GroupName, HostName};
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_replica::discovery::{HostFacts, Layout, ReplicaReport, ReportedBirth, Survey};
use bookshop_replica::founding::decision::Control;
use bookshop_replica::identity::Identity;
use bookshop_replica::network::{HelloFuture, HelloSource, ReplicaRequests};
use bookshop_replica::role::RoleStatus;
use bookshop_replica::roster::Roster;
use bookshop_services::group::Request;
use bytes::Bytes;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// Interval between polls of the other hosts. Each poll is one small request per host.
const ROUND: Duration = Duration::from_secs(1);
/// Maximum state hashes that a host reports. Covers a few seconds under load and bounds the
/// response size.
const HASHES_MAX: usize = 4;

/// A discovery request from one host to another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiscoveryRequest {
    /// Requests a report on all of the host's replicas.
    Hello,
    /// Requests membership in a service's group, for a host that currently has no replica of it.
    Join(String),
    /// Requests a report on one group and on the host's cluster file.
    Survey(String),
}

/// A discovery response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// Response to [`DiscoveryRequest::Hello`], keyed by service.
    Known(BTreeMap<String, ReplicaReport>),
    /// Response to [`DiscoveryRequest::Join`]: the ID of the new replica, or the reason for
    /// refusal.
    Joined(Result<u64, String>),
    /// Response to [`DiscoveryRequest::Survey`].
    Surveyed(Box<Survey>),
}

/// The last response of the service `control`.
#[derive(Debug, Clone)]
pub struct ActiveRevision {
    /// The revision number, or 0 before the first revision.
    pub revision: u64,
    /// Its cluster file.
    pub config: Arc<Config>,
    /// The revision that last removed each service.
    pub removals: BTreeMap<String, u64>,
}

/// The status of a local replica, whether or not its service is in the cluster file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalReplica {
    /// The group.
    pub group: String,
    /// The ID of the replica's founding, or `None` if the group has not started on this host.
    pub founding: Option<String>,
    /// Whether it is a member that has the group's state.
    pub has_state: bool,
    /// Why the replica is not running yet.
    pub waiting: Option<String>,
    /// Hosts that have a replica of another founding.
    pub conflicts: Vec<String>,
}

impl LocalReplica {
    fn of(group: &str, report: &ReplicaReport) -> Self {
        let has_started = matches!(
            report.birth,
            Some(ReportedBirth::Started | ReportedBirth::Removed)
        );
        Self {
            group: group.to_owned(),
            founding: has_started.then(|| report.founding().to_string()),
            has_state: report.birth == Some(ReportedBirth::Started) && !report.hosts.is_empty(),
            ..Self::default()
        }
    }
}

/// The replica information that this host reports to its peers, and the handler for their requests.
/// Shared by all clones.
#[derive(Clone)]
pub struct Registry {
    config: Arc<Config>,
    revision: u64,
    is_new: bool,
    shared: Arc<Mutex<Shared>>,
}

#[derive(Default)]
struct Shared {
    entries: BTreeMap<String, Entry>,
    active: Option<ActiveRevision>,
    /// The replicas of each host that responded in the last round.
    elsewhere: BTreeMap<String, Vec<LocalReplica>>,
}

#[derive(Default)]
struct Entry {
    told: ReplicaReport,
    waiting: Option<String>,
    conflicts: Vec<String>,
    requests: Option<mpsc::WeakSender<Request>>,
}

impl Registry {
    /// Creates the registry of a host that runs `config` as `revision`. `is_new` means that the
    /// host started with an empty data directory.
    #[must_use]
    pub fn new(config: Arc<Config>, revision: u64, is_new: bool) -> Self {
        Self {
            config,
            revision,
            is_new,
            shared: Arc::default(),
        }
    }

    /// Registers the request channel of a service's replica.
    pub fn add(&self, service: &str, requests: mpsc::WeakSender<Request>) {
        self.with(service, |entry| entry.requests = Some(requests));
    }

    /// Publishes a replica that is not running, with the members that it last knew.
    pub fn show(&self, service: &str, identity: Option<&Identity>, roster: &Roster) {
        let report = identity.map(|identity| ReplicaReport {
            birth: Some(identity.birth.into()),
            hosts: names(roster),
            id: identity.id,
            next_id: roster.next_id,
            lineage: identity.lineage.clone(),
            ..ReplicaReport::default()
        });
        self.with(service, |entry| entry.told = report.unwrap_or_default());
    }

    /// Records why a replica does not run yet.
    pub(crate) fn set_waiting(&self, service: &str, reason: Option<String>) {
        self.with(service, |entry| entry.waiting = reason);
    }

    /// Records which hosts have a replica of another founding.
    pub(crate) fn set_conflicts(&self, service: &str, hosts: &BTreeSet<HostName>) {
        let hosts = hosts.iter().map(ToString::to_string).collect();
        self.with(service, |entry| entry.conflicts = hosts);
    }

    /// Records the response of `control`. Replicas of removed services then delete themselves.
    pub fn set_active(&self, active: ActiveRevision) {
        self.shared().active = Some(active);
    }

    /// Returns the last response of `control`.
    #[must_use]
    pub fn active(&self) -> Option<ActiveRevision> {
        self.shared().active.clone()
    }

    /// Returns the state of a group according to `control`.
    #[must_use]
    pub fn control(&self, group: &str) -> Control {
        if !self.config.cluster.control || group == CONTROL {
            return Control::Off;
        }
        let known = |active: &ActiveRevision| Control::Known {
            revision: active.revision,
            layout: Layout::of(&active.config, group),
            removed_in: active.removals.get(GroupName::service_of(group)).copied(),
        };
        self.shared()
            .active
            .as_ref()
            .map_or(Control::Unknown, known)
    }

    /// Returns whether this host still has a replica of a founding that was removed.
    #[must_use]
    pub fn is_removed(&self, group: &str) -> bool {
        let service = GroupName::service_of(group);
        let is_listed = |active: &ActiveRevision| active.removals.contains_key(service);
        // Fast path: every replica calls this ten times a second, and few services are ever
        // removed.
        let is_listed = self.shared().active.as_ref().is_some_and(is_listed);
        is_listed && self.control(group).has_removed(&self.describe(group).0)
    }

    /// Returns this host's replica of a group, and the layout in its cluster file.
    #[must_use]
    pub fn describe(&self, group: &str) -> (ReplicaReport, HostFacts) {
        let shared = self.shared();
        let seen = shared.active.as_ref().map_or(0, |active| active.revision);
        let facts = HostFacts {
            layout: Layout::of(&self.config, group),
            revision: self.revision.max(seen),
            is_new: self.is_new,
        };
        let replica = shared.entries.get(group).map(|entry| entry.told.clone());
        (replica.unwrap_or_default(), facts)
    }

    /// Returns all replicas that this host has or is waiting for.
    #[must_use]
    pub fn replicas(&self) -> Vec<LocalReplica> {
        let replica = |(group, entry): (&String, &Entry)| LocalReplica {
            waiting: entry.waiting.clone(),
            conflicts: entry.conflicts.clone(),
            ..LocalReplica::of(group, &entry.told)
        };
        let shared = self.shared();
        let replicas = shared.entries.iter().map(replica);
        replicas
            .filter(|it| it.founding.is_some() || it.waiting.is_some())
            .collect()
    }

    /// Returns the replicas of the other hosts, as reported within the last second.
    #[must_use]
    pub fn elsewhere(&self) -> BTreeMap<String, Vec<LocalReplica>> {
        self.shared().elsewhere.clone()
    }

    /// Records the members of a service's group.
    pub(crate) fn has_members(&self, service: &str, roster: &Roster) {
        self.with(service, |entry| {
            let members = roster.hosts.iter();
            entry.told.members = members.map(|(id, host)| (*id, host.to_string())).collect();
            entry.told.next_id = roster.next_id;
            entry.told.hosts = names(roster);
        });
    }

    /// Records the hash of a replica's state as of entry `index`.
    pub(crate) fn has_hash(&self, service: &str, index: u64, hash: &str) {
        self.with(service, |entry| {
            entry.told.hashes.insert(index, hash.to_owned());
            while entry.told.hashes.len() > HASHES_MAX {
                entry.told.hashes.pop_first();
            }
        });
    }

    /// Returns the channel of the local replica that receives other hosts' reports about a service.
    fn interested(&self, service: &str) -> Option<mpsc::Sender<Request>> {
        let shared = self.shared();
        shared.entries.get(service)?.requests.as_ref()?.upgrade()
    }

    /// Records a replica's current members and leader.
    pub fn stand(&self, service: &str, roster: &Roster, standing: &RoleStatus) {
        self.with(service, |entry| {
            entry.told.hosts = names(roster);
            entry.told.leader = standing.leader.as_ref().map(ToString::to_string);
        });
    }

    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn with(&self, service: &str, change: impl FnOnce(&mut Entry)) {
        change(self.shared().entries.entry(service.to_owned()).or_default());
    }

    fn known(&self) -> BTreeMap<String, ReplicaReport> {
        let shared = self.shared();
        let told = shared.entries.iter();
        told.map(|(service, entry)| (service.clone(), entry.told.clone()))
            .collect()
    }

    async fn join(&self, host: HostName, service: &str) -> Result<u64, String> {
        let nothing = || format!("there is no replica of {service} here");
        let requests = self.interested(service).ok_or_else(nothing)?;
        let (reply, joined) = oneshot::channel();
        let asked = requests.send(Request::Join(host, reply)).await;
        asked.map_err(|_| nothing())?;
        joined.await.unwrap_or_else(|_| Err(nothing()))
    }

    async fn answer(&self, from: HostName, question: Bytes) -> Bytes {
        let reply = match serde_json::from_slice(&question) {
            Ok(DiscoveryRequest::Join(service)) => Reply::Joined(self.join(from, &service).await),
            Ok(DiscoveryRequest::Survey(group)) => {
                let (replica, facts) = self.describe(&group);
                let host = Some(facts);
                Reply::Surveyed(Box::new(Survey { replica, host }))
            }
            // An unknown request from a newer host gets the general report.
            Ok(DiscoveryRequest::Hello) | Err(_) => Reply::Known(self.known()),
        };
        serde_json::to_vec(&reply).unwrap_or_default().into()
    }
}

impl HelloSource for Registry {
    fn hello(&self, from: HostName, question: Bytes) -> HelloFuture<'_> {
        Box::pin(self.answer(from, question))
    }
}

/// Polls the other hosts and forwards their reports to the local replicas. Runs until dropped.
pub async fn run(
    registry: Registry,
    others: Vec<HostName>,
    asking: Arc<dyn ReplicaRequests>,
    os: Os,
) {
    let Ok(question) = serde_json::to_vec(&DiscoveryRequest::Hello) else {
        return;
    };
    let question = Bytes::from(question);
    loop {
        let rounds = others
            .iter()
            .map(|other| listen(&registry, other, asking.as_ref(), question.clone()));
        join_all(rounds).await;
        sleep(os.clock.as_ref(), ROUND).await;
    }
}

/// Polls one host and forwards its report.
async fn listen(
    registry: &Registry,
    other: &HostName,
    asking: &dyn ReplicaRequests,
    question: Bytes,
) {
    let answer = asking.hello(other, question).await.ok();
    let Some(Reply::Known(mut known)) = answer.and_then(|it| serde_json::from_slice(&it).ok())
    else {
        registry.shared().elsewhere.remove(other.as_str());
        return;
    };
    let replicas = known
        .iter()
        .map(|(group, it)| LocalReplica::of(group, it))
        .collect();
    registry
        .shared()
        .elsewhere
        .insert(other.to_string(), replicas);
    let groups: Vec<String> = registry.shared().entries.keys().cloned().collect();
    for group in groups {
        // An empty report ends a conflict with a host that has deleted its replica.
        let told = known.remove(&group).unwrap_or_default();
        if let Some(requests) = registry.interested(&group) {
            // The replica may have stopped.
            let _ = requests.send(Request::Heard(other.clone(), told)).await;
        }
    }
}

fn names(roster: &Roster) -> Vec<String> {
    roster.hosts.values().map(ToString::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_replica::founding::{Founding, Lineage, PREDECESSORS_MAX};
    use bookshop_replica::identity::Birth;
    use bookshop_replica::network::HELLO_BYTES_MAX;

    /// The maximum number of groups in a host's state store.
    const GROUPS: usize = 4096;

    #[tokio::test]
    async fn what_a_host_says_of_all_its_groups_is_never_too_long_to_be_read() {
        let hosts: Vec<HostName> = (0..14)
            .map(|number| format!("h{number:062}").parse().expect("a name"))
            .collect();
        let founding = Founding::draw(u64::MAX);
        let lineage = (0..PREDECESSORS_MAX).fold(Lineage::default(), |it, _| it.after(founding));
        let roster = Roster::from_number(founding.id(7_000_001), &hosts);
        let file = "[cluster]\nname = \"shop\"\n[[host]]\nname = \"alpha\"\nhttp = \"127.0.0.1:1\"\npeer = \"127.0.0.1:2\"\napi = \"127.0.0.1:3\"\nadmin = \"127.0.0.1:4\"\n";
        let config = Config::parse("shop.toml".as_ref(), file).expect("a valid file");
        let registry = Registry::new(Arc::new(config), 0, false);
        for group in 0..GROUPS {
            let service = format!("s{group:062}");
            let mut identity =
                Identity::first(&service, roster.next_id, roster.clone(), Birth::Started);
            identity.lineage = Some(lineage.clone());
            registry.show(&service, Some(&identity), &roster);
            registry.has_members(&service, &roster);
            for index in 0..HASHES_MAX as u64 {
                registry.has_hash(&service, u64::MAX - index, &"f".repeat(32));
            }
        }
        let question = serde_json::to_vec(&DiscoveryRequest::Hello).expect("it is JSON");
        let answer = registry.hello(hosts[0].clone(), question.into()).await;
        assert!(answer.len() <= HELLO_BYTES_MAX, "{}", answer.len());
        // The limit should be no more than a few times the largest response.
        assert!(answer.len() > HELLO_BYTES_MAX / 4, "{}", answer.len());
    }
}
