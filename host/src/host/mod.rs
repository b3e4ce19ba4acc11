//! One host: its services, its serving threads, its ways to other hosts, its admin interface, from start to drained stop.

use crate::admin::parent::Parent;
use crate::call::dispatch::Dispatch;
use crate::component::engine::Ticker;
use crate::config::Config;
use crate::groups;
use crate::os::Os;
use crate::os::disk::FolderLock;
use crate::os::listeners::Listeners;
use crate::os::task::Task;
use crate::services::Services;
use crate::services::daemon::Daemons;
use crate::services::group::fatal::Fatal;
use crate::services::supervisor::Supervisor;
use crate::telemetry::Log;
use crate::transport::peers::Peers;
use crate::transport::probe::{Intention, Introducer};
use crate::transport::wire::Wire;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::JoinHandle;
use tokio::sync::watch;

mod drain;
mod error;
mod exporter;
mod leaders;
mod lifecycle;
mod listening;
mod migration;
mod parts;
mod peering;
mod private;
mod rollout;
mod room;
mod serving;
mod shared;
mod slices;
mod start;
mod whose;

pub use crate::admin::restart_request::{Ending, Restart, RestartError};
pub use error::StartError;
pub use start::start;

/// Folder of the compiled code, below the data root: shared by its hosts.
pub const COMPILED_FOLDER: &str = "compiled";

/// What a host is started with.
pub struct Options {
    /// The whole configuration.
    pub config: Arc<Config>,
    /// The host to be.
    pub name: String,
    /// A `bookshop-host`, to compile components with.
    pub program: PathBuf,
    /// The process that started this one.
    pub parent: Parent,
    /// How code inside the host asks for a restart in place.
    pub restart: Restart,
    /// The outside.
    pub os: Os,
}

/// A running host.
pub struct Host {
    /// Where HTTP is served.
    pub http: SocketAddr,
    /// Where other hosts connect.
    pub peer: SocketAddr,
    /// Where programs outside the cluster call services.
    pub api: SocketAddr,
    /// Where the admin interface is.
    pub admin: SocketAddr,
    /// Its log.
    pub log: Log,
    /// Its services.
    pub services: Arc<Services>,
    /// Carries out calls.
    pub dispatch: Arc<dyn Dispatch>,
    /// What it knows of the other hosts.
    pub peers: Arc<Peers>,
    /// Stops and starts services.
    pub supervisor: Supervisor,
    config: Arc<Config>,
    os: Os,
    stop: watch::Sender<bool>,
    intention: watch::Sender<Intention>,
    restart: Restart,
    /// The listening sockets once more, so that a restart in place may keep them open.
    listeners: Listeners,
    wire: Arc<Wire>,
    introducer: Arc<Introducer>,
    administration: Task<()>,
    tasks: Vec<Task<()>>,
    threads: Vec<JoinHandle<()>>,
    fatal: Fatal,
    groups: Option<groups::Running>,
    daemons: Option<Daemons>,
    _ticker: Ticker,
    _lock: FolderLock,
}

impl Host {
    /// Waits until this host must not go on, because what it keeps is not safe any more, and says why. Stop it then without draining.
    pub async fn failed(&self) -> String {
        self.fatal.wait().await
    }

    /// Waits for what ends this host's serving, and says what that is; `told_to_stop` is what does so from outside. The caller ends the host.
    pub async fn ending(&self, told_to_stop: impl Future<Output = ()>) -> Ending {
        tokio::select! {
            biased;
            reason = self.failed() => Ending::Failed(reason),
            () = told_to_stop => Ending::Stopped,
            () = self.restart.asked() => Ending::RestartInPlace,
        }
    }

    /// Tells its peers and its daemons, takes no more connections, lets the calls under way and the daemons finish within `cluster.drain-timeout`, then ends the rest.
    /// Returns how many calls were cut off.
    pub async fn stop(mut self) -> u32 {
        self.listeners = Listeners::default();
        self.drain(Intention::Stop).await
    }

    /// The same, but the sockets go on listening: connections that come from now on wait in the kernel for whoever accepts from them.
    pub async fn stop_listening_on(mut self) -> Listeners {
        let listeners = std::mem::take(&mut self.listeners);
        self.drain(Intention::Restart).await;
        listeners
    }
}
