//! A host's clock in virtual time, with drift and skew.

use crate::Clock;
use crate::clock::Sleep;
use crate::clock::cluster::ClusterTime;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

/// The wall time at the start of a simulation: 2026-01-01T00:00:00Z.
const BEGIN_MS: u64 = 1_767_225_600_000;
/// Shorter than on a real host, so that a run of a few seconds follows some jumps.
const JUMP_PATIENCE: Duration = Duration::from_millis(500);

/// A host's clock, advanced by the simulation. All hosts share true time, and each reads it with
/// its own drift and skew.
pub struct SimClock {
    /// True time, in microseconds since the simulation began.
    true_us: Arc<AtomicU64>,
    /// The drift of both clocks from true time, in parts per million.
    drift_ppm: i64,
    /// The wall clock's skew.
    skew_ms: AtomicI64,
    /// The highest skew so far.
    highest_skew_ms: AtomicI64,
    /// This host's readings of the other hosts' clocks.
    pub cluster: ClusterTime,
}

const MILLION: i128 = 1_000_000;

fn saturated(number: i128) -> u64 {
    u64::try_from(number.max(0)).unwrap_or(u64::MAX)
}

impl SimClock {
    /// Creates a clock that follows `true_us` with a drift.
    #[must_use]
    pub fn new(true_us: &Arc<AtomicU64>, drift_ppm: i64) -> Self {
        Self {
            true_us: Arc::clone(true_us),
            drift_ppm,
            skew_ms: AtomicI64::new(0),
            highest_skew_ms: AtomicI64::new(0),
            cluster: ClusterTime::new(JUMP_PATIENCE),
        }
    }

    /// Sets the wall clock's skew.
    pub fn skew(&self, ms: i64) {
        self.skew_ms.store(ms, Ordering::Relaxed);
        self.highest_skew_ms.fetch_max(ms, Ordering::Relaxed);
    }

    /// Returns the furthest that the wall clock has been ahead.
    #[must_use]
    pub fn highest_skew_ms(&self) -> u64 {
        self.highest_skew_ms.load(Ordering::Relaxed).unsigned_abs()
    }

    /// Returns the wall time with drift but without skew.
    #[must_use]
    pub fn unskewed_ms(&self) -> u64 {
        BEGIN_MS.saturating_add(self.now_us() / 1_000)
    }

    /// Returns the earliest true time at which the monotonic clock has reached `monotonic`.
    #[must_use]
    pub fn true_time(&self, monotonic: Duration) -> Duration {
        let shown =
            i128::try_from(monotonic.as_nanos().div_ceil(1_000)).unwrap_or(i128::MAX / MILLION);
        let speed = MILLION + i128::from(self.drift_ppm);
        let mut us = saturated(shown * MILLION / speed);
        while i128::from(self.shown_us(us)) < shown {
            us += 1;
        }
        Duration::from_micros(us)
    }

    fn shown_us(&self, true_us: u64) -> u64 {
        let drift = i128::from(true_us) * i128::from(self.drift_ppm) / MILLION;
        saturated(i128::from(true_us) + drift)
    }

    fn now_us(&self) -> u64 {
        self.shown_us(self.true_us.load(Ordering::Relaxed))
    }
}

impl Clock for SimClock {
    fn monotonic(&self) -> Duration {
        Duration::from_micros(self.now_us())
    }

    fn wall(&self) -> Duration {
        let right = self.unskewed_ms();
        Duration::from_millis(right.saturating_add_signed(self.skew_ms.load(Ordering::Relaxed)))
    }

    fn sleep_until(&self, _moment: Duration) -> Sleep {
        // Only the simulation itself waits for time. Simulated work takes no time, so a deadline
        // never fires.
        Box::pin(std::future::pending())
    }

    fn cluster(&self) -> Option<&ClusterTime> {
        Some(&self.cluster)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_of_a_clock_is_not_reached_before_its_true_time() {
        for drift_ppm in [-50_000, -7, 0, 13, 50_000] {
            let true_us = Arc::new(AtomicU64::new(0));
            let clock = SimClock::new(&true_us, drift_ppm);
            for us in [0, 1, 999_999, 1_000_001, 86_400_000_003] {
                let at = clock.true_time(Duration::from_micros(us));
                true_us.store(at.as_micros() as u64, Ordering::Relaxed);
                let shown = clock.monotonic().as_micros() as u64;
                assert!((us..=us + 1).contains(&shown), "{drift_ppm} {us} {shown}");
            }
        }
    }
}
