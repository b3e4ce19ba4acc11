//! Recovery errors.

use bookshop_replica::group::GroupError;
use bookshop_storage::state;
use bookshop_storage::wal;
use std::error::Error;
use std::io;
use std::path::PathBuf;

/// A failure to recover the groups of a host.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// The state store cannot be opened.
    #[error("the state in {} is unusable; run `bookshop-host storage check` for details", .folder.display())]
    State {
        /// The state store's directory.
        folder: PathBuf,
        /// The underlying error.
        #[source]
        source: state::OpenError,
    },
    /// An operation on the state store failed.
    #[error("the state in {} is unusable; run `bookshop-host storage check` for details", .folder.display())]
    Store {
        /// The state store's directory.
        folder: PathBuf,
        /// The underlying error.
        #[source]
        source: state::StoreError,
    },
    /// The state store cannot be read.
    #[error("the state is unusable; run `bookshop-host storage check` for details")]
    Read(#[source] state::ReadError),
    /// A directory cannot be listed.
    #[error("cannot list {}", .folder.display())]
    Look {
        /// The directory.
        folder: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The log and the state store come from different hosts or different points in time.
    #[error(
        "the log in {} does not match the state store next to it: {what}; restore the matching copy, or remove both to start empty", .folder.display()
    )]
    Strange {
        /// The log's directory.
        folder: PathBuf,
        /// Description of the mismatch.
        what: String,
    },
    /// The log cannot be opened.
    #[error("the log in {} is unusable; run `bookshop-host storage check` for details", .folder.display())]
    Log {
        /// The log's directory.
        folder: PathBuf,
        /// The underlying error.
        #[source]
        source: wal::OpenError,
    },
    /// The log cannot be written.
    #[error("the log in {} cannot be written", .folder.display())]
    Write {
        /// The log's directory.
        folder: PathBuf,
        /// The underlying error.
        #[source]
        source: wal::SyncError,
    },
    /// A group's state cannot be decoded.
    #[error("the state of service {service} is unusable")]
    Group {
        /// The service.
        service: String,
        /// The underlying error.
        #[source]
        source: GroupError,
    },
    /// A group's membership cannot be decoded.
    #[error("the members of the group of service {service} cannot be read")]
    Members {
        /// The service.
        service: String,
        /// The underlying error.
        #[source]
        source: Box<bookshop_replica::member::MemberError>,
    },
    /// A service's partitioning does not match its stored data.
    #[error("{0}")]
    Divided(String),
    /// A thread cannot be started.
    #[error("cannot start a thread")]
    Thread(#[source] io::Error),
}

impl RecoveryError {
    /// Returns whether the cause is a full disk, so that a later retry can succeed.
    #[must_use]
    pub fn is_full(&self) -> bool {
        let mut cause: Option<&(dyn Error + 'static)> = Some(self);
        while let Some(error) = cause {
            if says_full(error) {
                return true;
            }
            cause = error.source();
        }
        false
    }
}

fn says_full(error: &(dyn Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<io::Error>() {
        return matches!(
            error.kind(),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
        );
    }
    matches!(error.downcast_ref(), Some(state::OpenError::Full { .. }))
        || matches!(error.downcast_ref(), Some(state::StoreError::Full { .. }))
        || matches!(error.downcast_ref(), Some(wal::OpenError::Full { .. }))
        || matches!(error.downcast_ref(), Some(wal::SyncError::Full { .. }))
}
