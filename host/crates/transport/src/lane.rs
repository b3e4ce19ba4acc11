//! Assigns each message to one of the connections to a peer.
//!
//! HTTP/2 does not prioritise and TCP delivers in order, so messages on one connection suffer
//! head-of-line blocking. Each kind of traffic has a dedicated connection, so that a large response
//! does not delay small calls, and neither delays the liveness probes.

/// A kind of traffic between two hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lane {
    /// Probes. They are small and rare, and a late one is as bad as a lost one.
    Control,
    /// Calls. Each serving thread has one connection, so a call never changes threads.
    Call,
    /// Arguments above [`BULK_BYTES_MIN`], components and snapshot chunks.
    Bulk,
    /// Forwarded HTTP requests and their responses. External clients may send and read them
    /// arbitrarily slowly.
    Forward,
}

/// Arguments of at least this size use the bulk lane, because sending them takes longer than an
/// entire small call.
pub(crate) const BULK_BYTES_MIN: usize = 64 << 10;

/// Values are read as they arrive, so the window only has to cover a high-latency link.
const VALUES_WINDOW_BYTES: u32 = 1 << 20;
/// Bytes buffered for a body whose reader (client or handler) has stalled. 2048 such bodies use 512
/// MiB. On a 20 ms link, one body transfers at up to 12 MB/s.
pub(crate) const FORWARD_WINDOW_BYTES: u32 = 256 << 10;
/// The connection-level flow-control window. It is the HTTP/2 maximum (RFC 9113, section 6.9.1), so
/// only the stream windows apply. Stalled bodies would otherwise fill it and block all others. The
/// allowed number of small unread frames also scales with it.
pub(crate) const CONNECTION_WINDOW_BYTES: u32 = (1 << 31) - 1;

/// The connection-level window for responses that are read as they arrive. Without this limit, a
/// host that is slower than its peer would buffer the results of all its calls.
const ANSWERS_WINDOW_BYTES: u32 = 64 << 20;

impl Lane {
    /// The number of lanes.
    pub const COUNT: usize = 4;

    /// Returns the lane for a call of the given size.
    #[must_use]
    pub(crate) fn of_call(bytes: usize) -> Self {
        if bytes < BULK_BYTES_MIN {
            Self::Call
        } else {
            Self::Bulk
        }
    }

    /// Returns the lane's index among the connections to one peer.
    #[must_use]
    pub fn index(self) -> usize {
        match self {
            Self::Control => 0,
            Self::Call => 1,
            Self::Bulk => 2,
            Self::Forward => 3,
        }
    }

    /// Returns the connection-level flow-control window for responses.
    #[must_use]
    pub(crate) fn answers_window_bytes(self) -> u32 {
        match self {
            Self::Control | Self::Call | Self::Bulk => ANSWERS_WINDOW_BYTES,
            Self::Forward => CONNECTION_WINDOW_BYTES,
        }
    }

    /// Returns the per-stream flow-control window.
    #[must_use]
    pub(crate) fn window_bytes(self) -> u32 {
        match self {
            Self::Control | Self::Call | Self::Bulk => VALUES_WINDOW_BYTES,
            Self::Forward => FORWARD_WINDOW_BYTES,
        }
    }
}
