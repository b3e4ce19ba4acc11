//! Per-call limits on memory and CPU time.

use bookshop_os::Clock;
use bookshop_telemetry::Counters;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use wasmtime::ResourceLimiter;

/// Counts the memory of one store against its limit.
#[derive(Debug)]
pub struct MemoryMeter {
    limit_bytes: usize,
    used_bytes: usize,
    /// Whether the guest tried to grow beyond its limit. The growth fails, and most guests then
    /// abort.
    pub is_exhausted: bool,
}

/// A guest's tables hold its function pointers; no compiler emits more than a few thousand.
const TABLE_ELEMENTS_MAX: usize = 100_000;

impl MemoryMeter {
    /// Creates a meter that allows `limit_bytes` across all memories.
    #[must_use]
    pub fn new(limit_bytes: u64) -> Self {
        Self {
            limit_bytes: usize::try_from(limit_bytes).unwrap_or(usize::MAX),
            used_bytes: 0,
            is_exhausted: false,
        }
    }

    /// Returns the total size of all memories.
    #[must_use]
    pub fn used_bytes(&self) -> usize {
        self.used_bytes
    }
}

impl ResourceLimiter for MemoryMeter {
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        _maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let used = self.used_bytes + desired.saturating_sub(current);
        if used > self.limit_bytes {
            self.is_exhausted = true;
            return Ok(false);
        }
        self.used_bytes = used;
        Ok(true)
    }

    fn table_growing(
        &mut self,
        _current: usize,
        desired: usize,
        _maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(desired <= TABLE_ELEMENTS_MAX)
    }
}

/// Measures the CPU time of one call as the time spent polling its task, excluding long gaps
/// between epoch ticks.
///
/// Shared between the task's wrapper, which updates the meter, and the guest's epoch callback,
/// which checks it.
pub struct CpuMeter {
    clock: Arc<dyn Clock>,
    used_ns: AtomicU64,
    last_look_ns: AtomicU64,
}

/// A running guest is sampled on every epoch tick. A longer gap between two samples means that its
/// thread was waiting for a core on a busy machine, so the excess is not charged to the guest.
const BETWEEN_LOOKS_NS_MAX: u64 = 2_000_000;

/// The guest exceeded its CPU time limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the call exceeded its CPU time limit")]
pub struct CpuExceeded;

impl CpuMeter {
    /// Creates a meter that starts at zero.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self {
            clock,
            used_ns: AtomicU64::new(0),
            last_look_ns: AtomicU64::new(0),
        })
    }

    fn now_ns(&self) -> u64 {
        u64::try_from(self.clock.monotonic().as_nanos()).unwrap_or(u64::MAX)
    }

    /// Marks the start of a poll of the call's task. Returns the time used so far.
    fn resume(&self) -> Duration {
        self.last_look_ns.store(self.now_ns(), Ordering::Relaxed);
        Duration::from_nanos(self.used_ns.load(Ordering::Relaxed))
    }

    /// Returns the CPU time used so far, including the current poll.
    ///
    /// Must be called from inside a poll. All accesses are on one thread, and the atomics only make
    /// the type `Sync`.
    pub fn used(&self) -> Duration {
        let now = self.now_ns();
        let since = now.saturating_sub(self.last_look_ns.swap(now, Ordering::Relaxed));
        let since = since.min(BETWEEN_LOOKS_NS_MAX);
        let before = self.used_ns.fetch_add(since, Ordering::Relaxed);
        Duration::from_nanos(before.saturating_add(since))
    }

    /// Resets the meter for the instance's next call.
    fn reset(&self) {
        self.used_ns.store(0, Ordering::Relaxed);
    }
}

/// CPU time is added to the service's counters when a call ends, and also each time this much
/// accumulates, because a daemon never ends.
const UNCOUNTED_MAX: Duration = Duration::from_millis(10);

pin_project_lite::pin_project! {
    /// Measures the polls of a future.
    pub struct Metered<'a, F> {
        #[pin]
        future: F,
        meter: Arc<CpuMeter>,
        counters: &'a Counters,
        uncounted: Duration,
    }

    impl<F> PinnedDrop for Metered<'_, F> {
        fn drop(this: Pin<&mut Self>) {
            let this = this.project();
            this.counters.computed(*this.uncounted);
        }
    }
}

impl<'a, F> Metered<'a, F> {
    /// Measures the time spent polling `future` with `meter`, starting at zero, and adds it to the
    /// service's `counters`.
    pub fn new(meter: Arc<CpuMeter>, counters: &'a Counters, future: F) -> Self {
        meter.reset();
        Self {
            future,
            meter,
            counters,
            uncounted: Duration::ZERO,
        }
    }
}

impl<F: Future> Future for Metered<'_, F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        let before = this.meter.resume();
        let poll = this.future.poll(context);
        // The meter can go backwards if the instance has already started its next call.
        *this.uncounted += this.meter.used().saturating_sub(before);
        if *this.uncounted >= UNCOUNTED_MAX {
            this.counters.computed(std::mem::take(this.uncounted));
        }
        poll
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::clock::Sleep;
    use std::sync::Mutex;

    /// A manually advanced clock.
    #[derive(Default)]
    struct Still(Mutex<Duration>);

    impl Clock for Still {
        fn monotonic(&self) -> Duration {
            *self.0.lock().expect("the lock is not poisoned")
        }

        fn wall(&self) -> Duration {
            self.monotonic()
        }

        fn sleep_until(&self, _moment: Duration) -> Sleep {
            Box::pin(std::future::pending())
        }
    }

    #[test]
    fn waiting_for_a_core_is_not_counted_as_computing() {
        let clock = Arc::new(Still::default());
        let meter = CpuMeter::new(Arc::clone(&clock) as Arc<dyn Clock>);
        let pass = |milliseconds| {
            *clock.0.lock().expect("the lock is not poisoned") +=
                Duration::from_millis(milliseconds);
        };
        meter.resume();
        pass(1);
        assert_eq!(meter.used(), Duration::from_millis(1));
        pass(500);
        assert_eq!(meter.used(), Duration::from_millis(3));
        pass(500);
        meter.resume();
        pass(1);
        assert_eq!(meter.used(), Duration::from_millis(4));
        meter.reset();
        assert_eq!(meter.used(), Duration::ZERO);
    }

    #[tokio::test]
    async fn what_is_computed_is_counted_also_of_a_call_that_is_cancelled() {
        let clock = Arc::new(Still::default());
        let meter = CpuMeter::new(Arc::clone(&clock) as Arc<dyn Clock>);
        let counters = Counters::default();
        let compute = |milliseconds| {
            *clock.0.lock().expect("the lock is not poisoned") +=
                Duration::from_millis(milliseconds);
        };
        for _ in 0..2 {
            // Computes briefly, then waits forever.
            let call = async {
                compute(1);
                std::future::pending::<()>().await;
            };
            let mut call = Box::pin(Metered::new(Arc::clone(&meter), &counters, call));
            assert!(
                std::future::poll_fn(|context| Poll::Ready(
                    call.as_mut().poll(context).is_pending()
                ))
                .await
            );
        }
        assert_eq!(counters.snapshot().cpu_ns, 2_000_000);
        let daemon = async {
            for _ in 0..9 {
                compute(2);
                tokio::task::yield_now().await;
            }
            assert_eq!(
                counters.snapshot().cpu_ns,
                12_000_000,
                "counted while running"
            );
        };
        Metered::new(meter, &counters, daemon).await;
        assert_eq!(counters.snapshot().cpu_ns, 20_000_000);
    }
}
