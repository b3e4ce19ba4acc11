//! Lets a busy thread advance the requests that it has started before it starts more.
//!
//! Tasks run in the order in which they became ready. Sixty requests that start together therefore
//! advance in lockstep, and each one's instances are evicted from the CPU caches before its next
//! step. The turnstile staggers them. It does not limit requests in flight: a request that waits
//! for anything releases its pass.

use bookshop_os::clock::{Clock, timeout};
use bookshop_os::task;
use std::pin::pin;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};

/// Requests started per scheduler turn, not counting those that complete within the turn.
const PASSES: usize = 1;
/// After this delay a request starts without a pass, since compute-heavy guests make turns long.
const WAIT_MAX: Duration = Duration::from_millis(200);
/// A request also waits no longer than its remaining time divided by this.
const WAIT_DIVISOR: u32 = 10;

/// The turnstile of one service on one thread.
pub(super) struct Turnstile(Semaphore);

impl Turnstile {
    pub(crate) fn new() -> Self {
        Self(Semaphore::new(PASSES))
    }

    /// Waits a bounded time for a pass.
    pub(crate) async fn enter(&self, clock: &dyn Clock, deadline: Duration) -> Pass<'_> {
        if let Ok(permit) = self.0.try_acquire() {
            return Pass {
                _permit: Some(permit),
            };
        }
        let left = deadline.saturating_sub(clock.monotonic());
        let waited = timeout(clock, WAIT_MAX.min(left / WAIT_DIVISOR), self.0.acquire()).await;
        Pass {
            _permit: waited.ok().and_then(Result::ok),
        }
    }
}

/// Holds back the next request.
pub(super) struct Pass<'a> {
    _permit: Option<SemaphorePermit<'a>>,
}

impl Pass<'_> {
    /// Waits for `answer`. The next request starts when it is ready, or when the current scheduler
    /// turn ends.
    pub(crate) async fn wait_for<T>(self, answer: impl Future<Output = T>) -> T {
        let mut answer = pin!(answer);
        tokio::select! {
            biased;
            answer = &mut answer => return answer,
            () = task::yield_now() => drop(self),
        }
        answer.await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::fake::ManualClock;
    use std::future::{pending, ready};
    use std::pin::Pin;
    use std::task::{Context, Poll, Waker};

    const LATE: Duration = Duration::from_secs(60);

    fn poll<T>(future: Pin<&mut impl Future<Output = T>>) -> Option<T> {
        match future.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(output) => Some(output),
            Poll::Pending => None,
        }
    }

    #[test]
    fn the_next_request_begins_after_an_answer_or_after_a_turn() {
        let (turnstile, clock) = (Turnstile::new(), ManualClock::default());
        let first = poll(pin!(turnstile.enter(&clock, LATE))).unwrap();
        let mut second = pin!(turnstile.enter(&clock, LATE));
        let mut third = pin!(turnstile.enter(&clock, LATE));
        assert!(poll(second.as_mut()).is_none());
        assert_eq!(poll(pin!(first.wait_for(ready(7)))), Some(7));

        let mut unanswered = pin!(poll(second).unwrap().wait_for(pending::<()>()));
        assert!(poll(unanswered.as_mut()).is_none());
        assert!(poll(third.as_mut()).is_none());
        assert!(poll(unanswered.as_mut()).is_none());
        assert!(poll(third).is_some());
    }

    #[test]
    fn a_long_turn_keeps_requests_back_only_for_a_part_of_their_time() {
        let ms = Duration::from_millis;
        for (deadline, wait) in [(LATE, WAIT_MAX), (ms(50), ms(5))] {
            let (turnstile, clock) = (Turnstile::new(), ManualClock::default());
            let _held = poll(pin!(turnstile.enter(&clock, LATE))).unwrap();
            let enter = |_| Box::pin(turnstile.enter(&clock, deadline));
            let mut waiting: Vec<_> = (0..1_000).map(enter).collect();
            for step in [wait - ms(1), ms(1)] {
                assert!(waiting.iter_mut().all(|it| poll(it.as_mut()).is_none()));
                clock.advance(step);
            }
            assert!(waiting.iter_mut().all(|it| poll(it.as_mut()).is_some()));
        }
    }
}
