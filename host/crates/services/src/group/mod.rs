//! The interface through which the rest of the host reaches a group.

use crate::admission;
use bookshop_call::call_error::CallError;
use bookshop_call::envelope::Envelope;
use bookshop_call::signature::Signature;
use bookshop_config::HostName;
use bookshop_replica::discovery::ReplicaReport;
use bookshop_replica::keyspace::{MessageId, Meta};
use bookshop_replica::member::Change;
use bookshop_replica::published::{PublishedState, Snapshot};
use bookshop_replica::role::{Role, RoleStatus};
use bookshop_replica::slices::moves::Siblings;
use bookshop_storage::state::{Base, Layer};
use bookshop_types::interface::FunctionName;
use bookshop_types::slice::Slice;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot, watch};
use wasmtime::component::Val;

pub mod fatal;
pub mod fetch_progress;
pub mod read_barrier;

use fatal::FatalSignal;
use fetch_progress::FetchProgress;
use read_barrier::{ReadBarrier, Readers, readers};

/// Capacity of a group task's inbox. Admission bounds the waiting requests, so this only smooths
/// the handoff.
const INBOX_MAX: usize = 1024;

/// A caller's command.
pub struct Command {
    /// The function to call.
    pub function: Arc<FunctionName>,
    /// The caller's signature of the function, or `None` to use this host's.
    pub types: Option<Arc<Signature>>,
    /// The arguments.
    pub arguments: Vec<Val>,
    /// The slice, if the service is partitioned.
    pub slice: Option<Slice>,
    /// The call's identity and limits.
    pub envelope: Envelope,
    /// The admission permit. It is released after execution, provided there is capacity to hold the
    /// result.
    pub permit: Option<admission::SharedPermit>,
    /// Receives the result. A command whose caller has gone before its turn is not executed.
    pub reply: oneshot::Sender<Result<Vec<Val>, CallError>>,
}

/// A request to a group's task.
pub enum Request {
    /// Execute a command.
    Command(Command),
    /// The progress of the other partitions in moving slices.
    Siblings(Arc<Siblings>),
    /// The response to an outbox message, or `None` to retry it later.
    Delivered(MessageId, Option<Result<String, CallError>>),
    /// Freeze the changes since the last checkpoint, which may be empty. Replies `None` if there is
    /// no state.
    Freeze(oneshot::Sender<Option<(u64, Layer)>>),
    /// The frozen changes are now in the state store.
    Folded(Base),
    /// The frozen changes could not be written to the state store.
    Unfreeze,
    /// Transfer leadership to a host's replica. Replies once that replica is the leader, or with
    /// the reason for failure.
    Transfer(HostName, oneshot::Sender<Result<(), String>>),
    /// Transfer leadership to the most suitable replica. Replies as for `Transfer`.
    HandOver(oneshot::Sender<Result<(), String>>),
    /// Change the membership. Replies on completion, or with the reason for failure.
    Change(Change, oneshot::Sender<Result<(), String>>),
    /// Report the members, or `None` if this replica is not participating.
    Members(oneshot::Sender<Option<Membership>>),
    /// Report the log positions.
    Positions(oneshot::Sender<Option<Positions>>),
    /// Another host's report on its replica.
    Heard(HostName, ReplicaReport),
    /// Add a new replica for a host. Replies with its ID once it is a member.
    Join(HostName, oneshot::Sender<Result<u64, String>>),
}

/// A group's membership, as known to one of its replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// Whether the reporting replica is the leader, which makes the report authoritative.
    pub leads: bool,
    /// The members, by ID.
    pub members: Vec<MemberStatus>,
    /// Hosts that were removed and do not rejoin until they are added.
    pub kept_out: Vec<String>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberStatus {
    /// The replica's number.
    pub id: u64,
    /// The replica's host.
    pub host: String,
    /// `voter`, `learner`, or `leaving`.
    pub kind: String,
    /// The replica's last log index, as known to the leader.
    pub matched: Option<u64>,
    /// How many entries the replica is behind the leader.
    pub lag: Option<u64>,
    /// Whether the leader has recently received a message from the replica.
    pub active: Option<bool>,
    /// Whether the replica is receiving a snapshot.
    pub is_fetching: Option<bool>,
}

/// A group's log positions on one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Positions {
    /// The last applied index.
    pub applied: u64,
    /// The last index in the state store.
    pub checkpoint: u64,
    /// The first index in the log, or `log_last + 1` if the log is empty.
    pub log_first: u64,
    /// The last index in the log.
    pub log_last: u64,
}

/// A group as `status` shows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStatus {
    /// The total number of applied entries.
    pub position: u64,
    /// The size of the service's data in bytes.
    pub data_bytes: u64,
    /// The size of the results stored for idempotency keys.
    pub session_bytes: u64,
    /// Number of pending timers.
    pub timers: u64,
    /// Number of pending messages.
    pub messages: u64,
    /// The latest position at which this replica hashed its whole state, and that hash in hex.
    /// Consistent replicas have the same hash.
    #[serde(default)]
    pub state_hash: Option<(u64, String)>,
    /// How the state differs from that of other replicas, if a divergence was detected.
    #[serde(default)]
    pub diverged: Option<String>,
    /// Whether the disk is full.
    #[serde(default)]
    pub is_disk_full: bool,
    /// The progress of a snapshot fetch from another replica, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fetching: Option<FetchProgress>,
    /// The zero-based index of the thread that runs the group's commands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<usize>,
    /// How many slices a partition serves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slices: Option<usize>,
}

/// Health information about a replica's state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StateHealth {
    /// The newest state hash and its log index.
    pub hash: Option<(u64, String)>,
    /// How the state has diverged, if it has.
    pub diverged: Option<String>,
    /// Whether the disk is full.
    pub is_disk_full: bool,
}

/// A request for an immediate checkpoint of all groups, which receives the result.
pub type CheckpointRequest = oneshot::Sender<Result<(), String>>;

/// A handle to the replica of one service on this host.
#[derive(Clone)]
pub struct GroupHandle {
    service: Arc<str>,
    replicas: u32,
    thread: usize,
    requests: mpsc::Sender<Request>,
    readers: ReadBarrier,
    published: PublishedState,
    standing: watch::Receiver<RoleStatus>,
    compared: watch::Receiver<StateHealth>,
    fetching: watch::Receiver<Option<FetchProgress>>,
    checkpoints: mpsc::Sender<CheckpointRequest>,
    fatal: FatalSignal,
}

/// The group task's ends of the channels behind its handles.
pub struct TaskChannels {
    /// Incoming requests.
    pub requests: mpsc::Receiver<Request>,
    /// Readers waiting until the published state is at least as new as their arrival. Without a
    /// leader, they wait until there is one.
    pub readers: Readers,
    /// Publishes the replica's role.
    pub standing: watch::Sender<RoleStatus>,
    /// Publishes the state's health.
    pub compared: watch::Sender<StateHealth>,
    /// Publishes the progress of a snapshot fetch.
    pub fetching: watch::Sender<Option<FetchProgress>>,
}

impl GroupHandle {
    /// Creates a handle to one of a group's `replicas`, which will run on state thread `thread` and
    /// publish its state in `published`. Checkpoints are requested through `checkpoints`.
    #[must_use]
    pub fn new(
        service: &str,
        replicas: u32,
        thread: usize,
        published: PublishedState,
        checkpoints: mpsc::Sender<CheckpointRequest>,
        fatal: FatalSignal,
    ) -> (Self, TaskChannels) {
        let (requests, inbox) = mpsc::channel(INBOX_MAX);
        let (door, readers) = readers();
        let (standing, shown) = watch::channel(RoleStatus::default());
        let (compared, shown_compared) = watch::channel(StateHealth::default());
        let (fetching, shown_fetching) = watch::channel(None);
        let handle = Self {
            service: service.into(),
            replicas,
            thread,
            requests,
            readers: door,
            published,
            standing: shown,
            compared: shown_compared,
            fetching: shown_fetching,
            checkpoints,
            fatal,
        };
        let ends = TaskChannels {
            requests: inbox,
            readers,
            standing,
            compared,
            fetching,
        };
        (handle, ends)
    }

    /// Submits a command. The result arrives through [`Command::reply`], which is dropped if the
    /// host must stop.
    ///
    /// A sole replica becomes leader soon after its host starts. Until then the command waits,
    /// since there is no other replica to try.
    pub async fn execute(&self, command: Command) {
        if !self.has_others() && !self.serves() {
            // An error means that the host is stopping, which the caller finds out below.
            let _ = self.standing().wait_for(|standing| standing.serves).await;
        }
        // A failed send drops the reply, which notifies the caller.
        let _ = self.requests.send(Request::Command(command)).await;
    }

    /// Prompts a partition's leader to take its next step in moving slices.
    pub async fn show(&self, siblings: Arc<Siblings>) {
        // Fails only when the host stops.
        let _ = self.requests.send(Request::Siblings(siblings)).await;
    }

    /// Whether this replica knows the leader.
    #[must_use]
    pub fn knows_leader(&self) -> bool {
        self.standing.borrow().leader.is_some()
    }

    /// Returns a sender to the group's task that does not keep the task alive.
    #[must_use]
    pub fn weak_requests(&self) -> mpsc::WeakSender<Request> {
        self.requests.downgrade()
    }

    /// Subscribes to the replica's role.
    #[must_use]
    pub fn standing(&self) -> watch::Receiver<RoleStatus> {
        self.standing.clone()
    }

    /// Whether the replica currently accepts commands.
    #[must_use]
    pub fn serves(&self) -> bool {
        self.standing.borrow().serves
    }

    /// Whether there are other replicas that could take over as leader.
    #[must_use]
    pub fn has_others(&self) -> bool {
        self.replicas > 1 || self.standing.borrow().has_others
    }

    /// Whether the replica was removed, so that calls must go to other hosts.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.standing.borrow().role == Role::Removed
    }

    /// Returns a state that is at least as new as the start of this call. Waits indefinitely for a
    /// leader.
    ///
    /// # Errors
    /// [`CallError::Unavailable`] if the host must stop.
    pub async fn read(&self) -> Result<Arc<Snapshot>, CallError> {
        if (self.has_others() || !self.serves()) && self.readers.enter().await.is_err() {
            return Err(self.unavailable());
        }
        self.published.asked().ok_or_else(|| self.unavailable())
    }

    /// Transfers leadership to the replica on `to`.
    ///
    /// # Errors
    /// The reason the transfer failed.
    pub async fn transfer(&self, to: HostName) -> Result<(), String> {
        let (reply, transferred) = oneshot::channel();
        let _ = self.requests.send(Request::Transfer(to, reply)).await;
        transferred
            .await
            .unwrap_or_else(|_dropped| Err(self.unavailable().to_string()))
    }

    /// Transfers leadership to the most suitable replica.
    ///
    /// # Errors
    /// The reason no replica took over.
    pub async fn hand_over(&self) -> Result<(), String> {
        let (reply, handed) = oneshot::channel();
        let _ = self.requests.send(Request::HandOver(reply)).await;
        handed
            .await
            .unwrap_or_else(|_dropped| Err(self.unavailable().to_string()))
    }

    /// Changes the membership, if this replica is the leader.
    ///
    /// # Errors
    /// The reason the change failed.
    pub async fn change(&self, change: Change) -> Result<(), String> {
        let (reply, changed) = oneshot::channel();
        let _ = self.requests.send(Request::Change(change, reply)).await;
        changed
            .await
            .unwrap_or_else(|_dropped| Err(self.unavailable().to_string()))
    }

    /// Returns the members as known to this replica, or `None` if it is not participating.
    pub async fn members(&self) -> Option<Membership> {
        let (reply, members) = oneshot::channel();
        let _ = self.requests.send(Request::Members(reply)).await;
        members.await.ok().flatten()
    }

    /// Checkpoints the applied entries into the state store now, and returns the resulting log
    /// positions.
    ///
    /// # Errors
    /// The reason the checkpoint failed.
    pub async fn checkpoint(&self) -> Result<Positions, String> {
        let gone = || self.unavailable().to_string();
        let (reply, made) = oneshot::channel();
        let asked = self.checkpoints.send(reply).await;
        asked.map_err(|_closed| gone())?;
        made.await.map_err(|_dropped| gone())??;
        let positions = self.positions().await;
        positions.ok_or_else(|| "the replica is not participating in its group".into())
    }

    /// Returns the log positions, or `None` if this replica is not participating.
    pub async fn positions(&self) -> Option<Positions> {
        let (reply, positions) = oneshot::channel();
        let _ = self.requests.send(Request::Positions(reply)).await;
        positions.await.ok().flatten()
    }

    /// Builds the error for a group that no longer runs here. Nothing was executed.
    fn unavailable(&self) -> CallError {
        CallError::Unavailable {
            service: self.service.to_string(),
            message: self
                .failure()
                .unwrap_or_else(|| "the host is shutting down".into()),
            maybe_executed: false,
        }
    }

    /// Returns the published committed state.
    #[must_use]
    pub fn published(&self) -> &PublishedState {
        &self.published
    }

    /// Returns the fatal error that stops the host, if any.
    #[must_use]
    pub fn failure(&self) -> Option<String> {
        self.fatal.reason()
    }

    /// Returns the group's status, or `None` before it is recovered.
    #[must_use]
    pub fn status(&self) -> Option<GroupStatus> {
        let compared = self.compared.borrow().clone();
        let Some(snapshot) = self.published.newest() else {
            // A removed replica still reports a status, even after a restart.
            return self.is_removed().then(|| GroupStatus {
                diverged: compared.diverged,
                is_disk_full: compared.is_disk_full,
                ..GroupStatus::default()
            });
        };
        let Meta {
            data_bytes,
            session_bytes,
            timers,
            messages,
            ..
        } = snapshot.meta;
        Some(GroupStatus {
            position: snapshot.index,
            data_bytes,
            session_bytes,
            timers,
            messages,
            state_hash: compared.hash,
            diverged: compared.diverged,
            is_disk_full: compared.is_disk_full,
            fetching: self.fetching.borrow().clone(),
            thread: Some(self.thread),
            slices: snapshot.partition.map(|_| snapshot.states().len()),
        })
    }
}
