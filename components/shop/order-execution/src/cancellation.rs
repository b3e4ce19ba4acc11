//! Cancellation of an order by the customer.
//!
//! Only changes the record and the order's history. The worker that holds the order, or receives it
//! next, does the rest.

use crate::call::{Answer, Call, Entry, Standing, Status, Step};
use crate::record::{CANCELLED, Record, State};

/// The outcome of a cancellation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cancelled {
    /// The order is cancelled and will fail.
    Done,
    /// The order is not in the queue, or is already failing.
    NotOpen,
    /// The order's execution is already committed.
    TooLate,
    /// A call failed for this reason. Retrying is safe.
    Unknown(String),
}

/// An attempt to cancel an order. Driven like an [`Execution`](crate::Execution), but never waits.
#[derive(Debug, Clone)]
pub struct Cancellation {
    /// Token of the attempt in progress, or 0 if there is none.
    token: u64,
    /// Whether the record is marked as cancelled.
    is_written: bool,
    next: Step<Cancelled>,
}

impl Default for Cancellation {
    fn default() -> Self {
        Self {
            token: 0,
            is_written: false,
            next: Step::Calls(vec![Call::Find]),
        }
    }
}

impl Cancellation {
    /// Returns the next action: a single call, or the outcome.
    pub fn next(&self) -> Step<Cancelled> {
        self.next.clone()
    }

    /// Handles the result of a call.
    ///
    /// # Panics
    /// The result is not valid for the call: see [`Call`].
    pub fn heard(&mut self, call: &Call, answer: Answer) {
        self.next = match (call, answer) {
            (_, Answer::Failed(reason)) => Step::Done(Cancelled::Unknown(reason)),
            (Call::Find, Answer::Found(standing)) => self.found(standing),
            (Call::Read | Call::Swap { .. }, Answer::Record(entry)) => self.read(entry),
            (Call::Swap { .. }, Answer::Written(_)) => self.look_again(),
            (Call::Advance { .. }, Answer::Done) => Step::Done(Cancelled::Done),
            (call, answer) => panic!("{answer:?} is not a valid result of {call:?}"),
        };
    }

    fn found(&mut self, standing: Standing) -> Step<Cancelled> {
        if let Standing::Leased(token) = standing {
            self.token = token;
        }
        match standing {
            Standing::Leased(_) | Standing::Waiting if self.is_written => self.tell(),
            Standing::Leased(_) | Standing::Waiting => Step::Calls(vec![Call::Read]),
            // A record written too late is found and cleaned up like any other orphaned record.
            Standing::Absent | Standing::Dead => Step::Done(Cancelled::NotOpen),
        }
    }

    fn read(&mut self, entry: Option<Entry>) -> Step<Cancelled> {
        let Some(Entry { revision, value }) = entry else {
            return self.write(None);
        };
        let Ok(record) = Record::from_bytes(&value) else {
            let reason = "the order's record was written by a later version";
            return Step::Done(Cancelled::Unknown(reason.into()));
        };
        // The attempt whose reservations must be released.
        self.token = record.token;
        match record.state {
            State::Begun | State::Postponed(_) => self.write(Some(revision)),
            State::Cancelled => self.look_again(),
            State::Committed { .. } | State::Shipped => Step::Done(Cancelled::TooLate),
            State::Aborted(_) | State::Refused(_) => Step::Done(Cancelled::NotOpen),
        }
    }

    /// Checks the queue again once the record is marked as cancelled. The order may have finished
    /// since it was found, and the record may come from another caller that was too late.
    fn look_again(&mut self) -> Step<Cancelled> {
        self.is_written = true;
        Step::Calls(vec![Call::Find])
    }

    fn write(&self, expected: Option<u64>) -> Step<Cancelled> {
        let record = Record {
            token: self.token,
            state: State::Cancelled,
        };
        let value = Some(record.to_bytes());
        Step::Calls(vec![Call::Swap { expected, value }])
    }

    fn tell(&self) -> Step<Cancelled> {
        Step::Calls(vec![Call::Advance {
            status: Status::Failed,
            attempt: self.token,
            reason: Some(CANCELLED.into()),
        }])
    }
}
