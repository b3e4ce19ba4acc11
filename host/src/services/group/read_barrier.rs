//! Those who wait until the state of a group is new enough, from all threads of a host.
//!
//! The task of the replica takes all of them at once and asks the others once for all, so that one more costs it next to nothing.

use crate::os::task;
use std::mem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::oneshot::error::RecvError;
use tokio::sync::{Notify, oneshot};

/// Those who wait to be taken at once. Each thread has fewer calls that wait for a leader's word, so this only bounds what a bug there could do.
const READERS_MAX: usize = 100_000;

/// Whoever waits.
pub type Reader = oneshot::Sender<()>;

struct Shared {
    /// None once nobody takes them any more.
    waiting: Mutex<Option<Vec<Reader>>>,
    /// Whether those who wait are to be taken.
    is_announced: AtomicBool,
    came: Notify,
}

impl Shared {
    fn change<T>(&self, change: impl FnOnce(&mut Option<Vec<Reader>>) -> T) -> T {
        change(&mut self.waiting.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Where readers come.
#[derive(Clone)]
pub struct Door(Arc<Shared>);

/// Where they are taken. When it is dropped they are sent away, and so are those who come later.
pub struct Readers(Arc<Shared>);

/// The two ends.
#[must_use]
pub fn readers() -> (Door, Readers) {
    let shared = Arc::new(Shared {
        waiting: Mutex::new(Some(Vec::new())),
        is_announced: AtomicBool::new(false),
        came: Notify::new(),
    });
    (Door(Arc::clone(&shared)), Readers(shared))
}

impl Door {
    /// Resolves when the state is new enough, and fails when nobody can say that any more.
    pub async fn enter(&self) -> Result<(), RecvError> {
        let (reader, read) = oneshot::channel();
        let is_first = self.0.change(|waiting| match waiting {
            Some(waiting) if waiting.len() < READERS_MAX => {
                waiting.push(reader);
                waiting.len() == 1
            }
            Some(_) | None => false,
        });
        // Whoever is first has the others taken as well: they are all in the list by the time it is looked at, or are first in the next one.
        if is_first {
            // Requests that the thread has read already join it first: a question costs more than a query.
            let _announcement = Announcement(&self.0);
            task::yield_now().await;
        }
        read.await
    }
}

/// Announces the readers when it is dropped, so also if the first of them is cancelled.
struct Announcement<'a>(&'a Shared);

impl Drop for Announcement<'_> {
    fn drop(&mut self) {
        self.0.is_announced.store(true, Ordering::Release);
        self.0.came.notify_one();
    }
}

impl Readers {
    /// Takes all who came, once they are announced.
    pub fn take(&self) -> Vec<Reader> {
        if !self.0.is_announced.swap(false, Ordering::Acquire) {
            return Vec::new();
        }
        self.0.change(|waiting| {
            let waiting = waiting.as_mut();
            waiting.map(mem::take).unwrap_or_default()
        })
    }

    /// Resolves when somebody has come who was not taken; once more than that at times.
    pub async fn wait(&self) {
        self.0.came.notified().await;
    }
}

impl Drop for Readers {
    fn drop(&mut self) {
        // Dropped outside the lock: each wakes somebody.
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

    /// A reader that waits; it ends with whether it was let through.
    fn enter(door: &Door) -> Entered<'_> {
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
