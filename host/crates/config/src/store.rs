//! Key-value stores that outlive their services: `[store.NAME]`, and the `stores` key of the
//! services that use them.
//!
//! A store is a replicated service with a built-in component, so other code needs no special cases
//! for it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::callers::Callers;
use super::environment::RawGuestEnvironment;
use super::error::{InvalidValue, LocatedValue};
use super::limits::Limits;
use super::name::ServiceName;
use super::replicated::{RawReplicated, Replicated};
use super::secret::Settings;
use super::section::Section;
use super::service::{InstanceMode, RawService, ServiceConfig, read_hosts};
use super::swap::Swap;
use super::{builtin, duration};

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
pub(super) fn read(name: Option<ServiceName>, section: Section<'_>) -> RawService {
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
        databases: Settings::default(),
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
pub(super) fn read_stores(section: &Section<'_>) -> Vec<(String, LocatedValue<ServiceName>)> {
    let stores = section.texts("stores", str::parse);
    if let Some(place) = section.place_if_present("stores")
        && section.place_if_present("replicated").is_some()
    {
        section.problem(
            &place,
            "a replicated service stores its wasi:keyvalue data in its own state; remove either this key or replicated",
        );
    }
    stores
}

/// Restricts each store's callers to the services that list it.
pub(super) fn admit_users(services: &mut [ServiceConfig]) {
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
