//! The built-in components, and the implicit `control` service that stores the cluster's own state.
//!
//! This module defines the code, placement and limits of `control`. `bookshop_control` installs the
//! code where hosts load it from, and calls the service. The other built-in services are stores
//! and databases, which [`capabilities`](super::capabilities) reads from the cluster file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use sha2::{Digest, Sha256};

use super::callers::Callers;
use super::capabilities::Capabilities;
use super::environment::GuestEnvironment;
use super::limits::Limits;
use super::name::{HostName, ServiceName};
use super::replicated::{Query, Replicated};
use super::section::Section;
use super::service::{InstanceMode, ServiceConfig};
use super::swap::Swap;
use bookshop_types::interface::without_version;

/// The name of the control service. Reserved in clusters that run it.
pub const CONTROL: &str = "control";

/// A component built by `host/crates/embedded/build.rs`.
pub struct Code {
    /// Prefix of its file name.
    name: &'static str,
    /// The component.
    pub bytes: &'static [u8],
    file: OnceLock<String>,
}

/// The component that stores the cluster's state: `components/platform/control`.
pub(crate) static REGISTRY: Code = Code {
    name: CONTROL,
    bytes: bookshop_embedded::CONTROL,
    file: OnceLock::new(),
};

/// The component that implements a store: `components/platform/store`.
pub static STORE: Code = Code {
    name: "store",
    bytes: bookshop_embedded::STORE,
    file: OnceLock::new(),
};

/// The component that implements a database: `components/platform/database`.
pub static DATABASE: Code = Code {
    name: "database",
    bytes: bookshop_embedded::DATABASE,
    file: OnceLock::new(),
};

impl Code {
    /// Returns the component's file name. It includes the digest, because two host versions may
    /// share a data root.
    pub fn file(&self) -> &str {
        self.file.get_or_init(|| {
            let digest = hex::encode(Sha256::digest(self.bytes));
            format!("{}-{}.wasm", self.name, &digest[..12])
        })
    }
}

/// The interface of `control`.
pub const INTERFACE: &str = "bookshop:control/registry@0.1";

/// The interface of stores.
pub const STORE_INTERFACE: &str = "bookshop:store/keys@0.1";

/// The interface of databases.
pub const DATABASE_INTERFACE: &str = "bookshop:database/requests@0.1";

/// Read-only functions of a store.
const STORE_QUERIES: [&str; 3] = ["get", "scan", "size"];

/// Read-only functions of `control`.
const QUERIES: [&str; 7] = [
    "at",
    "current",
    "current-turn",
    "history",
    "lifecycle",
    "revisions",
    "standings",
];

/// Directory of the built-in components, relative to the data root.
pub const FOLDER: &str = "builtin";

/// Five replicas tolerate the loss of two hosts. More would only slow down each change.
const REPLICAS_MAX: usize = 5;

/// Only hosts call `control`, and only occasionally.
const CONCURRENCY: u32 = 16;
const QUEUE: u32 = 64;

/// Results of deduplicated calls are needed only as long as callers retry.
const SESSION_AGE: Duration = Duration::from_secs(3600);
const SESSIONS_BYTES: u64 = 1 << 20;

/// Builds the configuration of `control`, with replicas on the first few of `hosts`.
pub(super) fn service(data: &Path, hosts: &[HostName]) -> ServiceConfig {
    let replicas = replicas(hosts.len());
    ServiceConfig {
        name: name(),
        wasm: REGISTRY.file().to_owned(),
        folder: folder(data),
        pinned: None,
        pulled: None,
        build: None,
        hosts: hosts[..replicas].to_vec(),
        // Its state holds the configuration of every service, including secrets.
        callers: Callers::Hosts,
        instance: InstanceMode::PerCall,
        storage: None,
        replicated: Some(Replicated {
            replicas: u32::try_from(replicas).expect("at most five"),
            queries: queries(INTERFACE, &QUERIES),
            partitions: None,
            session_age: SESSION_AGE,
            sessions_bytes: SESSIONS_BYTES,
        }),
        http: None,
        swap: Swap::default(),
        limits: Limits {
            concurrency: CONCURRENCY,
            queue: QUEUE,
            ..Limits::default()
        },
        config: BTreeMap::new(),
        secrets: BTreeMap::new(),
        surroundings: GuestEnvironment::default(),
        grants: Vec::new(),
        capabilities: Capabilities::default(),
        links: BTreeMap::new(),
        store: None,
        stores: BTreeMap::new(),
    }
}

/// Returns the read-only functions of a store as queries.
pub(super) fn store_queries() -> Vec<Query> {
    queries(STORE_INTERFACE, &STORE_QUERIES)
}

/// Returns the read-only functions of a database as queries.
pub(super) fn database_queries() -> Vec<Query> {
    queries(DATABASE_INTERFACE, &["read"])
}

fn queries(interface: &str, functions: &[&str]) -> Vec<Query> {
    let interface = without_version(interface);
    let query = |function: &&str| {
        let query = format!("{interface}.{function}");
        query.parse().expect("a valid query")
    };
    functions.iter().map(query).collect()
}

fn name() -> ServiceName {
    CONTROL.parse().expect("a valid name")
}

/// Returns the largest odd number of replicas that `hosts` hosts allow.
fn replicas(hosts: usize) -> usize {
    let replicas = hosts.min(REPLICAS_MAX);
    replicas - (replicas + 1) % 2
}

/// Returns the directory of the built-in components below a cluster's data root.
pub(super) fn folder(data: &Path) -> PathBuf {
    data.join(FOLDER)
}

/// Returns a service's built-in component, if any. A service named `control` is built in only if
/// `has_control` is set.
pub(super) fn code(service: &ServiceConfig, has_control: bool) -> Option<&'static Code> {
    match &service.store {
        Some(_) => Some(&STORE),
        None if service.is_database() => service.migrations().is_none().then_some(&DATABASE),
        None => (has_control && service.name.as_str() == CONTROL).then_some(&REGISTRY),
    }
}

/// Reports a service in the cluster file that uses the reserved name.
pub(super) fn refuse_name(name: Option<&ServiceName>, section: &Section<'_>) {
    if name.is_some_and(|name| name.as_str() == CONTROL) {
        section.problem(
            &section.place,
            "with cluster.control = true this name is reserved for a built-in service; rename this service",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_odd_number_of_the_first_hosts_have_its_state() {
        let counts: Vec<usize> = (1..=8).map(replicas).collect();
        assert_eq!(counts, [1, 1, 3, 3, 5, 5, 5, 5]);
    }
}
