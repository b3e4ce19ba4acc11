//! The calls that an execution requests, and their possible results.

use crate::execution::Outcome;

/// The driver's next action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step<Done = Outcome> {
    /// Make these calls, in any order or concurrently.
    Calls(Vec<Call>),
    /// Wait this many milliseconds.
    Wait(u64),
    /// Nothing is left to do.
    Done(Done),
}

/// A call to another service. All calls concern the same order, whose record is at
/// [`key`](crate::key) in the database.
///
/// Any call can result in [`Answer::Failed`], for an error that leaves the outcome unknown or needs
/// outside intervention. The call is then retried.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Call {
    /// `database.get` of the record. [`Answer::Record`].
    Read,
    /// `database.compare-and-swap` of the record. [`Answer::Written`]; for a conflict
    /// [`Answer::Record`].
    Swap {
        /// The expected revision, or `None` if the record must not exist.
        expected: Option<u64>,
        /// The new value, or `None` to delete the record.
        value: Option<Vec<u8>>,
    },
    /// `order-queue.find`. [`Answer::Found`].
    Find,
    /// `order-queue.extend`. [`Answer::Extended`], [`Answer::Stale`].
    Extend {
        /// The lease token.
        token: u64,
    },
    /// `order-queue.ack`. [`Answer::Done`], [`Answer::Stale`].
    Ack {
        /// The lease token.
        token: u64,
    },
    /// `order-queue.nack`. [`Answer::Returned`], [`Answer::Stale`].
    Nack {
        /// The lease token.
        token: u64,
        /// The reason for returning the order.
        reason: String,
    },
    /// `order-queue.discard`. [`Answer::Done`]; for `not-dead` [`Answer::Stale`].
    Discard,
    /// `orders.advance`. [`Answer::Done`], even if the order is unknown.
    Advance {
        /// The order's new status.
        status: Status,
        /// The token of the attempt.
        attempt: u64,
        /// The reason for a failure.
        reason: Option<String>,
    },
    /// `payment.prepare-pinned`. [`Answer::Done`] for yes, [`Answer::Refused`] for no,
    /// [`Answer::Stale`], [`Answer::Forgotten`].
    PreparePayment {
        /// The amount in cents.
        amount_cents: u64,
        /// The token of the attempt.
        token: u64,
        /// The revision of the record.
        revision: u64,
    },
    /// `payment.commit`. [`Answer::Done`]; for `not-paid` [`Answer::Forgotten`].
    CommitPayment,
    /// `payment.abort`. [`Answer::Done`], [`Answer::Stale`].
    AbortPayment {
        /// The token of the attempt.
        token: u64,
    },
    /// `payment.refund`. [`Answer::Done`]; for `not-paid` [`Answer::Forgotten`].
    RefundPayment,
    /// `payment.unpin`. [`Answer::Done`].
    UnpinPayment {
        /// The revision of the record.
        revision: u64,
    },
    /// `inventory.prepare`. [`Answer::Done`] for yes, [`Answer::Refused`] for no,
    /// [`Answer::Stale`].
    PrepareStock {
        /// The revision of the record, for the guard.
        revision: u64,
    },
    /// `inventory.commit`. [`Answer::Done`].
    CommitStock,
    /// `inventory.abort`. [`Answer::Done`], [`Answer::Stale`].
    AbortStock {
        /// The revision of the record, for the guard.
        revision: u64,
    },
    /// `fulfilment.ship-pinned`. [`Answer::Done`], [`Answer::Refused`], [`Answer::Forgotten`].
    Ship {
        /// The revision of the record.
        revision: u64,
    },
    /// `fulfilment.unpin`. [`Answer::Done`].
    UnpinParcel {
        /// The revision of the record.
        revision: u64,
    },
}

/// An execution status in an order's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// A worker is executing the order.
    Processing,
    /// The order was executed.
    Completed,
    /// The order could not be executed.
    Failed,
}

/// The result of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The call succeeded.
    Done,
    /// The call was permanently refused. Holds a one-sentence message for the customer.
    Refused(String),
    /// The token or guard belongs to an earlier attempt. For `discard`, the order is not dead.
    Stale,
    /// The participant did nothing, because it may have evicted its record of the order.
    Forgotten,
    /// The current record, if it exists.
    Record(Option<Entry>),
    /// The record was written with this revision.
    Written(u64),
    /// The lease was extended.
    Extended {
        /// The new expiry time, by the queue's clock.
        expires_at_ms: u64,
    },
    /// The order is back in the queue.
    Returned {
        /// Whether the order has exhausted its attempts.
        is_dead: bool,
    },
    /// The order's state in the queue.
    Found(Standing),
    /// The outcome is unknown, or the error needs outside intervention. Holds a human-readable
    /// reason.
    Failed(String),
}

/// A value in the database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The revision that set this value.
    pub revision: u64,
    /// The value.
    pub value: Vec<u8>,
}

/// An order's state in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// The order is not in the queue.
    Absent,
    /// The order is a dead letter.
    Dead,
    /// A worker holds the order under a lease with this token.
    Leased(u64),
    /// The order is waiting.
    Waiting,
}
