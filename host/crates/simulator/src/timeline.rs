//! Virtual time, and the events that are scheduled on it.

use super::events::{HostEvent, SimEvent};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub(super) enum ScheduledEvent {
    Anywhere(SimEvent),
    On {
        host: usize,
        /// The host's incarnation that the event applies to, or 0 for any.
        life: u64,
        local: HostEvent,
    },
}

/// The current time and the event queue. Simultaneous events run in the order of their scheduling.
#[derive(Default)]
pub(super) struct Timeline {
    now: Duration,
    /// The current time in microseconds, from which the hosts' clocks derive theirs.
    true_us: Arc<AtomicU64>,
    queue: BTreeMap<(Duration, u64), ScheduledEvent>,
    next: u64,
}

impl Timeline {
    pub(super) fn now(&self) -> Duration {
        self.now
    }

    pub(super) fn true_us(&self) -> &Arc<AtomicU64> {
        &self.true_us
    }

    pub(super) fn add(&mut self, at: Duration, scheduled: ScheduledEvent) {
        self.next += 1;
        self.queue.insert((at, self.next), scheduled);
    }

    /// Schedules a global event after `time`.
    pub(super) fn after(&mut self, time: Duration, happening: SimEvent) {
        self.add(self.now + time, ScheduledEvent::Anywhere(happening));
    }

    /// Schedules an event on a host, in any incarnation.
    pub(super) fn on(&mut self, host: usize, at: Duration, local: HostEvent) {
        let life = 0;
        self.add(at, ScheduledEvent::On { host, life, local });
    }

    /// Removes the next event, and returns it with its time.
    pub(super) fn pop(&mut self) -> Option<(Duration, ScheduledEvent)> {
        let ((at, _), scheduled) = self.queue.pop_first()?;
        Some((at, scheduled))
    }

    /// Advances the time to `at`, unless that is in the past.
    pub(super) fn advance(&mut self, at: Duration) {
        self.now = self.now.max(at);
        let now_us = u64::try_from(self.now.as_micros()).unwrap_or(u64::MAX);
        self.true_us.store(now_us, Ordering::Relaxed);
    }
}
