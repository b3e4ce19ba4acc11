//! Batches events for Raft, because a step costs more than handling most events.

use crate::wit::Event;

/// The events since the last Raft step.
#[derive(Default)]
pub(super) struct EventBatch {
    /// The last applied index. It does not trigger a step, but is delivered first in the next one.
    applied: Option<u64>,
    /// All other events, in order.
    events: Vec<Event>,
    is_urgent: bool,
}

impl EventBatch {
    /// Adds an event that Raft needs immediately.
    pub(super) fn push(&mut self, event: Event) {
        self.events.push(event);
        self.is_urgent = true;
    }

    /// Records that everything up to `index` is applied.
    pub(super) fn applied(&mut self, index: u64) {
        self.applied = Some(index);
    }

    /// Forces delivery of the applied index without waiting for another event.
    pub(super) fn hurry(&mut self) {
        self.is_urgent |= self.applied.is_some();
    }

    /// Whether Raft must be stepped now.
    pub(super) fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    /// Takes all pending events.
    pub(super) fn take(&mut self) -> Vec<Event> {
        let Self {
            applied,
            mut events,
            ..
        } = std::mem::take(self);
        if let Some(index) = applied {
            events.insert(0, Event::Applied(index));
        }
        events
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_applied_waits_for_company_and_goes_first() {
        let mut news = EventBatch::default();
        news.hurry();
        assert!(!news.is_urgent(), "no events are pending");
        news.applied(7);
        assert!(!news.is_urgent());
        news.push(Event::Persisted(3));
        news.applied(8);
        assert!(news.is_urgent());
        let told = news.take();
        assert!(matches!(told[..], [Event::Applied(8), Event::Persisted(3)]));
        assert!(news.take().is_empty() && !news.is_urgent());
        news.applied(9);
        news.hurry();
        assert!(news.is_urgent());
    }
}
