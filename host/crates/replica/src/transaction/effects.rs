//! The effects of a successful call.

use super::super::entry::Write;
use bytes::Bytes;

/// A timer to set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimerRequest {
    /// The group time at which the timer fires.
    pub due_ms: u64,
    /// Passed to the timer handler.
    pub payload: Bytes,
}

/// An outbox message to send.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// The service to call.
    pub service: String,
    /// The interface, identified by compatible version.
    pub interface: String,
    /// The function.
    pub function: String,
    /// A JSON array of the arguments.
    pub arguments: String,
    /// Passed to the reply handler.
    pub tag: String,
}

impl Message {
    /// Returns the approximate size, which is an upper bound on the size in an entry.
    #[must_use]
    pub fn bytes(&self) -> usize {
        32 + self.service.len()
            + self.interface.len()
            + self.function.len()
            + self.arguments.len()
            + self.tag.len()
    }
}

/// A call's changes.
#[derive(Debug, Default)]
pub struct Effects {
    /// Writes to the service's own keys, with each key at most once.
    pub writes: Vec<Write>,
    /// The size of the service's own data after the writes.
    pub data_bytes: u64,
    /// Timers to set. `None` cancels the timer.
    pub timers: Vec<(String, Option<TimerRequest>)>,
    /// Messages to send, in order.
    pub messages: Vec<Message>,
    /// The new form of the state, if the call migrated it.
    pub form: Option<u64>,
}

impl Effects {
    /// Whether nothing changes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.writes.is_empty() && self.timers.is_empty() && self.messages.is_empty()
    }
}
