//! Waits for changes to this host's replicated services, on behalf of local and remote calls and
//! daemons.
//!
//! Waiters do no work and hold no service permit, so they have a separate limit.

use bookshop_call::call_error::CallError;
use bookshop_os::Clock;
use bookshop_os::clock::timeout;
use bookshop_replica::published::PublishedState;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::sync::watch;

/// Maximum concurrent waiters per host. Each takes about a kilobyte, and every change to a service
/// wakes all of its waiters.
pub const WAITS_MAX: u32 = 10_000;
/// The retry delay for waiters beyond the limit: many times the duration of a change.
pub const RETRY_AFTER: Duration = Duration::from_millis(100);

/// All waiters on this host.
#[derive(Default)]
pub struct Waits {
    taken: AtomicU32,
    closed: watch::Sender<bool>,
}

impl Waits {
    /// Waits until the position of `service`, published in `published`, exceeds `after`. Returns
    /// that position, or `after` itself if `within` elapses first.
    ///
    /// # Errors
    /// [`CallError::Overloaded`] if there are already [`WAITS_MAX`] waiters, or
    /// [`CallError::Unavailable`] if the host is shutting down.
    pub async fn beyond(
        &self,
        service: &str,
        published: &PublishedState,
        after: u64,
        within: Duration,
        clock: &dyn Clock,
    ) -> Result<u64, CallError> {
        let mut position = published.position();
        // The common case, a caller that is behind, needs no slot and no timer.
        let now = *position.borrow();
        if now > after {
            return Ok(now);
        }
        let _place =
            WaiterSlot::take(&self.taken, WAITS_MAX).ok_or_else(|| CallError::Overloaded {
                service: service.to_owned(),
                retry_after: RETRY_AFTER,
            })?;
        let mut closed = self.closed.subscribe();
        let waited = async {
            tokio::select! {
                biased;
                // Both senders are borrowed here, so neither can be dropped.
                changed = position.wait_for(|position| *position > after) => changed.ok().map(|position| *position),
                _ = closed.wait_for(|closed| *closed) => None,
            }
        };
        match timeout(clock, within, waited).await {
            Ok(Some(position)) => Ok(position),
            Ok(None) => Err(CallError::Unavailable {
                service: service.to_owned(),
                message: "the host is shutting down".into(),
                maybe_executed: false,
            }),
            Err(_elapsed) => Ok(after),
        }
    }

    /// Ends all current and future waits, because the host is shutting down.
    pub fn close(&self) {
        self.closed.send_replace(true);
    }
}

/// One of a bounded number of waiter slots, released on drop.
pub struct WaiterSlot<'a>(&'a AtomicU32);

impl<'a> WaiterSlot<'a> {
    /// Takes one of `max` slots, counted in `taken`. Returns `None` if all are in use.
    #[must_use]
    pub fn take(taken: &'a AtomicU32, max: u32) -> Option<Self> {
        let took = taken.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |taken| {
            (taken < max).then_some(taken + 1)
        });
        took.is_ok().then_some(Self(taken))
    }
}

impl Drop for WaiterSlot<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::fake::ManualClock;
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    const SECOND: Duration = Duration::from_secs(1);

    fn poll<F: Future>(future: std::pin::Pin<&mut F>) -> Poll<F::Output> {
        future.poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn nothing_new_is_said_after_the_timeout_and_not_before() {
        let (waits, published, clock) = (
            Waits::default(),
            PublishedState::default(),
            ManualClock::default(),
        );
        let mut wait = pin!(waits.beyond("a", &published, 7, SECOND, &clock));
        assert!(poll(wait.as_mut()).is_pending());
        clock.advance(SECOND / 2);
        assert!(poll(wait.as_mut()).is_pending());
        clock.advance(SECOND / 2);
        assert_eq!(poll(wait.as_mut()), Poll::Ready(Ok(7)));
    }

    #[test]
    fn there_are_so_many_waits_and_each_leaves_its_place() {
        let (waits, published, clock) = (
            Waits::default(),
            PublishedState::default(),
            ManualClock::default(),
        );
        let begin = || {
            let mut wait = Box::pin(waits.beyond("a", &published, 0, SECOND, &clock));
            (poll(wait.as_mut()), wait)
        };
        let mut waiting: Vec<_> = (0..WAITS_MAX).map(|_| begin()).collect();
        assert!(waiting.iter().all(|(polled, _)| polled.is_pending()));
        let (refused, _wait) = begin();
        let overloaded = CallError::Overloaded {
            service: "a".into(),
            retry_after: RETRY_AFTER,
        };
        assert_eq!(refused, Poll::Ready(Err(overloaded)));
        drop(waiting.pop());
        assert!(begin().0.is_pending());
    }

    #[test]
    fn a_host_that_shuts_down_lets_nobody_wait() {
        let (waits, published, clock) = (
            Waits::default(),
            PublishedState::default(),
            ManualClock::default(),
        );
        let mut before = pin!(waits.beyond("a", &published, 0, SECOND, &clock));
        assert!(poll(before.as_mut()).is_pending());
        waits.close();
        let mut after = pin!(waits.beyond("a", &published, 0, SECOND, &clock));
        for wait in [before.as_mut(), after.as_mut()] {
            let Poll::Ready(Err(CallError::Unavailable { .. })) = poll(wait) else {
                panic!("the wait should fail as unavailable");
            };
        }
    }
}
