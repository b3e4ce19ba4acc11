//! The first startup stage: locks the host's directory and determines its active configuration.

use super::super::{data_owner, parts, permissions};
use crate::StartError;
use bookshop_admin::Authenticator;
use bookshop_admin::client::TOKEN_FILE;
use bookshop_config::{Config, HostName};
use bookshop_control::host_revision::{RevisionFile, effective};
use bookshop_os::Os;
use bookshop_os::clock::cluster::HostClock;
use bookshop_os::disk::DirectoryLock;
use bookshop_os::process;
use bookshop_telemetry::Log;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

/// A host that holds the lock on its directory.
pub(super) struct OpenedHost {
    /// The active configuration: the adopted revision, if any, or else the file.
    pub config: Arc<Config>,
    /// The configuration that the host was started with.
    pub file: Arc<Config>,
    /// The host's name.
    pub host: HostName,
    /// The host's directory.
    pub folder: PathBuf,
    /// The revision that the host runs, or 0.
    pub revision: u64,
    /// Whether no host has run in this directory before.
    pub is_new: bool,
    /// The limit on open files.
    pub open_files: u64,
    /// The host's diagnostic log.
    pub log: Log,
    /// Keeps other processes out of the directory.
    pub lock: DirectoryLock,
    /// Access to the operating system.
    pub os: Os,
}

/// Operational state read from the host's directory.
pub(super) struct OperationalState {
    /// Access control for the admin interface.
    pub door: Authenticator,
    /// The host's adopted revision, or `None` if `control` is disabled.
    pub taken: Option<RevisionFile>,
}

impl OpenedHost {
    /// Locks and opens the directory of the host called `name`.
    ///
    /// # Errors
    /// See [`StartError`].
    pub(super) fn open(
        file: &Arc<Config>,
        name: &str,
        os: &Os,
    ) -> Result<(Self, OperationalState), StartError> {
        data_owner::check(file, parts::host(file, name)?, os)?;
        let open_files = process::raise_open_files();
        let log = Log::new(name, Arc::clone(&os.clock));
        let folder = file.cluster.data.join(name);
        let lock = os.disk.lock(&folder).map_err(|source| {
            let path = folder.clone();
            match source.kind() {
                io::ErrorKind::WouldBlock => StartError::DataInUse { path },
                _ => StartError::Data { path, source },
            }
        })?;
        permissions::close_folders(file, name, &log, os);
        let door =
            Authenticator::of(&folder, &file.cluster, os).map_err(|source| StartError::Data {
                path: folder.join(TOKEN_FILE),
                source,
            })?;
        let taken = match file.cluster.control {
            true => Some(RevisionFile::begin(&folder, os)?),
            false => None,
        };
        // The adopted revision takes precedence over the file.
        let config = match &taken {
            Some(taken) => Arc::new(effective(file, name, &taken.taken)?),
            None => Arc::clone(file),
        };
        let host = parts::host(&config, name)?;
        let is_new = data_owner::is_new(&folder, os);
        data_owner::note(&config, host, os)?;
        let clock = HostClock::new(Arc::clone(&os.clock), config.hosts.len() - 1);
        let opened = Self {
            host: host.name.clone(),
            config,
            file: Arc::clone(file),
            folder,
            revision: taken.as_ref().map_or(0, |file| file.taken.revision()),
            is_new,
            open_files,
            log,
            lock,
            os: Os {
                clock: Arc::new(clock),
                ..os.clone()
            },
        };
        Ok((opened, OperationalState { door, taken }))
    }
}
