//! Issues, replaces and revokes the certificates in a directory, one process at a time.
//!
//! Concurrent readers always find a consistent set of files. Each file is replaced atomically, and
//! the key file holds both keys while a certificate is being replaced. At worst, a crash leaves an
//! unused key, which the next replacement removes.

use super::CertificateError;
use super::authority::Authority;
use super::certificate::{CertificateInfo, date};
use super::directory::CertificateDirectory;
use super::identity::{Identity, Role};
use super::listing::{self, Entry, State};
use super::pem;
use super::revocation::List;
use bookshop_config::{ClusterName, Config, Host, HostName};
use bookshop_os::Os;
use bookshop_os::disk::DirectoryLock;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Default certificate lifetime in days.
pub const DAYS_DEFAULT: u32 = 365;
/// Maximum certificate lifetime in days, equal to a CA's lifetime.
pub const DAYS_MAX: u32 = 3650;
/// Maximum number of CAs trusted at the same time. A rotation needs two; more means that old ones
/// are not being retired.
pub const AUTHORITIES_MAX: usize = 4;

/// Issues one cluster's certificates in a directory, which it locks until dropped.
pub struct Registrar {
    folder: CertificateDirectory,
    cluster: ClusterName,
    /// Host addresses, by host name.
    addresses: BTreeMap<String, Vec<IpAddr>>,
    os: Os,
    _lock: DirectoryLock,
}

/// A newly written certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrittenCertificate {
    /// The certificate file.
    pub path: PathBuf,
    /// The expiry date.
    pub ends: String,
}

impl Registrar {
    /// Locks a directory that has a CA, waiting while another process holds the lock.
    ///
    /// # Errors
    /// [`CertificateError::NoAuthority`] if the directory was never initialized, and
    /// [`CertificateError::Write`] if it cannot be locked. Other errors if a file cannot be read.
    pub fn open(folder: &Path, cluster: &ClusterName, os: &Os) -> Result<Self, CertificateError> {
        let files = CertificateDirectory::new(folder, Arc::clone(&os.disk));
        if files.read(&files.authority())?.is_none() {
            return Err(no_authority(&files));
        }
        Self::create(folder, cluster, os)
    }

    /// Locks a directory, creating it if needed and waiting while another process holds the lock.
    ///
    /// # Errors
    /// [`CertificateError::Write`]: the directory cannot be created or locked.
    pub fn create(folder: &Path, cluster: &ClusterName, os: &Os) -> Result<Self, CertificateError> {
        let lock = os
            .disk
            .lock_waiting(folder)
            .map_err(|source| CertificateError::Write {
                path: folder.to_owned(),
                source,
            })?;
        Ok(Self {
            folder: CertificateDirectory::new(folder, Arc::clone(&os.disk)),
            cluster: cluster.clone(),
            addresses: BTreeMap::new(),
            os: os.clone(),
            _lock: lock,
        })
    }

    /// Includes each host's configured addresses in its certificate. Hosts verify each other by
    /// name, but an ordinary HTTPS client checks the address that it connected to.
    #[must_use]
    pub fn with_addresses(mut self, config: &Config) -> Self {
        let addresses = |host: &Host| {
            let mut addresses = vec![host.api.ip(), host.peer.ip()];
            // Clients never connect to the wildcard address.
            addresses.retain(|address| !address.is_unspecified());
            addresses.dedup();
            (host.name.to_string(), addresses)
        };
        self.addresses = config.hosts.iter().map(addresses).collect();
        self
    }

    /// Creates the first CA and a certificate for each host.
    ///
    /// # Errors
    /// [`CertificateError::Exists`] if a CA or a host's certificate already exists. Other errors if
    /// a file cannot be read or written.
    pub fn init(&self, hosts: &[HostName], days: u32) -> Result<(), CertificateError> {
        let hosts: Vec<Identity> = hosts
            .iter()
            .map(|host| Identity::host(&self.cluster, host))
            .collect();
        let is_there = |path: PathBuf, remedy: &str| match self.folder.read(&path)? {
            Some(_) => Err(CertificateError::Exists {
                path,
                remedy: remedy.to_owned(),
            }),
            None => Ok(()),
        };
        is_there(
            self.folder.authority(),
            "run `bookshop-host certs rotate FILE` to replace certificates, or add --authority to replace the CA",
        )?;
        for host in &hosts {
            CertificateDirectory::check_name(host)?;
            is_there(
                self.folder.certificate(host),
                "it belongs to another CA; move it away first",
            )?;
        }
        self.add_authority()?;
        for host in &hosts {
            self.put(host, days)?;
        }
        Ok(())
    }

    /// Creates a CA that signs all new certificates, and returns its name. The older CAs stay
    /// trusted.
    ///
    /// # Errors
    /// [`CertificateError::TooManyAuthorities`], or other errors if a file cannot be read or
    /// written.
    pub fn add_authority(&self) -> Result<String, CertificateError> {
        let older = Authority::read_all(&self.folder)?;
        if older.len() >= AUTHORITIES_MAX {
            return Err(CertificateError::TooManyAuthorities);
        }
        let new = Authority::make(&self.cluster, &self.os)?;
        let name = new.name().to_owned();
        let all: Vec<Authority> = std::iter::once(new).chain(older).collect();
        // Write the key first. A key without a certificate is ignored, whereas a CA without a key
        // cannot sign.
        self.write_keys(&all)?;
        self.write_authorities(&all)?;
        Ok(name)
    }

    /// Issues a holder's first certificate.
    ///
    /// # Errors
    /// [`CertificateError::Exists`], [`CertificateError::NoAuthority`],
    /// [`CertificateError::NoKey`], or other errors if a file cannot be read or written.
    pub fn issue(&self, who: &Identity, days: u32) -> Result<WrittenCertificate, CertificateError> {
        CertificateDirectory::check_name(who)?;
        let path = self.folder.certificate(who);
        if self.folder.read(&path)?.is_some() {
            let option = match who.role {
                Role::Host => "",
                Role::Client => " --client",
            };
            return Err(CertificateError::Exists {
                path,
                remedy: format!(
                    "run `bookshop-host certs rotate FILE {}{option}` to replace it",
                    who.name
                ),
            });
        }
        self.put(who, days)
    }

    /// Replaces a holder's certificate and key, or issues the first ones. The old certificate stays
    /// valid until it expires or is revoked.
    ///
    /// # Errors
    /// [`CertificateError::NoAuthority`], [`CertificateError::NoKey`], or other errors if a file
    /// cannot be read or written.
    pub fn renew(&self, who: &Identity, days: u32) -> Result<WrittenCertificate, CertificateError> {
        CertificateDirectory::check_name(who)?;
        self.put(who, days)
    }

    /// Adds a holder's current certificate to its CA's revocation list. Returns `false` if it was
    /// already listed.
    ///
    /// # Errors
    /// [`CertificateError::Missing`] if the certificate does not exist, and
    /// [`CertificateError::NoKey`] if its CA's key is not here. Other errors if a file cannot be
    /// read or written.
    pub fn revoke(&self, who: &Identity) -> Result<bool, CertificateError> {
        CertificateDirectory::check_name(who)?;
        let path = self.folder.certificate(who);
        let unusable = |path: &Path, reason: String| CertificateError::Unusable {
            path: path.to_owned(),
            reason,
        };
        let content = self
            .folder
            .read(&path)?
            .ok_or_else(|| CertificateError::missing(who, path.clone()))?;
        let facts = CertificateDer::from_pem_slice(&content)
            .map_err(|error| error.to_string())
            .and_then(|certificate| CertificateInfo::read(&certificate))
            .map_err(|error| unusable(&path, format!("holds no certificate ({error})")))?;
        let authorities = self.authorities()?;
        let authority = authorities
            .iter()
            .find(|authority| authority.facts.subject == facts.issuer)
            .ok_or_else(|| {
                let reason = "was issued by an untrusted CA, so it is already rejected";
                unusable(&path, reason.to_owned())
            })?;
        let list_path = self.folder.revoked();
        let lists = match self.folder.read(&list_path)? {
            Some(content) => {
                List::read_all(&content).map_err(|reason| unusable(&list_path, reason))?
            }
            None => Vec::new(),
        };
        let is_own = |list: &&List| list.issuer == facts.issuer;
        let own = lists.iter().find(is_own);
        if own.is_some_and(|list| list.has(&facts.issuer, &facts.serial)) {
            return Ok(false);
        }
        let new = authority.revoke(own, &facts.serial, &self.folder, &self.os)?;
        let others = lists.iter().filter(|list| !is_own(list));
        let blocks = others.map(|list| list.pem.as_str()).chain([new.as_str()]);
        self.folder.write(&list_path, &pem::file(blocks))?;
        Ok(true)
    }

    /// Returns the names of the CAs that [`retire`](Self::retire) would remove.
    ///
    /// # Errors
    /// [`CertificateError::AuthorityInUse`] if one of them signed a certificate in the directory
    /// that is still valid. [`CertificateError::NothingToRetire`], or other errors if a file cannot
    /// be read.
    pub fn retirable(&self) -> Result<Vec<String>, CertificateError> {
        let old: Vec<String> = self
            .authorities()?
            .iter()
            .skip(1)
            .map(|authority| authority.name().to_owned())
            .collect();
        if old.is_empty() {
            return Err(CertificateError::NothingToRetire);
        }
        let entries = listing::list(&self.folder.path, &self.cluster, &[], &self.os)?;
        let depends = |entry: &&Entry| {
            matches!(entry.state, State::Good | State::EndsSoon)
                && entry.kind != listing::Kind::Authority
                && entry
                    .authority
                    .as_ref()
                    .is_some_and(|name| old.contains(name))
        };
        let holders: Vec<String> = entries
            .iter()
            .filter(depends)
            .map(|entry| format!("{} {}", entry.kind.name(), entry.name))
            .collect();
        if holders.is_empty() {
            Ok(old)
        } else {
            Err(CertificateError::AuthorityInUse { holders })
        }
    }

    /// Removes all CAs except the newest, with their keys and revocation lists, and returns their
    /// names.
    ///
    /// # Errors
    /// Same as [`retirable`](Self::retirable), or a file cannot be written.
    pub fn retire(&self) -> Result<Vec<String>, CertificateError> {
        let old = self.retirable()?;
        let mut kept = self.authorities()?;
        kept.truncate(1);
        // Remove trust before the lists. In the other order, revoked certificates would briefly be
        // accepted again.
        self.write_authorities(&kept)?;
        self.write_keys(&kept)?;
        let list_path = self.folder.revoked();
        if let Some(content) = self.folder.read(&list_path)? {
            let mut lists =
                List::read_all(&content).map_err(|reason| CertificateError::Unusable {
                    path: list_path.clone(),
                    reason,
                })?;
            lists.retain(|list| list.issuer == kept[0].facts.subject);
            if lists.is_empty() {
                self.folder.remove(&list_path)?;
            } else {
                let blocks = lists.iter().map(|list| list.pem.as_str());
                self.folder.write(&list_path, &pem::file(blocks))?;
            }
        }
        Ok(old)
    }

    /// Returns all certificate holders with this role.
    ///
    /// # Errors
    /// The directory cannot be read.
    pub fn holders(&self, role: Role) -> Result<Vec<Identity>, CertificateError> {
        let names = self.folder.names(role)?;
        // A file with an invalid holder name was not written by the registrar.
        let names = names.iter().filter_map(|name| name.parse().ok());
        Ok(names
            .map(|name: HostName| Identity::new(&self.cluster, &name, role))
            .collect())
    }

    /// Returns whether certificates can be issued here.
    pub(super) fn can_issue(&self) -> Result<bool, CertificateError> {
        let authorities = Authority::read_all(&self.folder)?;
        Ok(authorities.first().is_some_and(Authority::has_key))
    }

    fn authorities(&self) -> Result<Vec<Authority>, CertificateError> {
        let authorities = Authority::read_all(&self.folder)?;
        if authorities.is_empty() {
            return Err(no_authority(&self.folder));
        }
        Ok(authorities)
    }

    fn put(&self, who: &Identity, days: u32) -> Result<WrittenCertificate, CertificateError> {
        let authorities = self.authorities()?;
        let addresses = match who.role {
            Role::Host => self.addresses.get(&who.name),
            Role::Client => None,
        };
        let addresses = addresses.map(Vec::as_slice).unwrap_or_default();
        let issued = authorities[0].issue(who, addresses, days, &self.folder, &self.os)?;
        let (path, key_path) = (self.folder.certificate(who), self.folder.key(who));
        let old_keys = self.folder.read(&key_path)?.unwrap_or_default();
        let old_keys = String::from_utf8_lossy(&old_keys);
        let old_keys = pem::blocks(&old_keys, "PRIVATE KEY");
        let new_key = issued.key_pem.as_str();
        let both = std::iter::once(new_key).chain(old_keys);
        self.folder.write_private(&key_path, &pem::file(both))?;
        self.folder.write(&path, &issued.certificate_pem)?;
        self.folder
            .write_private(&key_path, &pem::file([new_key]))?;
        Ok(WrittenCertificate {
            path,
            ends: date(issued.ends),
        })
    }

    fn write_authorities(&self, authorities: &[Authority]) -> Result<(), CertificateError> {
        let blocks = authorities.iter().map(|authority| authority.pem.as_str());
        self.folder
            .write(&self.folder.authority(), &pem::file(blocks))
    }

    fn write_keys(&self, authorities: &[Authority]) -> Result<(), CertificateError> {
        let keys: Vec<String> = authorities.iter().filter_map(Authority::key_pem).collect();
        let text = pem::file(keys.iter().map(String::as_str));
        self.folder
            .write_private(&self.folder.authority_key(), &text)
    }
}

fn no_authority(folder: &CertificateDirectory) -> CertificateError {
    CertificateError::NoAuthority {
        folder: folder.path.clone(),
        file: "FILE".to_owned(),
    }
}
