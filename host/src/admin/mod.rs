//! The admin interface of a host: what `bookshop-host status`, `logs`, `stop` and the others talk to.
//!
//! JSON over HTTP/1.1 below `/v1/`, over TLS where other machines reach it, and the web console at `/`. [`server`] speaks the protocol, the others do the work.

use crate::admin::client::Place;
use crate::admin::console::Console;
use crate::admin::parent::Parent;
use crate::admin::restart_request::Restart;
use crate::call::dispatch::Dispatch;
use crate::config::{Config, Host, HostName};
use crate::control::rollout_status::RolloutStatus;
use crate::groups::discovery;
use crate::groups::snapshots::Pins;
use crate::os::Os;
use crate::services::Services;
use crate::services::supervisor::Supervisor;
use crate::telemetry::traces::Traces;
use crate::telemetry::{Log, LogCounters};
use crate::transport::certificates::Credentials;
use crate::transport::chaos::Chaos;
use crate::transport::component_replication::Spread;
use crate::transport::peers::Peers;
use crate::transport::probe::Intention;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tokio::sync::watch;

pub mod chaos;
pub mod client;
pub mod console;
pub mod control;
pub mod data;
mod door;
pub mod groups;
mod health;
pub mod logs;
mod metrics;
pub mod parent;
pub mod registry;
mod requests;
pub mod restart;
pub mod restart_request;
pub mod rollback;
mod routes;
mod seats;
pub mod server;
pub mod status;
pub mod stores;
pub mod traces;

pub use door::Door;

/// Everything the admin interface works on.
pub struct Admin {
    /// The whole configuration.
    pub config: Arc<Config>,
    /// This host.
    pub host: HostName,
    /// Its services.
    pub services: Arc<Services>,
    /// Carries out calls, on the thread of the admin interface.
    pub dispatch: Arc<dyn Dispatch>,
    /// The components of the hosts; none if the cluster keeps no state of its own.
    pub spread: Option<Spread>,
    /// Stops and starts services.
    pub supervisor: Supervisor,
    /// Stops and starts hosts.
    pub parent: Parent,
    /// Restarts this host in place.
    pub restart: Restart,
    /// What is known of the other hosts.
    pub peers: Arc<Peers>,
    /// Faults on the links to other hosts.
    pub chaos: Chaos,
    /// States that are kept for whoever reads them.
    pub pins: Pins,
    /// What the host knows of its own replicas and of those on other hosts.
    pub replicas: discovery::Registry,
    /// What its replicas write to their log.
    pub log_counters: Arc<LogCounters>,
    /// What calls of this host became.
    pub traces: Arc<Traces>,
    /// What consoles of this host show.
    pub console: Console,
    /// Who may use it.
    pub door: Door,
    /// How it is secured where other machines reach it, and how others are; none if all are on loopback.
    pub credentials: Option<Credentials>,
    /// The log.
    pub log: Log,
    /// What the host is about to do.
    pub intention: watch::Receiver<Intention>,
    /// How far the host is with the active revision.
    pub rollout: watch::Receiver<RolloutStatus>,
    /// Whether this process has answered yes to `/readyz`.
    pub was_ready: AtomicBool,
    /// When the host started, on its monotonic clock.
    pub started: Duration,
    /// The outside.
    pub os: Os,
}

impl Admin {
    /// How the admin interface of a host is reached.
    #[must_use]
    pub fn place(&self, host: &Host) -> Place {
        match &self.credentials {
            Some(credentials) if !host.admin.ip().is_loopback() => Place::secured(
                host.admin,
                credentials.admin_client(),
                credentials.server_name(&host.name),
            ),
            _ => host.admin.into(),
        }
    }
}

/// Why a request to the admin interface failed, in the form it is answered with.
#[derive(Debug, thiserror::Error)]
pub enum AdminError {
    /// The request makes no sense: 400.
    #[error("{0}")]
    Invalid(String),
    /// There is no such thing: 404.
    #[error("{0}")]
    NotFound(String),
    /// There is such a path, for other requests: 405.
    #[error("{path} takes {allowed}")]
    Method {
        /// What was asked for.
        path: String,
        /// The methods that it takes.
        allowed: String,
    },
    /// It cannot be done as things are: 409.
    #[error("{0}")]
    Refused(String),
    /// It does as much of this as it may: 503.
    #[error("{0}")]
    Busy(String),
    /// The caller may only read: 403.
    #[error("{who} may only read, and this changes something or shows what services keep; it needs the token in {}", .token_file.display())]
    ReadOnly {
        /// How they are known.
        who: String,
        /// Where the token is that allows more.
        token_file: PathBuf,
    },
    /// The caller is not known to be an operator: 403.
    #[error(
        "this host answers root and the user who runs it; anybody else needs its token: ask one of them for {}, and name your copy by --admin-token or BOOKSHOP_ADMIN_TOKEN_FILE", .token_file.display()
    )]
    Stranger {
        /// Where the token is.
        token_file: PathBuf,
    },
}
