//! State store errors.

use bookshop_os::BlockFile;
use bookshop_os::block::is_passing;
use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

/// The reason a store cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The file is corrupt. Reopening will not help, and the host's groups must be restored from
    /// their peers.
    #[error("state store {} is damaged: {what}; restore it from a peer or a copy", .path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// A description of the corruption.
        what: String,
    },
    /// A newer version of the binary wrote the store. Nothing was changed.
    #[error("state store {} has format {found}, but this binary supports formats up to {known}; use the newer binary", .path.display())]
    NewerFormat {
        /// The file.
        path: PathBuf,
        /// The store's format.
        found: u32,
        /// The newest supported format.
        known: u32,
    },
    /// There is no disk space to create the store. An existing store can be opened on a full disk.
    #[error("no disk space for state store {}; free some space and start again", .path.display())]
    Full {
        /// The file.
        path: PathBuf,
    },
    /// An I/O error occurred.
    #[error("cannot use state store {}", .path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}

/// The reason a value cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The file is corrupt. This replica must stop serving from it.
    #[error("state store {} is damaged: {what}; restore it from a peer or a copy", .path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// A description of the corruption.
        what: String,
    },
    /// The disk failed, now or earlier. All operations fail until the store is reopened.
    #[error("cannot read state store {}", .path.display())]
    Failed {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}

/// The reason the store cannot be changed.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The disk is full. The write is not acknowledged, and after a restart either all or none of
    /// it exists. The same call succeeds once there is space. Reads continue to work.
    #[error("no disk space for state store {}", .path.display())]
    Full {
        /// The file.
        path: PathBuf,
    },
    /// The host has the maximum number of groups.
    #[error("state store {} already has the maximum of {groups_max} groups", .path.display())]
    TooManyGroups {
        /// The file.
        path: PathBuf,
        /// The limit.
        groups_max: usize,
    },
    /// The file is corrupt.
    #[error("state store {} is damaged: {what}; restore it from a peer or a copy", .path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// A description of the corruption.
        what: String,
    },
    /// The disk failed, now or earlier, and the last write may or may not be durable. All
    /// operations fail until the store is reopened.
    #[error("cannot write state store {}", .path.display())]
    Failed {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}

/// An error from redb or the disk, classified by how it must be handled.
#[derive(Debug)]
pub(super) enum Fault {
    Full,
    Damaged(String),
    Failed(io::Error),
}

/// Runs redb code and catches its panics. redb asserts on states that it considers impossible, and
/// a corrupt file must not crash the host.
pub(super) fn guarded<T>(work: impl FnOnce() -> Result<T, Fault>) -> Result<T, Fault> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        Err(Fault::Damaged(format!(
            "its tree cannot be followed ({})",
            panic_text(panic.as_ref())
        )))
    })
}

fn panic_text(panic: &(dyn Any + Send)) -> &str {
    panic
        .downcast_ref::<String>()
        .map(String::as_str)
        .or_else(|| panic.downcast_ref::<&str>().copied())
        .unwrap_or("no message")
}

/// A sync failed, so earlier writes may not be on disk. Never a [`Fault::Full`], even if the cause
/// is a full disk.
#[derive(Debug, thiserror::Error)]
#[error("a sync failed")]
struct SyncFailure(#[source] io::Error);

/// Syncs a file.
pub(super) fn sync(file: &dyn BlockFile) -> io::Result<()> {
    let synced = file.sync();
    synced.map_err(|error| io::Error::other(SyncFailure(error)))
}

impl Fault {
    /// Classifies the error of an operation that may be retried.
    pub(super) fn of_io(error: io::Error) -> Self {
        if is_passing(&error) {
            return Self::Full;
        }
        Self::for_good(error)
    }

    /// Classifies the error of an operation that is never retried.
    pub(super) fn for_good(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => {
                Self::Damaged(error.to_string())
            }
            _ => Self::Failed(error),
        }
    }

    pub(super) fn opening(self, path: &Path) -> OpenError {
        let path = path.to_owned();
        match self {
            Self::Full => OpenError::Full { path },
            Self::Damaged(what) => OpenError::Damaged { path, what },
            Self::Failed(source) => OpenError::Io { path, source },
        }
    }

    pub(super) fn reading(self, path: &Path) -> ReadError {
        let path = path.to_owned();
        match self {
            Self::Full => ReadError::Failed {
                path,
                source: io::ErrorKind::StorageFull.into(),
            },
            Self::Damaged(what) => ReadError::Damaged { path, what },
            Self::Failed(source) => ReadError::Failed { path, source },
        }
    }

    pub(super) fn writing(self, path: &Path) -> StoreError {
        let path = path.to_owned();
        match self {
            Self::Full => StoreError::Full { path },
            Self::Damaged(what) => StoreError::Damaged { path, what },
            Self::Failed(source) => StoreError::Failed { path, source },
        }
    }
}
