//! Host imports for guests, and the per-call state that they operate on.
//!
//! Calls to other services always go through [`Dispatch`]. Each capability is one file or
//! directory, with one entry in the table in [`capability`]. Its per-call state belongs in the
//! resource table or is created on first use, so that calls that do not use it pay nothing.

use crate::imports::response_commit::ResponseTracker;
use crate::imports::wasi::Wasi;
use crate::limits::MemoryMeter;
use crate::service::Service;
use bookshop_call::dispatch::Dispatch;
use bookshop_call::envelope::Envelope;
use bookshop_os::clock::cluster;
use bookshop_replica::published::Snapshot;
use bookshop_replica::transaction::{Access, CallTransaction, Effects};
use bookshop_storage::volatile::Transaction;
use bookshop_telemetry::Call;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use wasmtime::ResourceLimiter;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::{WasiCtxView, WasiView};
use wasmtime_wasi_http::{WasiHttpCtx, WasiHttpCtxView, WasiHttpView};

pub use bookshop_wasi::StoreData;

pub mod capability;
mod changes;
mod config;
mod context;
mod files;
mod http;
mod keyvalue;
mod lifecycle;
mod logging;
mod outbox;
pub mod passwords;
mod postgres;
pub mod response_commit;
mod scratch;
pub mod service;
mod sockets;
pub mod sql;
mod storage;
mod telemetry;
mod timers;
mod wasi;

/// A component accessed state that it does not have.
#[derive(Debug, Clone, Copy, thiserror::Error)]
pub enum NoState {
    /// The service has no state on this host. Linking should have rejected the import.
    #[error("the service has no state on this host")]
    Missing,
    /// The component is a daemon, so it never returns from a call whose writes could be committed.
    #[error(
        "a daemon has no storage, because it does not run in a call whose writes could commit atomically; have it call a service, or give it `stores` for wasi:keyvalue"
    )]
    Daemon,
}

/// How long a call may hold a snapshot that it selected itself. Longer than any non-streaming call.
const STATE_SEEN_MAX: Duration = Duration::from_secs(60);

/// Maximum handles (streams, pollables, HTTP bodies) that one call may hold concurrently.
pub const RESOURCES_MAX: usize = 4096;

/// A call's transaction on its service's state.
pub enum StateTransaction {
    /// The call has not accessed the state yet.
    Untouched,
    /// A transaction on volatile state, which is lost when the host stops.
    Volatile(Transaction),
    /// A transaction on replicated state.
    Replicated(Box<CallTransaction>),
}

/// The data of a wasmtime store: all state that belongs to one call.
pub struct CallState {
    /// The service being called.
    pub service: Arc<Service>,
    /// Version number of the service, or 0 if irrelevant.
    pub version: u32,
    /// Identity and limits of the call.
    pub envelope: Envelope,
    /// Number of calls made to other services so far.
    pub children: u32,
    /// Memory usage of the store.
    pub memory: MemoryMeter,
    /// Dispatches calls to other services.
    pub dispatch: Arc<dyn Dispatch>,
    /// The call's transaction on its service's state, if started.
    pub kept: StateTransaction,
    /// The snapshot that a query of a replicated service must read. `None` selects the newest at
    /// the first read.
    pub snapshot: Option<Arc<Snapshot>>,
    /// When the call started reading replicated state, if it selected the snapshot itself.
    reading_since: Option<Duration>,
    /// The changes of a command, set once it has succeeded.
    pub effects: Option<Effects>,
    /// The stop signal, if this is a daemon. A daemon's store serves no call and lives as long as
    /// the daemon.
    pub lifecycle: Option<watch::Receiver<bool>>,
    /// The response state, if this is a call to an HTTP handler.
    pub answering: Option<ResponseTracker>,
    /// The amounts that this call has added to its service's gauges.
    pub added: telemetry::GaugeDeltas,
    /// The embedded and temporary files of the instance.
    pub files: files::InstanceFiles,
    /// The SQL transactions that this call has left open.
    pub transactions: sql::OpenTransactions,
    table: ResourceTable,
    /// Created on first use, because most calls need no WASI and seeding its random generators has
    /// a cost.
    wasi: Option<Box<Wasi>>,
    http: WasiHttpCtx,
    outgoing: http::Outgoing,
}

impl CallState {
    /// Creates the state for a new store.
    #[must_use]
    pub fn new(service: Arc<Service>, envelope: Envelope, dispatch: Arc<dyn Dispatch>) -> Self {
        let mut table = ResourceTable::new();
        table.set_max_capacity(RESOURCES_MAX);
        Self {
            memory: MemoryMeter::new(service.config.limits.memory_bytes),
            outgoing: http::Outgoing::new(Arc::clone(&service), &envelope),
            service,
            version: 0,
            envelope,
            children: 0,
            kept: StateTransaction::Untouched,
            snapshot: None,
            reading_since: None,
            effects: None,
            lifecycle: None,
            answering: None,
            added: telemetry::GaugeDeltas::default(),
            dispatch,
            files: files::InstanceFiles::default(),
            transactions: sql::OpenTransactions::default(),
            table,
            wasi: None,
            http: WasiHttpCtx::new(),
        }
    }
}

/// Access to the [`CallState`] of a store.
pub trait HasCallState {
    /// Returns the state of the call.
    fn state(&self) -> &CallState;
    /// Returns the state of the call mutably.
    fn state_mut(&mut self) -> &mut CallState;
}

impl HasCallState for StoreData {
    fn state(&self) -> &CallState {
        self.get().expect("stores are created with a CallState")
    }

    fn state_mut(&mut self) -> &mut CallState {
        self.get_mut().expect("stores are created with a CallState")
    }
}

/// Counts memory against the call's limit and in the service's metrics.
impl ResourceLimiter for CallState {
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let before = self.memory.used_bytes();
        let may_grow = self.memory.memory_growing(current, desired, maximum)?;
        let counters = &self.service.figures.counters;
        counters.grew(self.memory.used_bytes() - before);
        Ok(may_grow)
    }

    fn table_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        self.memory.table_growing(current, desired, maximum)
    }
}

impl Drop for CallState {
    fn drop(&mut self) {
        self.take_back();
        let counters = &self.service.figures.counters;
        counters.freed(self.memory.used_bytes());
    }
}

impl CallState {
    /// Connects a command component to this process's standard streams, with `called` as its name.
    pub fn attach(&mut self, called: &str) {
        self.wasi = Some(Box::new(Wasi::of_program(&self.service, called)));
    }

    /// Identifies this call for the log.
    #[must_use]
    pub fn call(&self) -> Call {
        Call {
            // A daemon is not in a call, and each call that it makes starts a new trace.
            trace_id: match self.lifecycle {
                Some(_) => 0,
                None => self.envelope.trace_id,
            },
            version: self.version,
        }
    }

    /// Prepares a reused store for its next call.
    pub fn serve_next(&mut self, envelope: Envelope) {
        self.outgoing = http::Outgoing::new(Arc::clone(&self.service), &envelope);
        self.envelope = envelope;
        if let Some(wasi) = &self.wasi {
            wasi.belong_to(self.call());
        }
    }

    /// Returns whether this call is a command of a replicated service, which must not wait for
    /// anything external.
    #[must_use]
    pub fn is_command(&self) -> bool {
        matches!(&self.kept, StateTransaction::Replicated(work) if work.may_write())
    }

    /// Flushes incomplete output lines to the log at the end of a call.
    pub fn end_lines(&self) {
        if let Some(wasi) = &self.wasi {
            wasi.end_lines();
        }
    }

    /// Creates the envelope for the next outgoing call, to `function`.
    fn next_call(&mut self, function: &str) -> Envelope {
        let now = self.service.os.clock.monotonic();
        let (name, ordinal) = (&self.service.name, self.children);
        self.children = self.children.wrapping_add(1);
        if let Some(answering) = &self.answering {
            // Time spent waiting for the HTTP client does not count against the deadline.
            self.envelope.deadline = answering.pace().deadline();
        }
        if self.lifecycle.is_none() {
            return self.envelope.child(name, function, ordinal, now);
        }
        // A daemon serves no request, so each of its calls is a new request.
        let deadline = now.saturating_add(self.service.config.limits.time);
        let entropy = self.service.os.entropy.as_ref();
        Envelope::enter(entropy, name, deadline, self.envelope.hops_left)
    }

    /// Commits the call's storage writes or, for a command, prepares them for commit. Never called
    /// for a failed call.
    ///
    /// # Errors
    /// [`CommitError`](bookshop_storage::volatile::CommitError), or a command did something that is
    /// not allowed.
    pub fn commit(&mut self) -> wasmtime::Result<()> {
        match std::mem::replace(&mut self.kept, StateTransaction::Untouched) {
            StateTransaction::Untouched => {}
            StateTransaction::Volatile(transaction) => transaction.commit()?,
            StateTransaction::Replicated(work) if work.may_write() => {
                self.effects = Some(work.finish()?)
            }
            StateTransaction::Replicated(_query) => {}
        }
        Ok(())
    }

    /// Returns the call's transaction on replicated state, starting it if necessary.
    ///
    /// # Errors
    /// [`NoState`] if the state has not been recovered yet, or if the service has none, which
    /// linking should have rejected.
    pub fn work(&mut self) -> Result<&mut CallTransaction, NoState> {
        if matches!(self.kept, StateTransaction::Untouched) {
            let published = self.service.published.as_ref().ok_or(NoState::Missing)?;
            let given = self.snapshot.take();
            self.reading_since = match given {
                Some(_) => None,
                None => Some(self.service.os.clock.monotonic()),
            };
            let chosen = given.or_else(|| published.newest());
            let snapshot = chosen.ok_or(NoState::Missing)?;
            let now = cluster::now(self.service.os.clock.as_ref());
            let time_ms = now.wall_ms.max(snapshot.meta.time_ms);
            self.kept = StateTransaction::Replicated(Box::new(CallTransaction::new(
                snapshot.view.clone(),
                snapshot.meta,
                time_ms,
                self.service.config.limits.storage_bytes,
                Access::Read,
            )));
        }
        match &mut self.kept {
            StateTransaction::Replicated(work) => Ok(work),
            StateTransaction::Untouched | StateTransaction::Volatile(_) => Err(NoState::Missing),
        }
    }
}

impl CallState {
    /// Releases a long-held snapshot, such as that of a handler that streams events for hours. The
    /// state store cannot reuse a snapshot's pages while it is held. The next read sees the newest
    /// snapshot.
    fn forget_old_state(&mut self) {
        let Some(since) = self.reading_since else {
            return;
        };
        let is_reading =
            matches!(&self.kept, StateTransaction::Replicated(work) if !work.may_write());
        let now = self.service.os.clock.monotonic();
        if is_reading && now.saturating_sub(since) >= STATE_SEEN_MAX {
            self.reading_since = None;
            self.kept = StateTransaction::Untouched;
        }
    }
}

impl WasiView for CallState {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        self.forget_old_state();
        let (service, call) = (&self.service, self.call());
        let wasi = self.wasi.get_or_insert_with(|| {
            let wasi = Wasi::new(service);
            wasi.belong_to(call);
            Box::new(wasi)
        });
        WasiCtxView {
            ctx: &mut wasi.context,
            table: &mut self.table,
        }
    }
}

impl WasiHttpView for CallState {
    fn http(&mut self) -> WasiHttpCtxView<'_> {
        WasiHttpCtxView {
            ctx: &mut self.http,
            table: &mut self.table,
            hooks: &mut self.outgoing,
        }
    }
}
