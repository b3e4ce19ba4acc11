//! What a call leaves behind when it succeeds.

use super::super::entry::Write;
use bytes::Bytes;

/// A timer to be set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alarm {
    /// When it goes off, in the group's time.
    pub due_ms: u64,
    /// For its handler.
    pub payload: Bytes,
}

/// A message to be sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// The service that is called.
    pub service: String,
    /// Its interface, by compatible version.
    pub interface: String,
    /// The function.
    pub function: String,
    /// A JSON array of the arguments.
    pub arguments: String,
    /// For the handler of the answer.
    pub tag: String,
}

impl Message {
    /// Bytes it takes, about; in an entry no more than this.
    #[must_use]
    pub fn bytes(&self) -> usize {
        32 + self.service.len()
            + self.interface.len()
            + self.function.len()
            + self.arguments.len()
            + self.tag.len()
    }
}

/// What a call changes.
#[derive(Debug, Default)]
pub struct Effects {
    /// Writes of the service's own keys, each once.
    pub writes: Vec<Write>,
    /// What the service's own keys take then.
    pub data_bytes: u64,
    /// Timers set, and cancelled where there is none.
    pub timers: Vec<(String, Option<Alarm>)>,
    /// Messages to be sent, in their order.
    pub messages: Vec<Message>,
    /// The form that the state gets, if the call has migrated it.
    pub form: Option<u64>,
}

impl Effects {
    /// Whether nothing changes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.writes.is_empty() && self.timers.is_empty() && self.messages.is_empty()
    }
}
