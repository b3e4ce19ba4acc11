//! Admission control for a service: a concurrency limit, a bounded queue, and an explicit refusal
//! for the rest.

use bookshop_os::Clock;
use bookshop_os::clock::timeout_at;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Extra queue slots for urgent calls. They take almost no time, so a few more are harmless.
const URGENT_MAX: u32 = 64;

/// The admission control of one service.
pub struct Admission {
    running: Arc<Semaphore>,
    running_max: u32,
    waiting: AtomicU32,
    waiting_max: u32,
}

/// Permission to run one call, released on drop.
pub struct Permit {
    _permit: OwnedSemaphorePermit,
}

/// A permit shared by a command's caller and its executor. It is released as soon as either drops
/// it: the caller when it stops waiting, or the executor when the command has run and only awaits
/// its commit.
pub struct SharedPermit(Arc<Mutex<Option<Permit>>>);

impl Permit {
    /// Splits the permit between its two holders.
    #[must_use]
    pub fn share(self) -> (SharedPermit, SharedPermit) {
        let permit = Arc::new(Mutex::new(Some(self)));
        (SharedPermit(Arc::clone(&permit)), SharedPermit(permit))
    }
}

impl Drop for SharedPermit {
    fn drop(&mut self) {
        // Release outside the lock, since that may wake a waiter.
        let permit = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        drop(permit);
    }
}

/// The reason a call was not admitted. The call had no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// All slots and the queue are full.
    #[error("the queue is full")]
    Full,
    /// The call's deadline passed while it waited.
    #[error("the deadline passed in the queue")]
    Deadline,
}

impl Admission {
    /// Allows `running_max` concurrent calls and `waiting_max` queued ones.
    #[must_use]
    pub fn new(running_max: u32, waiting_max: u32) -> Self {
        Self {
            running: Arc::new(Semaphore::new(running_max as usize)),
            running_max,
            waiting: AtomicU32::new(0),
            waiting_max,
        }
    }

    /// Waits for a permit in FIFO order, until `deadline` on `clock`.
    ///
    /// # Errors
    /// See [`Refusal`].
    pub async fn enter(&self, clock: &dyn Clock, deadline: Duration) -> Result<Permit, Refusal> {
        self.enter_within(clock, deadline, self.waiting_max).await
    }

    /// Like [`enter`](Self::enter), but may queue beyond the limit. For a call whose response the
    /// client needs in order to interpret the refusal of other calls.
    ///
    /// # Errors
    /// See [`Refusal`].
    pub async fn enter_urgently(
        &self,
        clock: &dyn Clock,
        deadline: Duration,
    ) -> Result<Permit, Refusal> {
        let waiting_max = self.waiting_max.saturating_add(URGENT_MAX);
        self.enter_within(clock, deadline, waiting_max).await
    }

    async fn enter_within(
        &self,
        clock: &dyn Clock,
        deadline: Duration,
        waiting_max: u32,
    ) -> Result<Permit, Refusal> {
        // The fast path needs no timer and no queue accounting.
        if let Ok(permit) = Arc::clone(&self.running).try_acquire_owned() {
            return Ok(Permit { _permit: permit });
        }
        let Some(_waiting) = QueueSlot::enter(&self.waiting, waiting_max) else {
            return Err(Refusal::Full);
        };
        match timeout_at(clock, deadline, Arc::clone(&self.running).acquire_owned()).await {
            Ok(Ok(permit)) => Ok(Permit { _permit: permit }),
            Ok(Err(_closed)) => unreachable!("the semaphore is never closed"),
            Err(_elapsed) => Err(Refusal::Deadline),
        }
    }

    /// Returns the number of running calls.
    #[must_use]
    pub fn running(&self) -> u32 {
        // The semaphore was created from a u32.
        self.running_max
            - u32::try_from(self.running.available_permits()).unwrap_or(self.running_max)
    }

    /// Returns the number of queued calls.
    #[must_use]
    pub fn waiting(&self) -> u32 {
        self.waiting.load(Ordering::Relaxed)
    }
}

/// A queue slot, released however the wait ends.
struct QueueSlot<'a>(&'a AtomicU32);

impl<'a> QueueSlot<'a> {
    fn enter(count: &'a AtomicU32, max: u32) -> Option<Self> {
        count
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |waiting| {
                (waiting < max).then_some(waiting + 1)
            })
            .ok()?;
        Some(Self(count))
    }
}

impl Drop for QueueSlot<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::Os;

    #[tokio::test]
    async fn calls_beyond_the_queue_are_refused_and_waiting_ends_at_the_deadline() {
        let (admission, os) = (Admission::new(1, 1), Os::real());
        let clock = os.clock.as_ref();
        let first = admission
            .enter(clock, Duration::ZERO)
            .await
            .unwrap_or_else(|refusal| panic!("{refusal}"));
        let soon = clock.monotonic() + Duration::from_millis(20);
        let (second, third) =
            tokio::join!(admission.enter(clock, soon), admission.enter(clock, soon));
        assert_eq!(second.err(), Some(Refusal::Deadline));
        assert_eq!(third.err(), Some(Refusal::Full));
        drop(first);
        assert!(admission.enter(clock, Duration::ZERO).await.is_ok());
        assert_eq!((admission.running(), admission.waiting()), (0, 0));
    }

    #[tokio::test]
    async fn a_shared_permit_is_given_back_once_by_whoever_lets_go_first() {
        let (admission, os) = (Admission::new(1, 0), Os::real());
        let enter = || admission.enter(os.clock.as_ref(), Duration::ZERO);
        let (caller, executor) = enter().await.expect("the slot is free").share();
        assert!(enter().await.is_err());
        drop(executor);
        let other = enter().await.expect("the command ran");
        drop(caller);
        assert!(
            enter().await.is_err(),
            "the slot now belongs to another call"
        );
        drop(other);
        let (caller, _executor) = enter().await.expect("the slot is free").share();
        drop(caller);
        assert!(enter().await.is_ok());
    }
}
