//! What stores and databases have in common. Each is a replicated service with a built-in
//! component, which only the services that list it may call.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Capabilities;
use crate::callers::Callers;
use crate::environment::RawGuestEnvironment;
use crate::error::{LocatedValue, Report};
use crate::host::RawHost;
use crate::limits::Limits;
use crate::name::ServiceName;
use crate::replicated::{Query, RawReplicated, Replicated};
use crate::secret::Settings;
use crate::section::Section;
use crate::service::{InstanceMode, RawService, ServiceConfig, read_hosts};
use crate::swap::Swap;
use crate::validate::{fewer, named, unknown};

/// Covers retries during the enclosing call, and clients that retry the whole request.
const SESSION_AGE: Duration = Duration::from_secs(300);
const SESSIONS_BYTES: u64 = 16 << 20;

/// The stores or databases that a service lists, by the names that its component opens.
pub(crate) type RawUses = Vec<(String, LocatedValue<ServiceName>)>;

/// Reads `replicas` and `hosts`. All other settings have their defaults.
pub(super) fn read(
    name: Option<ServiceName>,
    section: &Section<'_>,
    wasm: String,
    queries: Vec<Query>,
) -> RawService {
    let rest = Replicated {
        replicas: 0,
        queries,
        partitions: None,
        session_age: SESSION_AGE,
        sessions_bytes: SESSIONS_BYTES,
    };
    RawService {
        name,
        wasm: Some(LocatedValue {
            value: wasm,
            place: section.place.clone(),
        }),
        build: None,
        replicated: Some(RawReplicated::of_data_service(section, rest)),
        hosts: read_hosts(section),
        hosts_place: section.place_if_present("hosts"),
        callers: None,
        instance: InstanceMode::PerCall,
        storage: None,
        http: None,
        swap: Swap::default(),
        limits: Limits::default(),
        settings: Settings::default(),
        surroundings: RawGuestEnvironment::default(),
        grants: Vec::new(),
        capabilities: Capabilities::default(),
        links: Vec::new(),
        store: None,
        stores: Vec::new(),
        databases: Vec::new(),
    }
}

/// Reads the `stores` or `databases` key of a service. A replicated service keeps that `data` in
/// its own state.
pub(super) fn read_uses(section: &Section<'_>, key: &str, data: &str) -> RawUses {
    let uses = section.texts(key, str::parse);
    if let Some(place) = section.place_if_present(key)
        && section.place_if_present("replicated").is_some()
    {
        let message = format!(
            "a replicated service stores its {data} data in its own state; remove either this key or replicated"
        );
        section.problem(&place, message);
    }
    uses
}

/// Checks that each of `uses` names a section of the kind `noun`, and that the names of those
/// sections are unique.
pub(super) fn validate(
    noun: &str,
    uses: fn(&RawService) -> &RawUses,
    hosts: &[RawHost],
    services: &[RawService],
    report: &Report<'_>,
) {
    let known: Vec<&str> = named(services, noun).collect();
    for (_, used) in services.iter().flat_map(uses) {
        let name = used.value.as_str();
        let message = match known.as_slice() {
            known if known.contains(&name) => continue,
            [] => format!(
                "there is no {noun} \"{name}\"; add a section [{noun}.{name}] with replicas = {}",
                fewer(hosts.len()).min(3)
            ),
            known => unknown(noun, name, known, "this file"),
        };
        report.add(&used.place, message);
    }
    // Hosts identify services, stores and databases by name alone.
    for (index, service) in services.iter().enumerate() {
        let is_same = |other: &&RawService| other.name.is_some() && other.name == service.name;
        if service.noun() == noun
            && let Some(other) = services[..index].iter().find(is_same)
            && let Some(section) = &service.wasm
        {
            let message = format!("a {} has the same name; rename the {noun}", other.noun());
            report.add(&section.place, message);
        }
    }
}

/// Restricts the callers of each section of the kind `noun` to the services that list it.
pub(super) fn admit_users(
    noun: &str,
    uses: fn(&ServiceConfig) -> &BTreeMap<String, ServiceName>,
    callers: fn(Vec<ServiceName>) -> Callers,
    services: &mut [ServiceConfig],
) {
    let mut users: BTreeMap<ServiceName, Vec<ServiceName>> = BTreeMap::new();
    for service in services.iter() {
        for used in uses(service).values() {
            let users = users.entry(used.clone()).or_default();
            if users.last() != Some(&service.name) {
                users.push(service.name.clone());
            }
        }
    }
    for used in services.iter_mut().filter(|it| it.noun() == noun) {
        used.callers = callers(users.remove(&used.name).unwrap_or_default());
    }
}
