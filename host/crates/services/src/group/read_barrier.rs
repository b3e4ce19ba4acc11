//! A read barrier: readers on all of a host's threads wait here until a group's state is recent
//! enough.
//!
//! The replica's task takes all waiting readers as one batch and makes a single read index request,
//! so an extra reader costs almost nothing.

use bookshop_os::task;
use std::mem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::oneshot::error::RecvError;
use tokio::sync::{Notify, oneshot};

/// Maximum readers per batch. Each thread has a lower limit on calls that wait for a read index, so
/// this only guards against a bug there.
const READERS_MAX: usize = 100_000;

/// A waiting reader.
pub type Reader = oneshot::Sender<()>;

struct Shared {
    /// `None` once the replica's task has ended.
    waiting: Mutex<Option<Vec<Reader>>>,
    /// Whether the waiting readers are ready to be taken.
    is_announced: AtomicBool,
    came: Notify,
}

impl Shared {
    fn change<T>(&self, change: impl FnOnce(&mut Option<Vec<Reader>>) -> T) -> T {
        change(&mut self.waiting.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The readers' end of the barrier.
#[derive(Clone)]
pub struct ReadBarrier(Arc<Shared>);

/// The replica's end of the barrier. Dropping it fails all current and future readers.
pub struct Readers(Arc<Shared>);

/// Creates both ends of a barrier.
#[must_use]
pub fn readers() -> (ReadBarrier, Readers) {
    let shared = Arc::new(Shared {
        waiting: Mutex::new(Some(Vec::new())),
        is_announced: AtomicBool::new(false),
        came: Notify::new(),
    });
    (ReadBarrier(Arc::clone(&shared)), Readers(shared))
}

impl ReadBarrier {
    /// Resolves when the state is recent enough, or fails when that can no longer be confirmed.
    pub async fn enter(&self) -> Result<(), RecvError> {
        let (reader, read) = oneshot::channel();
        let is_first = self.0.change(|waiting| match waiting {
            Some(waiting) if waiting.len() < READERS_MAX => {
                waiting.push(reader);
                waiting.len() == 1
            }
            Some(_) | None => false,
        });
        // The first reader announces the whole batch. Any other reader is either in the list by the
        // time it is taken, or is first in the next batch.
        if is_first {
            // Yield so that requests the thread has already read can join the batch. A read index
            // request costs more than a query.
            let _announcement = Announcement(&self.0);
            task::yield_now().await;
        }
        read.await
    }
}

/// Announces the batch on drop, so that this happens even if the first reader is cancelled.
struct Announcement<'a>(&'a Shared);

impl Drop for Announcement<'_> {
    fn drop(&mut self) {
        self.0.is_announced.store(true, Ordering::Release);
        self.0.came.notify_one();
    }
}

impl Readers {
    /// Takes all waiting readers, once they are announced.
    pub fn take(&self) -> Vec<Reader> {
        if !self.0.is_announced.swap(false, Ordering::Acquire) {
            return Vec::new();
        }
        self.0.change(|waiting| {
            let waiting = waiting.as_mut();
            waiting.map(mem::take).unwrap_or_default()
        })
    }

    /// Resolves when new readers are waiting. May also resolve once spuriously.
    pub async fn wait(&self) {
        self.0.came.notified().await;
    }
}

impl Drop for Readers {
    fn drop(&mut self) {
        // Drop outside the lock, since each drop wakes a reader.
        let sent_away = self.0.change(Option::take);
        drop(sent_away);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::{Pin, pin};
    use std::task::{Context, Poll, Waker};

    type Entered<'a> = Pin<Box<dyn Future<Output = bool> + 'a>>;

    fn poll<T>(future: impl Future<Output = T>) -> Poll<T> {
        pin!(future).poll(&mut Context::from_waker(Waker::noop()))
    }

    /// Returns a waiting reader, which resolves to whether it passed the barrier.
    fn enter(door: &ReadBarrier) -> Entered<'_> {
        let mut entered = Box::pin(async { door.enter().await.is_ok() });
        assert!(poll(&mut entered).is_pending());
        entered
    }

    #[test]
    fn readers_of_one_turn_are_taken_together_and_announced_once() {
        let (door, readers) = readers();
        for _ in 0..2 {
            let mut entered = [enter(&door), enter(&door)];
            assert!(poll(readers.wait()).is_pending() && readers.take().is_empty());
            assert!(entered.iter_mut().all(|read| poll(read).is_pending()));
            assert!(poll(readers.wait()).is_ready());
            assert!(poll(readers.wait()).is_pending());
            for reader in readers.take() {
                reader.send(()).unwrap();
            }
            assert_eq!(entered.map(poll), [Poll::Ready(true); 2]);
        }
    }

    #[test]
    fn readers_are_announced_although_the_first_is_cancelled() {
        let (door, readers) = readers();
        let (first, _second) = (enter(&door), enter(&door));
        drop(first);
        assert!(poll(readers.wait()).is_ready());
        assert_eq!(readers.take().len(), 2);
    }

    #[test]
    fn nobody_waits_for_a_task_that_has_ended() {
        let (door, readers) = readers();
        let before = enter(&door);
        drop(readers);
        assert_eq!(poll(before), Poll::Ready(false));
        assert!(matches!(poll(door.enter()), Poll::Ready(Err(_))));
    }

    #[test]
    fn too_many_are_sent_away() {
        let (door, readers) = readers();
        let entered: Vec<_> = (0..READERS_MAX).map(|_| enter(&door)).collect();
        assert!(matches!(poll(door.enter()), Poll::Ready(Err(_))));
        drop(entered);
        assert_eq!(readers.take().len(), READERS_MAX);
    }
}
