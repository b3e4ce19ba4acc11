//! The stages of an execution.

use crate::call::{Call, Entry};
use crate::execution::Outcome;
use crate::record::State;
use std::collections::VecDeque;

/// The current stage of an execution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stage {
    /// Checks whether a worker is responsible for this record.
    Finding(Entry),
    /// Reads the record.
    Reading,
    /// Writes the record.
    Writing(State),
    /// Confirms that the lease is still held after the record was written, which proves that no
    /// other worker finished the order earlier.
    Announcing {
        until_ms: u64,
    },
    /// Reserves money and books.
    Preparing {
        until_ms: u64,
        amount_cents: u64,
        refusal: Option<String>,
    },
    /// Performs the work.
    Processing {
        until_ms: u64,
        amount_cents: u64,
    },
    /// Carries out the decision, one group of concurrent calls at a time.
    Settling {
        rest: VecDeque<Vec<Call>>,
        outcome: Outcome,
    },
    /// Refunds an order that the courier refused for this reason.
    Refunding(String),
    /// Returns the order to the queue unchanged.
    Returning(String),
    Over(Outcome),
}
