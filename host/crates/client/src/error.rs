//! Errors of calls made from outside the cluster.

use bookshop_call::call_error::CallError;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

/// A failed call. Each variant needs different handling by the caller.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// No host is reachable at the address. Start it or try another host. No call was made.
    #[error("cannot connect to a host at {address}; is it running, and is this its `api` address?")]
    Connect {
        /// The host's address.
        address: SocketAddr,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The connection closed before the response arrived, so the caller must reconnect. A retry is
    /// safe only if the call was not executed or has an idempotency key.
    #[error("the connection to {address} was lost: {reason}{}", if *.maybe_executed { "; the call may have been executed" } else { "; the call was not executed" })]
    Lost {
        /// The host's address.
        address: SocketAddr,
        /// Why the connection closed.
        reason: String,
        /// Whether the call may have had effects.
        maybe_executed: bool,
    },
    /// The host sent no response in time, not even a deadline error, so the host or the network is
    /// stuck. The call may have been executed.
    #[error("the host at {address} did not respond within {} ms", .after.as_millis())]
    Timeout {
        /// The host's address.
        address: SocketAddr,
        /// How long the client waited.
        after: Duration,
    },
    /// The call failed. Handling depends on the [`CallError`] variant.
    #[error(transparent)]
    Refused(#[from] CallError),
    /// The host rejected the request as invalid. No call was made.
    #[error("{message}")]
    Rejected {
        /// Short error code.
        code: String,
        /// Description of the error.
        message: String,
    },
    /// The arguments do not match the function's parameter types, which is a bug in the caller.
    /// Nothing was sent.
    #[error("the arguments cannot be sent: {0}")]
    Arguments(String),
    /// The server is not a host, or is a host of a different version.
    #[error("cannot parse the response from {address}: {reason}; is it the api address of a host?")]
    Protocol {
        /// The server's address.
        address: SocketAddr,
        /// Why the response is invalid.
        reason: String,
    },
}
