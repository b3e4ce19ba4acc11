//! The errors of a call's transaction.

use bookshop_storage::state::ReadError;

/// The reason a write or read is refused. The call has no effect.
#[derive(Debug, thiserror::Error)]
pub enum TransactionError {
    /// A query tried to write.
    #[error(
        "it is configured as a read-only query (replicated.queries) but tried to write; remove it from the list"
    )]
    ReadOnly,
    /// A key, payload or tag is too long.
    #[error("{what} has {bytes} bytes, at most {max} are allowed")]
    TooLong {
        /// The item that is too long.
        what: &'static str,
        /// The actual length.
        bytes: usize,
        /// The maximum length.
        max: usize,
    },
    /// All changes together exceed `limits.writes`.
    #[error(
        "it changes at least {bytes} bytes, but one call may change at most {max}; change less in one call, or raise limits.writes"
    )]
    TooLarge {
        /// Bytes so far.
        bytes: usize,
        /// The maximum.
        max: usize,
    },
    /// The service has reached a quota.
    #[error("{0}")]
    Full(String),
    /// The stored state cannot be read. The host stops.
    #[error(transparent)]
    Read(#[from] ReadError),
}
