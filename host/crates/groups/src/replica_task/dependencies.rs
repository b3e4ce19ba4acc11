//! Dependencies of a replica's task.

use crate::bootstrap;
use crate::delivery::OutboxSender;
use crate::journal::{Journal, Progress};
use crate::snapshots::Pins;
use bookshop_call::dispatch::{Dispatch, ServiceId};
use bookshop_config::HostName;
use bookshop_os::Os;
use bookshop_replica::consensus::StartEngine;
use bookshop_replica::network::{Incoming, ReplicaNetwork, ReplicaRequests};
use bookshop_replica::published::PublishedState;
use bookshop_replica::role::RoleStatus;
use bookshop_services::Services;
use bookshop_services::group::fatal::FatalSignal;
use bookshop_services::group::fetch_progress::FetchProgress;
use bookshop_services::group::read_barrier::Readers;
use bookshop_services::group::{CheckpointRequest, Request, StateHealth};
use bookshop_storage::state::{GroupId, Store};
use bookshop_telemetry::{Line, Log};
use std::sync::Arc;
use tokio::sync::{mpsc, watch};
/// The channels and resources that a group's task uses.
pub struct TaskDependencies {
    /// The replica's recovered state or bootstrap inputs.
    pub origin: bootstrap::Origin,
    /// The group's ID in the log and the state store.
    pub id: GroupId,
    /// The service's name.
    pub name: Arc<str>,
    /// The service, or `None` if it is no longer configured. Its state is retained either way.
    pub service: Option<ServiceId>,
    /// This host.
    pub host: HostName,
    /// The services of this host.
    pub services: Arc<Services>,
    /// Requests from this host.
    pub requests: mpsc::Receiver<Request>,
    /// Readers waiting for sufficiently recent state.
    pub readers: Readers,
    /// Messages from other hosts. The network layer bounds their total size.
    pub incoming: mpsc::UnboundedReceiver<Incoming>,
    /// The log's progress for this group.
    pub progress: watch::Receiver<Progress>,
    /// The log.
    pub journal: Journal,
    /// The state store.
    pub store: Store,
    /// Requests a checkpoint.
    pub checkpoints: mpsc::Sender<CheckpointRequest>,
    /// The size of applied entries that triggers one.
    pub checkpoint_bytes: usize,
    /// Creates Raft instances.
    pub start_engine: StartEngine,
    /// Sends messages to other replicas. `None` if there are no other hosts.
    pub network: Option<Arc<dyn ReplicaNetwork>>,
    /// Sends requests to other replicas. `None` if there are no other hosts.
    pub asking: Option<Arc<dyn ReplicaRequests>>,
    /// Snapshots that other hosts may fetch.
    pub pins: Pins,
    /// Reports this replica to other hosts.
    pub discovery: crate::discovery::Registry,
    /// Publishes the committed state.
    pub published: PublishedState,
    /// Publishes the replica's role in the group.
    pub standing: watch::Sender<RoleStatus>,
    /// Publishes the state's hash and health.
    pub compared: watch::Sender<StateHealth>,
    /// Publishes the progress of a snapshot fetch.
    pub fetching: watch::Sender<Option<FetchProgress>>,
    /// Delivers outbox messages.
    pub courier: OutboxSender,
    /// Dispatches the calls of its guests.
    pub dispatch: Arc<dyn Dispatch>,
    /// Reports errors that must stop the host.
    pub fatal: FatalSignal,
    /// The host's diagnostic log.
    pub log: Log,
    /// Hop limit for calls that the group originates.
    pub hops_max: u8,
    /// Access to the operating system.
    pub os: Os,
}

impl TaskDependencies {
    /// Starts a log line about this group.
    pub(crate) fn group_log(&self) -> Line<'_> {
        self.log.with("group", &self.name)
    }
}
