//! Stops SQLite when a request has used its time, or was cancelled.

use crate::types::Error;
use bookshop_os::{Clock, usage};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// SQLite calls the progress handler after this many instructions.
pub(crate) const INSTRUCTIONS_PER_CALL: i32 = 500;
/// The fuel for those instructions. One unit is a page read or a row, at most about 2 µs.
pub(crate) const FUEL_PER_CALL: u64 = 5;
/// Allocating and filling this much memory is also one unit.
pub(crate) const ALLOCATED_BYTES_PER_FUEL: u64 = 4 << 10;
/// The fuel of a request on the calling thread: about a millisecond. Fuel, unlike a clock, gives
/// the same decision on a busy machine and in the simulator.
pub(crate) const INLINE_FUEL: u64 = 500;
/// The fuel between two readings of the clock.
const FUEL_PER_CHECK: u64 = FUEL_PER_CALL;
/// Ends work on the calling thread whose instructions are much slower than their fuel assumes.
const INLINE_TIME_MAX: Duration = Duration::from_millis(5);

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
    Inline {
        clock: Arc<dyn Clock>,
        began: Duration,
    },
    Timed {
        timer: Timer,
        began: Duration,
        /// The thread's CPU time at `began`.
        cpu_before: Duration,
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
    pub(crate) fn new(timer: Option<Timer>, clock: &Arc<dyn Clock>) -> Self {
        let began = clock.monotonic();
        let allowance = match timer {
            None => Allowance::Inline {
                clock: Arc::clone(clock),
                began,
            },
            Some(timer) => Allowance::Timed {
                timer,
                began,
                cpu_before: usage::thread_cpu(),
            },
        };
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

    fn check(&self) -> Option<Stop> {
        let (timer, began, cpu_before) = match &self.allowance {
            Allowance::Unlimited => return None,
            Allowance::Inline { clock, began } => {
                let is_late = clock.monotonic().saturating_sub(*began) > INLINE_TIME_MAX;
                return (self.fuel > INLINE_FUEL || is_late).then_some(Stop::Slow);
            }
            Allowance::Timed {
                timer,
                began,
                cpu_before,
            } => (timer, *began, *cpu_before),
        };
        let now = timer.clock.monotonic();
        // Reading the CPU time is a system call, and it cannot exceed the elapsed time.
        let is_spent = now.saturating_sub(began) > timer.cpu
            && usage::thread_cpu().saturating_sub(cpu_before) > timer.cpu;
        let message = if is_spent {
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
