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

/// The databases of a service, under the names that its component knows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Databases {
    /// Addresses that stand in the file. None has a password.
    pub addresses: BTreeMap<String, String>,
    /// The others: where each host finds them.
    pub secrets: BTreeMap<String, Secret>,
}

impl Databases {
    /// Those that were read from a file in `folder`.
    pub(super) fn complete(mut settings: Settings, folder: &Path) -> Self {
        Self {
            secrets: settings.secrets(folder),
            addresses: settings.texts,
        }
    }
}

const KEY: &str = "postgres";

/// Reads them. An address is never said, since it may have a password though it must not.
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

/// What keeps an address from standing in the file.
///
/// `check` reports its other faults. They fail one database and not the file, so a stored revision that has one still loads.
fn problem(address: &str) -> Option<&'static str> {
    let Some(parts) = Parts::of(address) else {
        return Some(
            "write the address of a database, for example \"postgres://shop@127.0.0.1:5432/shop\"",
        );
    };
    parts.has_password().then_some(
        "a password does not belong into this file, which is shown to operators and kept in histories and backups; write where each host finds the whole address: { env = \"DATABASE_URL\" } or { file = \"secrets/database\" }",
    )
}
