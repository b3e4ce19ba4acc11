//! The layout of a packed application: its cluster file, plus one directory with every file that it
//! references.

use super::InvalidPackInput;
use bookshop_config::{ClusterName, Config, ConfigError};
use bookshop_os::Disk;
use bookshop_os::disk::bulk::{Durability, write_files};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

/// Name of the cluster file.
pub(crate) const CLUSTER_FILE: &str = "cluster.toml";
/// The directory with all other files. It is not a valid host name, so it cannot collide with a
/// host's directory.
pub(super) const PARTS: &str = "cluster.d";

/// A self-contained application.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Application {
    /// The cluster file. Its relative paths start at the directory into which the application is
    /// unpacked.
    pub text: String,
    /// All other files by relative path, which starts with [`PARTS`]. A path that ends with `/` is
    /// an empty directory.
    pub files: BTreeMap<String, Bytes>,
}

impl Application {
    /// Creates an application from these files.
    ///
    /// # Errors
    /// A path is outside [`PARTS`] or conflicts with another.
    pub(crate) fn new(
        text: String,
        files: BTreeMap<String, Bytes>,
    ) -> Result<Self, InvalidPackInput> {
        for name in files.keys() {
            let mut parts = name.strip_suffix('/').unwrap_or(name).split('/');
            if parts.next() != Some(PARTS) || name == PARTS {
                let message =
                    format!("it contains {name}, but an application's files must be in {PARTS}");
                return Err(InvalidPackInput::new(message));
            }
            if !parts.all(|part| !matches!(part, "" | "." | "..") && !part.contains('\0')) {
                let message = format!("it contains {name}, which escapes its directory");
                return Err(InvalidPackInput::new(message));
            }
            let above = name.rmatch_indices('/').map(|(end, _)| &name[..end]);
            if let Some(file) = above.into_iter().find(|above| files.contains_key(*above)) {
                return Err(InvalidPackInput::new(format!(
                    "it contains {file} as both a file and a directory"
                )));
            }
        }
        Ok(Self { text, files })
    }

    /// Parses the cluster file as if the application were unpacked in `folder`.
    ///
    /// # Errors
    /// The file is invalid. Positions refer to `archive`, which is the user's file.
    pub(crate) fn config(&self, archive: &Path, folder: &Path) -> Result<Config, ConfigError> {
        self.read(archive)?;
        let mut config = self.read(&folder.join(CLUSTER_FILE))?;
        config.keep_in(folder);
        Ok(config)
    }

    /// Returns the default directory for the application in `archive`: next to the archive and
    /// named after the cluster. The next version therefore finds this version's data.
    ///
    /// # Errors
    /// The cluster file is invalid.
    pub(crate) fn home(&self, archive: &Path) -> Result<PathBuf, ConfigError> {
        Ok(home(archive, &self.read(archive)?.cluster.name))
    }

    fn read(&self, path: &Path) -> Result<Config, ConfigError> {
        Config::read(path, |_| Ok(self.text.clone()))
    }

    /// Writes the files into `folder`, the cluster file last. Existing identical files are not
    /// rewritten.
    ///
    /// # Errors
    /// Returns the file that cannot be written, and the cause.
    pub(crate) fn unpack(
        &self,
        folder: &Path,
        disk: &dyn Disk,
    ) -> Result<(), (PathBuf, io::Error)> {
        self.write(folder, Durability::Synced, disk)
    }

    /// Like [`Self::unpack`], but can skip the fsync.
    pub(super) fn write(
        &self,
        folder: &Path,
        durability: Durability,
        disk: &dyn Disk,
    ) -> Result<(), (PathBuf, io::Error)> {
        let made = disk.create_folder(folder);
        made.map_err(|error| (folder.to_owned(), error))?;
        let text = (CLUSTER_FILE, self.text.as_bytes());
        let files = self
            .files
            .iter()
            .map(|(name, content)| (name.as_str(), &**content));
        let differs = |(name, content): &(&str, &[u8])| {
            let path = folder.join(name);
            match name.ends_with('/') {
                true => disk.entry(&path).is_err(),
                false => !disk.read(&path).is_ok_and(|there| there == *content),
            }
        };
        let changed: Vec<_> = files.chain([text]).filter(differs).collect();
        write_files(folder, &changed, durability)
    }
}

fn home(archive: &Path, cluster: &ClusterName) -> PathBuf {
    archive.with_file_name(format!("{cluster}-data"))
}
