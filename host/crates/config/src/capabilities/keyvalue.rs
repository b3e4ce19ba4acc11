//! Key-value stores that outlive their services: `[store.NAME]`, and the `stores` key of the
//! services that use them.
//!
//! A store is a replicated service with a built-in component, so other code needs no special cases
//! for it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Capabilities, Capability, ServiceSource};
use crate::callers::Callers;
use crate::environment::RawGuestEnvironment;
use crate::error::{InvalidValue, LocatedValue, Report};
use crate::host::RawHost;
use crate::key_doc::KeyDoc;
use crate::kind::Kind;
use crate::limits::Limits;
use crate::name::ServiceName;
use crate::replicated::{RawReplicated, Replicated};
use crate::secret::Settings;
use crate::section::Section;
use crate::service::{InstanceMode, RawService, ServiceConfig, read_hosts};
use crate::swap::Swap;
use crate::validate::{fewer, named, unknown};
use crate::{builtin, duration};

pub(super) const CAPABILITY: Capability = Capability {
    keys: &[("telemetry", KEYS)],
    read: read_stores,
    validate,
    complete: admit_users,
    values: |service| {
        let stores = service.stores.iter();
        let keys = stores.map(|(bucket, store)| (format!("stores.{bucket}"), store.to_string()));
        keys.collect()
    },
    ..Capability::DEFAULT
};

const KEYS: &[KeyDoc] = &[
    KeyDoc::optional(
        "service.NAME.stores",
        Kind::Stores,
        "Stores that the component uses through wasi:keyvalue, keyed by the bucket name that it opens. An empty bucket name maps to default. Cannot be combined with replicated.",
    ),
    KeyDoc::optional(
        "store.NAME",
        Kind::Table,
        "A durable key-value store, available only to services of any kind that list it in stores. Each operation is atomic and immediately visible on every host. NAME is kebab-case and must differ from every service name.",
    ),
    KeyDoc::required(
        "store.NAME.replicas",
        Kind::Count,
        "3",
        "Number of hosts that hold the store: 1, 3, 5 or 7. Must equal the number of hosts in hosts, or in the file if hosts is unset. The store is available while a majority of them are up.",
    ),
    KeyDoc::default("store.NAME.hosts", Kind::Hosts, "all", "Hosts that hold the store."),
    KeyDoc::optional(
        "store.NAME.ttl",
        Kind::Duration,
        "How long a value lives after its last write, from 1s to 87600h. If unset, values never expire. Changing it affects only later writes.",
    ),
    KeyDoc::optional("store.NAME.limits", Kind::Table, "Resource limits of the store."),
    KeyDoc::default(
        "store.NAME.limits.storage",
        Kind::Size,
        "64MiB",
        "Maximum size of the store. Each entry counts as its key and value plus about 80 bytes of overhead. With ttl, or for a value above 1 KiB, the overhead and the key count twice. A write that would exceed the limit is rejected with an error that the component can handle.",
    )
    .within("4KiB", "64GiB"),
];

/// The bucket that a component gets when it opens an empty name.
pub const DEFAULT_BUCKET: &str = "default";

/// Minimum and maximum time to live.
const TTL: [&str; 2] = ["1s", "87600h"];

/// Longer than nearly every caller's timeout, so the caller's deadline decides how long a call
/// waits for an election.
const TIME: Duration = Duration::from_secs(60);

/// Fits a one-megabyte value in base64, plus the value that it is compared with.
const ARGUMENTS_BYTES: u64 = 4 << 20;
/// Fits a megabyte of values, plus the value that crosses that limit.
const RESULT_BYTES: u64 = 4 << 20;

/// Covers retries during the enclosing call, and clients that retry the whole request.
const SESSION_AGE: Duration = Duration::from_secs(300);
const SESSIONS_BYTES: u64 = 16 << 20;

/// Settings specific to stores.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Store {
    /// How long a value lives after it is written. `None` means until it is deleted.
    pub ttl: Option<Duration>,
}

/// Reads `[store.NAME]`.
pub(crate) fn read_store(name: Option<ServiceName>, section: Section<'_>) -> RawService {
    let replicated = RawReplicated::of_store(
        &section,
        Replicated {
            replicas: 0,
            queries: builtin::store_queries(),
            partitions: None,
            session_age: SESSION_AGE,
            sessions_bytes: SESSIONS_BYTES,
        },
    );
    let ttl = section.text("ttl", read_ttl).map(|at| at.value);
    let mut settings = Settings::default();
    if let Some(ttl) = ttl {
        let ttl_ms = ttl.as_millis().to_string();
        settings.texts.insert("ttl-ms".into(), ttl_ms);
    }
    let limits = section.child("limits");
    let storage_bytes = limits.size("storage");
    limits.finish();
    let store = RawService {
        name,
        wasm: Some(LocatedValue {
            value: builtin::STORE.file().to_owned(),
            place: section.place.clone(),
        }),
        build: None,
        hosts: read_hosts(&section),
        hosts_place: section.place_if_present("hosts"),
        callers: None,
        instance: InstanceMode::PerCall,
        storage: None,
        replicated: Some(replicated),
        http: None,
        swap: Swap::default(),
        limits: Limits {
            time: TIME,
            arguments_bytes: ARGUMENTS_BYTES,
            result_bytes: RESULT_BYTES,
            storage_bytes,
            ..Limits::default()
        },
        settings,
        surroundings: RawGuestEnvironment::default(),
        grants: Vec::new(),
        capabilities: Capabilities::default(),
        links: Vec::new(),
        store: Some(Store { ttl }),
        stores: Vec::new(),
    };
    section.finish();
    store
}

fn read_ttl(text: &str) -> Result<Duration, InvalidValue> {
    let ttl = duration::parse(text)?;
    let [least, most] = TTL.map(|text| duration::parse(text).expect("a valid duration"));
    if (least..=most).contains(&ttl) {
        return Ok(ttl);
    }
    let [least, most] = TTL;
    Err(InvalidValue(format!(
        "{text:?} is out of range; write a value from {least:?} to {most:?}"
    )))
}

/// Reads the `stores` key of a service.
fn read_stores(source: &ServiceSource<'_, '_>, service: &mut RawService) {
    let section = source.section;
    service.stores = section.texts("stores", str::parse);
    if let Some(place) = section.place_if_present("stores")
        && section.place_if_present("replicated").is_some()
    {
        section.problem(
            &place,
            "a replicated service stores its wasi:keyvalue data in its own state; remove either this key or replicated",
        );
    }
}

fn validate(hosts: &[RawHost], services: &[RawService], report: &Report<'_>) {
    for service in services {
        stores_exist(service, services, hosts, report);
    }
    store_names_are_unique(services, report);
}

fn stores_exist(
    service: &RawService,
    services: &[RawService],
    hosts: &[RawHost],
    report: &Report<'_>,
) {
    let known: Vec<&str> = named(services, true).collect();
    for (_, store) in &service.stores {
        let name = store.value.as_str();
        if known.contains(&name) {
            continue;
        }
        let message = match known.as_slice() {
            [] => format!(
                "there is no store \"{name}\"; add a section [store.{name}] with replicas = {}",
                fewer(hosts.len()).min(3)
            ),
            known => unknown("store", name, known, "this file"),
        };
        report.add(&store.place, message);
    }
}

/// Hosts identify stores and services by name alone, so their names must differ.
fn store_names_are_unique(services: &[RawService], report: &Report<'_>) {
    let known: Vec<&str> = named(services, false).collect();
    for store in services.iter().filter(|service| service.store.is_some()) {
        let (Some(name), Some(section)) = (&store.name, &store.wasm) else {
            continue;
        };
        if known.contains(&name.as_str()) {
            let message = "a service has the same name; rename the store";
            report.add(&section.place, message);
        }
    }
}

/// Restricts each store's callers to the services that list it.
fn admit_users(services: &mut [ServiceConfig]) {
    let mut users: BTreeMap<ServiceName, Vec<ServiceName>> = BTreeMap::new();
    for service in services.iter() {
        for store in service.stores.values() {
            let users = users.entry(store.clone()).or_default();
            if users.last() != Some(&service.name) {
                users.push(service.name.clone());
            }
        }
    }
    for store in services.iter_mut().filter(|it| it.store.is_some()) {
        let users = users.remove(&store.name).unwrap_or_default();
        store.callers = Callers::Users(users);
    }
}
