//! The layout of the certificate directory, and reading and replacing individual files.

use super::CertificateError;
use super::identity::{Identity, Role};
use bookshop_os::Disk;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The trusted CAs, newest first.
const AUTHORITY: &str = "authority.pem";
/// The CAs' private keys. Present only on the issuing machine.
const AUTHORITY_KEY: &str = "authority-key.pem";
/// Revocation lists, one per CA that has revoked a certificate.
const REVOKED: &str = "revoked.pem";
/// The subdirectory for clients' files.
const CLIENTS: &str = "clients";
/// The default certificate directory. It is inside the data directory, where each host also has a
/// subdirectory under its name.
const DEFAULT: &str = "certs";
/// The suffix of certificate files.
const CERTIFICATE_ENDING: &str = ".pem";
/// The suffix of key files.
const KEY_ENDING: &str = "-key.pem";

/// A certificate directory.
#[derive(Clone)]
pub(super) struct CertificateDirectory {
    pub path: PathBuf,
    disk: Arc<dyn Disk>,
}

impl CertificateDirectory {
    pub(crate) fn new(path: &Path, disk: Arc<dyn Disk>) -> Self {
        Self {
            path: path.to_owned(),
            disk,
        }
    }

    pub(crate) fn authority(&self) -> PathBuf {
        self.path.join(AUTHORITY)
    }

    pub(crate) fn authority_key(&self) -> PathBuf {
        self.path.join(AUTHORITY_KEY)
    }

    pub(crate) fn revoked(&self) -> PathBuf {
        self.path.join(REVOKED)
    }

    /// Returns the path of a holder's certificate.
    pub(crate) fn certificate(&self, who: &Identity) -> PathBuf {
        self.file(who, CERTIFICATE_ENDING)
    }

    /// Returns the path of a holder's private key.
    pub(crate) fn key(&self, who: &Identity) -> PathBuf {
        self.file(who, KEY_ENDING)
    }

    fn file(&self, who: &Identity, ending: &str) -> PathBuf {
        let name = format!("{}{ending}", who.name);
        match who.role {
            Role::Host => self.path.join(name),
            Role::Client => self.path.join(CLIENTS).join(name),
        }
    }

    /// Rejects names whose files would collide with other files.
    ///
    /// # Errors
    /// [`CertificateError::ReservedName`].
    pub(crate) fn check_name(who: &Identity) -> Result<(), CertificateError> {
        let file = format!("{}{CERTIFICATE_ENDING}", who.name);
        let reason = if file.ends_with(KEY_ENDING) {
            "that suffix is reserved for key files"
        } else if who.role == Role::Host && (file == AUTHORITY || file == REVOKED) {
            "that file name is reserved for the cluster"
        } else if who.role == Role::Host && who.name == DEFAULT {
            "its data directory could collide with the certificate directory"
        } else {
            return Ok(());
        };
        Err(CertificateError::ReservedName {
            name: who.name.clone(),
            reason,
        })
    }

    /// Returns the sorted names of all certificate holders with this role.
    ///
    /// # Errors
    /// The directory is unreadable. A missing directory counts as empty.
    pub(crate) fn names(&self, role: Role) -> Result<Vec<String>, CertificateError> {
        let folder = match role {
            Role::Host => self.path.clone(),
            Role::Client => self.path.join(CLIENTS),
        };
        let files = match self.disk.list(&folder) {
            Ok(files) => files,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(source) => {
                return Err(CertificateError::Read {
                    path: folder,
                    source,
                });
            }
        };
        let is_own = |file: &str| role == Role::Host && (file == AUTHORITY || file == REVOKED);
        let name = |path: &PathBuf| {
            let file = path.file_name()?.to_str()?;
            let name = file.strip_suffix(CERTIFICATE_ENDING)?;
            (!is_own(file) && !file.ends_with(KEY_ENDING)).then(|| name.to_owned())
        };
        Ok(files.iter().filter_map(name).collect())
    }

    /// Returns a file's contents, or `None` if it does not exist.
    ///
    /// # Errors
    /// The file exists but is unreadable.
    pub(crate) fn read(&self, path: &Path) -> Result<Option<Vec<u8>>, CertificateError> {
        match self.disk.read(path) {
            Ok(content) => Ok(Some(content)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(source) => Err(CertificateError::Read {
                path: path.to_owned(),
                source,
            }),
        }
    }

    /// Atomically replaces a world-readable file.
    ///
    /// # Errors
    /// The write failed. The old contents are intact.
    pub(crate) fn write(&self, path: &Path, content: &str) -> Result<(), CertificateError> {
        self.disk
            .write_atomic(path, content.as_bytes())
            .map_err(|source| write_error(path, source))
    }

    /// Atomically replaces a file that only the current user may read.
    ///
    /// # Errors
    /// The write failed. The old contents are intact.
    pub(crate) fn write_private(&self, path: &Path, content: &str) -> Result<(), CertificateError> {
        self.disk
            .write_private(path, content.as_bytes())
            .map_err(|source| write_error(path, source))
    }

    /// Removes a file if it exists.
    ///
    /// # Errors
    /// The removal failed.
    pub(crate) fn remove(&self, path: &Path) -> Result<(), CertificateError> {
        match self.disk.remove(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(write_error(path, error)),
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

fn write_error(path: &Path, source: io::Error) -> CertificateError {
    CertificateError::Write {
        path: path.to_owned(),
        source,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(role: Role, name: &str, is_allowed: bool) {
        let who = Identity {
            cluster: "shop".into(),
            name: name.into(),
            role,
        };
        assert_eq!(
            CertificateDirectory::check_name(&who).is_ok(),
            is_allowed,
            "{who}"
        );
    }

    #[test]
    fn nobody_is_named_like_a_file_of_the_cluster_or_of_another() {
        check(Role::Host, "alpha", true);
        check(Role::Host, "authority", false);
        check(Role::Host, "revoked", false);
        check(Role::Host, "certs", false);
        check(Role::Client, "authority", true);
        check(Role::Host, "alpha-key", false);
        check(Role::Client, "alpha-key", false);
        check(Role::Host, "key", true);
        check(Role::Host, "clients", true);
    }
}
