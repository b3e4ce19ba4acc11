//! The components that are part of the host, and the service that stands in no file: `control`, which keeps the state of the cluster itself.
//!
//! Here is what it is: its code, its place and its limits. `crate::control` puts the code where hosts load it from, and talks to it. The others are
//! stores, which [`store`](super::store) reads.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use sha2::{Digest, Sha256};

use super::callers::Callers;
use super::limits::Limits;
use super::name::{HostName, ServiceName};
use super::postgres::Databases;
use super::replicated::{Query, Replicated};
use super::section::Section;
use super::service::{InstanceMode, ServiceConfig};
use super::surroundings::Surroundings;
use super::swap::Swap;
use crate::values::interface::without_version;

/// Its name, which no other service may have where it runs.
pub const CONTROL: &str = "control";

/// A component that `host/build.rs` made.
pub struct Code {
    /// What its file begins with.
    name: &'static str,
    /// The component.
    pub bytes: &'static [u8],
    file: OnceLock<String>,
}

/// What keeps the state of the cluster: `components/control`.
pub static REGISTRY: Code = Code {
    name: CONTROL,
    bytes: include_bytes!(concat!(env!("OUT_DIR"), "/control.wasm")),
    file: OnceLock::new(),
};

/// What keeps a store: `components/store`.
pub static STORE: Code = Code {
    name: "store",
    bytes: include_bytes!(concat!(env!("OUT_DIR"), "/store.wasm")),
    file: OnceLock::new(),
};

impl Code {
    /// The name of its file. Two versions of the host may share the data root, so it says which component it is.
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

/// Functions of it that only read.
const STORE_QUERIES: [&str; 3] = ["get", "scan", "size"];

/// Functions of `control` that only read.
const QUERIES: [&str; 7] = [
    "at",
    "current",
    "current-turn",
    "history",
    "lifecycle",
    "revisions",
    "standings",
];

/// Folder of its component, below the data root.
pub const FOLDER: &str = "builtin";

/// More replicas than this would only make each change slower: two hosts may be gone at once.
const REPLICAS_MAX: usize = 5;

/// Only hosts call it, and each now and then.
const CONCURRENCY: u32 = 16;
const QUEUE: u32 = 64;

/// Answers to repeated calls are of use for as long as somebody repeats them.
const SESSION_AGE: Duration = Duration::from_secs(3600);
const SESSIONS_BYTES: u64 = 1 << 20;

/// The service over all hosts of a cluster, of which the first few have its state.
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
        // What it keeps has the configuration of every service, secrets included.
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
        surroundings: Surroundings::default(),
        grants: Vec::new(),
        databases: Databases::default(),
        links: BTreeMap::new(),
        store: None,
        stores: BTreeMap::new(),
    }
}

/// What only reads a store.
pub(super) fn store_queries() -> Vec<Query> {
    queries(STORE_INTERFACE, &STORE_QUERIES)
}

fn queries(interface: &str, functions: &[&str]) -> Vec<Query> {
    let interface = without_version(interface);
    let query = |function: &&str| {
        let query = format!("{interface}.{function}");
        query.parse().expect("it is written as in a file")
    };
    functions.iter().map(query).collect()
}

fn name() -> ServiceName {
    CONTROL.parse().expect("it is a name")
}

/// The most that so many hosts can have, and an odd number.
fn replicas(hosts: usize) -> usize {
    let replicas = hosts.min(REPLICAS_MAX);
    replicas - (replicas + 1) % 2
}

/// Where its component is, below the data root of a cluster.
pub(super) fn folder(data: &Path) -> PathBuf {
    data.join(FOLDER)
}

/// The component of a service, if it is part of the host. Only where the cluster keeps its own state is the service `control` what it is here.
pub(super) fn code(service: &ServiceConfig, has_control: bool) -> Option<&'static Code> {
    match &service.store {
        Some(_) => Some(&STORE),
        None => (has_control && service.name.as_str() == CONTROL).then_some(&REGISTRY),
    }
}

/// Notes a service of the file that has the name.
pub(super) fn refuse_name(name: Option<&ServiceName>, section: &Section<'_>) {
    if name.is_some_and(|name| name.as_str() == CONTROL) {
        section.problem(
            &section.place,
            "with cluster.control = true the host itself has a service of this name; give this one another",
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
