//! Host startup errors.

use bookshop_certificates::CertificateError;
use bookshop_control::code::CodeError;
use bookshop_control::host_revision::RevisionError;
use bookshop_groups::RecoveryError;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// A failure to start a host.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The configuration has no such host.
    #[error("no host {name} in the configuration; it has {known}")]
    UnknownHost {
        /// The requested name.
        name: String,
        /// The configured host names.
        known: String,
    },
    /// Another process runs this host.
    #[error("the data directory {} is in use by another process; stop that host, or give this one a different --data", .path.display())]
    DataInUse {
        /// The directory.
        path: PathBuf,
    },
    /// The data directory cannot be used.
    #[error("cannot use the data directory {}", .path.display())]
    Data {
        /// The directory.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The host appears to have been renamed.
    #[error(
        "host {host} has no data yet, but {} holds its data under the name {before}; write name = \"{before}\" to continue with that data, or move that directory out of the data directory to start empty", .folder.display()
    )]
    Renamed {
        /// The host.
        host: String,
        /// The host's previous name.
        before: String,
        /// The directory with its previous data.
        folder: PathBuf,
    },
    /// A built-in component cannot be written to disk.
    #[error(transparent)]
    Code(#[from] CodeError),
    /// The host's adopted revision cannot be read.
    #[error(transparent)]
    Taken(#[from] RevisionError),
    /// A port is already in use.
    #[error(
        "host {host} cannot listen on {address} (its {key}): the port is in use; stop the other process, or change {key} in the configuration"
    )]
    PortInUse {
        /// The host.
        host: String,
        /// The configuration key.
        key: &'static str,
        /// The address.
        address: SocketAddr,
    },
    /// Listening on an address failed.
    #[error("host {host} cannot listen on {address} (its {key})")]
    Listen {
        /// The host.
        host: String,
        /// The configuration key.
        key: &'static str,
        /// The address.
        address: SocketAddr,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The host has no certificate that its peers would accept.
    #[error(transparent)]
    Certificates(#[from] CertificateError),
    /// The stored data of its services is unusable.
    #[error(transparent)]
    State(#[from] RecoveryError),
    /// wasmtime cannot run on this machine.
    #[error("cannot start wasmtime: {0}")]
    Engine(String),
    /// The machine has no threads left.
    #[error("cannot start a thread")]
    Thread(#[source] io::Error),
}
