//! The host's stop signal, interruptible waits, and backoff.

use crate::bindings::bookshop::platform::lifecycle;
use crate::bindings::wasi::clocks0_3_0::monotonic_clock;
use futures_util::FutureExt;
use futures_util::future::{LocalBoxFuture, Shared, select};
use std::pin::pin;

/// Initial and maximum backoff.
const PAUSE_MS: u64 = 100;
const PAUSE_MAX_MS: u64 = 5_000;

/// The host's signal that the daemon must stop. All waiters share one host call.
#[derive(Clone)]
pub struct Stop(Shared<LocalBoxFuture<'static, ()>>);

impl Stop {
    /// Subscribes to the signal.
    pub fn new() -> Self {
        Self(lifecycle::stopping().boxed_local().shared())
    }

    /// Returns whether a stop has been requested.
    pub fn is_wanted(&self) -> bool {
        lifecycle::is_stopping()
    }

    /// Sleeps for `time_ms` milliseconds, or until a stop is requested.
    pub async fn wait(&self, time_ms: u64) {
        select(pin!(pass(time_ms)), self.0.clone()).await;
    }
}

/// Sleeps for `time_ms` milliseconds.
pub async fn pass(time_ms: u64) {
    monotonic_clock::wait_for(time_ms * 1_000_000).await;
}

/// Exponential backoff.
#[derive(Debug, Default)]
pub struct Pauses(u32);

impl Pauses {
    /// Records a failure and returns the delay before the next retry.
    pub fn next_ms(&mut self) -> u64 {
        let pause_ms = PAUSE_MS << self.0;
        self.0 = (self.0 + 1).min(6);
        pause_ms.min(PAUSE_MAX_MS)
    }

    /// Resets the backoff after a success.
    pub fn reset(&mut self) {
        self.0 = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_a_bound_and_begin_again() {
        let mut pauses = Pauses::default();
        let ten: Vec<_> = (0..8).map(|_| pauses.next_ms()).collect();
        assert_eq!(ten, [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000]);
        pauses.reset();
        assert_eq!(pauses.next_ms(), 100);
    }
}
