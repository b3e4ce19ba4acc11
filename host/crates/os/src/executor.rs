//! A hyper executor for the tasks of one HTTP/2 connection.
//!
//! [`Tasks`] owns the tasks and aborts them when dropped. hyper gets an [`Executor`], which is a
//! weak reference, so a task that holds one does not keep itself alive.

use super::task::{self, Task};
use std::future::Future;
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// Finished tasks are swept when the list reaches this length, and again whenever it has doubled
/// since the last sweep.
const SWEEP_AT_MIN: usize = 64;

/// The tasks of a connection. Dropping this aborts them at their next await.
#[derive(Default)]
pub struct Tasks(Arc<Mutex<TaskSet>>);

#[derive(Default)]
struct TaskSet {
    tasks: Vec<Task<()>>,
    sweep_at: usize,
}

/// Spawns tasks owned by a [`Tasks`]. Does nothing once the owner is dropped.
#[derive(Clone)]
pub struct Executor(Weak<Mutex<TaskSet>>);

impl Tasks {
    /// Returns an executor that spawns into this set.
    #[must_use]
    pub fn executor(&self) -> Executor {
        Executor(Arc::downgrade(&self.0))
    }
}

impl<F> hyper::rt::Executor<F> for Executor
where
    F: Future<Output = ()> + Send + 'static,
{
    fn execute(&self, future: F) {
        let Some(open) = self.0.upgrade() else { return };
        let task = task::spawn(future);
        let mut open = open.lock().unwrap_or_else(PoisonError::into_inner);
        if open.tasks.len() >= open.sweep_at {
            open.tasks.retain(|task| !task.is_finished());
            open.sweep_at = (open.tasks.len() * 2).max(SWEEP_AT_MIN);
        }
        open.tasks.push(task);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyper::rt::Executor as _;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn tasks_end_with_their_owner_and_none_begins_after_it() {
        let tasks = Tasks::default();
        let executor = tasks.executor();
        let (kept, ended) = oneshot::channel::<()>();
        executor.execute(async move {
            let _kept = kept;
            std::future::pending::<()>().await;
        });
        drop(tasks);
        assert!(ended.await.is_err());
        let (kept, ended) = oneshot::channel::<()>();
        executor.execute(async move { assert!(kept.send(()).is_ok()) });
        assert!(ended.await.is_err());
    }

    #[tokio::test]
    async fn finished_tasks_are_forgotten() {
        let tasks = Tasks::default();
        for _ in 0..1_000 {
            tasks.executor().execute(async {});
            task::yield_now().await;
        }
        let open = tasks.0.lock().unwrap();
        assert!(open.tasks.len() <= SWEEP_AT_MIN, "{}", open.tasks.len());
    }
}
