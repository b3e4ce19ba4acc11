//! The interfaces that the host provides, and the grants that they need.

use bookshop_config::ServiceConfig;
use bookshop_types::interface::{compatible, without_version};

/// The configuration that a component needs in order to import a host interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requirement {
    /// Available to every component.
    Free,
    /// Free to import, but each server needs an `http:HOST:PORT` grant.
    Http,
    /// Free to import, but each database needs a name and a `tcp:HOST:PORT` grant.
    Postgres,
    /// Needs state of either kind: `replicated` or `storage`.
    Storage,
    /// Needs either a store or state.
    KeyValue,
    /// Needs state that outlives the host: `replicated`.
    Replicated,
    /// The host has no such interface.
    Unknown,
}

/// Packages whose interfaces need no grant. Sockets and files are included because, without a
/// grant, they reject every address and expose no file.
const FREE_PACKAGES: [&str; 6] = [
    "wasi:cli",
    "wasi:io",
    "wasi:clocks",
    "wasi:random",
    "wasi:filesystem",
    "wasi:sockets",
];
const FREE_INTERFACES: [&str; 9] = [
    "wasi:http/types",
    "wasi:config/store",
    "wasi:logging/logging",
    "bookshop:platform/context",
    "bookshop:platform/call-error",
    "bookshop:platform/scratch",
    "bookshop:platform/changes",
    "bookshop:platform/lifecycle",
    "bookshop:platform/telemetry",
];
const STORAGE: &str = "bookshop:platform/storage";
const POSTGRES: &str = "bookshop:platform/postgres";
const KEYVALUE_INTERFACES: [&str; 3] = [
    "wasi:keyvalue/store",
    "wasi:keyvalue/atomics",
    "wasi:keyvalue/batch",
];
const REPLICATED_INTERFACES: [&str; 2] = ["bookshop:platform/timers", "bookshop:platform/outbox"];
/// Grants are checked on use, because libraries import these even in components that never send a
/// request.
const OUTGOING_HTTP: [&str; 2] = ["wasi:http/outgoing-handler", "wasi:http/client"];

/// The versions of packages that link, for messages. `x` stands for any patch release.
const VERSIONS: [(&str, &[&str]); 11] = [
    ("wasi:cli", &["0.2.x", "0.3.x"]),
    ("wasi:clocks", &["0.2.x", "0.3.x"]),
    ("wasi:config", &["0.2.0-draft", "0.2.0-rc.1"]),
    ("wasi:filesystem", &["0.2.x", "0.3.x"]),
    ("wasi:http", &["0.2.x", "0.3.x"]),
    ("wasi:io", &["0.2.x"]),
    ("wasi:keyvalue", &["0.2.0-draft", "0.2.0-draft2"]),
    ("wasi:logging", &["0.1.0-draft"]),
    ("wasi:random", &["0.2.x", "0.3.x"]),
    ("wasi:sockets", &["0.2.x", "0.3.x"]),
    ("bookshop:platform", &["0.1.x"]),
];

/// Describes the supported versions if the host has the package of `interface`, but only in other
/// versions.
#[must_use]
pub(crate) fn other_versions(interface: &str) -> Option<String> {
    let (package, _) = interface.split_once('/')?;
    let (_, versions) = VERSIONS.iter().find(|(known, _)| *known == package)?;
    let (path, wanted) = (without_version(interface), compatible(interface));
    let fits = |version: &&str| compatible(&format!("{path}@{version}")) == wanted;
    (!versions.iter().any(fits)).then(|| {
        format!(
            "the host has {package} in version {}",
            versions.join(" and ")
        )
    })
}

/// Returns the requirement for importing `interface`.
#[must_use]
pub fn requirement(interface: &str) -> Requirement {
    let path = without_version(interface);
    let package = path.split_once('/').map_or(path, |(package, _)| package);
    match path {
        STORAGE => Requirement::Storage,
        POSTGRES => Requirement::Postgres,
        _ if OUTGOING_HTTP.contains(&path) => Requirement::Http,
        _ if KEYVALUE_INTERFACES.contains(&path) => Requirement::KeyValue,
        _ if REPLICATED_INTERFACES.contains(&path) => Requirement::Replicated,
        _ if FREE_INTERFACES.contains(&path) || FREE_PACKAGES.contains(&package) => {
            Requirement::Free
        }
        _ => Requirement::Unknown,
    }
}

/// The parts of a service's configuration that affect its imports. `default()` grants nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ImportGrants {
    /// The service has `storage`.
    pub has_storage: bool,
    /// The service has `replicated`.
    pub is_replicated: bool,
    /// The service has `stores`.
    pub has_stores: bool,
    /// The service has `http` or `grants`, either of which rules out `replicated`.
    pub reaches_outside: bool,
}

impl From<&ServiceConfig> for ImportGrants {
    fn from(service: &ServiceConfig) -> Self {
        Self {
            has_storage: service.storage.is_some(),
            is_replicated: service.replicated.is_some(),
            has_stores: !service.stores.is_empty(),
            reaches_outside: service.http.is_some() || !service.grants.is_empty(),
        }
    }
}

const HTTP_LINE: &str = r#"grants = ["http:HOST:PORT"]  # for each server that it asks"#;
const POSTGRES_LINE: &str = r#"postgres = { default = { env = "DATABASE_URL" } }  # and grants = ["tcp:HOST:PORT"] for its server"#;
const VOLATILE_LINE: &str = r#"storage = "volatile""#;
/// Valid for every service, whatever its other settings.
const STORES_LINE: &str = r#"stores = { default = "STORE" } # and a section [store.STORE] with replicas = 1, or 3 on three hosts"#;
/// `hosts` is required only if the cluster file has several hosts. The file is not available here,
/// so the hint covers both cases.
const REPLICATED_LINE: &str = "replicated = { replicas = 1 } # with several hosts, add hosts = [\"HOST\"], or use replicas = 3 and three hosts: each holds the state";

/// Returns the configuration line that a component needs to use `interface`, if the interface
/// reaches outside the cluster. Importing it needs no grant.
#[must_use]
pub fn grant_outside(interface: &str) -> Option<&'static str> {
    match requirement(interface) {
        Requirement::Http => Some(HTTP_LINE),
        Requirement::Postgres => Some(POSTGRES_LINE),
        Requirement::Storage
        | Requirement::KeyValue
        | Requirement::Replicated
        | Requirement::Free
        | Requirement::Unknown => None,
    }
}

/// Returns the line to add to a service's section so that it may import `interface`, or `None` if
/// it already may.
#[must_use]
pub fn missing_grant(interface: &str, given: ImportGrants) -> Option<&'static str> {
    match requirement(interface) {
        Requirement::Storage if !given.has_storage && !given.is_replicated => {
            Some(if given.reaches_outside {
                // `replicated` would conflict with the service's `http` or `grants`.
                VOLATILE_LINE
            } else {
                REPLICATED_LINE
            })
        }
        Requirement::KeyValue
            if !given.has_storage && !given.is_replicated && !given.has_stores =>
        {
            Some(STORES_LINE)
        }
        Requirement::Replicated if !given.is_replicated => Some(REPLICATED_LINE),
        Requirement::Http
        | Requirement::Postgres
        | Requirement::Storage
        | Requirement::KeyValue
        | Requirement::Replicated
        | Requirement::Free
        | Requirement::Unknown => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(interface: &str, expected: Requirement) {
        assert_eq!(requirement(interface), expected);
    }

    #[test]
    fn computing_is_free_and_reaching_out_needs_a_grant() {
        check("wasi:clocks/wall-clock@0.2.6", Requirement::Free);
        check("wasi:http/types@0.2.6", Requirement::Free);
        check("bookshop:platform/telemetry@0.1.0", Requirement::Free);
        check("wasi:http/outgoing-handler@0.2.6", Requirement::Http);
        check("wasi:http/client@0.3.0", Requirement::Http);
        check("bookshop:platform/postgres@0.1.0", Requirement::Postgres);
        check("wasi:nn/tensor@0.2.0", Requirement::Unknown);
    }

    #[test]
    fn watching_is_free_and_keeping_needs_state() {
        check("bookshop:platform/changes@0.1.0", Requirement::Free);
        check("bookshop:platform/lifecycle@0.1.0", Requirement::Free);
        check("bookshop:platform/storage@0.1.0", Requirement::Storage);
        for keyvalue in ["store", "atomics", "batch"] {
            check(
                &format!("wasi:keyvalue/{keyvalue}@0.2.0-draft"),
                Requirement::KeyValue,
            );
        }
        check("wasi:keyvalue/watcher@0.2.0-draft", Requirement::Unknown);
        check("bookshop:platform/timers@0.1.0", Requirement::Replicated);
        check("bookshop:platform/outbox@0.1.0", Requirement::Replicated);
    }

    /// Only the host may call handlers, even if a component imports their interface.
    #[test]
    fn handlers_are_offered_to_nobody() {
        check(
            "bookshop:platform/timer-handler@0.1.0",
            Requirement::Unknown,
        );
        check(
            "bookshop:platform/outbox-handler@0.1.0",
            Requirement::Unknown,
        );
    }

    #[track_caller]
    fn check_line(interface: &str, given: ImportGrants, expected: Option<&str>) {
        assert_eq!(missing_grant(interface, given), expected);
    }

    #[test]
    fn the_line_to_add_is_one_that_the_service_may_have() {
        let nothing = ImportGrants::default();
        let volatile = ImportGrants {
            has_storage: true,
            ..nothing
        };
        let replicated = ImportGrants {
            is_replicated: true,
            ..nothing
        };
        let outside = ImportGrants {
            reaches_outside: true,
            ..nothing
        };
        let stores = ImportGrants {
            has_stores: true,
            ..nothing
        };
        check_line(STORAGE, nothing, Some(REPLICATED_LINE));
        check_line(STORAGE, outside, Some(VOLATILE_LINE));
        check_line(STORAGE, stores, Some(REPLICATED_LINE));
        check_line("wasi:keyvalue/store", nothing, Some(STORES_LINE));
        check_line("wasi:keyvalue/store", outside, Some(STORES_LINE));
        check_line("wasi:keyvalue/store", stores, None);
        for storage in [STORAGE, "wasi:keyvalue/store"] {
            check_line(storage, volatile, None);
            check_line(storage, replicated, None);
        }
        for durable in ["bookshop:platform/timers", "bookshop:platform/outbox"] {
            check_line(durable, nothing, Some(REPLICATED_LINE));
            check_line(durable, volatile, Some(REPLICATED_LINE));
            check_line(durable, replicated, None);
        }
        check_line("wasi:http/outgoing-handler", nothing, None);
        check_line("bookshop:platform/changes", nothing, None);
    }
}
