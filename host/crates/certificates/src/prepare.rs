//! Automatic certificates for development. Only applies if every cluster address is on this
//! machine.

use super::CertificateError;
use super::directory::CertificateDirectory;
use super::identity::Identity;
use super::registrar::{DAYS_DEFAULT, Registrar};
use bookshop_config::{Config, HostName};
use bookshop_os::Os;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

/// The items that [`prepare`] created. Displays as a log line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreparedCertificates {
    /// The certificate directory.
    pub folder: PathBuf,
    /// Whether a CA was created.
    pub authority: bool,
    /// The hosts that received new certificates.
    pub hosts: Vec<HostName>,
}

impl PreparedCertificates {
    /// Returns whether nothing was created, so that there is nothing to log.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        !self.authority && self.hosts.is_empty()
    }
}

impl fmt::Display for PreparedCertificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hosts: Vec<&str> = self.hosts.iter().map(HostName::as_str).collect();
        let hosts = hosts.join(", ");
        let folder = self.folder.display();
        match (self.authority, self.hosts.is_empty()) {
            (true, true) => write!(f, "created a development CA in {folder}"),
            (true, false) => write!(
                f,
                "created a development CA in {folder}, and certificates for {hosts}"
            ),
            (false, false) => write!(f, "created certificates in {folder} for {hosts}"),
            (false, true) => write!(f, "created no certificates in {folder}"),
        }
    }
}

/// Creates a development CA if the directory has none and every peer, api and admin address in the
/// cluster file is loopback. Then issues the missing host certificates if the CA key is present.
/// `run` calls this before starting hosts, and several processes may call it concurrently.
///
/// A missing certificate that must be issued elsewhere is not an error here; that host fails to
/// start.
///
/// # Errors
/// [`CertificateError::NoAuthority`] if no CA exists and the hosts are reachable from other
/// machines. Other errors if files cannot be read or written.
pub fn prepare(config: &Config, os: &Os) -> Result<PreparedCertificates, CertificateError> {
    let path = config.cluster.certificates_folder();
    let folder = CertificateDirectory::new(&path, Arc::clone(&os.disk));
    if folder.read(&folder.authority())?.is_none() && !is_on_this_machine(config) {
        return Err(CertificateError::NoAuthority {
            folder: path,
            file: config.path.display().to_string(),
        });
    }
    complete(config, os)
}

/// Creates a CA if the directory has none, and issues the missing host certificates if the CA key
/// is present.
///
/// # Errors
/// Files cannot be read or written.
pub fn complete(config: &Config, os: &Os) -> Result<PreparedCertificates, CertificateError> {
    let path = config.cluster.certificates_folder();
    let folder = CertificateDirectory::new(&path, Arc::clone(&os.disk));
    let mut prepared = PreparedCertificates {
        folder: path.clone(),
        authority: false,
        hosts: Vec::new(),
    };
    let has_authority = folder.read(&folder.authority())?.is_some();
    // Leave the directory untouched if there is nothing to create. It may be read-only when
    // certificates are issued elsewhere.
    let has_key = folder.read(&folder.authority_key())?.is_some();
    if has_authority && (!has_key || missing(config, &folder)?.is_empty()) {
        return Ok(prepared);
    }
    let registrar = Registrar::create(&path, &config.cluster.name, os)?.with_addresses(config);
    // Another process may have created everything while this one waited for the lock.
    if folder.read(&folder.authority())?.is_none() {
        registrar.add_authority()?;
        prepared.authority = true;
    }
    if registrar.can_issue()? {
        for host in missing(config, &folder)? {
            let who = Identity::host(&config.cluster.name, &host);
            registrar.issue(&who, DAYS_DEFAULT)?;
            prepared.hosts.push(host);
        }
    }
    Ok(prepared)
}

/// Returns the configured hosts that have no certificate.
fn missing(
    config: &Config,
    folder: &CertificateDirectory,
) -> Result<Vec<HostName>, CertificateError> {
    let mut missing = Vec::new();
    for host in &config.hosts {
        let who = Identity::host(&config.cluster.name, &host.name);
        CertificateDirectory::check_name(&who)?;
        if folder.read(&folder.certificate(&who))?.is_none() {
            missing.push(host.name.clone());
        }
    }
    Ok(missing)
}

fn is_on_this_machine(config: &Config) -> bool {
    config.hosts.iter().all(|host| {
        [host.peer, host.api, host.admin]
            .iter()
            .all(|it| it.ip().is_loopback())
    })
}
