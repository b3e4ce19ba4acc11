//! In-memory traces of the calls that each request causes.
//!
//! Every thread that makes calls has a [`Recorder`], which briefly buffers its spans. [`Traces`]
//! collects the spans of all threads. A per-service [`Budget`] samples traces where they start. The
//! busiest service therefore cannot crowd out the others, and recording overhead is bounded under
//! any load.
//!
//! Spans contain names from the configuration and from interfaces, never client data. Guests choose
//! only the names of call parts, which are sanitized like log lines.

use bookshop_os::Clock;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::watch;

mod budget;
mod export_queue;
mod identity;
mod notes;
mod parts;
mod retention;
mod span;
mod store;

pub use budget::Budget;
pub use export_queue::ExportQueue;
pub use identity::{IDENTITIES_MAX, Identities, identity};
pub use notes::{Notes, microseconds};
pub use parts::{Part, Parts, TimedPart};
pub use span::{Entry, Name, Span, SpanId, TraceId, request_name};
pub use store::Lists;

use store::Store;

/// Spans that a thread buffers before flushing them as a batch.
const BUFFER_MAX: usize = 64;
/// Failed requests recorded per second and service, in addition to the sampled ones.
const FAILURES_PER_SECOND: u32 = 10;

type Buffer = Mutex<Vec<Span>>;

/// A host's tracing settings.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// All host names, in configuration order.
    pub hosts: Vec<Arc<str>>,
    /// This host's index in `hosts`.
    pub own: usize,
    /// The number of services.
    pub services: usize,
    /// Traces sampled per second for each service in which traces start.
    pub traces_per_second: u32,
    /// The total memory budget.
    pub memory_bytes: u64,
    /// Whether spans are also exported to a collector.
    pub is_exported: bool,
}

/// A host's traces.
pub struct Traces {
    hosts: Vec<Arc<str>>,
    own: usize,
    chosen: Vec<Budget>,
    failed: Vec<Budget>,
    buffers: Mutex<Vec<Weak<Buffer>>>,
    store: Mutex<Store>,
    unsent: Mutex<ExportQueue>,
    stopping: watch::Sender<bool>,
    clock: Arc<dyn Clock>,
}

/// Records the calls of one thread.
pub struct Recorder {
    traces: Arc<Traces>,
    buffer: Arc<Buffer>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Traces {
    /// Creates an empty trace store.
    #[must_use]
    pub fn new(options: &Options, clock: Arc<dyn Clock>) -> Self {
        let budgets = |per_second: u32| {
            let budgets = (0..options.services).map(|_| Budget::new(per_second));
            budgets.collect()
        };
        let failures = options.traces_per_second.min(FAILURES_PER_SECOND);
        Self {
            hosts: options.hosts.clone(),
            own: options.own,
            chosen: budgets(options.traces_per_second),
            failed: budgets(failures),
            buffers: Mutex::default(),
            store: Mutex::new(Store::new(options.memory_bytes)),
            unsent: Mutex::new(ExportQueue::new(options.is_exported)),
            stopping: watch::Sender::new(false),
            clock,
        }
    }

    /// Creates an instance that records nothing.
    #[must_use]
    pub fn nothing(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self::new(&Options::default(), clock))
    }

    /// Creates a recorder for a new thread.
    #[must_use]
    pub fn recorder(self: &Arc<Self>) -> Recorder {
        let buffer = Arc::default();
        lock(&self.buffers).push(Arc::downgrade(&buffer));
        Recorder {
            traces: Arc::clone(self),
            buffer,
        }
    }

    /// Returns all stored spans of `traces`, and of any trace with a call whose entity ID hashes to
    /// `about`.
    #[must_use]
    pub fn find(&self, traces: &[TraceId], about: Option<u64>) -> Vec<Span> {
        self.gathered().find(traces, about)
    }

    /// Lists the latest, slowest and failed traces that started here, at most `limit` of each.
    #[must_use]
    pub fn lists(&self, limit: usize) -> Lists {
        self.gathered().lists(limit)
    }

    /// Returns the export queue, which is filled at least once a second.
    pub fn unsent(&self) -> MutexGuard<'_, ExportQueue> {
        lock(&self.unsent)
    }

    /// Moves the spans that threads still buffer into [`unsent`](Self::unsent).
    pub fn gather(&self) {
        drop(self.gathered());
    }

    /// Returns a receiver that notifies the exporter when the host stops. The exporter drops it
    /// after sending the last spans.
    #[must_use]
    pub fn stopping(&self) -> watch::Receiver<bool> {
        self.stopping.subscribe()
    }

    /// Signals the exporter to send the last spans, and waits until it has. Returns immediately if
    /// there is no exporter.
    pub async fn flush(&self) {
        self.stopping.send_replace(true);
        self.stopping.closed().await;
    }

    /// Selects failed and slow traces for longer retention. Call this about once a second. Returns
    /// the traces for which other hosts may have more spans.
    #[must_use]
    pub fn settle(&self) -> Vec<TraceId> {
        let now_us = u64::try_from(self.clock.wall().as_micros()).unwrap_or(u64::MAX);
        self.gathered().choose(now_us)
    }

    /// Adds other hosts' spans to retained traces. Those hosts may soon evict them, because nothing
    /// failed there.
    pub fn complete(&self, spans: Vec<Span>) {
        lock(&self.store).complete(spans);
    }

    /// Flushes all thread buffers and returns the locked store.
    fn gathered(&self) -> MutexGuard<'_, Store> {
        let mut buffers = lock(&self.buffers);
        let mut spans = Vec::new();
        buffers.retain(|buffer| match buffer.upgrade() {
            Some(buffer) => {
                spans.append(&mut lock(&buffer));
                true
            }
            None => false,
        });
        drop(buffers);
        self.add(spans)
    }

    fn add(&self, spans: Vec<Span>) -> MutexGuard<'_, Store> {
        lock(&self.unsent).add(&spans);
        let mut store = lock(&self.store);
        store.add(spans);
        store
    }
}

impl Recorder {
    /// Returns the traces that this recorder writes to.
    #[must_use]
    pub fn traces(&self) -> &Traces {
        &self.traces
    }

    /// Returns whether to sample a trace that starts with a call to `service`.
    #[must_use]
    pub fn chooses(&self, service: u32, now: Duration) -> bool {
        let budget = self.traces.chosen.get(service as usize);
        budget.is_some_and(|budget| budget.take(now))
    }

    /// Returns whether to record a failed call of an unsampled trace.
    #[must_use]
    pub fn takes_failure(&self, service: u32, now: Duration) -> bool {
        let budget = self.traces.failed.get(service as usize);
        budget.is_some_and(|budget| budget.take(now))
    }

    /// Returns this host's name.
    #[must_use]
    pub fn host(&self) -> &Arc<str> {
        &self.traces.hosts[self.traces.own]
    }

    /// Returns the name of the host at the given index in the configuration.
    #[must_use]
    pub fn host_at(&self, place: usize) -> Option<Arc<str>> {
        self.traces.hosts.get(place).cloned()
    }

    /// Returns the time `took` ago, in microseconds since the Unix epoch.
    #[must_use]
    pub fn began_us(&self, took: Duration) -> u64 {
        let began = self.traces.clock.wall().saturating_sub(took);
        u64::try_from(began.as_micros()).unwrap_or(u64::MAX)
    }

    /// Records a call.
    pub fn record(&self, span: Span) {
        let full = {
            let mut buffer = lock(&self.buffer);
            buffer.push(span);
            (buffer.len() >= BUFFER_MAX).then(|| std::mem::take(&mut *buffer))
        };
        if let Some(spans) = full {
            drop(self.traces.add(spans));
        }
    }
}

/// Flushes the remaining spans when a thread exits.
impl Drop for Recorder {
    fn drop(&mut self) {
        let spans = std::mem::take(&mut *lock(&self.buffer));
        drop(self.traces.add(spans));
    }
}

#[cfg(test)]
mod tests;
