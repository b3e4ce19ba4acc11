//! Call statistics: totals since host start, and last-minute values derived from periodic marks.
//!
//! Recording never blocks. Readers get a [`CallStatsSnapshot`], which supports merging across hosts
//! and subtracting an earlier snapshot.

use super::counters::Counters;
use super::histogram::{self, Histogram};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The window for recent statistics: long enough for percentiles of a rarely called service, short
/// enough to show changes.
pub(crate) const RECENT: Duration = Duration::from_secs(60);
/// The interval between marks. The recent window may be longer by up to this much.
pub const MARK_EVERY: Duration = Duration::from_secs(10);

/// Call statistics of one service, or one of its versions, on one host.
#[derive(Default)]
pub struct CallStats {
    /// Resource usage of the calls.
    pub counters: Counters,
    latency: Histogram,
    total_ns: AtomicU64,
    completed: AtomicU64,
    errors: AtomicU64,
    abandoned: AtomicU64,
    faults: AtomicU64,
    given_up: AtomicU64,
    /// The value of `given_up` at the last mark that found it changed, and the time of that mark.
    given_up_mark: Mutex<(u64, Duration)>,
    /// Earlier snapshots, oldest first.
    marks: Mutex<VecDeque<(Duration, CallStatsSnapshot)>>,
}

/// A snapshot of [`CallStats`] from one or more hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallStatsSnapshot {
    /// All calls, including failed and abandoned ones.
    pub calls: u64,
    /// Calls without a result: refused, timed out or trapped.
    pub errors: u64,
    /// Errors caused by the callee.
    #[serde(default)]
    pub faults: u64,
    /// Latencies of completed calls.
    pub latency: histogram::Snapshot,
    /// Sum of those latencies, in nanoseconds.
    #[serde(default)]
    pub total_ns: u64,
}

/// Statistics for the recent window.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecentStats {
    /// The length of the window.
    pub within: Duration,
    /// Statistics of the calls in the window.
    pub figures: CallStatsSnapshot,
}

impl CallStats {
    /// Records a call that completed after `latency`.
    pub fn completed(&self, latency: Duration) {
        self.completed.fetch_add(1, Ordering::Relaxed);
        self.total_ns.fetch_add(
            u64::try_from(latency.as_nanos()).unwrap_or(u64::MAX),
            Ordering::Relaxed,
        );
        self.latency.record(latency);
    }

    /// Records a call that produced no result.
    pub fn refused_or_failed(&self) {
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    /// Records that the caller left before the response was complete. This is not a service error.
    pub fn abandoned(&self) {
        self.abandoned.fetch_add(1, Ordering::Relaxed);
    }

    /// Records that the callee caused a failed call.
    pub fn faulted(&self) {
        self.faults.fetch_add(1, Ordering::Relaxed);
    }

    /// Records that one of the service's messages was given up because a retry would fail too.
    pub fn gave_up(&self) {
        self.given_up.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the number of messages given up.
    #[must_use]
    pub fn given_up(&self) -> u64 {
        self.given_up.load(Ordering::Relaxed)
    }

    /// Returns the time since a message was last given up, to within [`MARK_EVERY`].
    #[must_use]
    pub fn since_giving_up(&self, now: Duration) -> Duration {
        let mut mark = self
            .given_up_mark
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if mark.0 != self.given_up() {
            *mark = (self.given_up(), now);
        }
        now.saturating_sub(mark.1)
    }

    /// Returns the mean latency, or zero if no call has completed.
    #[must_use]
    pub fn mean(&self) -> Duration {
        let completed = self.completed.load(Ordering::Relaxed);
        Duration::from_nanos(
            self.total_ns
                .load(Ordering::Relaxed)
                .checked_div(completed)
                .unwrap_or(0),
        )
    }

    /// Returns the current statistics.
    #[must_use]
    pub fn snapshot(&self) -> CallStatsSnapshot {
        let errors = self.errors.load(Ordering::Relaxed);
        CallStatsSnapshot {
            calls: self.completed.load(Ordering::Relaxed)
                + self.abandoned.load(Ordering::Relaxed)
                + errors,
            errors,
            faults: self.faults.load(Ordering::Relaxed),
            latency: self.latency.snapshot(),
            total_ns: self.total_ns.load(Ordering::Relaxed),
        }
    }

    /// Stores a snapshot and drops those that [`CallStats::recent`] no longer needs. Call this
    /// every [`MARK_EVERY`].
    pub fn mark(&self, now: Duration) {
        let _ = self.since_giving_up(now);
        let snapshot = self.snapshot();
        let mut marks = self.marks.lock().unwrap_or_else(PoisonError::into_inner);
        marks.push_back((now, snapshot));
        let is_old = |(at, _): &(Duration, CallStatsSnapshot)| now.saturating_sub(*at) >= RECENT;
        while marks.get(1).is_some_and(is_old) {
            marks.pop_front();
        }
    }

    /// Resets the recent window when another version starts serving.
    pub fn begin_anew(&self, now: Duration) {
        let mut marks = self.marks.lock().unwrap_or_else(PoisonError::into_inner);
        marks.clear();
        marks.push_back((now, self.snapshot()));
    }

    /// Returns the statistics since the newest mark that is at least [`MARK_EVERY`] old, or since
    /// the first mark.
    #[must_use]
    pub fn latest(&self, now: Duration) -> CallStatsSnapshot {
        let snapshot = self.snapshot();
        let marks = self.marks.lock().unwrap_or_else(PoisonError::into_inner);
        let old = marks
            .iter()
            .rfind(|(at, _)| now.saturating_sub(*at) >= MARK_EVERY);
        match old.or(marks.front()) {
            Some((_, earlier)) => snapshot.since(earlier),
            None => snapshot,
        }
    }

    /// Returns the statistics of the last minute, or since the first mark.
    #[must_use]
    pub fn recent(&self, now: Duration) -> RecentStats {
        let snapshot = self.snapshot();
        let marks = self.marks.lock().unwrap_or_else(PoisonError::into_inner);
        match marks.front() {
            Some((at, earlier)) => RecentStats {
                within: now.saturating_sub(*at),
                figures: snapshot.since(earlier),
            },
            None => RecentStats {
                within: Duration::ZERO,
                figures: snapshot,
            },
        }
    }
}

impl CallStatsSnapshot {
    /// Merges in another host's statistics.
    pub fn merge(&mut self, other: &Self) {
        self.calls += other.calls;
        self.errors += other.errors;
        self.faults += other.faults;
        self.latency.merge(&other.latency);
        self.total_ns = self.total_ns.saturating_add(other.total_ns);
    }

    /// Returns the difference from `earlier`, a snapshot of the same statistics.
    #[must_use]
    pub fn since(&self, earlier: &Self) -> Self {
        Self {
            calls: self.calls.saturating_sub(earlier.calls),
            errors: self.errors.saturating_sub(earlier.errors),
            faults: self.faults.saturating_sub(earlier.faults),
            latency: self.latency.since(&earlier.latency),
            total_ns: self.total_ns.saturating_sub(earlier.total_ns),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_is_the_last_minute_and_what_is_older_does_not_count() {
        let figures = CallStats::default();
        let second = Duration::from_secs;
        for number in 0..=30 {
            figures.mark(second(10 * number));
            // Slow at first, and fast for the last minute.
            let latency = if number < 24 { 1_000 } else { 1 };
            figures.completed(Duration::from_millis(latency));
        }
        let recent = figures.recent(second(305));
        assert_eq!(recent.within, second(65));
        assert_eq!(recent.figures.calls, 7);
        let median = recent.figures.latency.percentile(50.0).expect("some");
        assert!(median < Duration::from_millis(2), "{median:?}");
        let marks = figures.marks.lock().expect("lock is not poisoned").len();
        assert_eq!(marks, 7);
    }

    #[test]
    fn what_a_version_did_is_not_recent_once_another_one_answers() {
        let figures = CallStats::default();
        figures.mark(Duration::ZERO);
        figures.faulted();
        figures.begin_anew(Duration::from_secs(9));
        figures.completed(Duration::from_millis(1));
        let recent = figures.recent(Duration::from_secs(10));
        let counted = (recent.figures.calls, recent.figures.faults);
        assert_eq!((recent.within, counted), (Duration::from_secs(1), (1, 0)));
    }

    #[test]
    fn failures_and_abandoned_messages_age() {
        let (figures, second) = (CallStats::default(), Duration::from_secs);
        figures.mark(second(0));
        figures.refused_or_failed();
        figures.gave_up();
        figures.mark(second(10));
        assert_eq!(figures.latest(second(19)).errors, 1);
        figures.mark(second(20));
        assert_eq!(figures.latest(second(21)).errors, 0);
        assert_eq!(figures.since_giving_up(second(25)), second(15));
    }

    #[test]
    fn a_host_that_has_just_started_shows_all_that_it_has() {
        let figures = CallStats::default();
        figures.refused_or_failed();
        figures.faulted();
        let recent = figures.recent(Duration::from_secs(5));
        let counted = (recent.figures.errors, recent.figures.faults);
        assert_eq!((recent.within, counted), (Duration::ZERO, (1, 1)));
    }
}
