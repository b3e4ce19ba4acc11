//! Stops SQLite when a request has used its time, or was cancelled.

use crate::types::Error;
use bookshop_os::Clock;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// SQLite calls the progress handler after this many instructions.
pub(crate) const INSTRUCTIONS_PER_CALL: i32 = 500;
/// The fuel for those instructions. One unit is a page read or a row, at most about 2 µs.
pub(crate) const FUEL_PER_CALL: u64 = 5;
/// The fuel of a request on the calling thread: about a millisecond. Fuel, unlike a clock, gives
/// the same decision on a busy machine and in the simulator.
pub(crate) const INLINE_FUEL: u64 = 500;
/// The fuel between two readings of the clock.
const FUEL_PER_CHECK: u64 = 20;
/// A longer gap between two readings means that the thread was waiting for a core.
const GAP_MAX: Duration = Duration::from_millis(2);

/// The limits of work on a blocking thread.
pub(crate) struct Timer {
    pub clock: Arc<dyn Clock>,
    pub cpu: Duration,
    pub deadline: Duration,
    pub is_cancelled: Arc<AtomicBool>,
}

/// Why SQLite was stopped.
pub(crate) enum Stop {
    /// The work is too long for the calling thread.
    Slow,
    Failed(Error),
}

#[derive(Default)]
enum Allowance {
    #[default]
    Unlimited,
    Inline,
    Timed {
        timer: Timer,
        used: Duration,
        checked_at: Duration,
    },
}

#[derive(Default)]
pub(crate) struct Meter {
    allowance: Allowance,
    /// The fuel used so far.
    pub fuel: u64,
    next_check: u64,
    pub stopped: Option<Stop>,
}

impl Meter {
    /// Starts measuring work on a blocking thread, or on the calling thread if there is no `timer`.
    pub(crate) fn new(timer: Option<Timer>) -> Self {
        let allowance = timer.map_or(Allowance::Inline, |timer| Allowance::Timed {
            used: Duration::ZERO,
            checked_at: timer.clock.monotonic(),
            timer,
        });
        Self {
            allowance,
            ..Self::default()
        }
    }

    pub(crate) fn stop(&mut self, error: Error) {
        self.stopped.get_or_insert(Stop::Failed(error));
    }

    /// Accounts for work. Returns whether SQLite may continue.
    pub(crate) fn spend(&mut self, fuel: u64) -> bool {
        self.fuel += fuel;
        if self.fuel >= self.next_check && self.stopped.is_none() {
            self.next_check = self.fuel + FUEL_PER_CHECK;
            self.stopped = self.check();
        }
        self.stopped.is_none()
    }

    fn check(&mut self) -> Option<Stop> {
        let (timer, used, checked_at) = match &mut self.allowance {
            Allowance::Unlimited => return None,
            Allowance::Inline => return (self.fuel > INLINE_FUEL).then_some(Stop::Slow),
            Allowance::Timed {
                timer,
                used,
                checked_at,
            } => (timer, used, checked_at),
        };
        let now = timer.clock.monotonic();
        *used += now.saturating_sub(*checked_at).min(GAP_MAX);
        *checked_at = now;
        let message = if *used > timer.cpu {
            format!(
                "the SQL ran for more than {} ms; add an index or a LIMIT, or raise limits.cpu",
                timer.cpu.as_millis()
            )
        } else if now >= timer.deadline || timer.is_cancelled.load(Ordering::Relaxed) {
            "the SQL was still running at the call's deadline; add an index or a LIMIT, or raise the caller's limits.time".into()
        } else {
            return None;
        };
        Some(Stop::Failed(Error::LimitExceeded(message)))
    }
}
