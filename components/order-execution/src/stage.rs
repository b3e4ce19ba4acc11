//! The stages of an execution.

use crate::call::{Call, Entry};
use crate::execution::Outcome;
use crate::record::State;
use std::collections::VecDeque;

/// What an execution is doing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stage {
    /// Asks whether anybody cares for this record.
    Finding(Entry),
    /// Reads the record.
    Reading,
    /// Writes the record.
    Writing(State),
    /// Proves that the lease is still out, now that the record is written: so nobody else can have finished the order before.
    Announcing {
        until_ms: u64,
    },
    /// Has money and books reserved.
    Preparing {
        until_ms: u64,
        amount_cents: u64,
        refusal: Option<String>,
    },
    /// Works.
    Processing {
        until_ms: u64,
        amount_cents: u64,
    },
    /// Does what was decided: call by call, or several at the same time.
    Settling {
        rest: VecDeque<Vec<Call>>,
        outcome: Outcome,
    },
    /// Refunds an order that the courier refused for this reason.
    Refunding(String),
    /// Gives the order back to the queue as it is.
    Returning(String),
    Over(Outcome),
}
