//! What an execution asks for, and what it can hear.

use crate::execution::Outcome;

/// What to do next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step<Done = Outcome> {
    /// Make these calls, in any order or at the same time.
    Calls(Vec<Call>),
    /// Let so many milliseconds pass.
    Wait(u64),
    /// Nothing is left to do.
    Done(Done),
}

/// A call of another service. All calls are about the one order; its record is at [`key`](crate::key) in the database.
///
/// To each of them [`Answer::Failed`] is an answer: an error that does not say whether anything was done, or that somebody else has to put right. The call is then
/// made again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Call {
    /// `database.get` of the record. [`Answer::Record`].
    Read,
    /// `database.compare-and-swap` of the record. [`Answer::Written`]; for a conflict [`Answer::Record`].
    Swap {
        /// The revision that it must have; none for that there must be no record.
        expected: Option<u64>,
        /// What it gets; none to delete it.
        value: Option<Vec<u8>>,
    },
    /// `order-queue.find`. [`Answer::Found`].
    Find,
    /// `order-queue.extend`. [`Answer::Extended`], [`Answer::Stale`].
    Extend {
        /// The token of the lease.
        token: u64,
    },
    /// `order-queue.ack`. [`Answer::Done`], [`Answer::Stale`].
    Ack {
        /// The token of the lease.
        token: u64,
    },
    /// `order-queue.nack`. [`Answer::Returned`], [`Answer::Stale`].
    Nack {
        /// The token of the lease.
        token: u64,
        /// Why.
        reason: String,
    },
    /// `order-queue.discard`. [`Answer::Done`]; for `not-dead` [`Answer::Stale`].
    Discard,
    /// `orders.advance`. [`Answer::Done`], also if the order is not known.
    Advance {
        /// What has become of the order.
        status: Status,
        /// The token of the attempt.
        attempt: u64,
        /// Why it failed.
        reason: Option<String>,
    },
    /// `payment.prepare-pinned`. [`Answer::Done`] for yes, [`Answer::Refused`] for no, [`Answer::Stale`], [`Answer::Forgotten`].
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
    /// `inventory.prepare`. [`Answer::Done`] for yes, [`Answer::Refused`] for no, [`Answer::Stale`].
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

/// What an order's history can say of its execution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// Somebody carries it out.
    Processing,
    /// It was carried out.
    Completed,
    /// It could not be carried out.
    Failed,
}

/// The answer to a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// It is done.
    Done,
    /// It will never be done: one sentence for the customer.
    Refused(String),
    /// The token or the guard is that of an earlier attempt, or, for `discard`, the order is not dead.
    Stale,
    /// The participant did nothing, because it may have evicted what it knew of the order.
    Forgotten,
    /// The record as it is now; none if there is none.
    Record(Option<Entry>),
    /// The record was written, and has this revision.
    Written(u64),
    /// The lease runs out at this time.
    Extended {
        /// By the queue's clock.
        expires_at_ms: u64,
    },
    /// The order is in the queue again.
    Returned {
        /// It has had all its attempts.
        is_dead: bool,
    },
    /// Where the order stands in the queue.
    Found(Standing),
    /// Nobody knows whether anything was done, or somebody has to put something right: why, for people to read.
    Failed(String),
}

/// A value in the database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The revision that gave the key this value.
    pub revision: u64,
    /// The value.
    pub value: Vec<u8>,
}

/// Where an order stands in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// It is not there.
    Absent,
    /// It is dead.
    Dead,
    /// A worker has it, under a lease with this token.
    Leased(u64),
    /// It waits.
    Waiting,
}
