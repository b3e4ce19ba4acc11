//! Runtime state of a service: configuration, log and metrics. Shared by all its versions and
//! calls.

use crate::files::embedded::EmbeddedFiles;
use crate::files::protected::ProtectedPaths;
use crate::files::{Files, ServiceFiles};
use crate::imports::capability::States;
use crate::secrets::Secrets;
use bookshop_call::dispatch::ServiceId;
use bookshop_config::{Config, ServiceConfig};
use bookshop_os::{Os, task};
use bookshop_replica::published::PublishedState;
use bookshop_storage::volatile::Storage;
use bookshop_telemetry::{CallStats, Callers, Metrics, ServiceLog};
use bookshop_types::error_chain::chain;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

/// One service on one host.
pub struct Service {
    /// The service's index in the configuration.
    pub id: ServiceId,
    /// The service's name.
    pub name: Arc<str>,
    /// The service's section of the configuration.
    pub config: ServiceConfig,
    /// The configuration values that come from this host.
    pub secrets: Secrets,
    /// The files that the service can read, and its standard input.
    pub files: Files,
    /// The state that each capability holds for it, such as connection pools and caches.
    pub capabilities: States,
    /// Addresses that no grant can open: the cluster's admin interfaces.
    pub closed: Arc<[SocketAddr]>,
    /// The stores that it uses, by bucket name.
    pub stores: BTreeMap<String, ServiceId>,
    /// The databases that it uses, by the names that it opens.
    pub databases: BTreeMap<String, ServiceId>,
    /// The service's log.
    pub log: ServiceLog,
    /// Calls, errors and latencies.
    pub figures: CallStats,
    /// The same statistics by caller, for calls that originate on this host.
    pub callers: Callers,
    /// Custom metrics recorded by the component.
    pub metrics: Metrics,
    /// Its volatile state, if configured.
    pub storage: Option<Storage>,
    /// Its replicated state, if this host has a replica.
    pub published: Option<PublishedState>,
    /// Whether it was started from the command line, with grants from flags instead of a cluster
    /// file.
    pub is_typed: bool,
    /// Access to the operating system.
    pub os: Os,
}

impl Service {
    /// Reloads the host-local inputs: secrets, files and standard input. If they cannot be read,
    /// or leave no room for the component's `embedded` files, the previous values remain.
    ///
    /// # Errors
    /// A human-readable description of the problem and its fix.
    pub async fn take_up(&self, cluster: &Config, embedded: &EmbeddedFiles) -> Result<(), String> {
        let read = self.secrets.load(&self.config, &self.os);
        read.map_err(|error| chain(&error))?;
        let around = self.config.surroundings.clone();
        if around.files.is_none() && around.stdin.is_none() {
            return Ok(());
        }
        let (limit, disk) = (self.config.limits.files_bytes, Arc::clone(&self.os.disk));
        let protected = ProtectedPaths::of(cluster);
        let read = move || ServiceFiles::read(&around, limit, &protected, disk.as_ref());
        let read = task::blocking(read).await;
        let given = read.map_err(|error| error.to_string())?;
        let given = given.map_err(|error| chain(&error))?;
        let room = given.check_room(embedded, limit);
        room.map_err(|error| chain(&error))?;
        self.files.set(given);
        Ok(())
    }
}
