//! One call in one store: sets the limits, instantiates, calls the function, and explains any
//! failure.

use crate::handler::Handler;
use crate::version::{Export, Version};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::Dispatch;
use bookshop_call::envelope::Envelope;
use bookshop_call::handler_deadline::HandlerDeadline;
use bookshop_call::scope::Scope;
use bookshop_os::task;
use bookshop_replica::published::Snapshot;
use bookshop_replica::transaction::{CallTransaction, Effects, TransactionError};
use bookshop_runtime::imports::response_commit::{LateCommitError, ResponseTracker};
use bookshop_runtime::imports::service::FailedCall;
use bookshop_runtime::imports::{
    CallState, HasCallState, RESOURCES_MAX, StateTransaction, StoreData,
};
use bookshop_runtime::limits::{CpuExceeded, CpuMeter, MemoryMeter};
use bookshop_storage::volatile::CommitError;
use bookshop_values::payload::{Body, values_bytes};
use std::future::poll_fn;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::oneshot;
use wasmtime::component::{Accessor, Instance as Instantiated, ResourceTableError, Val};
use wasmtime::{Store, Trap, UpdateDeadline};

/// Epoch ticks after which a guest yields. One tick is about a millisecond.
const YIELD_TICKS: u64 = 1;
/// The same for a call's first yield. The first tick can come at once, and a short call that yields
/// loses its CPU caches to the next one.
const FIRST_YIELD_TICKS: u64 = 2;
/// Host memory that one byte of a guest's list may occupy while it passes between two stores as a
/// dynamic wasmtime value.
const VALUE_BYTES_PER_GUEST_BYTE: usize = size_of::<Val>();
/// An allowance for field names and similar overhead, so that small limits still admit small
/// records.
const VALUE_BYTES_BASE: usize = 1 << 20;

/// The reason a function call has no results.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// Another call changed what this one read from storage. This call had no effect and must be
    /// rerun.
    #[error("another call changed what this one read")]
    Conflict,
    /// The call failed.
    #[error(transparent)]
    Call(#[from] CallError),
}

/// The channel for a function's results, which may be sent before the function finishes.
pub type CallReply = oneshot::Sender<Vec<Val>>;

/// An HTTP response that has started, or the error that the handler returned instead.
pub type HttpResult = Result<http::Response<Body>, String>;

/// The channel for a guest's HTTP response. It is used before the call ends, and only once even if
/// the call is rerun.
pub struct HttpReply(Arc<Mutex<Option<HttpSender>>>);

type HttpSender = oneshot::Sender<HttpResult>;

impl HttpReply {
    /// Creates a reply that responds through `sender`.
    #[must_use]
    pub fn new(sender: HttpSender) -> Self {
        Self(Arc::new(Mutex::new(Some(sender))))
    }

    /// Returns a callback through which any run of the call can respond.
    pub(crate) fn callback(&self) -> impl FnOnce(HttpResult) + Send + Sync + 'static {
        let sender = Arc::clone(&self.0);
        move |answer| {
            let sender = sender.lock().unwrap_or_else(PoisonError::into_inner).take();
            // The owner of this task detects a disconnected client.
            if let Some(sender) = sender {
                let _ = sender.send(answer);
            }
        }
    }
}

impl Drop for HttpReply {
    fn drop(&mut self) {
        // A reused instance may still hold its callback. Close the channel so that the caller does
        // not wait for it.
        let sender = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        drop(sender);
    }
}

/// An instance and its store.
pub struct Instance {
    store: Store<StoreData>,
    instance: Instantiated,
    /// `None` if the component does not serve HTTP.
    handler: Option<Handler>,
    meter: Arc<CpuMeter>,
    /// Remaining calls before the instance is dropped.
    pub calls_left: u32,
}

impl Instance {
    /// Instantiates `version` for a first call.
    ///
    /// # Errors
    /// [`CallError::Trapped`] if its start function failed, or [`CallError::Unavailable`] if
    /// wasmtime's instance pool is exhausted.
    pub async fn new(
        version: &Version,
        envelope: Envelope,
        dispatch: Arc<dyn Dispatch>,
        meter: Arc<CpuMeter>,
    ) -> Result<Self, CallError> {
        let budget = Some((version.service.config.limits.cpu, Arc::clone(&meter)));
        let mut store = store(version, envelope, dispatch, budget);
        let made = version.pre.instantiate_async(&mut store).await;
        let made = made.and_then(|instance| {
            let http = version.http.as_ref();
            let handler = http.map(|http| http.load(&mut store, &instance));
            Ok((instance, handler.transpose()?))
        });
        match made {
            Ok((instance, handler)) => Ok(Self {
                store,
                instance,
                handler,
                meter,
                calls_left: 1,
            }),
            Err(error) => Err(explain(&error, store.data().state(), &meter)),
        }
    }

    /// Prepares a used instance for its next call.
    pub fn renew(&mut self, envelope: Envelope, dispatch: Arc<dyn Dispatch>) {
        let state = self.store.data_mut().state_mut();
        state.serve_next(envelope);
        state.dispatch = dispatch;
        state.children = 0;
        state.kept = StateTransaction::Untouched;
        state.snapshot = None;
        state.effects = None;
        state.answering = None;
        state.memory.is_exhausted = false;
        self.store.set_epoch_deadline(FIRST_YIELD_TICKS);
    }

    /// Releases the request scope. The scope holds this instance, so they would otherwise keep each
    /// other alive.
    pub fn rest(&mut self) {
        self.store.data_mut().state_mut().envelope.scope = Scope::default();
    }

    /// Gives the next call this transaction, as a command.
    pub fn give(&mut self, work: CallTransaction) {
        self.store.data_mut().state_mut().kept = StateTransaction::Replicated(Box::new(work));
    }

    /// Gives the next call this snapshot, as a query.
    pub fn show(&mut self, snapshot: Option<Arc<Snapshot>>) {
        self.store.data_mut().state_mut().snapshot = snapshot;
    }

    /// Ends the last call's unfinished log lines and SQL transactions, so that the next call
    /// inherits neither.
    pub fn end_call(&mut self) {
        let state = self.store.data_mut().state_mut();
        state.end_lines();
        state.transactions = Default::default();
    }

    /// Takes the changes of the last call, if it was a successful command.
    pub(crate) fn take_effects(&mut self) -> Option<Effects> {
        self.store.data_mut().state_mut().effects.take()
    }

    /// Returns the size of the instance's memories, including untouched pages.
    #[must_use]
    pub fn memory_bytes(&self) -> u64 {
        self.store.data().state().memory.used_bytes() as u64
    }

    /// Returns whether a call has run out of room in the instance's `/tmp`.
    pub(crate) fn was_tmp_full(&self) -> bool {
        self.store.data().state().files.was_tmp_full()
    }

    /// Returns the meter that measures this instance's calls.
    #[must_use]
    pub fn meter(&self) -> Arc<CpuMeter> {
        Arc::clone(&self.meter)
    }

    /// Calls an exported function, then takes `reply` and sends the results through it. An `async`
    /// function may keep running after that, and this returns when it is done. The instance must
    /// not be reused after an error.
    ///
    /// # Errors
    /// [`CallError::Incompatible`], [`CallError::Trapped`], or the cause of a failed guest import.
    pub async fn call(
        &mut self,
        export: &Export,
        arguments: &[Val],
        reply: &mut Option<CallReply>,
    ) -> Result<(), Failure> {
        let limits = &self.store.data().state().service.config.limits;
        let bytes = values_bytes(arguments) as u64;
        if bytes > limits.arguments_bytes {
            return Err(self
                .incompatible(format!(
                    "the arguments take {bytes} bytes, but its limit is {}; raise limits.arguments",
                    limits.arguments_bytes
                ))
                .into());
        }
        let Some(function) = self.instance.get_func(&mut self.store, export.index) else {
            return Err(self
                .incompatible("the function no longer exists".into())
                .into());
        };
        let mut results = vec![Val::Bool(false); export.ty.results().len()];
        let called = if export.ty.async_() {
            let call = async |accessor: &Accessor<StoreData>| {
                function
                    .call_concurrent(accessor, arguments, &mut results)
                    .await?;
                accessor
                    .with(|mut access| answer(access.data_mut().state_mut(), results, reply))?;
                poll_fn(|context| accessor.poll_no_interesting_tasks(context)).await;
                accessor.with(|mut access| access.data_mut().state_mut().commit_rest())?;
                Ok(())
            };
            self.store.run_concurrent(call).await.flatten()
        } else {
            function
                .call_async(&mut self.store, arguments, &mut results)
                .await
                .and_then(|()| answer(self.store.data_mut().state_mut(), results, reply))
        };
        if called.is_ok() {
            self.store.data_mut().state_mut().added.keep();
        }
        called.map_err(|error| match error.downcast_ref::<CommitError>() {
            Some(CommitError::Conflict) => Failure::Conflict,
            Some(CommitError::Full(_)) | None => {
                explain(&error, self.store.data().state(), &self.meter).into()
            }
        })
    }

    /// Passes an HTTP request to the guest. The response is sent through `reply`, possibly long
    /// before this returns. The instance must not be reused after an error.
    ///
    /// # Errors
    /// [`Failure::Conflict`] before the response has started, [`CallError::Trapped`], or the cause
    /// of a failed guest import.
    pub async fn serve(
        &mut self,
        request: http::Request<Body>,
        reply: &HttpReply,
        pace: &Arc<HandlerDeadline>,
    ) -> Result<(), Failure> {
        let Some(handler) = &self.handler else {
            return Err(self.incompatible("it does not serve HTTP".into()).into());
        };
        let is_head = request.method() == http::Method::HEAD;
        let state = self.store.data_mut().state_mut();
        state.answering = Some(ResponseTracker::new(Arc::clone(pace), is_head));
        let served = handler.serve(&mut self.store, request, reply).await;
        // A handler that returns without a response has failed, and has no effect.
        let served = match served {
            Ok(()) if pace.latency().is_some() => self
                .store
                .data_mut()
                .state_mut()
                .commit_rest()
                .map_err(Into::into),
            served => served,
        };
        if served.is_ok() {
            self.store.data_mut().state_mut().added.keep();
        }
        served.map_err(|error| match error.downcast_ref::<CommitError>() {
            Some(CommitError::Conflict) => Failure::Conflict,
            Some(CommitError::Full(_)) | None => {
                explain(&error, self.store.data().state(), &self.meter).into()
            }
        })
    }

    fn incompatible(&self, message: String) -> CallError {
        CallError::Incompatible {
            service: self.store.data().state().service.name.to_string(),
            message,
        }
    }
}

/// Creates a store with a service's limits. The guest yields at every tick, and is terminated once
/// it exceeds its CPU `budget`, if it has one.
pub fn store(
    version: &Version,
    envelope: Envelope,
    dispatch: Arc<dyn Dispatch>,
    budget: Option<(Duration, Arc<CpuMeter>)>,
) -> Store<StoreData> {
    let service = &version.service;
    let limits = &service.config.limits;
    let mut state = CallState::new(Arc::clone(service), envelope, dispatch);
    state.version = version.ordinal;
    state.files.embedded.clone_from(&version.embedded.root);
    let mut store = Store::new(version.pre.engine(), StoreData::new(state));
    store.limiter(|data| data.state_mut());
    let values_max =
        usize::try_from(limits.arguments_bytes.max(limits.result_bytes)).unwrap_or(usize::MAX);
    store.set_hostcall_fuel(
        values_max
            .saturating_mul(VALUE_BYTES_PER_GUEST_BYTE)
            .saturating_add(VALUE_BYTES_BASE),
    );
    store.set_epoch_deadline(FIRST_YIELD_TICKS);
    store.epoch_deadline_callback(move |_| {
        if let Some((budget, cpu)) = &budget
            && cpu.used() > *budget
        {
            return Err(CpuExceeded.into());
        }
        // tokio polls for I/O before it resumes a task that yielded this way. A guest in an endless
        // loop therefore delays its neighbours by one tick, not by sixty.
        Ok(UpdateDeadline::YieldCustom(
            YIELD_TICKS,
            Box::pin(task::yield_now()),
        ))
    });
    store
}

/// The result exceeds the service's limit.
#[derive(Debug, thiserror::Error)]
#[error("its result takes {bytes} bytes, but the limit is {limit}; raise limits.result")]
struct ResultTooLarge {
    bytes: u64,
    limit: u64,
}

/// Commits a successful call and sends its results.
fn answer(
    state: &mut CallState,
    results: Vec<Val>,
    reply: &mut Option<CallReply>,
) -> wasmtime::Result<()> {
    let (bytes, limit) = (
        values_bytes(&results) as u64,
        state.service.config.limits.result_bytes,
    );
    if bytes > limit {
        return Err(ResultTooLarge { bytes, limit }.into());
    }
    state.commit()?;
    if let Some(reply) = reply.take() {
        // The owner of this task detects a caller that has gone.
        let _ = reply.send(results);
    }
    Ok(())
}

/// Converts the error that ended a guest into a user-facing one. wasmtime's own messages are aimed
/// at its developers.
pub(crate) fn explain(error: &wasmtime::Error, state: &CallState, meter: &CpuMeter) -> CallError {
    let service = state.service.name.to_string();
    let limits = &state.service.config.limits;
    if let Some(failed) = error.downcast_ref::<FailedCall>() {
        return match &failed.error {
            // The fault is in the callee. This service's result type just had no way to represent
            // the error.
            CallError::Trapped { .. }
            | CallError::Incompatible { .. }
            | CallError::NotFound { .. }
            | CallError::NotGranted { .. } => CallError::Trapped {
                service,
                message: format!("{failed}: {}", failed.error),
            },
            // The callee did nothing, but this service had already started, which a retrying caller
            // must know.
            CallError::Unavailable {
                service, message, ..
            } => CallError::Unavailable {
                service: service.clone(),
                message: message.clone(),
                maybe_executed: true,
            },
            CallError::Overloaded { service, .. } => CallError::Unavailable {
                service: service.clone(),
                message: "it is overloaded".into(),
                maybe_executed: true,
            },
            CallError::DeadlineExceeded { .. }
            | CallError::Cancelled
            | CallError::Redirected { .. }
            | CallError::HopLimit { .. }
            // The callee's key is derived from this call's key, so the error applies to both.
            | CallError::KeyReused { .. }
            | CallError::KeyExpired { .. } => failed.error.clone(),
        };
    }
    if let Some(error) = error.downcast_ref::<TransactionError>() {
        return refused(error, service);
    }
    if let Some(error) = error.downcast_ref::<ResultTooLarge>() {
        let message = error.to_string();
        return CallError::Incompatible { service, message };
    }
    if let Some(error) = error.downcast_ref::<wasmtime::PoolConcurrencyLimitError>() {
        let message = format!("the host has no capacity for another instance: {error}");
        return CallError::Unavailable {
            service,
            message,
            maybe_executed: false,
        };
    }
    let MemoryMeter { is_exhausted, .. } = state.memory;
    let key = match state.service.is_typed {
        true => "--",
        false => "limits.",
    };
    let message = if error.is::<CpuExceeded>() {
        format!(
            "used {} ms of CPU time, but its limit is {} ms; raise {key}cpu or look for an endless loop",
            meter.used().as_millis(),
            limits.cpu.as_millis()
        )
    } else if let Some(exit) = error.downcast_ref::<wasmtime_wasi::I32Exit>() {
        format!("called exit({}) in the middle of a call", exit.0)
    } else if is_exhausted {
        format!(
            "needed more memory than its limit of {} bytes; raise {key}memory",
            limits.memory_bytes
        )
    } else if error.is::<Trap>() && error.downcast_ref::<Trap>() == Some(&Trap::StackOverflow) {
        "overflowed its stack, most likely by endless recursion".to_owned()
    } else if is_too_large(error) {
        format!(
            "passed more data in one call than its limit of {} bytes; raise limits.result or limits.arguments",
            limits.arguments_bytes.max(limits.result_bytes)
        )
    } else if let Some(ResourceTableError::Full) = error.downcast_ref::<ResourceTableError>() {
        format!(
            "held more than {RESOURCES_MAX} open handles; drop streams, sockets and timers when they are no longer needed"
        )
    } else if let Some(lost) = error.downcast_ref::<LateCommitError>() {
        lost.to_string()
    } else if state.service.config.is_database() {
        // Its component traps only to report a failed migration.
        reason(error)
    } else {
        format!("trapped: {}", reason(error))
    };
    CallError::Trapped { service, message }
}

/// Converts a refused state operation into the caller's error.
fn refused(error: &TransactionError, service: String) -> CallError {
    let message = error.to_string();
    match error {
        TransactionError::ReadOnly
        | TransactionError::TooLong { .. }
        | TransactionError::TooLarge { .. } => CallError::Trapped { service, message },
        TransactionError::Full(_) | TransactionError::Read(_) => CallError::Unavailable {
            service,
            message,
            maybe_executed: false,
        },
    }
}

/// wasmtime has no public type for this failure, so match its message.
fn is_too_large(error: &wasmtime::Error) -> bool {
    error.chain().any(|cause| {
        cause
            .to_string()
            .contains("fuel allocated for hostcalls has been exhausted")
    })
}

/// Returns the root cause, without the backtrace that wasmtime wraps around it.
fn reason(error: &wasmtime::Error) -> String {
    error.root_cause().to_string()
}
