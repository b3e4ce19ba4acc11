//! The lifecycle of one host from start to drained stop, with its services, serving threads, peer
//! connections and admin interface.
//!
//! # Invariants
//! - A host locks its data directory while it runs.
//! - A drain accepts no new connections, and gives in-flight calls `cluster.drain-timeout`.

#![warn(unreachable_pub)]

use bookshop_admin::parent::Parent;
use bookshop_call::dispatch::Dispatch;
use bookshop_config::Config;
use bookshop_groups as groups;
use bookshop_os::Os;
use bookshop_os::disk::DirectoryLock;
use bookshop_os::listeners::Listeners;
use bookshop_os::task::Task;
use bookshop_runtime::engine::Ticker;
use bookshop_services::Services;
use bookshop_services::daemon::Daemons;
use bookshop_services::group::fatal::FatalSignal;
use bookshop_services::supervisor::Supervisor;
use bookshop_telemetry::Log;
use bookshop_transport::peers::Peers;
use bookshop_transport::probe::{Intention, ProbeBuilder};
use bookshop_transport::wire::PeerConnections;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::JoinHandle;
use tokio::sync::watch;

mod data_owner;
mod drain;
mod error;
mod exporter;
mod fd_budget;
mod leaders;
mod lifecycle;
mod listeners;
mod migration;
mod parts;
mod peering;
mod permissions;
mod rollout;
mod serving;
mod shared;
mod slices;
mod start;

pub use bookshop_admin::restart_request::{Restart, RestartError, ShutdownReason};
pub use error::StartError;
pub use start::start;

/// Directory of the compiled code, relative to the data root. Shared by all hosts that use that
/// root.
pub const COMPILED_FOLDER: &str = "compiled";

/// Options for starting a host.
pub struct Options {
    /// The cluster configuration.
    pub config: Arc<Config>,
    /// The name of the host to run.
    pub name: String,
    /// The `bookshop-host` binary used to compile components.
    pub program: PathBuf,
    /// The process that started this one.
    pub parent: Parent,
    /// Lets code inside the host request a restart in place.
    pub restart: Restart,
    /// Access to the operating system.
    pub os: Os,
}

/// A running host.
pub struct Host {
    /// The HTTP address.
    pub http: SocketAddr,
    /// The address for other hosts.
    pub peer: SocketAddr,
    /// The address for calls from external clients.
    pub api: SocketAddr,
    /// The address of the admin interface.
    pub admin: SocketAddr,
    /// The host's diagnostic log.
    pub log: Log,
    /// The host's services.
    pub services: Arc<Services>,
    /// Dispatches calls.
    pub dispatch: Arc<dyn Dispatch>,
    /// The known state of the other hosts.
    pub peers: Arc<Peers>,
    /// Stops and starts services.
    pub supervisor: Supervisor,
    config: Arc<Config>,
    os: Os,
    stop: watch::Sender<bool>,
    intention: watch::Sender<Intention>,
    restart: Restart,
    /// Duplicates of the listening sockets, so that a restart in place can keep them open.
    listeners: Listeners,
    wire: Arc<PeerConnections>,
    introducer: Arc<ProbeBuilder>,
    administration: Task<()>,
    tasks: Vec<Task<()>>,
    threads: Vec<JoinHandle<()>>,
    fatal: FatalSignal,
    groups: Option<groups::RunningGroups>,
    daemons: Option<Daemons>,
    _ticker: Ticker,
    _lock: DirectoryLock,
}

impl Host {
    /// Waits for a fatal error that makes the host's stored data unsafe, and returns the reason.
    /// The caller must then stop the host without draining.
    pub async fn failed(&self) -> String {
        self.fatal.wait().await
    }

    /// Waits for a fatal error, the external stop signal or a restart request, and returns which
    /// occurred. The caller then shuts the host down.
    pub async fn ending(&self, told_to_stop: impl Future<Output = ()>) -> ShutdownReason {
        tokio::select! {
            biased;
            reason = self.failed() => ShutdownReason::Failed(reason),
            () = told_to_stop => ShutdownReason::Stopped,
            () = self.restart.asked() => ShutdownReason::RestartInPlace,
        }
    }

    /// Stops the host gracefully, and returns the number of aborted calls.
    ///
    /// Notifies peers and daemons, stops accepting connections, lets calls in flight and daemons
    /// finish within `cluster.drain-timeout`, then aborts the rest.
    pub async fn stop(mut self) -> u32 {
        self.listeners = Listeners::default();
        self.drain(Intention::Stop).await
    }

    /// Like [`stop`](Self::stop), but keeps the sockets listening. New connections queue in the
    /// kernel until the next process image accepts them.
    pub async fn stop_listening_on(mut self) -> Listeners {
        let listeners = std::mem::take(&mut self.listeners);
        self.drain(Intention::Restart).await;
        listeners
    }
}
