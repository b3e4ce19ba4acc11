//! Tasks and threads.
//!
//! A [`Task`] is aborted when its handle is dropped, so nothing runs without an owner.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

/// A handle to a task on this thread's runtime. Dropping it aborts the task at its next await.
pub struct Task<T> {
    handle: tokio::task::JoinHandle<T>,
    is_released: bool,
}

/// The task ended without a result: it panicked, or its runtime is shutting down.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TaskError {
    /// A bug in the host. The panic message is on stderr.
    #[error("the task panicked")]
    Panicked,
    /// The runtime is shutting down.
    #[error("the task was cancelled")]
    Cancelled,
}

/// Spawns `future` on this thread's runtime.
pub fn spawn<F>(future: F) -> Task<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    Task {
        handle: tokio::spawn(future),
        is_released: false,
    }
}

/// A handle for spawning tasks on a thread from other threads. Keeps neither the thread nor its
/// tasks alive.
#[derive(Clone)]
pub struct Spawner(tokio::runtime::Handle);

impl Spawner {
    /// Returns the lane of `runtime`, which some thread drives now or later.
    #[must_use]
    pub fn of(runtime: &tokio::runtime::Runtime) -> Self {
        Self(runtime.handle().clone())
    }

    /// Returns the lane of the current thread. Must be called inside a runtime.
    #[must_use]
    pub fn current() -> Self {
        Self(tokio::runtime::Handle::current())
    }

    /// Spawns `future` on this lane.
    pub fn spawn<F>(&self, future: F) -> Task<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        Task {
            handle: self.0.spawn(future),
            is_released: false,
        }
    }
}

impl<T> Task<T> {
    /// Whether the task has ended.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }

    /// Detaches the task so that it runs to completion. Only for tasks that are bounded by a
    /// deadline and counted elsewhere.
    pub fn release(mut self) {
        self.is_released = true;
    }
}

impl<T> Future for Task<T> {
    type Output = Result<T, TaskError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let polled = Pin::new(&mut self.handle).poll(context);
        polled.map_err(|error| ended(&error))
    }
}

fn ended(error: &tokio::task::JoinError) -> TaskError {
    if error.is_panic() {
        TaskError::Panicked
    } else {
        TaskError::Cancelled
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        if !self.is_released {
            self.handle.abort();
        }
    }
}

/// Whether this thread can spawn tasks. It cannot in the simulator, or while its host shuts down.
#[must_use]
pub fn has_runtime() -> bool {
    tokio::runtime::Handle::try_current().is_ok()
}

/// Lets every other task that is ready run first.
pub async fn yield_now() {
    tokio::task::yield_now().await;
}

/// Spawns a thread that runs `body`.
///
/// # Errors
/// Returns the OS error.
pub fn thread<T: Send + 'static>(
    name: &str,
    body: impl FnOnce() -> T + Send + 'static,
) -> io::Result<std::thread::JoinHandle<T>> {
    std::thread::Builder::new()
        .name(name.to_owned())
        .spawn(body)
}

/// Runs `work`, which may block on disk I/O, on the blocking thread pool. It runs to completion
/// even if the caller stops waiting.
///
/// # Errors
/// `work` panicked, or the runtime is shutting down.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, TaskError> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| ended(&error))
}

/// Builds a runtime that runs all its tasks on the thread that drives it.
///
/// # Errors
/// Returns the OS error.
pub fn runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

/// Returns the available parallelism, or 1 if it is unknown.
#[must_use]
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
