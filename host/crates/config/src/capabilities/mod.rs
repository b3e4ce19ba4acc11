//! The cluster file keys that belong to one capability, and the table of those capabilities.
//!
//! Each module documents, reads, validates and lists its keys. The reference, the service reader,
//! the validator and `apply` iterate over the table. Keys that several capabilities share, such as
//! `grants`, `storage` and `replicated`, belong to the [service](ServiceConfig).

use std::path::Path;

use crate::error::Report;
use crate::host::RawHost;
use crate::key_doc::KeyDoc;
use crate::secret::Table;
use crate::section::Section;
use crate::service::{RawService, ServiceConfig};

pub(crate) mod data_service;
pub(crate) mod keyvalue;
pub mod postgres;
pub mod sql;

/// The capabilities that have their own keys.
pub(crate) static CAPABILITIES: &[Capability] =
    &[postgres::CAPABILITY, keyvalue::CAPABILITY, sql::CAPABILITY];

/// A service's settings for each capability. `default()` matches a section that sets none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Capabilities {
    /// External PostgreSQL databases.
    pub postgres: postgres::Postgres,
    /// Replicated SQL databases.
    pub sql: sql::Sql,
}

/// Keys relative to a service's section, with their values in cluster file syntax.
pub type KeyValues = Vec<(String, String)>;

/// How the keys of one capability are handled.
pub(crate) struct Capability {
    /// Groups of keys for the reference, each with the existing key that it is listed before.
    pub keys: &'static [(&'static str, &'static [KeyDoc])],
    /// Reads all of its keys in a service's section, and reports their mistakes.
    pub read: fn(&ServiceSource<'_, '_>, &mut RawService),
    /// Reports mistakes that involve several sections.
    pub validate: fn(&[RawHost], &[RawService], &Report<'_>),
    /// Derives settings from other services, once the whole file is known to be valid.
    pub complete: fn(&mut [ServiceConfig]),
    /// Returns its table of strings and secrets, if it has one. Hosts load these secrets and hide
    /// their files from guests, and `apply` shows changes to the table.
    pub table: fn(&ServiceConfig) -> Option<Table<'_>>,
    /// Lists its keys in `limits`, so that `apply` shows changes to them.
    pub limits: fn(&ServiceConfig) -> KeyValues,
    /// Lists its remaining keys, for the same purpose.
    pub values: fn(&ServiceConfig) -> KeyValues,
}

impl Capability {
    /// The defaults of an entry: no keys, and hooks that do nothing.
    const DEFAULT: Self = Self {
        keys: &[],
        read: |_, _| {},
        validate: |_, _, _| {},
        complete: |_| {},
        table: |_| None,
        limits: |_| Vec::new(),
        values: |_| Vec::new(),
    };
}

/// The part of the file from which a service is read.
pub(crate) struct ServiceSource<'a, 'file> {
    /// `[service.NAME]`.
    pub section: &'a Section<'file>,
    /// `[service.NAME.limits]`.
    pub limits: &'a Section<'file>,
    /// Directory of the cluster file.
    pub folder: &'a Path,
}

impl ServiceConfig {
    /// Returns the tables that can contain secrets: `config`, `env` and those of capabilities.
    pub fn tables(&self) -> impl Iterator<Item = Table<'_>> {
        let config = Table {
            key: Table::CONFIG,
            values: &self.config,
            secrets: &self.secrets,
        };
        let env = Table {
            key: Table::ENV,
            values: &self.surroundings.env,
            secrets: &self.surroundings.env_secrets,
        };
        let others = CAPABILITIES.iter().filter_map(|it| (it.table)(self));
        [config, env].into_iter().chain(others)
    }

    /// Lists the keys that capabilities add to `limits`.
    #[must_use]
    pub fn capability_limits(&self) -> KeyValues {
        CAPABILITIES
            .iter()
            .flat_map(|it| (it.limits)(self))
            .collect()
    }

    /// Lists the keys of capabilities, except their limits and [tables](Self::tables).
    #[must_use]
    pub fn capability_values(&self) -> KeyValues {
        CAPABILITIES
            .iter()
            .flat_map(|it| (it.values)(self))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    /// Must set every optional service key of every capability.
    const FILE: &str = r#"
        [cluster]
        name = "test"
        [[host]]
        name = "alpha"
        http = "127.0.0.1:8080"
        peer = "127.0.0.1:7101"
        api = "127.0.0.1:7201"
        admin = "127.0.0.1:9101"
        [store.sessions]
        replicas = 1
        [database.shop]
        replicas = 1
        [service.a]
        wasm = "a.wasm"
        postgres = { default = { env = "DATABASE_URL" } }
        stores = { default = "sessions" }
        databases = { default = "shop" }
        [service.plain]
        wasm = "plain.wasm"
    "#;

    fn service(name: &str) -> ServiceConfig {
        let config = Config::parse(Path::new("c"), FILE).expect("a valid cluster file");
        config.service(name).expect("defined in FILE").clone()
    }

    /// `apply` would not notice a change to an unlisted key.
    #[test]
    fn every_service_key_is_listed() {
        let service = service("a");
        let values = [service.capability_limits(), service.capability_values()].concat();
        let values = values.iter().map(|(key, _)| key.as_str());
        let listed: Vec<&str> = values.chain(service.tables().map(|it| it.key)).collect();
        let groups = CAPABILITIES.iter().flat_map(|it| it.keys);
        let keys = groups.flat_map(|(_, keys)| *keys);
        for key in keys.filter_map(|doc| doc.key.strip_prefix("service.NAME.")) {
            let is_listed = |it: &&str| *it == key || it.starts_with(&format!("{key}."));
            assert!(listed.iter().any(is_listed), "{key}");
        }
    }

    #[test]
    fn defaults_match_a_section_without_capabilities() {
        assert_eq!(service("plain").capabilities, Capabilities::default());
        assert_eq!(Capabilities::default().postgres.connections, 10);
    }
}
