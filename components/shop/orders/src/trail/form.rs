//! Storage format of facts and of the delivery state.

use super::PAUSE_MS;
use checkout::bindings::bookshop::shop::types::{Decision, Outcome};
use keys::bytes::{Reader, Unreadable, Writer, cut};
use serde::Serialize;
use std::ops::Range;

/// Format version of both.
const FORM: u64 = 1;

/// Maximum length of a rejection code, in bytes. The shop's own codes are shorter.
const CODE_BYTES_MAX: usize = 64;

/// The delivery state of all facts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct State {
    /// Numbers of the facts in the in-flight message.
    pub told: Range<u64>,
    /// Numbers of the pending facts.
    pub waiting: Range<u64>,
    /// Number of dropped facts that the in-flight message reports.
    pub told_missing: u64,
    /// Number of dropped facts not yet reported.
    pub missing: u64,
    /// Backoff after the next refusal.
    pub pause_ms: u64,
    /// Deadline for the pending timer or reply. In the past if neither is expected.
    pub expected_ms: u64,
}

impl Default for State {
    fn default() -> Self {
        Self {
            told: 0..0,
            waiting: 0..0,
            told_missing: 0,
            missing: 0,
            pause_ms: PAUSE_MS,
            expected_ms: 0,
        }
    }
}

impl State {
    /// Returns the number of pending facts.
    pub fn waiting(&self) -> u64 {
        self.waiting.end - self.waiting.start
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(48);
        let numbers = [
            FORM,
            self.told.start,
            self.told.end,
            self.waiting.start,
            self.waiting.end,
            self.told_missing,
            self.missing,
            self.pause_ms,
            self.expected_ms,
        ];
        for number in numbers {
            writer.number(number);
        }
        writer.finish()
    }

    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        Ok(Self {
            told: reader.number()?..reader.number()?,
            waiting: reader.number()?..reader.number()?,
            told_missing: reader.number()?,
            missing: reader.number()?,
            pause_ms: reader.number()?,
            expected_ms: reader.number()?,
        })
    }
}

/// A decision in the audit service's format.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Fact<'a> {
    /// The time of the decision.
    pub at_ms: u64,
    /// The order ID, or empty if the fact concerns several orders.
    pub order_id: &'a str,
    /// A description of the decision.
    pub what: String,
}

impl<'a> Fact<'a> {
    /// Creates the fact for a decision.
    pub fn new(decision: &'a Decision, at_ms: u64) -> Self {
        let what = match &decision.outcome {
            Outcome::Approved(_) => "approved".into(),
            Outcome::Rejected(rejection) => {
                format!("rejected {}", cut(&rejection.code, CODE_BYTES_MAX))
            }
        };
        Self {
            at_ms,
            order_id: &decision.order_id,
            what,
        }
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(64);
        writer.number(FORM);
        writer.number(self.at_ms);
        writer.text(self.order_id);
        writer.text(&self.what);
        writer.finish()
    }

    pub fn from_bytes(bytes: &'a [u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        Ok(Self {
            at_ms: reader.number()?,
            order_id: reader.text()?,
            what: reader.text()?.into(),
        })
    }
}
