//! Traces: what became of the calls that one request caused, kept in memory.
//!
//! Every thread that makes calls has a [`Recorder`], which keeps what it recorded to itself for a moment. [`Traces`] has what all of them recorded. Which
//! traces are recorded is decided where they begin, by a [`Budget`] for each service: the busiest cannot take the room of the others, and what
//! recording costs has a bound, whatever the load.
//!
//! A span has names from the configuration and from interfaces, and nothing that a client said. Only parts of calls have names that guests choose, and those are
//! cleaned as lines of the log are.

use crate::os::Clock;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::watch;

mod budget;
mod identity;
mod kept;
mod notes;
mod parts;
mod span;
mod store;
mod unsent;

pub use budget::Budget;
pub use identity::{Identities, identities, identity};
pub use notes::{Notes, microseconds};
pub use parts::{Part, Parts, Timed};
pub use span::{Entry, Name, Span, SpanId, TraceId, request_name};
pub use store::Lists;
pub use unsent::Unsent;

use store::Store;

/// Spans that a thread keeps to itself before it hands them over together.
const BUFFER_MAX: usize = 64;
/// Requests that failed are recorded beyond those that were chosen: so many a second of each service.
const FAILURES_PER_SECOND: u32 = 10;

type Buffer = Mutex<Vec<Span>>;

/// What a host records, and how much.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The names of all hosts, in the order of the configuration.
    pub hosts: Vec<Arc<str>>,
    /// The place of this one among them.
    pub own: usize,
    /// How many services there are.
    pub services: usize,
    /// Traces of each service that are recorded in a second, by where they begin.
    pub traces_per_second: u32,
    /// What all of it may take.
    pub memory_bytes: u64,
    /// Whether a collector gets them too.
    pub is_exported: bool,
}

/// The traces of a host.
pub struct Traces {
    hosts: Vec<Arc<str>>,
    own: usize,
    chosen: Vec<Budget>,
    failed: Vec<Budget>,
    buffers: Mutex<Vec<Weak<Buffer>>>,
    store: Mutex<Store>,
    unsent: Mutex<Unsent>,
    stopping: watch::Sender<bool>,
    clock: Arc<dyn Clock>,
}

/// Records calls of one thread.
pub struct Recorder {
    traces: Arc<Traces>,
    buffer: Arc<Buffer>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Traces {
    /// Nothing was recorded yet.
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
            unsent: Mutex::new(Unsent::new(options.is_exported)),
            stopping: watch::Sender::new(false),
            clock,
        }
    }

    /// Records nothing.
    #[must_use]
    pub fn nothing(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self::new(&Options::default(), clock))
    }

    /// A recorder for one more thread.
    #[must_use]
    pub fn recorder(self: &Arc<Self>) -> Recorder {
        let buffer = Arc::default();
        lock(&self.buffers).push(Arc::downgrade(&buffer));
        Recorder {
            traces: Arc::clone(self),
            buffer,
        }
    }

    /// All spans of these traces that are still here, and of others in which a call was about one of `identities`.
    #[must_use]
    pub fn find(&self, traces: &[TraceId], about: Option<u64>) -> Vec<Span> {
        self.gathered().find(traces, about)
    }

    /// The traces that began here: the latest, the slowest and those that failed, at most `limit` of each.
    #[must_use]
    pub fn lists(&self, limit: usize) -> Lists {
        self.gathered().lists(limit)
    }

    /// What a collector is still to get. It is filled once a second at least.
    pub fn unsent(&self) -> MutexGuard<'_, Unsent> {
        lock(&self.unsent)
    }

    /// Moves the spans that threads still buffer into [`unsent`](Self::unsent).
    pub fn gather(&self) {
        drop(self.gathered());
    }

    /// Tells the exporter when the host stops. The exporter drops the receiver when it has sent the last spans.
    #[must_use]
    pub fn stopping(&self) -> watch::Receiver<bool> {
        self.stopping.subscribe()
    }

    /// Asks the exporter to send the last spans, and waits until it has. Returns at once without an exporter.
    pub async fn flush(&self) {
        self.stopping.send_replace(true);
        self.stopping.closed().await;
    }

    /// Keeps what failed or was slow longer than the rest. To be called about once a second. Returns traces that other hosts may know more of.
    #[must_use]
    pub fn settle(&self) -> Vec<TraceId> {
        let now_us = u64::try_from(self.clock.wall().as_micros()).unwrap_or(u64::MAX);
        self.gathered().choose(now_us)
    }

    /// Adds what they know: later they may have forgotten it, since nothing was wrong there.
    pub fn complete(&self, spans: Vec<Span>) {
        lock(&self.store).complete(spans);
    }

    /// What all threads recorded so far.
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
    /// The traces that it records into.
    #[must_use]
    pub fn traces(&self) -> &Traces {
        &self.traces
    }

    /// Whether a trace that begins with a call of this service is recorded.
    #[must_use]
    pub fn chooses(&self, service: u32, now: Duration) -> bool {
        let budget = self.traces.chosen.get(service as usize);
        budget.is_some_and(|budget| budget.take(now))
    }

    /// The same of a call that failed, of a trace that was not chosen.
    #[must_use]
    pub fn takes_failure(&self, service: u32, now: Duration) -> bool {
        let budget = self.traces.failed.get(service as usize);
        budget.is_some_and(|budget| budget.take(now))
    }

    /// The name of this host.
    #[must_use]
    pub fn host(&self) -> &Arc<str> {
        &self.traces.hosts[self.traces.own]
    }

    /// The name of the host at a place of the configuration.
    #[must_use]
    pub fn host_at(&self, place: usize) -> Option<Arc<str>> {
        self.traces.hosts.get(place).cloned()
    }

    /// When something began that took until now, in microseconds since 1970.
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

/// A thread that ends hands over its last spans.
impl Drop for Recorder {
    fn drop(&mut self) {
        let spans = std::mem::take(&mut *lock(&self.buffer));
        drop(self.traces.add(spans));
    }
}

#[cfg(test)]
mod tests;
