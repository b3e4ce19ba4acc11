//! Outcomes of the sent orders, as seen by the client.

use crate::http::Request;
use crate::mix::Kind;
use crate::order_generator::Line;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// Maximum number of distinct strings counted. They come from the server and could all differ.
const TEXTS_MAX: usize = 50;
/// Strings are truncated to this many characters.
const TEXT_CHARACTERS_MAX: usize = 200;
/// Key for all strings beyond the limit.
const OTHERS: &str = "others";

/// Number of occurrences of each string.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Counts(pub BTreeMap<String, u64>);

impl Counts {
    /// Counts one occurrence.
    pub fn add(&mut self, text: &str) {
        self.add_times(text, 1);
    }

    fn add_times(&mut self, text: &str, times: u64) {
        let text: String = text.chars().take(TEXT_CHARACTERS_MAX).collect();
        let is_known = self.0.len() < TEXTS_MAX || self.0.contains_key(&text);
        let key = if is_known { text } else { OTHERS.to_owned() };
        *self.0.entry(key).or_default() += times;
    }

    /// Adds the counts of `others`.
    pub fn merge(&mut self, others: &Self) {
        for (text, times) in &others.0 {
            self.add_times(text, *times);
        }
    }
}

/// Outcome counts for orders of one kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Outcomes {
    pub sent: u64,
    pub approved: u64,
    pub rejected: u64,
    /// Requests that the shop refused as invalid.
    pub refused: u64,
    /// Orders with no response in time. Any of them may have been approved.
    pub unanswered: u64,
}

/// An order that was approved.
#[derive(Debug, Clone)]
pub struct ApprovedOrder {
    pub id: String,
    pub lines: Vec<Line>,
}

/// An order that received no response.
#[derive(Debug, Clone)]
pub struct UnansweredOrder {
    pub kind: Kind,
    pub request: Request,
    pub lines: Vec<Line>,
}

/// The shop's response to an order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OrderResponse {
    /// Approved, with the order ID.
    Approved(String),
    /// Rejected, with the reason code.
    Rejected(String),
    /// Refused as invalid, with the status and error code.
    Refused(String),
}

/// All results of a load run.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    pub kinds: BTreeMap<Kind, Outcomes>,
    /// Why orders were rejected or refused.
    pub reasons: Counts,
    /// Errors that caused a retry.
    pub troubles: Counts,
    /// Latency of each response from the order's scheduled time, in microseconds.
    pub latencies_us: Vec<u64>,
    pub approved: Vec<ApprovedOrder>,
    pub unanswered: Vec<UnansweredOrder>,
    /// Repeated orders that were duplicated.
    pub doubled: u64,
    /// Time from the first order to the last response.
    pub took: Duration,
}

impl Tally {
    /// Records the shop's response to an order.
    pub fn answered(&mut self, kind: Kind, word: OrderResponse, lines: Vec<Line>) {
        let outcomes = self.kinds.entry(kind).or_default();
        match word {
            OrderResponse::Approved(id) => {
                outcomes.approved += 1;
                self.approved.push(ApprovedOrder { id, lines });
            }
            OrderResponse::Rejected(code) => {
                outcomes.rejected += 1;
                self.reasons.add(&code);
            }
            OrderResponse::Refused(code) => {
                outcomes.refused += 1;
                self.reasons.add(&code);
            }
        }
    }

    /// Returns the totals across all kinds.
    pub fn total(&self) -> Outcomes {
        let mut total = Outcomes::default();
        for outcomes in self.kinds.values() {
            total.sent += outcomes.sent;
            total.approved += outcomes.approved;
            total.rejected += outcomes.rejected;
            total.refused += outcomes.refused;
            total.unanswered += outcomes.unanswered;
        }
        total
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_from_outside_do_not_fill_the_memory() {
        let mut counts = Counts::default();
        for number in 0..1000 {
            counts.add(&format!("{number} {}", "x".repeat(1000)));
        }
        assert_eq!(counts.0.len(), TEXTS_MAX + 1);
        assert_eq!(counts.0.values().sum::<u64>(), 1000);
        assert!(
            counts
                .0
                .keys()
                .all(|text| text.len() <= TEXT_CHARACTERS_MAX)
        );
    }
}
