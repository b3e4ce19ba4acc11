//! What a guest can import from the host, and the state of one call that the imports work on.
//!
//! Calls to other services leave through [`Dispatch`] and nothing else. One file per capability; [`offered`] says which need a grant.

use crate::call::dispatch::Dispatch;
use crate::call::envelope::Envelope;
use crate::component::imports::answer::Answering;
use crate::component::imports::wasi::Wasi;
use crate::component::limits::MemoryMeter;
use crate::component::service::Service;
use crate::os::clock::cluster;
use crate::replica::published::Snapshot;
use crate::replica::work::{Access, Effects, Work};
use crate::storage::volatile::Transaction;
use crate::telemetry::Call;
use crate::values::interface::FunctionName;
use crate::values::interface::without_version;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use wasmtime::ResourceLimiter;
use wasmtime::component::types::ComponentFunc;
use wasmtime::component::{Linker, ResourceTable};
use wasmtime_wasi::{WasiCtxView, WasiView};
use wasmtime_wasi_http::{WasiHttpCtx, WasiHttpCtxView, WasiHttpView};

pub use bookshop_wasi::StoreData;

pub mod answer;
pub mod changes;
pub mod config;
pub mod context;
pub mod files;
pub mod http;
pub mod keyvalue;
pub mod lifecycle;
pub mod logging;
pub mod offered;
pub mod outbox;
pub mod postgres;
pub mod scratch;
pub mod service;
pub mod sockets;
pub mod storage;
pub mod telemetry;
pub mod timers;
pub mod wasi;

/// A component uses state that it does not have.
#[derive(Debug, Clone, Copy, thiserror::Error)]
pub enum NoState {
    /// Its service has none here, which linking should have refused.
    #[error("the service has no state on this host")]
    Missing,
    /// It is a daemon: it never returns from a call whose writes could take effect.
    #[error(
        "a daemon has no storage of its own, since it is in no call whose writes could take effect together; let it call a service, or give it `stores` for wasi:keyvalue"
    )]
    Daemon,
}

/// How long a call sees one state of its service, if it chose that itself. Longer than any call takes that does not stream.
const STATE_SEEN_MAX: Duration = Duration::from_secs(60);

/// Handles (streams, pollables, HTTP bodies) that one call may hold at once.
pub const RESOURCES_MAX: usize = 4096;

/// What a call does to its service's state.
pub enum Kept {
    /// Nothing so far.
    Untouched,
    /// It works on state that is gone with the host.
    Volatile(Transaction),
    /// It works on replicated state.
    Replicated(Box<Work>),
}

/// The data of a store: everything that belongs to one call.
pub struct CallState {
    /// Who is called.
    pub service: Arc<Service>,
    /// The how-manyeth version of the service it is; 0 if that does not matter.
    pub version: u32,
    /// Identity and bounds of the call.
    pub envelope: Envelope,
    /// Calls made to other services so far.
    pub children: u32,
    /// Memory of the store.
    pub memory: MemoryMeter,
    /// Carries out calls to other services.
    pub dispatch: Arc<dyn Dispatch>,
    /// The call's work on its service's state, once it has begun any.
    pub kept: Kept,
    /// The state that a query of a replicated service is to see; none for the newest when it looks.
    pub snapshot: Option<Arc<Snapshot>>,
    /// When the call began to read the state of a replicated service, if it chose that itself.
    reading_since: Option<Duration>,
    /// What a command changes, once it has succeeded.
    pub effects: Option<Effects>,
    /// Whether the host wants it to finish, if this is a daemon. Its store serves no call: it lives as long as the daemon does.
    pub lifecycle: Option<watch::Receiver<bool>>,
    /// Its answer, if this is a call of an HTTP handler.
    pub answering: Option<Answering>,
    /// What it has added to its service's gauges.
    pub added: telemetry::Added,
    table: ResourceTable,
    /// Made at first use: most calls need no WASI at all, and seeding its generators is not free.
    wasi: Option<Box<Wasi>>,
    http: WasiHttpCtx,
    outgoing: http::Outgoing,
}

impl CallState {
    /// The state of a new store.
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
            kept: Kept::Untouched,
            snapshot: None,
            reading_since: None,
            effects: None,
            lifecycle: None,
            answering: None,
            added: telemetry::Added::default(),
            dispatch,
            table,
            wasi: None,
            http: WasiHttpCtx::new(),
        }
    }
}

/// The way from a store to its call.
pub trait HasCallState {
    /// The state of the call.
    fn state(&self) -> &CallState;
    /// The same, to change it.
    fn state_mut(&mut self) -> &mut CallState;
}

impl HasCallState for StoreData {
    fn state(&self) -> &CallState {
        self.get().expect("stores are made with a CallState")
    }

    fn state_mut(&mut self) -> &mut CallState {
        self.get_mut().expect("stores are made with a CallState")
    }
}

/// Memory counts against the limit of the call, and for its service.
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
    /// Gives a program the standard streams of this process, and the name `called`.
    pub fn attach(&mut self, called: &str) {
        self.wasi = Some(Box::new(Wasi::of_program(&self.service, called)));
    }

    /// Which call this is, for the log.
    #[must_use]
    pub fn call(&self) -> Call {
        Call {
            // A daemon is in no call, and each of its own is another trace.
            trace_id: match self.lifecycle {
                Some(_) => 0,
                None => self.envelope.trace_id,
            },
            version: self.version,
        }
    }

    /// A used store serves this call from now on.
    pub fn serve_next(&mut self, envelope: Envelope) {
        self.outgoing = http::Outgoing::new(Arc::clone(&self.service), &envelope);
        self.envelope = envelope;
        if let Some(wasi) = &self.wasi {
            wasi.belong_to(self.call());
        }
    }

    /// Whether this call is a command of a replicated service: one that must not wait for anything outside.
    #[must_use]
    pub fn is_command(&self) -> bool {
        matches!(&self.kept, Kept::Replicated(work) if work.may_write())
    }

    /// The call is over: what it has begun to write is a line of the log.
    pub fn end_lines(&self) {
        if let Some(wasi) = &self.wasi {
            wasi.end_lines();
        }
    }

    /// The envelope of the next call that it makes, of `function`.
    fn next_call(&mut self, function: &str) -> Envelope {
        let now = self.service.os.clock.monotonic();
        let (name, ordinal) = (&self.service.name, self.children);
        self.children = self.children.wrapping_add(1);
        if let Some(answering) = &self.answering {
            // Its time does not pass while it waits for its client.
            self.envelope.deadline = answering.pace().deadline();
        }
        if self.lifecycle.is_none() {
            return self.envelope.child(name, function, ordinal, now);
        }
        // A daemon serves no request, so each of its calls is one.
        let deadline = now.saturating_add(self.service.config.limits.time);
        let entropy = self.service.os.entropy.as_ref();
        Envelope::enter(entropy, name, deadline, self.envelope.hops_left)
    }

    /// Makes what the call wrote to storage take effect, or, for a command, ready for it. A call that failed never gets here.
    ///
    /// # Errors
    /// [`CommitError`](crate::storage::volatile::CommitError), and what a command may not do.
    pub fn commit(&mut self) -> wasmtime::Result<()> {
        match std::mem::replace(&mut self.kept, Kept::Untouched) {
            Kept::Untouched => {}
            Kept::Volatile(transaction) => transaction.commit()?,
            Kept::Replicated(work) if work.may_write() => self.effects = Some(work.finish()?),
            Kept::Replicated(_query) => {}
        }
        Ok(())
    }

    /// The call's work on replicated state, begun if it was not.
    ///
    /// # Errors
    /// [`NoState`]: the service has none, which linking should have refused, or it is not recovered yet.
    pub fn work(&mut self) -> Result<&mut Work, NoState> {
        if matches!(self.kept, Kept::Untouched) {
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
            self.kept = Kept::Replicated(Box::new(Work::new(
                snapshot.view.clone(),
                snapshot.meta,
                time_ms,
                self.service.config.limits.storage_bytes,
                Access::Read,
            )));
        }
        match &mut self.kept {
            Kept::Replicated(work) => Ok(work),
            Kept::Untouched | Kept::Volatile(_) => Err(NoState::Missing),
        }
    }
}

impl CallState {
    /// Lets go of a state that is seen for long, as by a handler that sends events for hours: the state store uses none of its pages again meanwhile. Whoever reads after that sees the newest one.
    fn forget_old_state(&mut self) {
        let Some(since) = self.reading_since else {
            return;
        };
        let is_reading = matches!(&self.kept, Kept::Replicated(work) if !work.may_write());
        let now = self.service.os.clock.monotonic();
        if is_reading && now.saturating_sub(since) >= STATE_SEEN_MAX {
            self.reading_since = None;
            self.kept = Kept::Untouched;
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

/// Adds everything the host offers, but for what [`define`] does. What a service may really use was decided when it was loaded.
///
/// # Errors
/// A bug: an interface was added twice.
pub fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    bookshop_wasi::add_to_linker(linker)?;
    answer::add_to_linker(linker)?;
    sockets::add_to_linker(linker)?;
    files::add_to_linker(linker)?;
    config::add_to_linker(linker)?;
    logging::add_to_linker(linker)?;
    scratch::add_to_linker(linker)?;
    storage::add_to_linker(linker)?;
    keyvalue::add_to_linker(linker)?;
    timers::add_to_linker(linker)?;
    outbox::add_to_linker(linker)?;
    postgres::add_to_linker(linker)?;
    telemetry::add_to_linker(linker)?;
    context::add_to_linker(linker)
}

/// Adds an interface of the host whose functions may wait, if `interface` is one. A component is built against it with or without
/// `async`, and only what it imports itself tells which.
///
/// # Errors
/// A bug: an interface was added twice.
pub fn define(
    linker: &mut Linker<StoreData>,
    interface: &str,
    functions: &[(FunctionName, ComponentFunc)],
) -> wasmtime::Result<()> {
    let define = match without_version(interface) {
        changes::INTERFACE => changes::define,
        lifecycle::INTERFACE => lifecycle::define,
        _ => return Ok(()),
    };
    let mut slot = linker.instance(interface)?;
    for (function, ty) in functions {
        define(&mut slot, &function.function, ty)?;
    }
    Ok(())
}
