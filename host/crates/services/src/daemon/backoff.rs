//! Restart backoff for failed daemons.

use std::time::Duration;

/// The delay after the first failure: short enough that a one-off failure goes unnoticed.
const DELAY_MIN: Duration = Duration::from_millis(100);
/// The maximum delay. An operator who has fixed the cause should not have to wait longer.
const DELAY_MAX: Duration = Duration::from_secs(60);
/// A daemon that ran this long counts as healthy.
const WELL_AFTER: Duration = Duration::from_secs(60);

/// The backoff state of one daemon.
#[derive(Debug, Default)]
pub(super) struct Backoff {
    /// Failures since the daemon was last healthy.
    failures: u32,
}

impl Backoff {
    /// Returns the delay after a run that lasted `lived`: double the previous delay, unless the run
    /// was healthy.
    #[must_use]
    pub(super) fn after(&mut self, lived: Duration) -> Duration {
        if lived >= WELL_AFTER {
            self.failures = 0;
        }
        let delay = DELAY_MIN.saturating_mul(1_u32.checked_shl(self.failures).unwrap_or(u32::MAX));
        self.failures = self.failures.saturating_add(1);
        delay.min(DELAY_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `lived` is in seconds, and `expected` in milliseconds.
    #[track_caller]
    fn check(lived: &[u64], expected: &[u128]) {
        let mut backoff = Backoff::default();
        let delay = |seconds: &u64| backoff.after(Duration::from_secs(*seconds)).as_millis();
        assert_eq!(lived.iter().map(delay).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn each_failure_waits_twice_as_long_up_to_a_minute() {
        let doubling = [
            100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 51_200, 60_000, 60_000,
        ];
        check(&[0; 12], &doubling);
        let mut backoff = Backoff::default();
        for _ in 0..100 {
            let _ = backoff.after(Duration::ZERO);
        }
        assert_eq!(backoff.after(Duration::ZERO), DELAY_MAX);
    }

    #[test]
    fn a_minute_of_life_forgives_what_was_before() {
        check(&[0, 0, 59, 60, 0], &[100, 200, 400, 100, 200]);
    }
}
