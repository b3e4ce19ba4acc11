//! A replica's inputs and outputs.

use super::{Change, RecordError};
use crate::consensus::EngineError;
use crate::event::{Action, Event};
use crate::group::GroupError;
use crate::identity::Position;
use crate::role::RoleStatus;
use crate::wit;
use bookshop_config::HostName;
use bookshop_storage::state::View;
use bytes::Bytes;
use std::time::Duration;

/// An input to a replica.
pub enum Input {
    /// An event for the service: a command, a finished job or a delivery result.
    Group(Event),
    /// A caller, identified by this number, requests a read index.
    Read(u64),
    /// A message from a replica on the given host.
    Message(HostName, wit::Message),
    /// Everything up to this save token is on disk.
    Persisted(u64),
    /// The connection to the given host was lost.
    PeerLost(HostName),
    /// A connection to the given host was established or re-established.
    PeerFound(HostName),
    /// The snapshot requested by [`Output::Fetch`] is installed, and this is the new state.
    Installed(Box<View>),
    /// The snapshot could not be fetched.
    NotFetched,
    /// Whether a snapshot reached the given member.
    Sent(u64, bool),
    /// Whether the log is full.
    Full(bool),
    /// Transfer leadership to the given host's replica.
    Transfer(HostName),
    /// Change the membership.
    Change(Change),
}

/// An output of a replica. The driver executes outputs in order.
pub enum Output {
    /// An action for the service. Never [`Action::Append`].
    Group(Action),
    /// Persist this, then report [`Input::Persisted`].
    Save(Save),
    /// Retain this state for the snapshot offer in the [`Output::Send`] that follows.
    Pin {
        /// The index of the state.
        index: u64,
        /// The state.
        view: Box<View>,
    },
    /// Send a message to another host's replica. The message may be lost.
    Send {
        /// The destination host.
        to: HostName,
        /// The Raft message.
        message: wit::Message,
    },
    /// The caller's number and its read index. The state at that index is already published.
    ReadReady(u64, u64),
    /// Until this monotonic time, the published state is recent enough for every query. The driver
    /// must not defer publishing before then. A time in the past ends the lease.
    Lease(Duration),
    /// The read index is unavailable. The caller may retry.
    ReadFailed(u64),
    /// Fetch and install the snapshot that a leader offers, then report [`Input::Installed`] or
    /// [`Input::NotFetched`].
    Fetch {
        /// The leader's host.
        from: HostName,
        /// The snapshot's log position.
        at: Position,
    },
    /// The replica's role has changed.
    Standing(RoleStatus),
    /// Raft failed for this reason and will be restarted.
    Failed(String),
}

/// Data to persist atomically.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Save {
    /// An increasing sequence number.
    pub token: u64,
    /// The replica's identity record, or `None` if it is unchanged.
    pub identity: Option<Bytes>,
    /// If set, drop all entries first. The next entry follows this index.
    pub restart: Option<u64>,
    /// Encoded entries, in order. They replace any existing entries from the first index on.
    pub entries: Vec<(u64, Bytes)>,
}

/// A fatal replica error. The host reports it and stops.
#[derive(Debug, thiserror::Error)]
pub enum MemberError {
    /// An error in the group's state.
    #[error(transparent)]
    Group(#[from] GroupError),
    /// The roster cannot be decoded.
    #[error("the group's membership record cannot be decoded")]
    Roster(#[from] crate::bytes::InvalidRecord),
    /// The roster cannot be read.
    #[error(transparent)]
    Read(#[from] bookshop_storage::state::ReadError),
    /// A log entry cannot be decoded.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// Raft cannot be started.
    #[error("the consensus engine cannot be started")]
    Engine(#[from] EngineError),
}
