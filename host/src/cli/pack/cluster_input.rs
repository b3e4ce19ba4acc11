//! Reads a cluster file argument, which is either a plain cluster file or a packed application.
//!
//! A packed application is fully verified against its digests before any part is written or
//! trusted.

use super::{Application, CLUSTER_FILE, Image};
use crate::cli::check;
use bookshop_config::{Config, ConfigError};
use bookshop_os::Os;
use bookshop_os::disk::Entry;
use bookshop_os::disk::bulk::Durability;
use bookshop_os::temp_dir::TemporaryDirectory;
use bytes::Bytes;
use std::io;
use std::path::{Path, PathBuf};

/// Size limit. The file is read into memory, so this is above any application's needs and below a
/// machine's memory.
pub(super) const BYTES_MAX: u64 = 1 << 30;

/// The contents of a cluster file argument.
pub(crate) enum ClusterInput {
    /// The text of a cluster file.
    File(String),
    /// A packed application.
    Packed(Application),
}

/// Reads the file at `path`.
///
/// # Errors
/// The file is unreadable, corrupt or of an unsupported type.
pub(crate) fn read(path: &Path, os: &Os) -> Result<ClusterInput, ConfigError> {
    if let Ok(Entry::File { bytes }) = os.disk.entry(path)
        && bytes > BYTES_MAX
    {
        let message = format!("{} is larger than {BYTES_MAX} bytes", path.display());
        return Err(ConfigError::unusable(path, message));
    }
    let bytes = os.disk.read(path);
    let bytes = bytes.map_err(|error| ConfigError::unreadable(path, &error))?;
    if !super::archive::is_archive(&bytes) {
        let text = String::from_utf8(bytes);
        let text = text.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error));
        return match text {
            Ok(text) => Ok(ClusterInput::File(text)),
            Err(error) => Err(ConfigError::unreadable(path, &error)),
        };
    }
    let image = Image::from_archive(&Bytes::from(bytes));
    let application = image.and_then(|image| image.application());
    application.map(ClusterInput::Packed).map_err(|error| {
        let message = format!("cannot use {}: {error}", path.display());
        ConfigError::unusable(path, message)
    })
}

/// A cluster file with readable components, whether plain or packed.
pub(crate) struct OpenedClusterFile {
    /// The path that the user gave.
    pub path: PathBuf,
    /// The parsed cluster file.
    pub config: Config,
    /// The cluster file's text.
    pub text: String,
    /// Temporary directory with a packed application's components, deleted on drop.
    unpacked: Option<TemporaryDirectory>,
}

impl OpenedClusterFile {
    /// Opens `path`. It is read only once, so it may be a pipe.
    ///
    /// # Errors
    /// See [`read`]. Also fails if the cluster file is invalid or there is no space to unpack.
    pub(crate) fn read(path: &Path, os: &Os) -> Result<Self, ConfigError> {
        let application = match read(path, os)? {
            ClusterInput::Packed(application) => application,
            ClusterInput::File(text) => {
                return Ok(Self {
                    path: path.to_owned(),
                    config: check::parse(path, &text, os)?,
                    text,
                    unpacked: None,
                });
            }
        };
        let folder = TemporaryDirectory::new().map_err(|error| {
            let message = format!(
                "cannot unpack {}: cannot create a temporary directory: {error}; set TMPDIR to another location",
                path.display()
            );
            ConfigError::unusable(path, message)
        })?;
        unpack(&application, path, folder.path(), Durability::Unsynced, os)?;
        let mut config = application.config(path, folder.path())?;
        // Cache compiled code in the directory where the application will run.
        config.keep_in(&application.home(path)?);
        Ok(Self {
            path: path.to_owned(),
            config,
            text: application.text,
            unpacked: Some(folder),
        })
    }

    /// Returns whether the file was packed, in which case it does not specify a data directory.
    #[must_use]
    pub(crate) fn is_packed(&self) -> bool {
        self.unpacked.is_some()
    }
}

/// Unpacks a packed application into `data`, or else into its default directory. Returns the
/// unpacked cluster file, or `None` if `path` is a plain cluster file.
///
/// # Errors
/// See [`OpenedClusterFile::read`].
pub(crate) fn install(
    path: &Path,
    data: Option<&Path>,
    os: &Os,
) -> Result<Option<PathBuf>, ConfigError> {
    let ClusterInput::Packed(application) = read(path, os)? else {
        return Ok(None);
    };
    let home = application.home(path)?;
    let folder = data.unwrap_or(&home);
    application.config(path, folder)?;
    unpack(&application, path, folder, Durability::Synced, os)?;
    Ok(Some(folder.join(CLUSTER_FILE)))
}

fn unpack(
    application: &Application,
    archive: &Path,
    folder: &Path,
    durability: Durability,
    os: &Os,
) -> Result<(), ConfigError> {
    let written = application.write(folder, durability, os.disk.as_ref());
    written.map_err(|(path, error)| cannot_unpack(archive, &path, &error))
}

fn cannot_unpack(archive: &Path, path: &Path, error: &io::Error) -> ConfigError {
    let message = format!(
        "cannot unpack {}: cannot write {}: {error}; choose another directory with --data",
        archive.display(),
        path.display()
    );
    ConfigError::unusable(archive, message)
}
