//! `postgres` in a service's section: the databases that its component uses by name.

use std::collections::BTreeMap;
use std::path::Path;

use super::secret::{Secret, Settings};
use super::section::Section;

mod address;
mod options;
#[cfg(test)]
mod tests;

use address::Parts;
pub use address::{Address, Server};
pub use options::{Binding, Options, SslMode, Target};

/// The databases of a service, by the names that its component uses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Databases {
    /// Addresses written in the cluster file. They never contain a password.
    pub addresses: BTreeMap<String, String>,
    /// Addresses that each host reads from a secret.
    pub secrets: BTreeMap<String, Secret>,
}

impl Databases {
    /// Resolves the settings from a cluster file in `folder`.
    pub(super) fn complete(mut settings: Settings, folder: &Path) -> Self {
        Self {
            secrets: settings.secrets(folder),
            addresses: settings.texts,
        }
    }
}

const KEY: &str = "postgres";

/// Reads the `postgres` table. Errors never quote an address, because it may contain a password by
/// mistake.
pub(super) fn read(section: &Section<'_>) -> Settings {
    let settings = Settings::read(section, KEY);
    if let Some(place) = section.place_if_present(KEY) {
        for (name, address) in &settings.texts {
            if let Some(problem) = problem(address) {
                section.problem(&place, format!("{name}: {problem}"));
            }
        }
    }
    settings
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
