//! Which of the connections to a peer a message takes.
//!
//! HTTP/2 does not prioritise, and TCP delivers in order: what shares a connection waits for what was sent before it. So that a large
//! answer does not hold up small calls, and neither of them the probes that say whether a peer lives, each has a connection of its own.

/// A kind of traffic between two hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lane {
    /// Probes: small, rare, and late is as bad as lost.
    Control,
    /// Calls, one connection for each serving thread, so that no call changes its thread.
    Call,
    /// Arguments above [`BULK_BYTES_MIN`], components and parts of snapshots.
    Bulk,
    /// HTTP requests for handlers on the other host, and their answers. Clients outside send and read them, as slowly as they like.
    Forward,
}

/// Arguments of this size and more take the bulk lane: sending them takes longer than a small call as a whole.
pub const BULK_BYTES_MIN: usize = 64 << 10;

/// Values are read as they come, so this only has to cover a long way between two hosts.
const VALUES_WINDOW_BYTES: u32 = 1 << 20;
/// What a host keeps of a body whose reader, a client or a handler, stands still: 2048 of them take 512 MiB. Over a way of 20 ms one body comes
/// with up to 12 MB a second.
pub const FORWARD_WINDOW_BYTES: u32 = 256 << 10;
/// What may be under way on all streams of a connection together: all that HTTP/2 can say (RFC 9113, section 6.9.1), so that the bounds of the
/// streams are the only ones. Bodies that stand still would otherwise fill it, and stop all others. The number of small frames that may wait to be
/// read grows with it, too.
pub const CONNECTION_WINDOW_BYTES: u32 = (1 << 31) - 1;

/// The same for answers that are read as they come. Without it a host that is slower than its peer would hold the results of all its calls at once.
const ANSWERS_WINDOW_BYTES: u32 = 64 << 20;

impl Lane {
    /// How many there are.
    pub const COUNT: usize = 4;

    /// The lane for a message of known size.
    #[must_use]
    pub fn of_call(bytes: usize) -> Self {
        if bytes < BULK_BYTES_MIN {
            Self::Call
        } else {
            Self::Bulk
        }
    }

    /// Its place among the connections to one peer.
    #[must_use]
    pub fn index(self) -> usize {
        match self {
            Self::Control => 0,
            Self::Call => 1,
            Self::Bulk => 2,
            Self::Forward => 3,
        }
    }

    /// What the other host may answer on all streams together before it is read.
    #[must_use]
    pub fn answers_window_bytes(self) -> u32 {
        match self {
            Self::Control | Self::Call | Self::Bulk => ANSWERS_WINDOW_BYTES,
            Self::Forward => CONNECTION_WINDOW_BYTES,
        }
    }

    /// What the other host may send on one stream before it is read.
    #[must_use]
    pub fn window_bytes(self) -> u32 {
        match self {
            Self::Control | Self::Call | Self::Bulk => VALUES_WINDOW_BYTES,
            Self::Forward => FORWARD_WINDOW_BYTES,
        }
    }
}
