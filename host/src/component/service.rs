//! What is known about a service while it runs: configuration, log and figures. Shared by all its versions and calls.

use crate::call::dispatch::ServiceId;
use crate::component::files::{Files, Given, protected::Protected};
use crate::component::imports::postgres::Pools;
use crate::component::imports::sockets::udp::Strangers;
use crate::component::names::Names;
use crate::component::secrets::Secrets;
use crate::config::{Config, ServiceConfig};
use crate::os::{Os, task};
use crate::replica::published::Published;
use crate::storage::scratch::Scratch;
use crate::storage::volatile::Storage;
use crate::telemetry::{Callers, Figures, Metrics, ServiceLog};
use crate::values::error_chain::chain;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

/// One service on one host.
pub struct Service {
    /// Its place in the configuration.
    pub id: ServiceId,
    /// Its name.
    pub name: Arc<str>,
    /// Its section of the configuration.
    pub config: ServiceConfig,
    /// What of `config` is on this host alone.
    pub secrets: Secrets,
    /// The files that it can read, and its standard input.
    pub files: Files,
    /// Addresses of the names in its grants.
    pub names: Names,
    /// Its connections to databases outside.
    pub databases: Pools,
    /// Whom it may answer by UDP.
    pub strangers: Strangers,
    /// Where none of its grants leads: the admin interfaces of the cluster.
    pub closed: Arc<[SocketAddr]>,
    /// The stores that it uses, by the names under which its component opens them.
    pub stores: BTreeMap<String, ServiceId>,
    /// Where its lines go.
    pub log: ServiceLog,
    /// Calls, errors and latencies.
    pub figures: Figures,
    /// The same of calls that begin on this host, by who makes them.
    pub callers: Callers,
    /// What its code counts and measures.
    pub metrics: Metrics,
    /// What its calls leave for one another on this host, for a while.
    pub scratch: Scratch,
    /// Its volatile state; none unless the configuration gives it some.
    pub storage: Option<Storage>,
    /// Its replicated state, if that is on this host.
    pub published: Option<Published>,
    /// Whether it is a program that somebody runs, whose grants are flags and not in a file.
    pub is_typed: bool,
    /// The outside.
    pub os: Os,
}

impl Service {
    /// Takes up what is on this host alone, as it is now: secrets, files and standard input. What was there before stays if something cannot be read.
    ///
    /// # Errors
    /// What is missing and what to do, for people.
    pub async fn take_up(&self, cluster: &Config) -> Result<(), String> {
        let read = self.secrets.load(&self.config, &self.os);
        read.map_err(|error| chain(&error))?;
        let around = self.config.surroundings.clone();
        if around.files.is_none() && around.stdin.is_none() {
            return Ok(());
        }
        let (limit, disk) = (self.config.limits.files_bytes, Arc::clone(&self.os.disk));
        let protected = Protected::of(cluster);
        let read = move || Given::read(&around, limit, &protected, disk.as_ref());
        let read = task::blocking(read).await;
        let given = read.map_err(|error| error.to_string())?;
        self.files.set(given.map_err(|error| chain(&error))?);
        Ok(())
    }
}
