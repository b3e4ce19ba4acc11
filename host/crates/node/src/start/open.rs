//! The first startup stage: locks the host's directory and determines its active configuration.

use super::super::{parts, private, whose};
use crate::StartError;
use bookshop_admin::Door;
use bookshop_admin::client::TOKEN_FILE;
use bookshop_config::{Config, HostName};
use bookshop_control::host_revision::{RevisionFile, effective};
use bookshop_os::Os;
use bookshop_os::clock::cluster::HostClock;
use bookshop_os::disk::FolderLock;
use bookshop_os::process;
use bookshop_telemetry::Log;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

/// A host that holds the lock on its directory.
pub struct Opened {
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
    pub lock: FolderLock,
    /// Access to the operating system.
    pub os: Os,
}

/// Operational state read from the host's directory.
pub struct Operation {
    /// Access control for the admin interface.
    pub door: Door,
    /// The host's adopted revision, or `None` if `control` is disabled.
    pub taken: Option<RevisionFile>,
}

impl Opened {
    /// Locks and opens the directory of the host called `name`.
    ///
    /// # Errors
    /// See [`StartError`].
    pub fn open(file: &Arc<Config>, name: &str, os: &Os) -> Result<(Self, Operation), StartError> {
        whose::check(file, parts::host(file, name)?, os)?;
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
        private::close_folders(file, name, &log, os);
        let door = Door::of(&folder, &file.cluster, os).map_err(|source| StartError::Data {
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
        let is_new = whose::is_new(&folder, os);
        whose::note(&config, host, os)?;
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
        Ok((opened, Operation { door, taken }))
    }
}
