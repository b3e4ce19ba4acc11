//! Content-addressed store of this host's components. A component must be on the host's disk before
//! a cluster configuration refers to it.
//!
//! Each component is one file, `<sha256>.wasm`, below the host's directory. Files are written
//! atomically and never modified. A file that does not match its digest counts as missing and is
//! removed when detected. Methods do blocking file I/O, so serving threads must not call them. The
//! depot is local and never contacts other hosts.

use crate::{self as component, Digest};
use bookshop_os::Os;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

mod shared;

pub use shared::SharedDepot;

/// Directory of the components, relative to the host's directory.
pub const FOLDER: &str = "components";
/// Maximum size of a component. The shop's largest, a Python service with its interpreter, is less
/// than a third of this.
pub const COMPONENT_BYTES_MAX: usize = 64 << 20;
/// Maximum total size of a host's components: enough for a large configuration and its predecessor.
pub(crate) const TOTAL_BYTES_MAX: u64 = 4 << 30;

/// Number of hexadecimal digits in a digest.
const DIGITS: usize = 64;
const ENDING: &str = ".wasm";

/// A failure to store or find a component.
#[derive(Debug, thiserror::Error)]
pub enum DepotError {
    /// The name is not a valid digest.
    #[error("{0:?} is not a sha256 digest: expected 64 digits of 0-9 and a-f")]
    NotADigest(String),
    /// The component is not on this host, or its file was corrupt.
    #[error("component {0} is not on this host")]
    Missing(Digest),
    /// The component is too large.
    #[error("a component of {bytes} bytes exceeds the limit of {COMPONENT_BYTES_MAX}")]
    TooLarge {
        /// The component's size.
        bytes: usize,
    },
    /// The component would exceed the depot's capacity.
    #[error(
        "{bytes} bytes of components are already stored, and the total may not exceed {TOTAL_BYTES_MAX}"
    )]
    Full {
        /// Bytes currently stored.
        bytes: u64,
    },
    /// A disk operation failed.
    #[error("cannot access {}", .path.display())]
    Disk {
        /// The file or directory.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The host is stopping.
    #[error("the host is stopping")]
    Stopping,
}

/// The components on the disk of one host.
pub struct Depot {
    folder: PathBuf,
    os: Os,
    /// Sizes of the components that this process has verified against their digests. Locked while
    /// files are written or removed.
    kept: Mutex<BTreeMap<Digest, u64>>,
}

impl Depot {
    /// Opens the depot in a host's directory. Verifies each file against its digest and removes
    /// corrupt or incomplete files.
    ///
    /// # Errors
    /// [`DepotError::Disk`].
    pub fn open(host_folder: &Path, os: Os) -> Result<Self, DepotError> {
        let depot = Self {
            folder: host_folder.join(FOLDER),
            os,
            kept: Mutex::default(),
        };
        let at_folder = |source| disk_error(&depot.folder, source);
        (depot.os.disk.create_folder(&depot.folder)).map_err(at_folder)?;
        let files = depot.os.disk.list(&depot.folder).map_err(at_folder)?;
        for path in files {
            let whole = match digest_of(&path) {
                Some(digest) => depot.verified(&digest)?.map(|bytes| (digest, bytes)),
                // A file that was being written when the host died.
                None => None,
            };
            match whole {
                Some((digest, bytes)) => drop(depot.kept().insert(digest, size(&bytes))),
                None => depot.remove(&path)?,
            }
        }
        Ok(depot)
    }

    /// Stores a component durably. A component that is already stored is not written again.
    ///
    /// # Errors
    /// [`DepotError::TooLarge`], [`DepotError::Full`] or [`DepotError::Disk`]. Nothing is stored in
    /// those cases.
    pub fn put(&self, bytes: &[u8]) -> Result<Digest, DepotError> {
        if bytes.len() > COMPONENT_BYTES_MAX {
            return Err(DepotError::TooLarge { bytes: bytes.len() });
        }
        let digest = component::digest(bytes);
        // Hold the lock throughout, because concurrent puts of one component would write the same
        // file.
        let mut kept = self.kept();
        if kept.contains_key(&digest) {
            return Ok(digest);
        }
        let total: u64 = kept.values().sum();
        if total + size(bytes) > TOTAL_BYTES_MAX {
            return Err(DepotError::Full { bytes: total });
        }
        let path = self.file(&digest);
        (self.os.disk.write_atomic(&path, bytes)).map_err(|source| disk_error(&path, source))?;
        kept.insert(digest.clone(), size(bytes));
        Ok(digest)
    }

    /// Returns whether a component is stored, without checking the disk again.
    #[must_use]
    pub fn has(&self, digest: &str) -> bool {
        self.kept().contains_key(digest)
    }

    /// Returns the path of a component that this process has verified against its digest.
    ///
    /// # Errors
    /// [`DepotError::NotADigest`], [`DepotError::Missing`].
    pub fn path(&self, digest: &str) -> Result<PathBuf, DepotError> {
        if !is_digest(digest) {
            return Err(DepotError::NotADigest(digest.to_owned()));
        }
        if !self.has(digest) {
            return Err(DepotError::Missing(digest.to_owned()));
        }
        Ok(self.file(digest))
    }

    /// Reads a component and verifies its digest. A corrupt file is removed, and the component can
    /// then be stored again.
    ///
    /// # Errors
    /// [`DepotError::NotADigest`], [`DepotError::Missing`], [`DepotError::Disk`].
    pub fn read(&self, digest: &str) -> Result<Vec<u8>, DepotError> {
        let path = self.path(digest)?;
        if let Some(bytes) = self.verified(digest)? {
            return Ok(bytes);
        }
        let mut kept = self.kept();
        // Check again under the lock, because another thread may have replaced the file.
        if let Some(bytes) = self.verified(digest)? {
            return Ok(bytes);
        }
        kept.remove(digest);
        self.remove(&path)?;
        Err(DepotError::Missing(digest.to_owned()))
    }

    /// Lists the stored components and their sizes.
    #[must_use]
    pub fn list(&self) -> Vec<(Digest, u64)> {
        let kept = self.kept();
        kept.iter()
            .map(|(digest, bytes)| (digest.clone(), *bytes))
            .collect()
    }

    /// Removes the components that are not in `wanted` and are either `expired` or at least
    /// `age_min` old by the wall clock. Returns the number removed.
    ///
    /// # Errors
    /// [`DepotError::Disk`]. Some unwanted components may remain.
    pub fn keep_only(
        &self,
        wanted: &BTreeSet<Digest>,
        expired: &BTreeSet<Digest>,
        age_min: Duration,
    ) -> Result<usize, DepotError> {
        let now = SystemTime::UNIX_EPOCH + self.os.clock.wall();
        // A timestamp in the future means that the file was written before the clock was set back.
        let is_old = |digest: &Digest| {
            let came = self.os.disk.modified(&self.file(digest));
            came.is_ok_and(|came| now.duration_since(came).map_or(true, |age| age >= age_min))
        };
        let mut kept = self.kept();
        let unwanted: Vec<Digest> = kept
            .keys()
            .filter(|digest| {
                !wanted.contains(*digest) && (expired.contains(*digest) || is_old(digest))
            })
            .cloned()
            .collect();
        for digest in &unwanted {
            self.remove(&self.file(digest))?;
            kept.remove(digest);
        }
        Ok(unwanted.len())
    }

    fn kept(&self) -> MutexGuard<'_, BTreeMap<Digest, u64>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn file(&self, digest: &str) -> PathBuf {
        file(&self.folder, digest)
    }

    /// Returns a component's bytes if its file exists and matches the digest.
    fn verified(&self, digest: &str) -> Result<Option<Vec<u8>>, DepotError> {
        let path = self.file(digest);
        match self.os.disk.read(&path) {
            Ok(bytes) => Ok((component::digest(&bytes) == digest).then_some(bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(source) => Err(disk_error(&path, source)),
        }
    }

    fn remove(&self, path: &Path) -> Result<(), DepotError> {
        match self.os.disk.remove(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(disk_error(path, error)),
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

/// Returns whether `text` is a sha256 digest in lowercase hexadecimal.
#[must_use]
pub fn is_digest(text: &str) -> bool {
    text.len() == DIGITS
        && text
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Returns the path for a component below a host's directory. The file need not exist.
#[must_use]
pub fn path(host_folder: &Path, digest: &str) -> PathBuf {
    file(&host_folder.join(FOLDER), digest)
}

fn file(folder: &Path, digest: &str) -> PathBuf {
    folder.join(format!("{digest}{ENDING}"))
}

/// Extracts the digest from a file name.
fn digest_of(path: &Path) -> Option<Digest> {
    let name = path.file_name()?.to_str()?.strip_suffix(ENDING)?;
    is_digest(name).then(|| name.to_owned())
}

fn size(bytes: &[u8]) -> u64 {
    bytes.len() as u64
}

fn disk_error(path: &Path, source: io::Error) -> DepotError {
    DepotError::Disk {
        path: path.to_owned(),
        source,
    }
}

#[cfg(test)]
mod tests;
