//! `postgres` in a service's section: the databases that its component uses by name.

use std::collections::BTreeMap;
use std::path::Path;

use super::{Capability, ServiceSource};
use crate::error::Report;
use crate::key_doc::KeyDoc;
use crate::kind::Kind;
use crate::secret::{Secret, Settings, Table};
use crate::section::Section;
use crate::service::RawService;

mod address;
mod options;
#[cfg(test)]
mod tests;

use address::Parts;
pub use address::{Address, Server};
pub use options::{Binding, Options, SslMode, Target};

/// The key of the table of databases.
pub const KEY: &str = "postgres";
const CONNECTIONS: &str = "postgres-connections";

pub(super) const CAPABILITY: Capability = Capability {
    keys: &[
        ("service.NAME.limits.log-lines-per-second", LIMIT_KEYS),
        ("service.NAME.grants", KEYS),
    ],
    read,
    table: |service| {
        let postgres = &service.capabilities.postgres;
        Some(Table {
            key: KEY,
            values: &postgres.addresses,
            secrets: &postgres.secrets,
        })
    },
    limits: |service| {
        let connections = service.capabilities.postgres.connections;
        vec![(format!("limits.{CONNECTIONS}"), connections.to_string())]
    },
    ..Capability::DEFAULT
};

const KEYS: &[KeyDoc] = &[KeyDoc::optional(
    "service.NAME.postgres",
    Kind::Texts,
    "PostgreSQL databases that the component uses through bookshop:platform/postgres, under names of its choice: postgres://USER@HOST:PORT/DATABASE. An address with a password must come from a secret: default = { env = \"DATABASE_URL\" }. grants must also list the server: \"tcp:HOST:PORT\". Cannot be combined with replicated.",
)];

const LIMIT_KEYS: &[KeyDoc] = &[
    KeyDoc::default(
        "service.NAME.limits.postgres-connections",
        Kind::Count,
        "10",
        "Maximum number of connections from each host to each database in postgres. Calls wait for a free connection.",
    )
    .within("1", "1000"),
];

/// The databases of a service, by the names that its component uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Postgres {
    /// Addresses written in the cluster file. They never contain a password.
    pub addresses: BTreeMap<String, String>,
    /// Addresses that each host reads from a secret.
    pub secrets: BTreeMap<String, Secret>,
    /// Connections per database and host: 1 to 1000, default 10.
    pub connections: u32,
}

impl Default for Postgres {
    fn default() -> Self {
        let report = Report::new(Path::new(""), "");
        Self {
            addresses: BTreeMap::new(),
            secrets: BTreeMap::new(),
            connections: Section::empty(&report, "service.NAME.limits").count(CONNECTIONS),
        }
    }
}

/// Errors never quote an address, because it may contain a password by mistake.
fn read(source: &ServiceSource<'_, '_>, service: &mut RawService) {
    let section = source.section;
    let mut settings = Settings::read(section, KEY);
    if let Some(place) = section.place_if_present(KEY) {
        for (name, address) in &settings.texts {
            if let Some(problem) = problem(address) {
                section.problem(&place, format!("{name}: {problem}"));
            }
        }
        if service.replicated.is_some() {
            section.problem(
                &place,
                "a replicated service has no external access, because external effects cannot be rolled back with the call; remove this key, and use the database from another service that calls this one",
            );
        }
    }
    service.capabilities.postgres = Postgres {
        secrets: settings.secrets(source.folder),
        addresses: settings.texts,
        connections: source.limits.count(CONNECTIONS),
    };
}

/// Returns why an address may not appear in the cluster file.
///
/// `check` reports other faults. They fail only one database, not the file, so a stored revision
/// with such a fault still loads.
fn problem(address: &str) -> Option<&'static str> {
    let Some(parts) = Parts::of(address) else {
        return Some(
            "write the address of a database, for example \"postgres://shop@127.0.0.1:5432/shop\"",
        );
    };
    parts.has_password().then_some(
        "a password does not belong in this file, which is shown to operators and stored in history and backups; have each host read the whole address from a secret: { env = \"DATABASE_URL\" } or { file = \"secrets/database\" }",
    )
}
