//! Time: a monotonic clock, a wall clock, and sleeping until a monotonic deadline.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

pub mod cluster;

/// A future that resolves at a deadline.
pub type Sleep = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Monotonic and wall time of one host.
pub trait Clock: Send + Sync {
    /// Returns the time since an arbitrary point before this host started. Never decreases.
    fn monotonic(&self) -> Duration;

    /// Returns this host's time since the Unix epoch. May jump.
    fn wall(&self) -> Duration;

    /// Resolves once [`monotonic`](Clock::monotonic) reaches `moment`, or immediately if it already
    /// has.
    fn sleep_until(&self, moment: Duration) -> Sleep;

    /// Returns the readings of the other hosts' clocks, if this is the clock of a running host.
    /// Read the time with [`cluster::now`].
    fn cluster(&self) -> Option<&cluster::ClusterTime> {
        None
    }
}

/// The clocks of the machine.
pub struct RealClock {
    started: Instant,
}

impl RealClock {
    /// Starts the monotonic clock at zero.
    #[must_use]
    pub fn start() -> Self {
        Self {
            started: Instant::now(),
        }
    }
}

impl Clock for RealClock {
    fn monotonic(&self) -> Duration {
        self.started.elapsed()
    }

    fn wall(&self) -> Duration {
        // A clock set before 1970 reads as 1970. Callers only compare or print this value.
        SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
    }

    fn sleep_until(&self, moment: Duration) -> Sleep {
        // A deadline too distant to represent is effectively never.
        let moment = self
            .started
            .checked_add(moment)
            .unwrap_or_else(|| self.started + Duration::from_secs(u32::MAX.into()));
        Box::pin(tokio::time::sleep_until(moment.into()))
    }
}

/// A clock with skewed wall time and correct monotonic time, for fault drills.
pub struct SkewedClock {
    clock: Arc<dyn Clock>,
    ahead: Duration,
    behind: Duration,
}

impl SkewedClock {
    /// Wraps `clock`, adding `ahead` to its wall time and subtracting `behind`.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>, ahead: Duration, behind: Duration) -> Self {
        Self {
            clock,
            ahead,
            behind,
        }
    }
}

impl Clock for SkewedClock {
    fn monotonic(&self) -> Duration {
        self.clock.monotonic()
    }

    fn wall(&self) -> Duration {
        (self.clock.wall() + self.ahead).saturating_sub(self.behind)
    }

    fn sleep_until(&self, moment: Duration) -> Sleep {
        self.clock.sleep_until(moment)
    }
}

/// The deadline passed before the future completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the deadline passed")]
pub struct Elapsed;

pin_project_lite::pin_project! {
    /// A future with a deadline. It is a named type because an `async` function would store
    /// `future` twice.
    pub struct Timeout<F> {
        #[pin]
        future: F,
        sleep: Sleep,
    }
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        // The result wins a tie, so that completed work is not discarded.
        if let Poll::Ready(output) = this.future.poll(context) {
            return Poll::Ready(Ok(output));
        }
        this.sleep.as_mut().poll(context).map(|()| Err(Elapsed))
    }
}

/// Runs `future` until `clock` reaches `moment`, then fails with [`Elapsed`].
pub fn timeout_at<F: Future>(clock: &dyn Clock, moment: Duration, future: F) -> Timeout<F> {
    Timeout {
        future,
        sleep: clock.sleep_until(moment),
    }
}

/// Like [`timeout_at`], with a duration from now.
pub fn timeout<F: Future>(clock: &dyn Clock, duration: Duration, future: F) -> Timeout<F> {
    timeout_at(clock, clock.monotonic().saturating_add(duration), future)
}

/// Waits for `duration`.
pub async fn sleep(clock: &dyn Clock, duration: Duration) {
    clock
        .sleep_until(clock.monotonic().saturating_add(duration))
        .await;
}
