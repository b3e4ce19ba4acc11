//! The running part of a simulated host: its log, state store and replicas. All of it is dropped
//! when the host crashes.

use super::engine::Engine;
use super::history::Cause;
use super::host::SimHost;
use super::install::SnapshotFetch;
use super::invariants::durable::{Change, Terms};
use super::plan::{AnyMutant, HostMutant, Plan};
use super::workload::{CALLER, Workload};
use bookshop_call::call_error::CallError;
use bookshop_config::{GroupName, HostName};
use bookshop_groups::RecoveryError;
use bookshop_groups::backlog::Backlog;
use bookshop_groups::consensus::Engines;
use bookshop_groups::recovery::open::{Files, OpenedStorage, StoredGroup};
use bookshop_groups::snapshots::Pins;
use bookshop_os::BlockDisk;
use bookshop_os::fake::random::Random;
use bookshop_replica::event::CommandId;
use bookshop_replica::group;
use bookshop_replica::identity::{Birth, Identity};
use bookshop_replica::keyspace::{KeyHash, MessageId};
use bookshop_replica::member::{self, Boot, Member, MemberError, Output, Timing};
use bookshop_replica::published::PublishedState;
use bookshop_replica::roster::Roster;
use bookshop_replica::sessions::Bounds;
use bookshop_services::FunctionType;
use bookshop_services::version::Version;
use bookshop_storage::state::{self, Fold, GroupId, Store, View};
use bookshop_storage::wal::{self, Log};
use bookshop_types::slice::Slice;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wasmtime::component::Val;

const LOG_FOLDER: &str = "/host/log";
const STATE_FOLDER: &str = "/host/state";
/// Small, so that short runs use, recycle and lose many segments.
const SEGMENT_BYTES: u64 = 64 << 10;
/// The Raft timing. It matches production, so that a term is realistic relative to disk and network
/// latency.
const TIMING: Timing = Timing {
    heartbeat: Duration::from_millis(60),
    election: Duration::from_millis(300),
    lease: member::LeasePolicy {
        length: Duration::ZERO,
        is_used: false,
    },
};

/// The origin of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommandSource {
    /// A client's attempt.
    Client(usize, u64),
    /// An outbox message from another group.
    Message(Sender),
    /// The host itself, which expects no response.
    Host,
}

impl CommandSource {
    /// Returns the caller name that the service sees.
    pub(crate) fn caller(self, workload: &dyn Workload) -> &'static str {
        match self {
            Self::Client(client, _) => workload.caller(client),
            Self::Message(_) | Self::Host => CALLER,
        }
    }
}

/// The sender of a message: a replica in one incarnation of its host, and the attempt number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Sender {
    pub host: usize,
    pub life: u64,
    pub group: GroupId,
    pub id: MessageId,
    pub try_number: u64,
}

/// A command that is queued, running, or waiting for a quorum.
pub(crate) struct SimCommand {
    pub from: CommandSource,
    pub cause: Cause,
    pub key: Option<KeyHash>,
    pub key_text: Option<String>,
    pub types: Arc<FunctionType>,
    pub arguments: Vec<Val>,
    pub results: Vec<Val>,
    /// The index and term of the last entry that the response depends on: its own, or the last one
    /// that it saw.
    pub seen: (u64, u64),
}

/// A query that is waiting for a recent enough state.
pub(crate) struct Query {
    pub from: CommandSource,
    pub cause: Cause,
    pub types: Arc<FunctionType>,
    /// The version that was serving when the query arrived.
    pub version: Option<Arc<Version>>,
    pub arguments: Vec<Val>,
    pub slice: Option<Slice>,
    /// The last acknowledged index when the query arrived.
    pub since: u64,
}

/// A replica and its waiting callers.
pub(crate) struct Replica {
    pub name: String,
    pub member: Member<Engine>,
    pub published: PublishedState,
    pub commands: BTreeMap<CommandId, SimCommand>,
    pub next_command: u64,
    pub queries: BTreeMap<u64, Query>,
    pub next_query: u64,
    pub replies: BTreeMap<MessageId, Result<String, CallError>>,
    /// The attempt number of each in-flight message.
    pub sent: BTreeMap<MessageId, u64>,
    pub next_try: u64,
    /// The next wake-up time, on the host's clock.
    pub wake: Option<Duration>,
    /// Consecutive requests for an immediate wake-up.
    pub hasty_ticks: u32,
    /// Whether a Raft turn is scheduled.
    pub is_turning: bool,
    /// The number of the running job, or of the next one.
    pub job: u64,
    /// The terms of the entries that it has submitted to its log.
    pub terms: Terms,
    /// The last index that it was observed to apply.
    pub applied: u64,
    /// Saves waiting for disk space, in order.
    pub stuck: Backlog,
    /// The snapshot being fetched.
    pub fetching: Option<SnapshotFetch>,
}

/// A running host.
pub(crate) struct Node {
    pub log: Log,
    pub store: Store,
    /// Snapshots that other hosts may fetch.
    pub pins: Pins,
    pub replicas: BTreeMap<GroupId, Replica>,
    /// Each group's last save in the unsynced batch.
    pub touched: BTreeMap<GroupId, u64>,
    /// The changes in that batch.
    pub changes: Vec<Change>,
    pub is_syncing: bool,
    /// Whether the log's batch is waiting for disk space.
    pub is_stalled: bool,
    pub is_folding: bool,
    /// The groups, with their services, that this host should have a replica of but does not.
    pub missing: BTreeMap<GroupId, String>,
}

/// A started replica and its initial outputs.
pub(crate) struct StartedReplica {
    pub group: GroupId,
    /// The index just before its log.
    pub start: u64,
    pub records: Vec<member::Record>,
    pub outputs: Vec<Output>,
}

/// The reason a host fails to start.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
    #[error(transparent)]
    Read(#[from] state::ReadError),
    #[error(transparent)]
    Member(#[from] MemberError),
    #[error("the replicas' initial records cannot be stored")]
    Append(#[from] wal::AppendError),
    #[error("the replicas' initial records cannot be stored")]
    Sync(#[from] wal::SyncError),
}

impl StartError {
    /// Whether the only problem is a full disk.
    pub(crate) fn is_full(&self) -> bool {
        match self {
            Self::Recovery(error) => error.is_full(),
            Self::Append(error) => *error == wal::AppendError::Full,
            Self::Sync(error) => matches!(error, wal::SyncError::Full { .. }),
            Self::Read(_) | Self::Member(_) => false,
        }
    }
}

impl Node {
    /// Starts a host from its disk.
    pub(crate) fn start(
        host: &SimHost,
        hosts: &[HostName],
        plan: &Plan,
        engines: &Engines,
        random: &mut Random,
    ) -> Result<(Self, Vec<StartedReplica>), StartError> {
        let mut log_options = wal::Options {
            segment_bytes: SEGMENT_BYTES,
            ..wal::Options::default()
        };
        if let Some(AnyMutant::Log(mutant)) = plan.mutant {
            log_options.mutant = Some(mutant);
        }
        let disk: Arc<dyn BlockDisk> = Arc::new(host.disk.clone());
        let files = Files {
            blocks: &disk,
            log: LOG_FOLDER.into(),
            state: STATE_FOLDER.into(),
            log_options,
        };
        let names = host
            .services
            .iter()
            .flat_map(|slot| slot.service.config.groups());
        let names: Vec<String> = names.map(|name| name.to_string()).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let OpenedStorage {
            store,
            mut log,
            mut groups,
            ..
        } = files.open(&names)?;
        if host.former.is_empty() {
            bear(&mut groups, &mut log, host, hosts)?;
        }
        let mut node = Self {
            log,
            store,
            pins: Pins::new(host.os.clone()),
            replicas: BTreeMap::new(),
            touched: BTreeMap::new(),
            changes: Vec::new(),
            is_syncing: false,
            is_stalled: false,
            is_folding: false,
            missing: BTreeMap::new(),
        };
        let mut begun = Vec::new();
        for found in groups {
            begun.extend(node.begin(host, found, plan, engines, random)?);
        }
        Ok((node, begun))
    }

    fn begin(
        &mut self,
        host: &SimHost,
        found: StoredGroup,
        plan: &Plan,
        engines: &Engines,
        random: &mut Random,
    ) -> Result<Option<StartedReplica>, StartError> {
        let StoredGroup {
            id,
            name,
            identity,
            applied,
            records,
            is_void: _,
        } = found;
        let is_out = |identity: &Identity| matches!(identity.birth, Birth::Removed | Birth::Void);
        let Some(identity) = identity.filter(|identity| !is_out(identity)) else {
            self.missing.insert(id, name);
            return Ok(None);
        };
        let is_added = identity.first.hosts.is_empty();
        let slot = host.services.find(GroupName::service_of(&name));
        let replicated = slot.and_then(|slot| slot.service.config.replicated.as_ref());
        let options = group::Options {
            name: name.clone(),
            sessions: Bounds::of(replicated),
            mutant: match plan.mutant {
                Some(AnyMutant::Group(mutant)) => Some(mutant),
                Some(AnyMutant::Log(_) | AnyMutant::Host(_) | AnyMutant::Sql(_)) | None => None,
            },
        };
        let start = identity.start.index;
        // Jobs started by a previous replica must not be mistaken for this one's.
        let job = identity.id << 32;
        let boot = Boot {
            options,
            identity,
            view: View::new(self.store.base(id)?),
            applied,
            records: records.clone(),
            timing: Timing {
                lease: super::swarm::lease(plan),
                ..TIMING
            },
            seed: random.next(),
        };
        let mut outputs = Vec::new();
        let faults = host.engine_faults;
        let engine = |window, boot: &_| Engine::start(engines, faults, &host.is_calm, window, boot);
        let mut member = Member::start(boot, host.now(), engine, &mut outputs)?;
        let chunk_bytes = super::swarm::chunk_bytes(plan);
        member.group_mut().set_chunk_bytes(chunk_bytes);
        let replica = Replica {
            name,
            member,
            published: PublishedState::default(),
            commands: BTreeMap::new(),
            next_command: 0,
            queries: BTreeMap::new(),
            next_query: 0,
            replies: BTreeMap::new(),
            sent: BTreeMap::new(),
            next_try: 0,
            wake: None,
            hasty_ticks: 0,
            is_turning: false,
            job,
            terms: Terms::new(),
            applied: if is_added { applied } else { applied.max(1) },
            stuck: Backlog::default(),
            fetching: None,
        };
        self.replicas.insert(id, replica);
        Ok(Some(StartedReplica {
            group: id,
            start,
            records,
            outputs,
        }))
    }

    /// Starts a replica that is joining a group. Its identity record is already on disk.
    #[allow(
        clippy::too_many_arguments,
        reason = "every replica needs these to start"
    )]
    pub(crate) fn begin_added(
        &mut self,
        host: &SimHost,
        group: GroupId,
        service: &str,
        identity: Identity,
        plan: &Plan,
        engines: &Engines,
        random: &mut Random,
    ) -> Result<Option<StartedReplica>, StartError> {
        let found = StoredGroup {
            id: group,
            name: service.to_owned(),
            identity: Some(identity),
            applied: 0,
            records: Vec::new(),
            is_void: false,
        };
        self.begin(host, found, plan, engines, random)
    }

    /// Returns the group of a service.
    pub(crate) fn find(&self, service: &str) -> Option<GroupId> {
        self.replicas
            .iter()
            .find(|(_, replica)| replica.name == service)
            .map(|(id, _)| *id)
    }

    /// Freezes the changes since the last checkpoint in all groups. Returns nothing if no group has
    /// any.
    pub(crate) fn freeze(&mut self, plan: &Plan) -> Vec<Fold> {
        let mut folds = Vec::new();
        for (id, replica) in &mut self.replicas {
            let fetching = replica.fetching.as_ref();
            if fetching.is_some_and(|fetching| fetching.is_half_installed) {
                continue;
            }
            if let Some((applied, layer)) = replica.member.group_mut().freeze() {
                folds.push(Fold {
                    group: *id,
                    applied,
                    layer,
                });
            }
        }
        let is_quiet = self.store.has_all(&folds);
        let keeps_old = plan.mutant == Some(AnyMutant::Host(HostMutant::KeepOldPages));
        folds.retain(|fold| {
            let is_left_out =
                is_quiet || keeps_old && self.store.has_all(std::slice::from_ref(fold));
            if is_left_out && let Some(replica) = self.replicas.get_mut(&fold.group) {
                replica.member.group_mut().unfreeze();
            }
            !is_left_out
        });
        if plan.mutant == Some(AnyMutant::Host(HostMutant::CompactBeforeFold)) {
            for fold in &folds {
                self.log.compact(fold.group.0, fold.applied);
            }
        }
        folds
    }
}

/// Creates the replicas of groups that have none, on the host's first start.
fn bear(
    groups: &mut [StoredGroup],
    log: &mut Log,
    host: &SimHost,
    hosts: &[HostName],
) -> Result<(), StartError> {
    let roster = Roster::first(hosts);
    let mut is_new = false;
    for found in groups.iter_mut().filter(|found| found.identity.is_none()) {
        let id = roster.id_of(&host.name).unwrap_or(0);
        let identity = Identity::first(&found.name, id, roster.clone(), Birth::Started);
        log.set_state(found.id.0, &identity.to_bytes())?;
        found.identity = Some(identity);
        is_new = true;
    }
    if is_new {
        log.sync()?;
    }
    Ok(())
}
