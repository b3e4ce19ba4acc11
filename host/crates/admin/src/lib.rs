//! A host's admin interface, used by `bookshop-host status`, `logs`, `stop` and other commands.
//!
//! It serves JSON over HTTP/1.1 under `/v1/` and the web console at `/`. It uses TLS when other
//! machines can reach it. [`server`] handles the protocol, `routes` maps requests to handlers, and
//! the other modules implement the operations.
//!
//! # Invariants
//! - Every route requires a role, which is checked before its handler runs.
//! - Operators and unauthenticated clients have separate connection limits.

#![warn(unreachable_pub)]

use crate::client::AdminEndpoint;
use crate::console::Console;
use crate::parent::Parent;
use crate::restart_request::Restart;
use bookshop_call::dispatch::Dispatch;
use bookshop_certificates::Credentials;
use bookshop_config::{Config, Host, HostName};
use bookshop_control::rollout_status::RolloutStatus;
use bookshop_groups::discovery;
use bookshop_groups::snapshots::Pins;
use bookshop_os::Os;
use bookshop_services::Services;
use bookshop_services::supervisor::Supervisor;
use bookshop_telemetry::traces::Traces;
use bookshop_telemetry::{Log, LogCounters};
use bookshop_transport::chaos::Chaos;
use bookshop_transport::component_replication::ComponentReplicator;
use bookshop_transport::peers::Peers;
use bookshop_transport::probe::Intention;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tokio::sync::watch;

mod auth;
pub mod chaos;
pub mod client;
mod connection_limit;
pub mod console;
pub mod control;
pub mod data;
pub mod databases;
pub mod groups;
mod health;
mod lifecycle;
pub mod logs;
mod metrics;
mod operator;
pub mod parent;
mod restart;
pub mod restart_request;
mod rollback;
mod routes;
pub mod server;
mod slow_statements;
pub mod status;
pub mod stores;
pub mod traces;

pub use auth::Authenticator;
pub use console::queue::QueueSize;

/// Shared state of the admin interface.
pub struct Admin {
    /// The whole configuration.
    pub config: Arc<Config>,
    /// This host.
    pub host: HostName,
    /// This host's services.
    pub services: Arc<Services>,
    /// Dispatches calls on the admin interface's thread.
    pub dispatch: Arc<dyn Dispatch>,
    /// Distributes components among hosts. `None` if the cluster has no control state.
    pub spread: Option<ComponentReplicator>,
    /// Stops and starts services.
    pub supervisor: Supervisor,
    /// Stops and starts hosts.
    pub parent: Parent,
    /// Restarts this host in place.
    pub restart: Restart,
    /// The known state of the other hosts.
    pub peers: Arc<Peers>,
    /// Faults on the links to other hosts.
    pub chaos: Chaos,
    /// States pinned for readers.
    pub pins: Pins,
    /// The known replicas on this host and on other hosts.
    pub replicas: discovery::Registry,
    /// Write-ahead log counters of this host's replicas.
    pub log_counters: Arc<LogCounters>,
    /// Traces of this host's calls.
    pub traces: Arc<Traces>,
    /// State of this host's web consoles.
    pub console: Console,
    /// Client authentication.
    pub door: Authenticator,
    /// TLS credentials for this host's admin interface and for connecting to others. `None` if all
    /// are on loopback.
    pub credentials: Option<Credentials>,
    /// The log.
    pub log: Log,
    /// The host's next lifecycle action.
    pub intention: watch::Receiver<Intention>,
    /// The host's progress in rolling out the active revision.
    pub rollout: watch::Receiver<RolloutStatus>,
    /// Wakes this host's rollout task after a hot swap was applied.
    pub swapped: Arc<tokio::sync::Notify>,
    /// Whether `/readyz` has succeeded in this process.
    pub was_ready: AtomicBool,
    /// When the host started, on its monotonic clock.
    pub started: Duration,
    /// Operating system access.
    pub os: Os,
}

impl Admin {
    /// Returns the endpoint of a host's admin interface.
    #[must_use]
    pub fn place(&self, host: &Host) -> AdminEndpoint {
        match &self.credentials {
            Some(credentials) if !host.admin.ip().is_loopback() => AdminEndpoint::secured(
                host.admin,
                credentials.admin_client(),
                credentials.server_name(&host.name),
            ),
            _ => host.admin.into(),
        }
    }
}

/// The response to a change that has no other result.
#[derive(Debug, Serialize, Deserialize)]
pub struct MessageResponse {
    /// A description of the change, for the operator.
    pub message: String,
}

impl MessageResponse {
    pub(crate) fn json(message: String) -> Value {
        json!(Self { message })
    }
}

/// An admin request error. Each variant maps to an HTTP status.
#[derive(Debug, thiserror::Error)]
pub enum AdminError {
    /// The request is invalid: 400.
    #[error("{0}")]
    Invalid(String),
    /// The resource does not exist: 404.
    #[error("{0}")]
    NotFound(String),
    /// The path does not support this method: 405.
    #[error("{path} accepts only {allowed}")]
    Method {
        /// The requested path.
        path: String,
        /// The allowed methods.
        allowed: String,
    },
    /// The request conflicts with the current state: 409.
    #[error("{0}")]
    Refused(String),
    /// SQLite refused a statement: 409.
    #[error("{message}")]
    Sql {
        /// SQLite's extended result code.
        code: i32,
        /// SQLite's message, which may quote a parameter.
        message: String,
    },
    /// A concurrency limit has been reached: 503.
    #[error("{0}")]
    Busy(String),
    /// The caller has read-only access: 403.
    #[error("{who} has read-only access, but this request makes changes or reads service data; it requires the token in {}", .token_file.display())]
    ReadOnly {
        /// The caller's identity.
        who: String,
        /// Path of the operator token.
        token_file: PathBuf,
    },
    /// The caller is not authenticated: 403.
    #[error(
        "only root and the user who runs this host may connect without a token; get a copy of {} from one of them and pass it with --admin-token or BOOKSHOP_ADMIN_TOKEN_FILE", .token_file.display()
    )]
    Stranger {
        /// Path of the token file.
        token_file: PathBuf,
    },
}
