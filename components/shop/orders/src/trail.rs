//! Reports decisions to the audit service.
//!
//! Each decision writes a small record in the same transaction. At most once a second, these
//! records are sent in a batch, and they are deleted when the audit service confirms them. Orders
//! never wait for this. While the audit service refuses them or does not exist, at least the newest
//! records are retained, and the number of dropped ones is reported to it later.

mod form;

use crate::handover::Outbox;
use checkout::InWords;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::Decision;
use form::{Fact, State};
use keys::{Direction, Keys, Timers, Usage};
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::ops::Range;

/// The interface and function that receive facts.
const INTERFACE: &str = "bookshop:shop/audit";
const FUNCTION: &str = "append";

/// Reply tag of audit messages. Queue messages use the order ID, which is never empty.
pub const TAG: &str = "";

/// Timer that sends the facts.
pub const TIMER: &str = "tell";

/// Maximum number of facts per message.
const TOLD: u32 = 500;

/// Maximum number of pending facts.
const WAITING_MAX: u64 = 100_000;

/// Maximum size of a fact, including the host's bookkeeping. All facts together may use a sixteenth
/// of the storage.
const FACT_BYTES: u64 = 256;

/// Maximum number of facts that one call drops, to keep its write set small. A lowered limit takes
/// effect over several calls.
const FORGOTTEN_MAX: u32 = 256;

/// The batching delay, in milliseconds. It is also the initial backoff after a refusal, which
/// doubles up to the maximum.
pub const PAUSE_MS: u64 = 1_000;
const PAUSE_MAX_MS: u64 = 60_000;

/// How overdue a timer or reply may be before it is considered lost and restarted. It may have been
/// delivered to an earlier version of this service that handles neither.
const LATE_MS: u64 = 24 * 3_600_000;

/// Key of the state, and key prefix of facts, followed by the big-endian fact number.
const STATE: &[u8] = b"a";
const FACT: u8 = b'f';

/// Decisions in transit from orders to the audit service.
pub struct Trail<'a, K, O, T> {
    /// Storage for pending facts.
    pub keys: &'a K,
    /// The outbox for messages to the audit service.
    pub outbox: &'a O,
    /// The timers that send pending facts.
    pub timers: &'a T,
    /// The current time.
    pub now_ms: u64,
}

impl<K: Keys, O: Outbox, T: Timers> Trail<'_, K, O, T> {
    /// Records a decision. Like the other handlers here, returns a warning for the operator, if
    /// there is one.
    pub fn add(&self, decision: &Decision) -> Option<String> {
        let mut state = self.state();
        let fact = Fact::new(decision, self.now_ms);
        self.keys.set(&key(state.waiting.end), &fact.to_bytes());
        state.waiting.end += 1;
        let notice = self.forget_surplus(&mut state);
        if state.expected_ms < self.now_ms {
            self.wake(&mut state, PAUSE_MS);
        }
        self.keys.set(STATE, &state.to_bytes());
        notice
    }

    /// Sends pending facts to the audit service.
    pub fn on_timer(&self) -> Option<String> {
        let mut state = self.state();
        // This timer fires with a message in flight only if its reply was lost.
        self.take_back(&mut state);
        let notice = self.tell(&mut state);
        self.keys.set(STATE, &state.to_bytes());
        notice
    }

    /// Handles the audit service's reply.
    pub fn on_reply(&self, reply: Result<String, CallError>) -> Option<String> {
        let mut state = self.state();
        let notice = if let Some(reason) = refusal(reply) {
            self.take_back(&mut state);
            self.wait(&mut state, &reason)
        } else {
            let missing = std::mem::take(&mut state.told_missing);
            self.delete(std::mem::take(&mut state.told));
            state.pause_ms = PAUSE_MS;
            if state.waiting() >= u64::from(TOLD) {
                self.tell(&mut state);
            } else if state.waiting() + state.missing > 0 {
                self.wake(&mut state, PAUSE_MS);
            } else {
                state.expected_ms = 0;
            }
            (missing > 0).then(|| format!("{} in the audit", is_missing(missing)))
        };
        self.keys.set(STATE, &state.to_bytes());
        notice
    }

    fn tell(&self, state: &mut State) -> Option<String> {
        let (low, high) = (key(state.waiting.start), key(state.waiting.end));
        let waiting = self.keys.scan(&low, Some(&high), TOLD, Direction::Forward);
        let facts = waiting
            .iter()
            .filter_map(|(_, it)| Fact::from_bytes(it).ok());
        let missing = (state.missing > 0).then(|| Fact {
            at_ms: self.now_ms,
            order_id: "",
            what: is_missing(state.missing),
        });
        // The dropped facts precede the pending ones.
        let facts: Vec<Fact> = missing.into_iter().chain(facts).collect();
        let arguments =
            serde_json::to_string(&(facts,)).expect("strings and integers always serialize");
        match self.outbox.send(INTERFACE, FUNCTION, &arguments, TAG) {
            Ok(()) => {
                let end = state.waiting.start + waiting.len() as u64;
                state.told = state.waiting.start..end;
                state.waiting.start = end;
                state.told_missing = std::mem::take(&mut state.missing);
                state.expected_ms = self.now_ms + LATE_MS;
                None
            }
            Err(reason) => self.wait(state, &reason),
        }
    }

    /// Makes sent but unconfirmed facts pending again.
    fn take_back(&self, state: &mut State) {
        let told = std::mem::take(&mut state.told);
        state.missing += std::mem::take(&mut state.told_missing);
        if told.end == state.waiting.start {
            state.waiting.start = told.start;
        } else {
            // Newer facts have been dropped since, so drop these too.
            state.missing += told.end - told.start;
            self.delete(told);
        }
    }

    /// Schedules a retry. Returns a warning for the first failure only.
    fn wait(&self, state: &mut State, reason: &str) -> Option<String> {
        let pause_ms = state.pause_ms;
        self.wake(state, pause_ms);
        state.pause_ms = (2 * pause_ms).min(PAUSE_MAX_MS);
        let notice = || {
            format!("the audit service does not accept decisions, so they remain pending: {reason}")
        };
        (pause_ms == PAUSE_MS).then(notice)
    }

    fn wake(&self, state: &mut State, after_ms: u64) {
        self.timers.set(TIMER, after_ms, b"");
        state.expected_ms = self.now_ms + after_ms + LATE_MS;
    }

    /// Drops the oldest pending facts if they exceed the limit.
    fn forget_surplus(&self, state: &mut State) -> Option<String> {
        let waiting_max = waiting_max(self.keys.usage());
        let surplus = state.waiting().saturating_sub(waiting_max);
        let forgotten = surplus.min(FORGOTTEN_MAX.into());
        let start = state.waiting.start;
        state.waiting.start += forgotten;
        self.delete(start..state.waiting.start);
        let is_first = state.missing == 0 && forgotten > 0;
        state.missing += forgotten;
        is_first.then(|| {
            "no capacity for decisions that the audit service has not accepted: the oldest will be missing from the audit log".into()
        })
    }

    fn delete(&self, numbers: Range<u64>) {
        for number in numbers {
            self.keys.delete(&key(number));
        }
    }

    fn state(&self) -> State {
        let state = self.keys.get(STATE);
        let state = state.and_then(|bytes| State::from_bytes(&bytes).ok());
        state.unwrap_or_default()
    }
}

/// Returns the maximum number of pending facts, which is zero if less than a sixteenth of the
/// storage is free.
fn waiting_max(usage: Usage) -> u64 {
    let sixteenth = usage.bytes_max / 16;
    if usage.bytes > usage.bytes_max - sixteenth {
        return 0;
    }
    WAITING_MAX.min(sixteenth / FACT_BYTES)
}

fn is_missing(count: u64) -> String {
    match count {
        1 => "1 decision is missing".into(),
        _ => format!("{count} decisions are missing"),
    }
}

/// Returns why the audit service did not accept the facts, or `None` if it did.
fn refusal(reply: Result<String, CallError>) -> Option<String> {
    #[derive(Deserialize)]
    #[serde(rename_all = "kebab-case")]
    enum Answer {
        Ok(IgnoredAny),
        Err(serde_json::Value),
    }

    let reply = match reply {
        Ok(reply) => reply,
        // The audit service accepted the facts long ago and no longer has the response.
        Err(CallError::KeyExpired(_)) => return None,
        Err(error) => return Some(InWords(&error).to_string()),
    };
    match serde_json::from_str::<(Answer,)>(&reply) {
        Ok((Answer::Ok(_),)) => None,
        Ok((Answer::Err(error),)) => Some(error.to_string()),
        Err(error) => Some(format!("cannot parse its response ({error}): {reply}")),
    }
}

fn key(number: u64) -> [u8; 9] {
    let mut key = [FACT; 9];
    key[1..].copy_from_slice(&number.to_be_bytes());
    key
}

#[cfg(test)]
mod tests;
