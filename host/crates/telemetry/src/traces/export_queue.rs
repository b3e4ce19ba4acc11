//! The queue of spans waiting for export to a collector.

use super::Span;
use std::collections::VecDeque;

/// Maximum spans queued for a slow or unreachable collector: about four megabytes.
const WAITING_MAX: usize = 16_384;

/// The export queue and its counters.
#[derive(Default)]
pub struct ExportQueue {
    /// Whether a collector is configured.
    is_wanted: bool,
    spans: VecDeque<Span>,
    sent: u64,
    dropped: u64,
}

impl ExportQueue {
    /// Creates an empty queue. It stays empty unless `is_wanted`.
    #[must_use]
    pub fn new(is_wanted: bool) -> Self {
        Self {
            is_wanted,
            ..Self::default()
        }
    }

    /// Turns the queue on or off. Environment variables can override the cluster file to name a
    /// collector or disable export.
    pub fn set_wanted(&mut self, is_wanted: bool) {
        self.is_wanted = is_wanted;
    }

    /// Queues as many spans as fit and drops the rest.
    pub(super) fn add(&mut self, spans: &[Span]) {
        if !self.is_wanted {
            return;
        }
        let room = WAITING_MAX - self.spans.len();
        self.spans.extend(spans.iter().take(room).cloned());
        self.dropped += spans.len().saturating_sub(room) as u64;
    }

    /// Removes and returns up to `count` of the oldest spans.
    pub fn take(&mut self, count: usize) -> Vec<Span> {
        let count = count.min(self.spans.len());
        self.spans.drain(..count).collect()
    }

    /// Counts `count` taken spans as delivered or dropped.
    pub fn took(&mut self, count: usize, have_arrived: bool) {
        match have_arrived {
            true => self.sent += count as u64,
            false => self.dropped += count as u64,
        }
    }

    /// Returns the number of spans delivered to the collector.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.sent
    }

    /// Returns the number of spans dropped.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.dropped
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::span;
    use super::*;

    #[test]
    fn what_has_no_room_is_dropped_and_counted() {
        let mut unsent = ExportQueue::new(true);
        let spans: Vec<Span> = (0..1_000).map(|it| span(it, "a", 0, 1)).collect();
        for _ in 0..20 {
            unsent.add(&spans);
        }
        assert_eq!(unsent.spans.len(), WAITING_MAX);
        assert_eq!(unsent.dropped(), 20_000 - WAITING_MAX as u64);
        assert_eq!(unsent.take(10).len(), 10);
        unsent.took(10, true);
        assert_eq!(unsent.take(usize::MAX).len(), WAITING_MAX - 10);
        unsent.took(WAITING_MAX - 10, false);
        assert_eq!((unsent.sent(), unsent.dropped()), (10, 19_990));
    }

    #[test]
    fn without_a_collector_nothing_waits() {
        let mut unsent = ExportQueue::new(false);
        unsent.add(&[span(1, "a", 0, 1)]);
        assert!(unsent.take(10).is_empty());
        assert_eq!(unsent.dropped(), 0);
    }
}
