//! Group time: it never goes backwards, and follows cluster time (`os/clock/cluster.rs`) on the
//! leader's host.

use bookshop_os::clock::cluster::Confirmation;
use std::time::Duration;

/// A reading of the clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockReading {
    /// Time since an arbitrary moment before the host started.
    pub monotonic: Duration,
    /// Cluster time, in milliseconds since the Unix epoch.
    pub wall_ms: u64,
    /// Whether other hosts have confirmed `wall_ms`.
    pub confirmation: Confirmation,
}

/// A group's time, in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Copy)]
pub struct GroupTime {
    last_ms: u64,
    /// The monotonic time of `last_ms`, or `None` before the first reading on this host.
    seen: Option<Duration>,
}

impl GroupTime {
    /// Creates the clock of a group whose last entry has the time `last_ms`.
    #[must_use]
    pub fn new(last_ms: u64) -> Self {
        Self {
            last_ms,
            seen: None,
        }
    }

    /// Returns the group time at `now`.
    ///
    /// This is cluster time, unless that is behind the group's time. Group time then runs at half
    /// speed until they meet, so that timers do not stop.
    pub fn at(&mut self, now: ClockReading) -> u64 {
        let elapsed = now
            .monotonic
            .saturating_sub(self.seen.unwrap_or(now.monotonic));
        let elapsed_ms = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
        let ms = now.wall_ms.max(self.last_ms.saturating_add(elapsed_ms / 2));
        // Update only when the time advanced. Otherwise frequent readings would each lose their
        // fraction of a millisecond.
        if ms > self.last_ms || self.seen.is_none() {
            self.seen = Some(now.monotonic);
            self.last_ms = ms;
        }
        ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn now(seconds: u64, wall_ms: u64) -> ClockReading {
        ClockReading {
            monotonic: Duration::from_secs(seconds),
            wall_ms,
            confirmation: Confirmation::Confirmed,
        }
    }

    #[test]
    fn it_follows_the_clock() {
        let mut time = GroupTime::new(0);
        assert_eq!(time.at(now(1, 50_000)), 50_000);
        assert_eq!(time.at(now(2, 51_000)), 51_000);
    }

    #[test]
    fn it_never_goes_back_and_goes_on_when_the_clock_does() {
        let mut time = GroupTime::new(0);
        time.at(now(1, 50_000));
        assert_eq!(time.at(now(1, 20_000)), 50_000);
        assert_eq!(time.at(now(3, 22_000)), 51_000);
        assert_eq!(GroupTime::new(90_000).at(now(1, 50_000)), 90_000);
    }
}
