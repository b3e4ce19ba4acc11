//! Authentication between hosts: the cluster's certificate authority (CA), the certificates that it
//! signs, and the TLS configurations built from them.
//!
//! A certificate names a cluster and either a host or an external client. A running host holds
//! [`Credentials`], which presents the host's certificate, verifies those of peers, and reloads the
//! files when they change. [`Registrar`] writes the files for `bookshop-host certs`, and
//! [`prepare`] writes them for single-machine development.
//!
//! This module owns no connections. `transport` and `api` use its TLS configurations, and `run`
//! calls [`prepare`].
//!
//! # Invariants
//! - A certificate is valid for one cluster and one name.
//! - A reload that fails keeps the previous credentials.

#![warn(unreachable_pub)]

use std::io;
use std::path::PathBuf;

mod authority;
mod certificate;
mod credentials;
mod directory;
mod explain;
mod external_client;
mod files;
mod identity;
mod listing;
mod pem;
mod prepare;
mod registrar;
mod revocation;
mod tls;
mod verify;

#[cfg(test)]
mod tests;

pub use credentials::Credentials;
pub use explain::explain;
pub use external_client::{admin_config, client_config};
pub use identity::{Identity, Role, identity};
pub use listing::{Entry, Kind, State, list};
pub use prepare::{PreparedCertificates, complete, prepare};
pub use registrar::{AUTHORITIES_MAX, DAYS_DEFAULT, DAYS_MAX, Registrar, WrittenCertificate};
pub use tls::{Purpose, REPLICA, purpose};

/// An error in certificates or their files.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// A file cannot be read.
    #[error("cannot read {}", .path.display())]
    Read {
        /// The file's path.
        path: PathBuf,
        /// The I/O error.
        #[source]
        source: io::Error,
    },
    /// A file or directory cannot be written.
    #[error("cannot write {}", .path.display())]
    Write {
        /// The path of the file or directory.
        path: PathBuf,
        /// The I/O error.
        #[source]
        source: io::Error,
    },
    /// No CA exists, and one may only be created on explicit request.
    #[error("no certificate authority in {}; run `bookshop-host certs init {file}`, or copy the files issued for this host into that directory", .folder.display())]
    NoAuthority {
        /// The certificate directory.
        folder: PathBuf,
        /// The cluster file, if known.
        file: String,
    },
    /// A host or client has no certificate.
    #[error("{who} has no certificate: {} is missing; run `bookshop-host certs issue FILE {}{option}` on the machine that has the CA key, and copy the result here", .path.display(), .who.name)]
    Missing {
        /// The certificate's holder.
        who: Identity,
        /// The extra command-line option for a client.
        option: &'static str,
        /// The missing file.
        path: PathBuf,
    },
    /// A file is invalid or inconsistent with the others.
    #[error("{} {reason}", .path.display())]
    Unusable {
        /// The file's path.
        path: PathBuf,
        /// The problem and how to fix it.
        reason: String,
    },
    /// This host's certificate has expired.
    #[error("the certificate of {who} expired on {date}; run `bookshop-host certs rotate FILE {}`", .who.name)]
    Ended {
        /// The certificate's holder.
        who: Identity,
        /// The expiry date.
        date: String,
    },
    /// This host's certificate was revoked.
    #[error("the certificate of {who} was revoked; to readmit it, run `bookshop-host certs rotate FILE {}`", .who.name)]
    Revoked {
        /// The certificate's holder.
        who: Identity,
    },
    /// The command would overwrite an existing file.
    #[error("{} already exists and will not be overwritten; {remedy}", .path.display())]
    Exists {
        /// The existing file.
        path: PathBuf,
        /// The command to run instead.
        remedy: String,
    },
    /// The CA's private key is not on this machine, so the CA cannot sign.
    #[error("the key of {authority} is not in {}; run this on the machine that issues the cluster's certificates", .path.display())]
    NoKey {
        /// The CA's name.
        authority: String,
        /// The key file.
        path: PathBuf,
    },
    /// The name is reserved for a file in the certificate directory.
    #[error("cannot issue a certificate with the name {name}: {reason}; choose another name")]
    ReservedName {
        /// The rejected name.
        name: String,
        /// The reason that the name is reserved.
        reason: &'static str,
    },
    /// Too many CAs are trusted at the same time.
    #[error(
        "{AUTHORITIES_MAX} CAs are already trusted; run `bookshop-host certs retire FILE` first"
    )]
    TooManyAuthorities,
    /// A CA cannot be retired yet.
    #[error("still signed by an older CA: {}; run `bookshop-host certs rotate FILE` first, with --client for clients", .holders.join(", "))]
    AuthorityInUse {
        /// The holders of the certificates that it signed.
        holders: Vec<String>,
    },
    /// Only one CA exists.
    #[error(
        "there is only one CA, so nothing can be retired; run `bookshop-host certs rotate FILE --authority` first"
    )]
    NothingToRetire,
    /// A certificate has no valid identity.
    #[error("the certificate names neither a host nor a client of a cluster")]
    Unnamed,
    /// The cryptography library returned an error.
    #[error("cannot create a certificate: {0}")]
    Make(String),
}

impl From<rcgen::Error> for CertificateError {
    fn from(error: rcgen::Error) -> Self {
        Self::Make(error.to_string())
    }
}
