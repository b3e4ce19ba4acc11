//! Key-value stores that outlive their services: `[store.NAME]`, and the `stores` key of the
//! services that use them.
//!
//! A store is a replicated service with a built-in component, so other code needs no special cases
//! for it.

use std::time::Duration;

use super::{Capability, data_service};
use crate::callers::Callers;
use crate::error::InvalidValue;
use crate::key_doc::KeyDoc;
use crate::kind::Kind;
use crate::limits::Limits;
use crate::name::ServiceName;
use crate::section::Section;
use crate::service::RawService;
use crate::{builtin, duration};

/// The name of a store's section.
pub(crate) const NOUN: &str = "store";

pub(super) const CAPABILITY: Capability = Capability {
    keys: &[("telemetry", KEYS)],
    read: |source, service| {
        service.stores = data_service::read_uses(source.section, "stores", "wasi:keyvalue");
    },
    validate: |hosts, services, report| {
        data_service::validate(NOUN, |it| &it.stores, hosts, services, report);
    },
    complete: |services| data_service::admit_users(NOUN, |it| &it.stores, Callers::Users, services),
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

/// Settings specific to stores.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Store {
    /// How long a value lives after it is written. `None` means until it is deleted.
    pub ttl: Option<Duration>,
}

/// Reads `[store.NAME]`.
pub(crate) fn read_store(name: Option<ServiceName>, section: Section<'_>) -> RawService {
    let wasm = builtin::STORE.file().to_owned();
    let mut store = data_service::read(name, &section, wasm, builtin::store_queries());
    let ttl = section.text("ttl", read_ttl).map(|at| at.value);
    if let Some(ttl) = ttl {
        let ttl_ms = ttl.as_millis().to_string();
        store.settings.texts.insert("ttl-ms".into(), ttl_ms);
    }
    store.store = Some(Store { ttl });
    let limits = section.child("limits");
    store.limits = Limits {
        time: TIME,
        arguments_bytes: ARGUMENTS_BYTES,
        result_bytes: RESULT_BYTES,
        storage_bytes: limits.size("storage"),
        ..store.limits
    };
    limits.finish();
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
