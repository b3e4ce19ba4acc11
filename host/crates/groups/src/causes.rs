//! Tracks which call sent each outbox message, so that the delivery joins the same trace.
//!
//! Only the replica that executed the call has this information, and only while it leads. Any other
//! replica starts a new trace when it sends the message.

use bookshop_call::envelope::{Envelope, Recording};
use bookshop_replica::event::Outcome;
use bookshop_replica::keyspace::MessageId;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum entries tracked. Most messages are sent a few milliseconds after their entry is created.
const CAUSES_MAX: usize = 1_024;

/// The originating calls of recent log entries, by index.
#[derive(Default)]
pub struct Causes(Mutex<BTreeMap<u64, Cause>>);

/// A call in a recorded trace.
#[derive(Debug, Clone)]
struct Cause {
    trace_id: u128,
    span_id: u64,
    trace_state: Option<Arc<str>>,
}

impl Causes {
    /// Records the call that produced entry `index`, if it sends messages and its trace is
    /// recorded.
    pub fn note(&self, index: u64, envelope: &Envelope, outcome: &Outcome) {
        let sends =
            matches!(outcome, Outcome::Done { effects, .. } if !effects.messages.is_empty());
        if !sends || envelope.recording != Recording::All {
            return;
        }
        let cause = Cause {
            trace_id: envelope.trace_id,
            span_id: envelope.span_id,
            trace_state: envelope.trace_state.clone(),
        };
        let mut causes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        causes.insert(index, cause);
        if causes.len() > CAUSES_MAX {
            causes.pop_first();
        }
    }

    /// Makes the call that delivers a message continue the originating trace.
    pub(crate) fn continue_trace(&self, message: MessageId, envelope: &mut Envelope) {
        let causes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cause) = causes.get(&message.index) {
            envelope.trace_id = cause.trace_id;
            envelope.parent_id = cause.span_id;
            envelope.trace_state = cause.trace_state.clone();
            envelope.is_first = false;
            envelope.recording = Recording::All;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::fake::SeededEntropy;
    use bookshop_replica::transaction::{Effects, Message};
    use std::time::Duration;

    fn envelope(recording: Recording) -> Envelope {
        let entropy = SeededEntropy::new(recording as u64);
        let mut envelope = Envelope::enter(&entropy, &"http".into(), Duration::ZERO, 4);
        envelope.recording = recording;
        envelope
    }

    fn outcome(messages: usize) -> Outcome {
        let message = Message {
            service: "queue".into(),
            interface: String::new(),
            function: "add".into(),
            arguments: "[]".into(),
            tag: String::new(),
        };
        Outcome::Done {
            effects: Effects {
                messages: vec![message; messages],
                ..Effects::default()
            },
            answer: None,
            version: [0; 8],
        }
    }

    /// Checks whether the message of entry 7 joins the trace of the call that sent it.
    #[track_caller]
    fn check(recording: Recording, outcome: &Outcome, expected: bool) {
        let (causes, cause) = (Causes::default(), envelope(recording));
        causes.note(7, &cause, outcome);
        let mut delivery = envelope(Recording::Undecided);
        let id = MessageId {
            index: 7,
            ordinal: 1,
            origin: None,
        };
        causes.continue_trace(id, &mut delivery);
        let continues = (delivery.trace_id, delivery.parent_id) == (cause.trace_id, cause.span_id);
        assert_eq!(continues, expected, "{recording:?}");
        assert_eq!(delivery.recording == Recording::All, expected);
    }

    #[test]
    fn a_message_belongs_to_the_trace_of_its_call_if_that_is_recorded() {
        check(Recording::All, &outcome(2), true);
        check(Recording::Nothing, &outcome(2), false);
        check(Recording::All, &outcome(0), false);
        check(Recording::All, &Outcome::Failed, false);
    }

    #[test]
    fn the_last_entries_are_remembered() {
        let causes = Causes::default();
        for index in 0..5_000 {
            causes.note(index, &envelope(Recording::All), &outcome(1));
        }
        let causes = causes.0.lock().unwrap_or_else(PoisonError::into_inner);
        assert_eq!(causes.len(), CAUSES_MAX);
        assert_eq!(causes.keys().next_back(), Some(&4_999));
    }
}
