//! Tracks whether a connection has delivered its first request.
//!
//! A client that has just connected has a request in transit, and had no way to know that the host
//! is stopping. The host must not close such a connection unread. The `http`, `api` and `admin`
//! servers check here before they close a connection.

use crate::shutdown::{Close, stopped};
use bookshop_os::clock::{self, Clock, timeout};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// How long a stopping host waits for a connection's first request. Clients send it right after
/// connecting, so this allows for a slow network. A pre-opened connection is then closed like an
/// idle one.
const FIRST_REQUEST_WITHIN: Duration = Duration::from_millis(500);

/// The first-request flag of one connection. Clones share it.
#[derive(Clone, Default)]
pub struct FirstRequest(Arc<(AtomicBool, Notify)>);

impl FirstRequest {
    /// Records that a request has arrived.
    pub fn mark_first_request(&self) {
        let (has_come, waiting) = &*self.0;
        // Only the first request on a connection wakes the waiter.
        if !has_come.swap(true, Ordering::AcqRel) {
            waiting.notify_one();
        }
    }

    /// Waits until the host is stopping and the connection may close, which is once its first
    /// request has arrived.
    pub async fn may_end(&self, stop: &mut watch::Receiver<bool>, clock: &dyn Clock) -> Close {
        stopped(stop).await;
        self.wait(clock).await;
        Close::Gracefully
    }

    /// Waits briefly for the first request, unless it has already arrived.
    async fn wait(&self, clock: &dyn Clock) {
        let (has_come, waiting) = &*self.0;
        if !has_come.load(Ordering::Acquire) {
            // The connection may close whether or not the request arrived.
            let _: Result<(), clock::Elapsed> =
                timeout(clock, FIRST_REQUEST_WITHIN, waiting.notified()).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::clock::RealClock;

    async fn check(comes_after: Option<Duration>, expected: std::ops::Range<Duration>) {
        let (arrival, clock) = (FirstRequest::default(), RealClock::start());
        let coming = arrival.clone();
        let comes = async {
            if let Some(after) = comes_after {
                clock::sleep(&clock, after).await;
                coming.mark_first_request();
            }
        };
        let started = clock.monotonic();
        tokio::join!(comes, arrival.wait(&clock));
        let took = clock.monotonic().saturating_sub(started);
        assert!(expected.contains(&took), "{took:?}");
    }

    #[tokio::test]
    async fn a_request_is_waited_for_but_not_for_long() {
        let soon = Duration::from_millis(20);
        check(Some(soon), soon..FIRST_REQUEST_WITHIN).await;
        check(None, FIRST_REQUEST_WITHIN..Duration::from_secs(60)).await;
    }

    #[tokio::test]
    async fn one_that_came_before_is_not_waited_for() {
        let (arrival, clock) = (FirstRequest::default(), RealClock::start());
        arrival.mark_first_request();
        arrival.mark_first_request();
        let started = clock.monotonic();
        arrival.wait(&clock).await;
        assert!(clock.monotonic().saturating_sub(started) < FIRST_REQUEST_WITHIN);
    }
}
