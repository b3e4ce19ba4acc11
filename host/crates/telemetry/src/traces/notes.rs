//! Trace data that each stage adds to a call in flight.

use super::parts::Parts;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// Trace data for one recorded call. It accompanies the envelope on this host.
#[derive(Debug)]
pub struct Notes {
    /// The call's start time on the monotonic clock.
    pub began: Duration,
    /// The sub-spans that the service reports.
    pub parts: Parts,
    waited_us: AtomicU32,
    version: AtomicU32,
    attempts: AtomicU32,
    /// The 1-based index of the last host tried, or 0 if there was no remote attempt.
    asked: AtomicU32,
}

impl Notes {
    /// Creates the notes for a call that starts at `began`.
    #[must_use]
    pub fn new(began: Duration) -> Self {
        Self {
            began,
            parts: Parts::default(),
            waited_us: AtomicU32::new(0),
            version: AtomicU32::new(0),
            attempts: AtomicU32::new(0),
            asked: AtomicU32::new(0),
        }
    }

    /// Records that the call has finished queueing and runs on `version`.
    pub fn runs(&self, version: u32, now: Duration) {
        let waited = microseconds(now.saturating_sub(self.began));
        self.waited_us.store(waited, Ordering::Relaxed);
        self.version.store(version, Ordering::Relaxed);
    }

    /// Records an attempt on the host at this index in the configuration.
    pub fn sent(&self, host: usize) {
        let place = u32::try_from(host + 1).unwrap_or_default();
        self.asked.store(place, Ordering::Relaxed);
        self.attempts.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the queueing time in microseconds.
    #[must_use]
    pub fn waited_us(&self) -> u32 {
        self.waited_us.load(Ordering::Relaxed)
    }

    /// Returns the number of the version that ran, or 0 if the call did not run here.
    #[must_use]
    pub fn version(&self) -> u32 {
        self.version.load(Ordering::Relaxed)
    }

    /// Returns the number of remote attempts.
    #[must_use]
    pub fn attempts(&self) -> u32 {
        self.attempts.load(Ordering::Relaxed)
    }

    /// Returns the index of the last host tried.
    #[must_use]
    pub fn asked(&self) -> Option<usize> {
        (self.asked.load(Ordering::Relaxed) as usize).checked_sub(1)
    }
}

/// Converts to microseconds, saturating at just over an hour.
#[must_use]
pub fn microseconds(time: Duration) -> u32 {
    u32::try_from(time.as_micros()).unwrap_or(u32::MAX)
}
