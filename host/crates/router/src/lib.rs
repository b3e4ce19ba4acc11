//! Decides where a call runs and drives it to completion: admission, deadline, metrics, and
//! failures as a [`CallError`].
//!
//! Called by `http`, `api`, `admin`, peers and guest imports through [`Dispatch`]. The router owns
//! no instances or connections. A call runs on this host if the service runs here, and otherwise
//! goes to another host through `transport`.
//!
//! # Invariants
//! - Every call takes this one path, whatever its source.
//! - A call that may have run is retried only if it has an idempotency key.

#![warn(unreachable_pub)]

use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{
    Address, CallFuture, Dispatch, Invocation, PositionFuture, ServiceId, WaitRequest,
};
use bookshop_call::envelope::Envelope;
use bookshop_call::handler_deadline::HandlerDeadline;
use bookshop_call::signature::Signature;
use bookshop_config::ServiceConfig;
use bookshop_os::Os;
use bookshop_os::clock::timeout_at;
use bookshop_os::task;
use bookshop_replica::published::Snapshot;
use bookshop_runtime::service::Service;
use bookshop_services::admission::Permit;
use bookshop_services::canary::{self, Canary};
use bookshop_services::group::Command;
use bookshop_services::group::GroupHandle;
use bookshop_services::pool;
use bookshop_services::version::Version;
use bookshop_services::{Services, Slot, not_running};
use bookshop_telemetry::traces::{Recorder, Traces};
use bookshop_transport::outgoing::{self, Outgoing};
use bookshop_types::interface::FunctionName;
use bookshop_types::slice::Slice;
use bookshop_values::payload::Payload;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;
use tokio::sync::oneshot;
use wasmtime::component::Val;

mod admit;
mod failures;
mod guest_body;
mod handler;
mod identities;
mod leader_routing;
mod partitions;
mod recording;
mod request_body;
mod route;
mod turnstile;
mod wait;

use failures::{failure, host_failed, late, may_call, not_an_argument, too_far, too_late};
use route::Route;
use turnstile::Turnstile;

/// Executes calls. Each thread that makes calls has its own router and connections.
pub struct Router {
    services: Arc<Services>,
    outgoing: Outgoing,
    /// Number of calls waiting for a leader or a read index.
    undecided: AtomicU32,
    /// One per service.
    turnstiles: Box<[Turnstile]>,
    recorder: Recorder,
    os: Os,
}

impl Dispatch for Router {
    fn dispatch(self: Arc<Self>, mut invocation: Invocation) -> CallFuture {
        match self.begin_record(&mut invocation) {
            None => Box::pin(self.counted(invocation)),
            Some(recorded) => Box::pin(self.recorded(recorded, invocation)),
        }
    }

    fn traces(&self) -> Option<&Traces> {
        Some(self.recorder.traces())
    }

    fn choose(&self, service: ServiceId, envelope: &mut Envelope) {
        self.decide(service, envelope);
    }

    fn address(
        &self,
        from: &ServiceConfig,
        interface: &str,
        function: &str,
        arguments_json: &str,
    ) -> Result<Address, String> {
        self.services
            .address(from, interface, function, arguments_json)
    }

    fn wait(self: Arc<Self>, wait: WaitRequest) -> PositionFuture {
        Box::pin(self.wait_for(wait))
    }
}

impl Router {
    /// Creates a router over a table of local and remote services.
    #[must_use]
    pub fn new(services: Arc<Services>, outgoing: Outgoing, recorder: Recorder, os: Os) -> Self {
        Self {
            turnstiles: services.iter().map(|_| Turnstile::new()).collect(),
            services,
            outgoing,
            undecided: AtomicU32::new(0),
            recorder,
            os,
        }
    }

    async fn call(self: Arc<Self>, mut invocation: Invocation) -> Result<Payload, CallError> {
        let Some(slot) = self.services.get(invocation.service) else {
            return Err(CallError::NotFound {
                service: invocation.function.to_string(),
                message: "no such service".into(),
            });
        };
        if let Payload::Values(_) = invocation.arguments {
            may_call(slot, &invocation.envelope)?;
        }
        let started = self.os.clock.monotonic();
        invocation.envelope.deadline = invocation
            .envelope
            .deadline
            .min(started.saturating_add(slot.service.config.limits.time));
        if invocation.envelope.deadline <= started {
            slot.service.figures.refused_or_failed();
            return Err(too_late(slot));
        }
        if invocation.envelope.hops_left == 0 {
            slot.service.figures.refused_or_failed();
            return Err(too_far(slot));
        }
        let mut request_trace = None;
        if let Payload::Request(request) = &mut invocation.arguments {
            request_trace = Some(invocation.envelope.trace_id);
            let (limits, clock) = (&slot.service.config.limits, Arc::clone(&self.os.clock));
            let deadline = invocation.envelope.deadline;
            let pace = HandlerDeadline::new(clock, started, deadline, limits.time, limits.stall);
            request_body::watch(request, pace);
        }
        // Rare, large futures are boxed to keep the common one small. Branches that return early
        // are counted where they execute.
        let router = Arc::clone(&self);
        let called = match self.route(slot, &invocation)? {
            Route::Local(version) => match slot.canary() {
                None => router.run(slot, version, None, invocation, started).await,
                Some(canary) => {
                    Box::pin(router.split(slot, version, &canary, invocation, started)).await
                }
            },
            Route::Query(version, slice) => {
                router
                    .query(slot, version, slice, invocation, started)
                    .await
            }
            Route::Command(version, group) => {
                Box::pin(self.command(slot, &version, group, invocation, started)).await
            }
            Route::Across(version) => {
                return Box::pin(router.across(slot, version, invocation, started)).await;
            }
            Route::Leader(slice) => {
                return Box::pin(router.run_on_leader(slot, slice, invocation, started)).await;
            }
            Route::Remote(partition) => {
                return Box::pin(self.elsewhere(slot, partition, invocation, started)).await;
            }
            Route::Nowhere => Err(not_running(slot)),
        };
        called.inspect_err(|error| match error {
            CallError::Cancelled => slot.service.figures.abandoned(),
            error => {
                slot.service.figures.refused_or_failed();
                match request_trace {
                    Some(trace_id) => handler::report(&slot.service, error, trace_id),
                    None => report(&slot.service, error),
                }
            }
        })
    }

    /// Runs a call on the stable or the canary version, according to the traffic split.
    async fn split(
        self: Arc<Self>,
        slot: &Slot,
        version: Arc<Version>,
        canary: &Canary,
        invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        let takes = canary.takes(slot.service.id, invocation.envelope.trace_id)
            && canary.has(&invocation.function, invocation.types.as_deref());
        let (version, side) = match takes {
            true => (Arc::clone(&canary.version), &canary.sides.canary),
            false => (version, &canary.sides.stable),
        };
        let clock = Arc::clone(&self.os.clock);
        let called = self.run(slot, version, None, invocation, started).await;
        let latency = clock.monotonic().saturating_sub(started);
        canary::count(side, &called, latency);
        called
    }

    async fn elsewhere(
        &self,
        slot: &Slot,
        partition: u32,
        mut invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        match std::mem::replace(&mut invocation.arguments, Payload::Values(Vec::new())) {
            Payload::Values(arguments) => {
                let types = types(slot, &invocation)?;
                let called = self.outgoing.call(
                    (slot, partition),
                    &types,
                    &invocation.envelope,
                    &arguments,
                    started,
                );
                called.await.map(Payload::Values)
            }
            Payload::Request(request) => {
                let served = self
                    .outgoing
                    .serve(slot, &invocation.envelope, request, started);
                served.await.map(Payload::Response)
            }
            Payload::Response(_) => Err(not_an_argument(slot)),
        }
    }

    /// Runs a query once the replica is current, on a version that can read its state.
    async fn query(
        self: Arc<Self>,
        slot: &Slot,
        mut version: Arc<Version>,
        slice: Option<Slice>,
        invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        let (function, envelope) = (&invocation.function, &invocation.envelope);
        let mut snapshot = self.read(slot, slice, envelope).await?;
        if !self.knows_time(slot, envelope) {
            Box::pin(self.wait_for_time(slot, envelope)).await?;
        }
        if !version.reads(&snapshot.meta) {
            // Boxed to keep the future small for other calls.
            (version, snapshot) = Box::pin(self.read_soon(slot, slice, function, envelope)).await?;
        }
        self.run(slot, version, Some(snapshot), invocation, started)
            .await
    }

    /// Runs a command on the only replica.
    async fn command(
        &self,
        slot: &Slot,
        version: &Version,
        group: &GroupHandle,
        invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        let called = CommandCall::of(slot, None, invocation)?;
        let permit = self
            .admit(slot, called.envelope.deadline, started, false)
            .await?;
        called
            .envelope
            .runs(|| version.ordinal, self.os.clock.as_ref());
        let executed = self.execute(slot, group, called, permit, started);
        executed.await.map(Payload::Values)
    }

    /// Runs a function or an HTTP handler on a local instance.
    async fn run(
        self: Arc<Self>,
        slot: &Slot,
        version: Arc<Version>,
        snapshot: Option<Arc<Snapshot>>,
        mut invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        let is_urgent = matches!(&invocation.arguments, Payload::Request(request) if handler::is_preflight(request));
        let permit = self
            .admit(slot, invocation.envelope.deadline, started, is_urgent)
            .await?;
        let clock = self.os.clock.as_ref();
        invocation.envelope.runs(|| version.ordinal, clock);
        match std::mem::replace(&mut invocation.arguments, Payload::Values(Vec::new())) {
            Payload::Values(arguments) => {
                let query = Query {
                    arguments,
                    snapshot,
                };
                self.run_function(slot, version, invocation, query, permit, started)
                    .await
            }
            Payload::Request(request) => {
                self.serve(slot, version, invocation, request, permit, started)
                    .await
            }
            Payload::Response(_) => Err(not_an_argument(slot)),
        }
    }

    /// Runs a function. An `async` function may keep running after it returns its results, so the
    /// task owns the permit.
    async fn run_function(
        self: Arc<Self>,
        slot: &Slot,
        version: Arc<Version>,
        invocation: Invocation,
        query: Query,
        permit: Permit,
        started: Duration,
    ) -> Result<Payload, CallError> {
        let Query {
            mut arguments,
            snapshot,
        } = query;
        let fit = version.fit(&invocation.function, invocation.types.as_deref())?;
        if let Some(fit) = &fit {
            arguments = fit.arguments(arguments);
        }
        let deadline = invocation.envelope.deadline;
        let (clock, service) = (Arc::clone(&self.os.clock), Arc::clone(&slot.service));
        let dispatch: Arc<dyn Dispatch> = Arc::clone(&self) as Arc<dyn Dispatch>;
        let (reply, replied) = oneshot::channel();
        // The callee needs a separate task, because wasmtime does not allow polling one store
        // inside another store's poll.
        let mut task = task::spawn(async move {
            let _permit = permit;
            let mut reply = Some(reply);
            // Await in place. Binding the future to a variable would store it twice in every call.
            let called = timeout_at(
                clock.as_ref(),
                deadline,
                pool::call(
                    version, invocation, arguments, snapshot, &mut reply, dispatch,
                ),
            )
            .await;
            if reply.is_none()
                && let Some(what) = failure(&called)
            {
                service.log.failure(&format!("after its response: {what}"));
            }
            called
        });
        if let Ok(results) = replied.await {
            let latency = self.os.clock.monotonic().saturating_sub(started);
            slot.service.figures.completed(latency);
            // The results are complete. The guest may keep running, bounded by its deadline and
            // counted by its permit.
            task.release();
            let results = match &fit {
                Some(fit) => fit.results(results),
                None => results,
            };
            return Ok(Payload::Values(results));
        }
        Err(match (&mut task).await {
            Ok(Ok(Ok(()))) => CallError::Trapped {
                service: slot.service.name.to_string(),
                message: "returned without a response".into(),
            },
            Ok(Ok(Err(error))) => error,
            Ok(Err(_elapsed)) => late(&slot.service, "did not respond", started, deadline),
            Err(error) => host_failed(&slot.service, error),
        })
    }

    /// Executes a command of a replicated service, and waits until everything that it depends on is
    /// committed.
    async fn execute(
        &self,
        slot: &Slot,
        group: &GroupHandle,
        called: CommandCall,
        permit: Permit,
        started: Duration,
    ) -> Result<Vec<Val>, CallError> {
        let (_permit, shared) = permit.share();
        let deadline = called.envelope.deadline;
        let (reply, replied) = oneshot::channel();
        let command = Command {
            function: called.function,
            types: called.types,
            slice: called.slice,
            arguments: called.arguments,
            envelope: called.envelope,
            permit: Some(shared),
            reply,
        };
        let answered = async {
            group.execute(command).await;
            replied.await
        };
        match timeout_at(self.os.clock.as_ref(), deadline, answered).await {
            Ok(Ok(answer)) => {
                let results = answer?;
                let latency = self.os.clock.monotonic().saturating_sub(started);
                slot.service.figures.completed(latency);
                Ok(results)
            }
            Ok(Err(_dropped)) => Err(CallError::Unavailable {
                service: slot.service.name.to_string(),
                message: group
                    .failure()
                    .unwrap_or_else(|| "the host is shutting down".into()),
                maybe_executed: true,
            }),
            Err(_elapsed) => Err(late(&slot.service, "did not respond", started, deadline)),
        }
    }
}

/// A function's arguments and, for a replicated service, the state that it sees.
struct Query {
    arguments: Vec<Val>,
    snapshot: Option<Arc<Snapshot>>,
}

/// A command invocation.
struct CommandCall {
    function: Arc<FunctionName>,
    /// The signature that the caller was built with.
    types: Option<Arc<Signature>>,
    envelope: Envelope,
    arguments: Vec<Val>,
    slice: Option<Slice>,
}

impl CommandCall {
    fn of(slot: &Slot, slice: Option<Slice>, invocation: Invocation) -> Result<Self, CallError> {
        let Payload::Values(arguments) = invocation.arguments else {
            return Err(not_an_argument(slot));
        };
        Ok(Self {
            function: invocation.function,
            types: invocation.types,
            envelope: invocation.envelope,
            slice,
            arguments,
        })
    }
}

/// Returns the caller's signature of the function, or else this host's.
fn types(slot: &Slot, invocation: &Invocation) -> Result<Arc<Signature>, CallError> {
    match &invocation.types {
        Some(types) => Ok(Arc::clone(types)),
        None => outgoing::find(slot, &invocation.function),
    }
}

/// Logs failures that the caller did not cause. Refusals appear only in the metrics.
fn report(service: &Service, error: &CallError) {
    if error.blames_callee() {
        service.figures.faulted();
    }
    match error {
        CallError::Trapped { message, .. } => service.log.failure(message),
        CallError::DeadlineExceeded { message, .. } => service.log.failure(message),
        CallError::NotFound { .. }
        | CallError::NotGranted { .. }
        | CallError::Incompatible { .. }
        | CallError::Overloaded { .. }
        | CallError::Cancelled
        | CallError::Unavailable { .. }
        | CallError::Redirected { .. }
        | CallError::HopLimit { .. }
        | CallError::KeyReused { .. }
        | CallError::KeyExpired { .. } => {}
    }
}
