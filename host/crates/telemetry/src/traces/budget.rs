//! A per-service rate limit for recording traces.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// After an idle period, this much time's worth of traces can be recorded in one burst.
const BURST: Duration = Duration::from_secs(1);

/// A lock-free rate limiter. Under overload, it spreads the allowed events evenly.
#[derive(Debug)]
pub struct Budget {
    /// Nanoseconds of budget that one event consumes, or `None` if no events are allowed.
    each_ns: Option<u64>,
    /// The monotonic time, in nanoseconds, up to which the budget is spent.
    used_until: AtomicU64,
}

impl Budget {
    /// Creates a budget of `per_second` events. 0 allows no events.
    #[must_use]
    pub fn new(per_second: u32) -> Self {
        Self {
            each_ns: 1_000_000_000_u64.checked_div(u64::from(per_second)),
            used_until: AtomicU64::new(0),
        }
    }

    /// Tries to consume one event at monotonic time `now`.
    #[must_use]
    pub fn take(&self, now: Duration) -> bool {
        let Some(each_ns) = self.each_ns else {
            return false;
        };
        let nanoseconds = |time: Duration| u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        let now_ns = nanoseconds(now);
        let latest = now_ns.saturating_add(nanoseconds(BURST));
        let take = |used_until: u64| {
            let next = used_until.max(now_ns).saturating_add(each_ns);
            (next <= latest).then_some(next)
        };
        // A refusal writes nothing, so on a busy service it costs only one atomic load.
        let taken = self
            .used_until
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, take);
        taken.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts the allowed events when one arrives every `every_us` for ten seconds.
    fn allowed(per_second: u32, every_us: usize) -> usize {
        let budget = Budget::new(per_second);
        let moments = (0..10_000_000).step_by(every_us);
        let moments = moments.map(|us| Duration::from_micros(us as u64));
        moments.filter(|now| budget.take(*now)).count()
    }

    #[test]
    fn a_second_has_its_number_after_one_burst() {
        assert_eq!(allowed(50, 100), 550 - 1);
        assert_eq!(allowed(1, 100), 10);
        assert_eq!(allowed(0, 100), 0);
    }

    #[test]
    fn all_are_allowed_where_there_are_few() {
        assert_eq!(allowed(50, 20_000), 500);
        let budget = Budget::new(50);
        let at_once = (0..100).filter(|_| budget.take(Duration::from_secs(9)));
        assert_eq!(at_once.count(), 50);
    }

    #[test]
    fn under_load_they_are_spread_over_the_second() {
        let budget = Budget::new(10);
        let moments = (0..5_000).map(Duration::from_millis);
        let allowed: Vec<Duration> = moments.filter(|now| budget.take(*now)).collect();
        let late = allowed.iter().filter(|at| at.as_millis() >= 1_000);
        let late: Vec<u128> = late.map(|at| at.as_millis() % 100).collect();
        assert_eq!(late.len(), 40);
        assert!(late.iter().all(|at| *at == late[0]), "{late:?}");
    }
}
