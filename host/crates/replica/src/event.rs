//! A group's input events and output actions: the boundary between decision logic and I/O.

use super::entry::ENTRY_BYTES_MAX;
use super::keyspace::{KeyHash, MessageId, Meta};
use super::sessions::{SessionKey, StoredResult};
use super::slices::moves::Siblings;
use super::transaction::{Effects, Message};
use bookshop_config::HostName;
use bookshop_storage::state::View;
use bookshop_types::slice::Slice;
use bytes::Bytes;
use std::sync::Arc;

/// Identifies a caller's command. Assigned by the group's driver.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CommandId(pub u64);

/// An input to a group.
pub enum Event {
    /// A caller submitted a command.
    Command {
        /// A unique ID that is never reused.
        id: CommandId,
        /// The idempotency key, if any.
        key: Option<SessionKey>,
        /// The command's slice, if the service is partitioned.
        slice: Option<Slice>,
    },
    /// The progress of the service's other partitions in moving slices.
    Siblings(Arc<Siblings>),
    /// The job started by [`Action::Run`] has finished.
    Ran(Outcome),
    /// This replica is now the leader and has applied all entries from earlier leaders.
    Leads,
    /// This replica lost leadership. Its in-flight work is discarded, and later leaders determine
    /// whether its proposed entries take effect.
    Follows,
    /// This entry and all later ones did not reach the log, and are treated as never proposed.
    Refused(u64),
    /// The sole replica's disk is full. Pending entries may take effect once space is available.
    Stuck,
    /// Time has passed.
    Tick,
    /// A delivery attempt finished.
    Delivered {
        /// The message.
        id: MessageId,
        /// The result of the attempt.
        delivery: Delivery,
    },
}

/// The result of a delivery attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// A response or a permanent failure arrived. The driver holds it until the reply handler has
    /// run.
    Done,
    /// The message must be retried later.
    Failed,
}

/// The result of running a job.
pub enum Outcome {
    /// The job succeeded.
    Done {
        /// The job's changes.
        effects: Effects,
        /// The result to store, if the caller gave an idempotency key.
        answer: Option<StoredResult>,
        /// SHA-256 prefix of the component that ran.
        version: [u8; 8],
    },
    /// The job failed and has no effect. The driver has already notified any caller.
    Failed,
}

/// A unit of guest work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Job {
    /// A command.
    Command {
        /// The command's ID.
        id: CommandId,
        /// Whether the result must be stored.
        keeps_answer: bool,
    },
    /// A timer handler.
    Timer {
        /// The timer's key.
        key: String,
        /// Passed to the handler.
        payload: Bytes,
    },
    /// The reply handler of an outbox message.
    Reply {
        /// The message's ID.
        id: MessageId,
        /// Passed to the handler.
        tag: String,
    },
}

/// The response to a caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommandResponse {
    /// The results of running the caller's own command.
    Own,
    /// The stored results of an earlier run.
    Recorded(StoredResult),
    /// The command was not executed.
    Refused(Refusal),
    /// The command was executed, but this replica does not know whether it takes effect.
    Unsure(UnknownOutcome),
}

/// The reason a command's outcome is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UnknownOutcome {
    /// Another replica is now the leader.
    #[error("the leader changed before this replica could confirm that the call took effect")]
    Deposed,
    /// The disk is full.
    #[error("its host's disk is full; the call takes effect once space is available")]
    DiskFull,
}

/// The reason a command was not executed. A refused command has no effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The idempotency key belongs to a different call.
    #[error("its idempotency key was already used for a different function or different arguments")]
    KeyReused,
    /// The idempotency key was used, and its stored result has expired.
    #[error("its idempotency key was already used, and the stored result has expired")]
    KeyExpired,
    /// The disk is full.
    #[error("its host's disk is full; it accepts commands again once space is available")]
    DiskFull,
    /// The entry would be too large.
    #[error(
        "its changes and the result stored for its idempotency key take {bytes} bytes, but a log entry holds at most {ENTRY_BYTES_MAX}; change or return less in one call"
    )]
    TooLarge {
        /// The entry's size.
        bytes: usize,
    },
    /// The changes need several entries, and the replica on this host may not read the last one.
    #[error(
        "it changes more than 1 MiB, and the replica on {0} is not known to support that; upgrade {0}, or start it if it is down"
    )]
    Outdated(HostName),
    /// The command queue is full.
    #[error("its command queue is full")]
    Overloaded,
    /// Another replica is the leader, or there is no leader.
    #[error("its replica on this host is not the leader")]
    NotLeading,
    /// Another partition owns the command's slice, or is about to.
    #[error("its slice is not in this partition")]
    Moved,
}

/// An outbox message to deliver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outgoing {
    /// The message's ID.
    pub id: MessageId,
    /// The call to make.
    pub message: Message,
    /// The call's idempotency key.
    pub key: KeyHash,
}

/// An output of a group. The driver executes actions in order.
pub enum Action {
    /// Run a job on a snapshot and report the outcome with [`Event::Ran`]. Only one job runs at a
    /// time.
    Run {
        /// The job to run.
        job: Job,
        /// The state that the job sees.
        view: View,
        /// The metadata of that state.
        meta: Meta,
        /// The job's group time.
        time_ms: u64,
    },
    /// Propose a log entry. It is applied once committed. Otherwise [`Event::Refused`] or
    /// [`Event::Follows`] arrives.
    Append {
        /// The log index, one after the previous entry's.
        index: u64,
        /// The entry.
        entry: Bytes,
    },
    /// Abandon the running job and do not report its outcome.
    Abandon,
    /// A command changed nothing and read only committed state. Respond to its caller after
    /// confirming that this replica was still the leader at the time.
    Confirm(CommandId),
    /// Respond to a caller.
    Answer {
        /// The caller's command.
        id: CommandId,
        /// The response.
        answer: CommandResponse,
    },
    /// Send a message and report the result with [`Event::Delivered`].
    Deliver(Outgoing),
    /// Publish the new committed state to queries, and wake callers that are waiting for a change.
    Publish,
}
