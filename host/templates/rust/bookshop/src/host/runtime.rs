//! Runs a request on tokio, and wakes its tasks for WASI's I/O.
//!
//! tower's middleware and ordinary handlers use tokio's timers and tasks, which do not work on
//! other executors. tokio knows nothing of WASI's I/O, so this module polls that when tokio is idle.

use std::cell::RefCell;
use std::future::poll_fn;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use wasip2::clocks::monotonic_clock;
use wasip2::io::poll::{Pollable, poll};

/// tokio does not reveal its next timer, so a wait for I/O returns to it after a tick. Ticks grow
/// with the request's age, or a long stream would spend `limits.cpu` on them.
const TICK_MIN: Duration = Duration::from_millis(10);
const TICK_MAX: Duration = Duration::from_millis(250);
const TICKS_PER_AGE: u32 = 50;

/// Keeps tokio from sleeping after a wait for I/O.
static RESUME: Notify = Notify::const_new();

thread_local! {
    /// Weak, because WASI requires that a pollable is dropped before the stream that it belongs to.
    static WAITING: RefCell<Vec<(Weak<Pollable>, Waker)>> = const { RefCell::new(Vec::new()) };
}

/// The readiness of a stream or of another source of I/O.
pub struct Event(Arc<Pollable>);

impl Event {
    pub fn new(pollable: Pollable) -> Self {
        Self(Arc::new(pollable))
    }

    /// Wakes the task once the source is ready.
    pub fn wake_when_ready(&self, context: &Context<'_>) {
        let pollable = Arc::downgrade(&self.0);
        WAITING.with_borrow_mut(|waiting| {
            waiting.retain(|(other, _)| !other.ptr_eq(&pollable));
            waiting.push((pollable, context.waker().clone()));
        });
    }

    /// Waits until the source is ready.
    pub async fn ready(&self) {
        poll_fn(|context| {
            if self.0.ready() {
                return Poll::Ready(());
            }
            self.wake_when_ready(context);
            Poll::Pending
        })
        .await;
    }
}

/// Runs `request`, and then the tasks that it spawned, to their end.
pub fn run(request: impl Future<Output = ()>) {
    let start = Instant::now();
    let idle = move || wait_for_io((start.elapsed() / TICKS_PER_AGE).clamp(TICK_MIN, TICK_MAX));
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().on_thread_park(idle).build();
    let runtime = runtime.expect("a runtime without threads needs no resources");
    let work = async {
        request.await;
        while runtime.metrics().num_alive_tasks() > 0 {
            tokio::time::sleep(TICK_MIN).await;
        }
    };
    let resume = async {
        loop {
            // tokio panics if it must sleep without any timer. The host's limits end such a request.
            let _ = tokio::time::timeout(Duration::from_secs(3600), RESUME.notified()).await;
        }
    };
    runtime.block_on(async {
        tokio::select! {
            biased;
            () = work => {}
            () = resume => {}
        }
    });
}

/// Blocks until some I/O is ready, for at most a tick. If no task waits for I/O, this returns at
/// once, and tokio sleeps until its next timer.
fn wait_for_io(tick: Duration) {
    let mut waiting = WAITING.take();
    waiting.retain(|(pollable, _)| pollable.strong_count() > 0);
    if waiting.is_empty() {
        return;
    }
    let pollables: Vec<_> = waiting.iter().filter_map(|(it, _)| it.upgrade()).collect();
    let tick = monotonic_clock::subscribe_duration(tick.as_nanos() as u64);
    let all: Vec<&Pollable> = pollables.iter().map(Arc::as_ref).chain([&tick]).collect();
    let ready = poll(&all);
    drop(pollables);
    for (index, (pollable, waker)) in (0..).zip(waiting) {
        match ready.contains(&index) {
            true => waker.wake(),
            false => WAITING.with_borrow_mut(|waiting| waiting.push((pollable, waker))),
        }
    }
    RESUME.notify_one();
}
