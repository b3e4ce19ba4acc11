//! SQL databases that outlive their services: `[database.NAME]`, and the `databases` key of the
//! services that use them.
//!
//! A database is a replicated service. Without `migrations`, its component is built in. With
//! `migrations`, its component is the built-in one plus the migration files, and hosts pin and
//! distribute it like the component of any service.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{Capability, KeyValues, ServiceSource, data_service};
use crate::callers::Callers;
use crate::key_doc::KeyDoc;
use crate::kind::Kind;
use crate::limits::Limits;
use crate::name::ServiceName;
use crate::section::Section;
use crate::service::{InstanceMode, RawService, ServiceConfig};
use crate::{builtin, duration, path};

/// The name of a database's section.
pub(crate) const NOUN: &str = "database";

pub(super) const CAPABILITY: Capability = Capability {
    keys: &[("store.NAME", SERVICE_KEYS), ("telemetry", KEYS)],
    read: read_databases,
    validate: |hosts, services, report| {
        data_service::validate(NOUN, |it| &it.databases, hosts, services, report);
    },
    complete: |services| {
        data_service::admit_users(
            NOUN,
            |it| &it.capabilities.sql.databases,
            Callers::DatabaseUsers,
            services,
        );
    },
    limits: |service| {
        let database = service.capabilities.sql.database.as_ref();
        let key = |it: &Database| {
            (
                "limits.transaction".into(),
                duration::format(it.transaction),
            )
        };
        database.map(key).into_iter().collect()
    },
    values,
    ..Capability::DEFAULT
};

const SERVICE_KEYS: &[KeyDoc] = &[KeyDoc::optional(
    "service.NAME.databases",
    Kind::Databases,
    "Databases that the component uses through bookshop:platform/sql, keyed by the name that it opens. Cannot be combined with replicated, because a replicated service has a database in its own state.",
)];

const KEYS: &[KeyDoc] = &[
    KeyDoc::optional(
        "database.NAME",
        Kind::Table,
        "A replicated SQLite database, available only to services that list it in databases. NAME is kebab-case and must differ from the name of every service and store.",
    ),
    KeyDoc::required(
        "database.NAME.replicas",
        Kind::Count,
        "3",
        "Number of hosts that hold the database: 1, 3, 5 or 7. Must equal the number of hosts in hosts, or in the file if hosts is unset. The database is available while a majority of them are up.",
    ),
    KeyDoc::default("database.NAME.hosts", Kind::Hosts, "all", "Hosts that hold the database."),
    KeyDoc::optional(
        "database.NAME.migrations",
        Kind::Path,
        "Directory of numbered SQL files, such as 0001_users.sql. Relative to the cluster file's directory. The database applies each file once, in numeric order.",
    ),
    KeyDoc::default(
        "database.NAME.read-lease",
        Kind::Boolean,
        "false",
        "Whether the leader confirms its leadership once per 8 ms instead of for every query. Queries on the leader's host are then faster. They still see every acknowledged write, unless that host's monotonic clock stops or runs a tenth slower than another host's.",
    ),
    KeyDoc::optional("database.NAME.limits", Kind::Table, "Resource limits of the database."),
    KeyDoc::default(
        "database.NAME.limits.storage",
        Kind::Size,
        "1GiB",
        "Maximum size of the database. A transaction that would exceed it fails and has no effect.",
    )
    .within("4KiB", "64GiB"),
    KeyDoc::default(
        "database.NAME.limits.writes",
        Kind::Size,
        "64MiB",
        "Maximum size of the pages that one transaction changes. The migrations that are applied together count as one transaction.",
    )
    .within("1MiB", "1GiB"),
    KeyDoc::default(
        "database.NAME.limits.transaction",
        Kind::Duration,
        "5s",
        "How long an interactive transaction may stay open. After that, the database rolls it back.",
    )
    .within("100ms", "10min"),
    KeyDoc::default(
        "database.NAME.limits.cpu",
        Kind::Duration,
        "5s",
        "Maximum CPU time of one query, batch or statement of a transaction. Does not apply to migrations.",
    )
    .within("1ms", "1h"),
    KeyDoc::default(
        "database.NAME.limits.time",
        Kind::Duration,
        "60s",
        "Maximum duration of one request, including waiting, and of the migrations that are applied together. The caller's own time limit also applies.",
    )
    .within("1s", "1h"),
    KeyDoc::default(
        "database.NAME.limits.memory",
        Kind::Size,
        "256MiB",
        "Maximum memory that SQLite uses for one connection. A request and its response must also fit in this size.",
    )
    .within("1MiB", "4GiB"),
];

/// Maximum size of an encoded request, and of an encoded response.
const MESSAGE_BYTES: u64 = 32 << 20;

/// The component keeps nothing between calls. Retiring it only returns the memory that a large
/// request needed.
const RETIRE_AFTER: u32 = 10_000;

/// The SQL settings of a service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sql {
    /// Database-specific settings, if this replicated service is a database.
    pub database: Option<Database>,
    /// The databases that the service uses, by the names that it opens. All of them exist.
    pub databases: BTreeMap<String, ServiceName>,
}

/// Settings specific to databases.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Database {
    /// How long an interactive transaction may stay open: 100 ms to 10 min, default 5 s.
    pub transaction: Duration,
    /// The directory of its migrations, if it has any.
    pub migrations: Option<PathBuf>,
    /// Whether its leader serves queries under a lease.
    pub read_lease: bool,
}

impl ServiceConfig {
    /// Returns whether this service is a `[database.NAME]`.
    #[must_use]
    pub fn is_database(&self) -> bool {
        self.capabilities.sql.database.is_some()
    }

    /// Returns the directory of migrations, if this service is a database that has one.
    #[must_use]
    pub fn migrations(&self) -> Option<&Path> {
        let database = self.capabilities.sql.database.as_ref()?;
        database.migrations.as_deref()
    }
}

/// Reads `[database.NAME]`. `folder` is the directory of the cluster file.
pub(crate) fn read_database(
    name: Option<ServiceName>,
    section: Section<'_>,
    folder: &Path,
) -> RawService {
    let migrations = section.text("migrations", path::file);
    let migrations = migrations.map(|at| path::at(folder, &at.value));
    let wasm = match (&name, &migrations) {
        // A name has no dot, so this differs from the file of every built-in component.
        (Some(name), Some(_)) => format!("{name}.{}", builtin::DATABASE.file()),
        _ => builtin::DATABASE.file().to_owned(),
    };
    let mut database = data_service::read(name, &section, wasm, builtin::database_queries());
    let limits = section.child("limits");
    database.instance = InstanceMode::Pooled {
        retire_after: RETIRE_AFTER,
    };
    database.limits = Limits {
        storage_bytes: limits.size("storage"),
        writes_bytes: limits.size("writes"),
        cpu: limits.duration("cpu"),
        time: limits.duration("time"),
        memory_bytes: limits.size("memory"),
        arguments_bytes: MESSAGE_BYTES,
        result_bytes: MESSAGE_BYTES,
        ..database.limits
    };
    database.capabilities.sql.database = Some(Database {
        transaction: limits.duration("transaction"),
        migrations,
        read_lease: section.boolean("read-lease"),
    });
    limits.finish();
    section.finish();
    database
}

/// Reads the `databases` key of a service.
fn read_databases(source: &ServiceSource<'_, '_>, service: &mut RawService) {
    service.databases = data_service::read_uses(source.section, "databases", "SQL");
    let uses = service.databases.iter();
    let uses = uses.map(|(name, database)| (name.clone(), database.value.clone()));
    service.capabilities.sql.databases = uses.collect();
}

fn values(service: &ServiceConfig) -> KeyValues {
    let uses = service.capabilities.sql.databases.iter();
    let uses = uses.map(|(name, database)| (format!("databases.{name}"), database.to_string()));
    let migrations = service.migrations();
    let migrations = migrations.map(|path| ("migrations".into(), path.display().to_string()));
    let database = service.capabilities.sql.database.as_ref();
    let lease = database.map(|it| ("read-lease".into(), it.read_lease.to_string()));
    uses.chain(migrations).chain(lease).collect()
}
