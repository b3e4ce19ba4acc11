//! Runs hashes on blocking threads, within the process's limits on threads and memory.
//!
//! A service first waits for its own share, which is half of the threads. It therefore has only a
//! few entries in the common queue, which is first in, first out, and cannot starve other services.

use bookshop_os::task::{self, TaskError};
use std::sync::{Arc, LazyLock};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The number of threads is the number of cores, within these bounds. With two, one service cannot
/// occupy all of them.
const THREADS_MIN: usize = 2;
const THREADS_MAX: usize = 16;
/// Memory of all running hashes. Twice the limit for one hash.
const MEMORY_KIB_MAX: usize = 512 << 10;

/// What all services of a process share.
#[derive(Clone)]
struct Capacity {
    threads: Arc<Semaphore>,
    memory_kib: Arc<Semaphore>,
    threads_per_service: usize,
}

impl Capacity {
    fn new(cores: usize) -> Self {
        let threads = cores.clamp(THREADS_MIN, THREADS_MAX);
        Self {
            threads: Arc::new(Semaphore::new(threads)),
            memory_kib: Arc::new(Semaphore::new(MEMORY_KIB_MAX)),
            threads_per_service: threads / 2,
        }
    }

    fn share(&self) -> Share {
        Share {
            threads: Arc::new(Semaphore::new(self.threads_per_service)),
            all: self.clone(),
        }
    }
}

/// One service's access to the capacity.
pub(super) struct Share {
    threads: Arc<Semaphore>,
    all: Capacity,
}

impl Share {
    pub(super) fn of_this_process() -> Self {
        static CAPACITY: LazyLock<Capacity> = LazyLock::new(|| Capacity::new(task::cores()));
        CAPACITY.share()
    }

    /// Waits for a thread and for `memory_kib`, then runs `work`. Dropping the future cancels the
    /// wait, but work that has started keeps its permits until it ends.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        memory_kib: u32,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, TaskError> {
        let permits = [
            acquire(&self.threads, 1).await,
            acquire(&self.all.threads, 1).await,
            acquire(&self.all.memory_kib, memory_kib).await,
        ];
        task::blocking(move || {
            let _permits = permits;
            work()
        })
        .await
    }
}

async fn acquire(semaphore: &Arc<Semaphore>, count: u32) -> OwnedSemaphorePermit {
    let permit = Arc::clone(semaphore).acquire_many_owned(count).await;
    permit.expect("the semaphores are never closed")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::Pin;
    use std::sync::mpsc;
    use std::task::{Context, Waker};

    /// A queued piece of work that ends when `release` is dropped.
    struct Job<'a> {
        future: Pin<Box<dyn Future<Output = Result<(), TaskError>> + 'a>>,
        release: mpsc::Sender<()>,
    }

    fn enqueue(share: &Share, memory_kib: u32) -> Job<'_> {
        let (release, released) = mpsc::channel();
        let work = move || assert!(released.recv().is_err());
        let mut future = Box::pin(share.run(memory_kib, work));
        let polled = future
            .as_mut()
            .poll(&mut Context::from_waker(Waker::noop()));
        assert!(polled.is_pending());
        Job { future, release }
    }

    async fn finish(job: Job<'_>) {
        drop(job.release);
        job.future.await.unwrap();
    }

    #[tokio::test]
    async fn a_service_with_a_backlog_of_hashes_leaves_threads_for_others() {
        for (cores, left) in [(1, 1), (4, 2), (64, 8)] {
            let capacity = Capacity::new(cores);
            let (busy, other) = (capacity.share(), capacity.share());
            let _backlog: Vec<Job> = (0..50).map(|_| enqueue(&busy, 0)).collect();
            assert_eq!(capacity.threads.available_permits(), left);
            assert_eq!(other.run(0, || 7).await, Ok(7));
        }
    }

    #[tokio::test]
    async fn services_take_turns_when_all_hashing_threads_are_busy() {
        let capacity = Capacity::new(2);
        let [a, b, c] = [(); 3].map(|()| capacity.share());
        let (first, _backlog) = (enqueue(&a, 0), enqueue(&a, 0));
        let (_running, last) = (enqueue(&b, 0), enqueue(&c, 0));
        assert_eq!(capacity.threads.available_permits(), 0);
        finish(first).await;
        finish(last).await;
    }

    #[tokio::test]
    async fn a_hash_waits_until_its_memory_is_free() {
        let capacity = Capacity::new(16);
        let share = capacity.share();
        let (first, _second) = (enqueue(&share, 256 << 10), enqueue(&share, 256 << 10));
        assert_eq!(capacity.memory_kib.available_permits(), 0);
        let third = enqueue(&share, 1);
        finish(first).await;
        assert_eq!(capacity.memory_kib.available_permits(), (256 << 10) - 1);
        finish(third).await;
    }

    #[tokio::test]
    async fn a_cancelled_hash_keeps_its_permits_until_it_ends() {
        let capacity = Capacity::new(2);
        let share = capacity.share();
        let Job { future, release } = enqueue(&share, 1024);
        drop(future);
        assert_eq!(share.threads.available_permits(), 0);
        assert_eq!(capacity.threads.available_permits(), 1);
        let free_kib = capacity.memory_kib.available_permits();
        assert_eq!(free_kib, MEMORY_KIB_MAX - 1024);
        drop(release);
        assert_eq!(share.run(512 << 10, || 7).await, Ok(7));
    }
}
