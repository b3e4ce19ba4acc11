//! Recovers all replicas of a host from disk. [`startup`] starts them.

use super::bootstrap::Origin;
use super::discovery::Registry;
use super::snapshots::Pins;
use super::threads;
use bookshop_config::{Config, GroupName, HostName, ServiceConfig};
use bookshop_os::{Os, task};
use bookshop_replica::group;
use bookshop_replica::member::{self, Timing};
use bookshop_replica::published::PublishedState;
use bookshop_replica::roster::Roster;
use bookshop_replica::sessions::Bounds;
use bookshop_replica::wit::EntryKind;
use bookshop_services::group::fatal::FatalSignal;
use bookshop_services::group::{CheckpointRequest, GroupHandle, TaskChannels};
use bookshop_storage::state::{GroupId, Store, View};
use bookshop_storage::wal::{self, Log};
use bookshop_telemetry::{self as telemetry, LogCounters};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

mod error;
pub mod open;
mod partition_check;
mod startup;

pub use error::RecoveryError;
use open::{Files, OpenedStorage};
pub use startup::{GroupDependencies, Network, Receive, RunningGroups};

/// Directory of the log, relative to the host's directory.
pub const LOG_FOLDER: &str = "log";
/// Directory of the state store, relative to the host's directory.
pub const STATE_FOLDER: &str = "state";

/// Maximum checkpoint requests queued behind the running checkpoint.
const CHECKPOINTS_ASKED_MAX: usize = 16;
/// The length of a database's read lease. It is a constant because all hosts must agree on it. A new
/// leader is silent for slightly longer, which must be less than the shortest election timeout.
const READ_LEASE: Duration = Duration::from_millis(8);

/// Inputs for recovering the groups of a host.
pub struct Options {
    /// The cluster configuration.
    pub config: Arc<Config>,
    /// This host.
    pub host: HostName,
    /// The revision that the host runs, or 0.
    pub revision: u64,
    /// Whether the host starts with an empty data directory.
    pub is_new: bool,
    /// The host's diagnostic log.
    pub log: telemetry::Log,
    /// Access to the operating system.
    pub os: Os,
}

/// The recovered replicas, before they start.
pub struct RecoveredReplicas {
    /// `None` if the host stores no data.
    kept: Option<(Store, Log)>,
    replicas: Vec<RecoveredReplica>,
    options: Options,
    /// Channel for checkpoint requests.
    asking: mpsc::Sender<CheckpointRequest>,
    asked: mpsc::Receiver<CheckpointRequest>,
    /// The combined published state of each partitioned service, by name.
    wholes: BTreeMap<String, PublishedState>,
    /// Handles to the replicas, by group name.
    pub handles: BTreeMap<String, GroupHandle>,
    /// Other hosts that have replicas of the same groups, even if the configuration does not place
    /// them there.
    pub partners: BTreeSet<HostName>,
    /// Snapshots that other hosts may fetch.
    pub pins: Pins,
    /// The replica information reported to other hosts.
    pub registry: Registry,
    /// Counters for writes to the log.
    pub log_counters: Arc<LogCounters>,
    /// Signals that the host must stop.
    pub fatal: FatalSignal,
    /// Number of threads on which the groups will run.
    pub threads: usize,
}

struct RecoveredReplica {
    id: GroupId,
    name: String,
    /// The service that the group belongs to.
    service: String,
    /// Index of the group's state thread.
    thread: usize,
    origin: Origin,
    ends: TaskChannels,
}

/// Reads all of the host's stored data. A host without data and without replicated services creates
/// no files.
///
/// # Errors
/// See [`RecoveryError`]. Nothing has been changed, except that a torn end of the log may have been
/// truncated.
pub fn recover(options: Options) -> Result<RecoveredReplicas, RecoveryError> {
    let folder = options.config.cluster.data.join(options.host.as_str());
    let placed: Vec<String> = options
        .config
        .services
        .iter()
        .filter(|service| service.is_placed_on(&options.host))
        .flat_map(ServiceConfig::groups)
        .map(|group| group.to_string())
        .collect();
    let files = Files {
        blocks: &options.os.blocks,
        log: folder.join(LOG_FOLDER),
        state: folder.join(STATE_FOLDER),
        log_options: wal::Options::default(),
    };
    if placed.is_empty() && files.are_missing()? {
        return Ok(RecoveredReplicas::nothing(options));
    }
    let mut opened = files.open(&[])?;
    partition_check::check(&options.config, &opened.groups, &opened.store)?;
    opened.add(&placed, &files)?;
    let OpenedStorage {
        store,
        log,
        mut groups,
        cut,
    } = opened;
    if let Some(cut) = cut {
        let message = format!(
            "truncated {} bytes from the end of {}: they were being written when the host was terminated, and were never acknowledged",
            cut.bytes,
            cut.file.display()
        );
        options.log.info(None, &message);
    }
    for found in &mut groups {
        found.identity.take_if(|identity| identity.is_deleted());
    }
    groups.retain(|found| found.identity.is_some() || placed.contains(&found.name));
    let mut recovered = RecoveredReplicas::nothing(options);
    let configured = recovered.options.config.cluster.state_threads;
    recovered.threads = threads::count(configured, task::cores(), groups.len());
    for found in groups {
        recovered.add(&store, found)?;
    }
    recovered.kept = Some((store, log));
    Ok(recovered)
}

impl RecoveredReplicas {
    /// Creates the result for a host that stores no data.
    fn nothing(options: Options) -> Self {
        let (asking, asked) = mpsc::channel(CHECKPOINTS_ASKED_MAX);
        Self {
            asking,
            asked,
            partners: BTreeSet::new(),
            wholes: BTreeMap::new(),
            kept: None,
            replicas: Vec::new(),
            handles: BTreeMap::new(),
            pins: Pins::new(options.os.clone()),
            registry: Registry::new(
                Arc::clone(&options.config),
                options.revision,
                options.is_new,
            ),
            log_counters: Arc::default(),
            fatal: FatalSignal::default(),
            threads: 1,
            options,
        }
    }

    /// Returns all other hosts of the cluster file.
    fn peers(&self) -> Vec<HostName> {
        let hosts = self.options.config.hosts.iter().map(|host| &host.name);
        hosts
            .filter(|it| **it != self.options.host)
            .cloned()
            .collect()
    }

    fn add(&mut self, store: &Store, found: open::StoredGroup) -> Result<(), RecoveryError> {
        let open::StoredGroup {
            id,
            name,
            identity,
            applied,
            records,
            is_void,
        } = found;
        let base = store.base(id).map_err(RecoveryError::Read)?;
        let config = &self.options.config;
        let group: Option<GroupName> = name.parse().ok();
        let service = group.as_ref().and_then(|group| {
            let service = config.service(group.service.as_str())?;
            let replicated = service.replicated.as_ref();
            // A group left over from a different partition count is empty and belongs to no
            // service.
            let is_divided_so = replicated.is_none() || service.groups().any(|it| it == *group);
            is_divided_so.then_some(service)
        });
        let replicated = service.and_then(|service| service.replicated.as_ref());
        let hosts = match (service, &group) {
            (Some(service), Some(group)) => service.hosts_of(group),
            (_, _) => vec![self.options.host.clone()],
        };
        let view = View::new(base);
        let members = identity
            .as_ref()
            .map(|identity| member::roster(&view, identity));
        let members = members
            .transpose()
            .map_err(|error| RecoveryError::Members {
                service: name.clone(),
                source: Box::new(error),
            })?;
        // Raft finds out later who was added since the checkpoint. Until then, any host may be a
        // member.
        let is_change = |record: &member::Record| {
            let entry = member::decode_record(record.clone());
            entry.is_ok_and(|entry| entry.kind == EntryKind::Change)
        };
        let has_changed = records.iter().any(is_change);
        let all_hosts = config
            .hosts
            .iter()
            .filter(|_| has_changed)
            .map(|host| &host.name);
        let known = members.iter().flat_map(|roster| roster.hosts.values());
        let known = known.chain(all_hosts);
        let is_other =
            |host: &&HostName| **host != self.options.host && config.host(host.as_str()).is_some();
        let partners: BTreeSet<HostName> = hosts
            .iter()
            .chain(known)
            .filter(is_other)
            .cloned()
            .collect();
        self.partners.extend(partners);
        let roster = members.unwrap_or_else(Roster::empty);
        // Other hosts may query before the replica's task runs, and must not conclude that there is
        // no replica.
        self.registry.show(&name, identity.as_ref(), &roster);
        let database = service.and_then(|it| it.capabilities.sql.database.as_ref());
        let origin = Origin {
            is_empty: is_void || identity.is_none(),
            roster,
            foreign: BTreeSet::new(),
            is_configured: replicated.is_some(),
            peers: self.peers(),
            identity,
            hosts,
            applied,
            records,
            options: group::Options {
                name: name.clone(),
                sessions: Bounds::of(replicated),
                mutant: None,
            },
            timing: Timing {
                heartbeat: config.cluster.heartbeat_interval,
                election: config.cluster.election_timeout,
                lease: database.map_or_else(member::LeasePolicy::default, |it| {
                    member::LeasePolicy {
                        length: READ_LEASE,
                        is_used: it.read_lease,
                    }
                }),
            },
        };
        let replicas = replicated.map_or(1, |replicated| replicated.replicas);
        let thread = self.replicas.len() % self.threads;
        let service = service.map_or_else(|| name.clone(), |service| service.name.to_string());
        let published = match replicated {
            Some(replicated) if replicated.partitions.is_some() => {
                PublishedState::part_of(self.wholes.entry(service.clone()).or_default())
            }
            Some(_) | None => PublishedState::default(),
        };
        let (handle, ends) = GroupHandle::new(
            &service,
            replicas,
            thread,
            published,
            self.asking.clone(),
            self.fatal.clone(),
        );
        self.registry.add(&name, handle.weak_requests());
        self.handles.insert(name.clone(), handle);
        self.replicas.push(RecoveredReplica {
            id,
            name,
            service,
            thread,
            origin,
            ends,
        });
        Ok(())
    }
}
