//! Log errors.

use std::io;
use std::path::PathBuf;

/// A log could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Acknowledged data is missing or has changed. This copy cannot be trusted, and was left
    /// unmodified.
    #[error("the log is damaged: {} at byte {offset}: {what}", .file.display())]
    Corrupt {
        /// The file.
        file: PathBuf,
        /// The byte offset in the file.
        offset: u64,
        /// A description of the corruption.
        what: String,
    },
    /// A newer version of the binary wrote the log.
    #[error("{} has log format {version}, but this binary supports formats up to {}: use a newer binary", .file.display(), super::VERSION)]
    NewerFormat {
        /// The file.
        file: PathBuf,
        /// The format found.
        version: u32,
    },
    /// There is no disk space for the first segment.
    #[error("no disk space for the log in {}: it needs {bytes} bytes", .folder.display())]
    Full {
        /// The log's directory.
        folder: PathBuf,
        /// The space required.
        bytes: u64,
    },
    /// The disk failed.
    #[error("cannot use {}", .file.display())]
    Io {
        /// The file or directory.
        file: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}

impl OpenError {
    /// For `map_err`.
    pub(super) fn io(file: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let file = file.into();
        |source| Self::Io { file, source }
    }
}

/// An append failed, and added nothing.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    /// The disk is full. Appends succeed again once there is space.
    #[error("no disk space to extend the log")]
    Full,
    /// The batch has reached its maximum size. Sync, then append again.
    #[error("the log's batch is full until it is synced")]
    BatchFull,
    /// The record does not fit in any segment.
    #[error("{bytes} bytes exceed the log's limit of {bytes_max}")]
    TooLarge {
        /// The actual size.
        bytes: usize,
        /// The maximum size.
        bytes_max: usize,
    },
    /// An earlier sync failed.
    #[error("the log has failed: open it again")]
    Failed,
}

/// A sync failed. Unless the disk is only full, the appended data may or may not be durable, and
/// the log accepts nothing more. Never retry in that case: reopen the log.
#[derive(Debug, thiserror::Error)]
pub enum SyncError {
    /// The disk is full. Nothing is lost, and the same call succeeds once there is space.
    #[error("no disk space for {}", .file.display())]
    Full {
        /// The file.
        file: PathBuf,
    },
    /// A live entry in an old segment cannot be read.
    #[error("an entry that is still needed cannot be preserved")]
    Unreadable(#[from] ReadError),
    /// The disk failed.
    #[error("cannot write {}", .file.display())]
    Io {
        /// The file or directory.
        file: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// An earlier sync failed.
    #[error("the log has failed: open it again")]
    Failed,
}

impl SyncError {
    /// For `map_err`.
    pub(super) fn io(file: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let file = file.into();
        |source| Self::Io { file, source }
    }
}

/// Entries could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The entries were compacted away. The state store has their effects.
    #[error("the log of group {group} begins at {first}")]
    Compacted {
        /// The group.
        group: u32,
        /// The first index that can be read.
        first: u64,
    },
    /// An entry has changed since it was written.
    #[error("the log is damaged: {} at byte {offset}", .file.display())]
    Damaged {
        /// The file.
        file: PathBuf,
        /// The byte offset in the file.
        offset: u64,
    },
    /// The disk failed.
    #[error("cannot read {}", .file.display())]
    Io {
        /// The file.
        file: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}
