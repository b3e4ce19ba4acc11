//! What an application is once it is packed: its cluster file, and beside it one folder with everything that the file names.

use super::Unusable;
use crate::config::{ClusterName, Config, ConfigError};
use crate::os::Disk;
use crate::os::disk::bulk::{Durability, write_files};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

/// Its cluster file.
pub const CLUSTER_FILE: &str = "cluster.toml";
/// The folder with all other files. No host can have such a name, whose folder would be beside it.
pub const PARTS: &str = "cluster.d";

/// An application that needs nothing but this program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Application {
    /// The cluster file. Relative paths in it begin where the application is unpacked.
    pub text: String,
    /// All other files by their path from there, which begins with [`PARTS`]. A path that ends with `/` is an empty folder.
    pub files: BTreeMap<String, Bytes>,
}

impl Application {
    /// An application of these files.
    ///
    /// # Errors
    /// One would be elsewhere than in its folder.
    pub fn new(text: String, files: BTreeMap<String, Bytes>) -> Result<Self, Unusable> {
        for name in files.keys() {
            let mut parts = name.strip_suffix('/').unwrap_or(name).split('/');
            if parts.next() != Some(PARTS) || name == PARTS {
                let message =
                    format!("it has {name}, and an application has only what is in {PARTS}");
                return Err(Unusable::new(message));
            }
            if !parts.all(|part| !matches!(part, "" | "." | "..") && !part.contains('\0')) {
                let message = format!("it has {name}, which leads out of its folder");
                return Err(Unusable::new(message));
            }
            let above = name.rmatch_indices('/').map(|(end, _)| &name[..end]);
            if let Some(file) = above.into_iter().find(|above| files.contains_key(*above)) {
                return Err(Unusable::new(format!(
                    "{file} is a file and a folder in it"
                )));
            }
        }
        Ok(Self { text, files })
    }

    /// Its cluster file as it is read in `folder`, where the application is or could be unpacked.
    ///
    /// # Errors
    /// Something in it is wrong; the places are in `archive`, which people have.
    pub fn config(&self, archive: &Path, folder: &Path) -> Result<Config, ConfigError> {
        self.read(archive)?;
        let mut config = self.read(&folder.join(CLUSTER_FILE))?;
        config.keep_in(folder);
        Ok(config)
    }

    /// The folder of the application in `archive` unless another one is named: beside it, called as the cluster. So the next version finds what this one kept.
    ///
    /// # Errors
    /// Something in its cluster file is wrong.
    pub fn home(&self, archive: &Path) -> Result<PathBuf, ConfigError> {
        Ok(home(archive, &self.read(archive)?.cluster.name))
    }

    fn read(&self, path: &Path) -> Result<Config, ConfigError> {
        Config::read(path, |_| Ok(self.text.clone()))
    }

    /// Writes its files into `folder`, the cluster file last. What is there and the same is left alone.
    ///
    /// # Errors
    /// The file that cannot be written, and why.
    pub fn unpack(&self, folder: &Path, disk: &dyn Disk) -> Result<(), (PathBuf, io::Error)> {
        self.write(folder, Durability::Synced, disk)
    }

    /// The same, with the choice not to wait for the disk.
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
