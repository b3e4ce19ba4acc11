//! Detects renamed hosts. A host finds its data by name, so a renamed host would silently start
//! empty next to its old data.
//!
//! Each host therefore records its addresses in its directory. A host without data checks whether
//! another directory, whose host is not in the cluster file, has recorded the same addresses.

use super::StartError;
use bookshop_config::{Config, Host};
use bookshop_control::host_revision::RevisionFile;
use bookshop_groups::recovery::{LOG_FOLDER, STATE_FOLDER};
use bookshop_os::Os;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::path::Path;

/// File name of the record, relative to the host's directory.
const FILE: &str = "host.json";

/// The identity of a host, independent of its name.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct DataOwner {
    /// The cluster's name.
    cluster: String,
    /// The host's listen addresses.
    addresses: Vec<SocketAddr>,
}

impl DataOwner {
    fn of(config: &Config, host: &Host) -> Self {
        // Port 0 does not identify a host.
        let is_chosen = |address: &SocketAddr| address.port() != 0;
        let addresses = [host.http, host.peer, host.api, host.admin];
        Self {
            cluster: config.cluster.name.to_string(),
            addresses: addresses.into_iter().filter(is_chosen).collect(),
        }
    }

    /// Reads the record in a directory. For older versions that wrote none, derives it from the
    /// adopted revision.
    fn noted(folder: &Path, name: &str, os: &Os) -> Option<Self> {
        if let Ok(bytes) = os.disk.read(&folder.join(FILE)) {
            return serde_json::from_slice(&bytes).ok();
        }
        let taken = RevisionFile::read(folder, os).ok()?.taken;
        let config = Config::parse(folder, &taken.running()?.config).ok()?;
        Some(Self::of(&config, config.host(name)?))
    }

    fn is_same(&self, other: &Self) -> bool {
        let mut shared = self.addresses.iter();
        self.cluster == other.cluster && shared.any(|address| other.addresses.contains(address))
    }
}

/// Records the owner of a host's directory.
///
/// # Errors
/// [`StartError::Data`].
pub(super) fn note(config: &Config, host: &Host, os: &Os) -> Result<(), StartError> {
    let path = config.cluster.data.join(host.name.as_str()).join(FILE);
    let note = serde_json::to_vec(&DataOwner::of(config, host)).expect("it contains only strings");
    if os.disk.read(&path).is_ok_and(|known| known == note) {
        return Ok(());
    }
    let written = os.disk.write_atomic(&path, &note);
    written.map_err(|source| StartError::Data { path, source })
}

/// Rejects a host that would start empty although it has data under another name.
///
/// # Errors
/// [`StartError::Renamed`].
pub(super) fn check(config: &Config, host: &Host, os: &Os) -> Result<(), StartError> {
    let data = &config.cluster.data;
    let mut services = config.services.iter();
    let has_state = services.any(|it| it.replicated.is_some() && it.is_placed_on(&host.name));
    if !has_state || keeps_something(&data.join(host.name.as_str()), os) {
        return Ok(());
    }
    let own = DataOwner::of(config, host);
    // A missing data root has no directories to check.
    for folder in os.disk.list(data).unwrap_or_default() {
        let Some(name) = folder.file_name().and_then(|name| name.to_str()) else {
            continue;
        };
        if config.host(name).is_none()
            && keeps_something(&folder, os)
            && DataOwner::noted(&folder, name, os).is_some_and(|other| other.is_same(&own))
        {
            return Err(StartError::Renamed {
                host: host.name.to_string(),
                before: name.to_owned(),
                folder,
            });
        }
    }
    Ok(())
}

/// Returns whether no host has run in this directory before.
pub(super) fn is_new(folder: &Path, os: &Os) -> bool {
    os.disk.read(&folder.join(FILE)).is_err() && !keeps_something(folder, os)
}

fn keeps_something(folder: &Path, os: &Os) -> bool {
    let has_files = |name: &str| {
        let files = os.disk.list(&folder.join(name));
        files.is_ok_and(|files| !files.is_empty())
    };
    has_files(LOG_FOLDER) || has_files(STATE_FOLDER)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn whose(cluster: &str, ports: &[u16]) -> DataOwner {
        let address = |port: &u16| SocketAddr::from(([127, 0, 0, 1], *port));
        DataOwner {
            cluster: cluster.into(),
            addresses: ports.iter().map(address).collect(),
        }
    }

    #[test]
    fn a_host_is_told_by_its_cluster_and_one_of_its_addresses() {
        let own = whose("shop", &[1, 2, 3]);
        assert!(own.is_same(&whose("shop", &[7, 2])));
        assert!(!own.is_same(&whose("shop", &[7, 8])));
        assert!(!own.is_same(&whose("lab", &[1, 2, 3])));
        assert!(!whose("shop", &[]).is_same(&whose("shop", &[])));
    }
}
