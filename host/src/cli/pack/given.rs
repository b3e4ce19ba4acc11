//! What people name where a cluster file is expected: one, or an application that is packed into a file.
//!
//! A packed application is compared with its digests as a whole before any of it is written, or believed.

use super::{Application, CLUSTER_FILE, Image};
use crate::cli::check;
use crate::config::{Config, ConfigError};
use crate::os::Os;
use crate::os::disk::Entry;
use crate::os::disk::bulk::Durability;
use crate::os::temporary::TemporaryFolder;
use bytes::Bytes;
use std::io;
use std::path::{Path, PathBuf};

/// It is read into memory as a whole: more than any application needs, and less than a machine has.
pub(super) const BYTES_MAX: u64 = 1 << 30;

/// What was named.
pub enum Given {
    /// A cluster file: its text.
    File(String),
    /// A packed application.
    Packed(Application),
}

/// Reads what is at `path`.
///
/// # Errors
/// It cannot be read, or is damaged or something else.
pub fn read(path: &Path, os: &Os) -> Result<Given, ConfigError> {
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
            Ok(text) => Ok(Given::File(text)),
            Err(error) => Err(ConfigError::unreadable(path, &error)),
        };
    }
    let image = Image::from_archive(&Bytes::from(bytes));
    let application = image.and_then(|image| image.application());
    application.map(Given::Packed).map_err(|error| {
        let message = format!("cannot use {}: {error}", path.display());
        ConfigError::unusable(path, message)
    })
}

/// A cluster file whose components can be read, wherever it came from.
pub struct Opened {
    /// What was named.
    pub path: PathBuf,
    /// The file, read.
    pub config: Config,
    /// Its text.
    pub text: String,
    /// Where the components of a packed application are; they go with this.
    unpacked: Option<TemporaryFolder>,
}

impl Opened {
    /// Opens what is at `path`, which may be a pipe: it is read once.
    ///
    /// # Errors
    /// See [`read`]; or something in the cluster file is wrong, or there is no room to unpack it.
    pub fn read(path: &Path, os: &Os) -> Result<Self, ConfigError> {
        let application = match read(path, os)? {
            Given::Packed(application) => application,
            Given::File(text) => {
                return Ok(Self {
                    path: path.to_owned(),
                    config: check::parse(path, &text, os)?,
                    text,
                    unpacked: None,
                });
            }
        };
        let folder = TemporaryFolder::new().map_err(|error| {
            let message = format!(
                "cannot unpack {}: no folder can be made where the system has temporary ones: {error}; name another place with TMPDIR",
                path.display()
            );
            ConfigError::unusable(path, message)
        })?;
        unpack(&application, path, folder.path(), Durability::Unsynced, os)?;
        let mut config = application.config(path, folder.path())?;
        // Compiled code is kept where the application will run.
        config.keep_in(&application.home(path)?);
        Ok(Self {
            path: path.to_owned(),
            config,
            text: application.text,
            unpacked: Some(folder),
        })
    }

    /// Whether it was packed, and so says nothing of where hosts keep their data.
    #[must_use]
    pub fn is_packed(&self) -> bool {
        self.unpacked.is_some()
    }
}

/// Puts a packed application where it runs from: into `data`, or else its home. Returns the cluster file there; none if `path` is a cluster file itself.
///
/// # Errors
/// See [`Opened::read`].
pub fn install(path: &Path, data: Option<&Path>, os: &Os) -> Result<Option<PathBuf>, ConfigError> {
    let Given::Packed(application) = read(path, os)? else {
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
        "cannot unpack {}: cannot write {}: {error}; name another folder with --data",
        archive.display(),
        path.display()
    );
    ConfigError::unusable(archive, message)
}
