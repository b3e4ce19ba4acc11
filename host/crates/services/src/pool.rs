//! Runs a call on a fresh instance, on one that served the same request
//! (`instance = "per-request"`), or on one that served any caller (`instance = "pooled"`).
//!
//! A reused instance serves one call at a time. It is dropped after a failure, after a cancelled
//! call, or after a randomised number of calls, so that instances created together are not replaced
//! together.

use crate::instance::{CallReply, Failure, HttpReply, Instance};
use crate::request_replay::RequestSource;
use crate::retained_instances;
use crate::version::Version;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{Dispatch, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_call::handler_deadline::HandlerDeadline;
use bookshop_call::scope::Scope;
use bookshop_config::InstanceMode;
use bookshop_replica::published::Snapshot;
use bookshop_replica::transaction::{CallTransaction, Effects, TransactionError};
use bookshop_runtime::imports::CallState;
use bookshop_runtime::limits::{CpuMeter, Metered};
use bookshop_storage::volatile::RetryPermit;
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::Body;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, ThreadId};
use tokio::sync::oneshot;
use wasmtime::component::Val;

/// Maximum attempts for a call that keeps conflicting. Each conflict means that another call
/// committed, so this is reached only when very many calls change the same key.
const ATTEMPTS_MAX: u32 = 32;
/// Maximum calls of one request per instance, which also bounds any leaks.
const REQUEST_CALLS_MAX: u32 = 64;

/// The idle instances of one version. There are at most as many as the service's concurrency limit.
#[derive(Default)]
pub struct IdleInstances(Mutex<Vec<(ThreadId, Instance)>>);

impl IdleInstances {
    /// Takes the instance that this thread used last, because its core has that memory cached.
    fn take(&self) -> Option<Instance> {
        let own = thread::current().id();
        let mut idle = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let found = idle.iter().rposition(|(thread, _)| *thread == own);
        // Otherwise take the oldest, which another thread is least likely to want.
        (!idle.is_empty()).then(|| idle.remove(found.unwrap_or(0)).1)
    }

    fn give(&self, instance: Instance) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push((thread::current().id(), instance));
    }

    /// Drops all idle instances.
    pub fn clear(&self) {
        // Drop outside the lock, since each instance returns its memory to the pool.
        let instances = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        drop(instances);
    }
}

/// Runs a function call to completion. The results are sent earlier, by taking `reply`. The call is
/// rerun if another call changed what it read from storage before it committed. A query of a
/// replicated service sees `snapshot`.
///
/// # Errors
/// [`CallError::NotFound`] if there is no such function, or [`CallError::Unavailable`] after too
/// many conflicts. For others see [`Instance::call`].
pub async fn call(
    version: Arc<Version>,
    invocation: Invocation,
    arguments: Vec<Val>,
    snapshot: Option<Arc<Snapshot>>,
    reply: &mut Option<CallReply>,
    dispatch: Arc<dyn Dispatch>,
) -> Result<(), CallError> {
    let Some(export) = version.exports.get(&*invocation.function) else {
        return Err(CallError::NotFound {
            service: version.service.name.to_string(),
            message: format!("it has no function {}", invocation.function),
        });
    };
    let (mut turn, counters) = (None, &version.service.figures.counters);
    if let (true, [Val::String(request)]) = (version.service.config.is_database(), &*arguments) {
        // A database's component would only forward the query to the host, so it needs no instance.
        let meter = CpuMeter::new(Arc::clone(&version.service.os.clock));
        let query = query_database(&version, invocation.envelope, request, snapshot, dispatch);
        let response = Box::pin(Metered::new(meter, counters, query)).await;
        // A failed send means that no caller is waiting.
        let _ = reply.take().map(|reply| reply.send(vec![response]));
        return Ok(());
    }
    for _ in 0..ATTEMPTS_MAX {
        let scope = &invocation.envelope.scope;
        let (idle, meter) = checkout(&version, scope);
        let (envelope, dispatch) = (invocation.envelope.clone(), Arc::clone(&dispatch));
        // Await in place. Binding the future to a variable would store it twice in every call.
        let attempted = Metered::new(Arc::clone(&meter), counters, async {
            let mut instance = ready(&version, idle, envelope, dispatch, meter).await?;
            instance.show(snapshot.clone());
            instance.call(export, &arguments, reply).await?;
            checkin(&version, scope, instance);
            Ok(())
        })
        .await;
        match attempted {
            Ok(()) => return Ok(()),
            Err(Failure::Call(error)) => return Err(error),
            Err(Failure::Conflict) => turn = overtaken(&version, turn).await,
        }
    }
    Err(CallError::Unavailable {
        service: version.service.name.to_string(),
        message: format!("other calls changed its state {ATTEMPTS_MAX} times before it was done"),
        maybe_executed: false,
    })
}

async fn query_database(
    version: &Version,
    envelope: Envelope,
    request: &str,
    snapshot: Option<Arc<Snapshot>>,
    dispatch: Arc<dyn Dispatch>,
) -> Val {
    let mut state = CallState::new(Arc::clone(&version.service), envelope, dispatch);
    state.snapshot = snapshot;
    Val::String(state.serve_database(request).await)
}

/// Runs a command of a replicated service, with exclusive access to its state. Returns the results
/// and the changes. If the version must first migrate the state, the migration is part of the
/// command. A call that is only a migration may have nothing to do.
///
/// # Errors
/// [`CallError::NotFound`] if there is no such function. For others see [`Instance::call`]. A
/// failed command changes nothing.
pub async fn command(
    version: &Arc<Version>,
    function: &FunctionName,
    envelope: Envelope,
    arguments: &[Val],
    work: CallTransaction,
    dispatch: Arc<dyn Dispatch>,
) -> Result<(Vec<Val>, Effects), CallError> {
    let service = || version.service.name.to_string();
    let export = version
        .exports
        .get(function)
        .ok_or_else(|| CallError::NotFound {
            service: service(),
            message: format!("it has no function {function}"),
        })?;
    let is_migration = version.migration.as_deref() == Some(function);
    // Use an empty scope, so that a command leaves nothing behind except its entry.
    let scope = Scope::default();
    let (idle, meter) = checkout(version, &scope);
    let (reply, mut replied) = oneshot::channel();
    let mut reply = Some(reply);
    let counters = &version.service.figures.counters;
    let effects = Metered::new(Arc::clone(&meter), counters, async {
        let mut instance = ready(version, idle, envelope, dispatch, meter).await?;
        let work = migrated(version, &mut instance, work).await?;
        let effects = if is_migration {
            // A failed send means that no caller is waiting.
            let _ = reply.take().map(|reply| reply.send(Vec::new()));
            Some(work.finish().map_err(|error| unfinished(version, &error))?)
        } else {
            instance.give(work);
            instance.call(export, arguments, &mut reply).await?;
            instance.take_effects()
        };
        checkin(version, &scope, instance);
        Ok(effects)
    })
    .await;
    match (effects, replied.try_recv()) {
        (Ok(Some(effects)), Ok(results)) => Ok((results, effects)),
        (Ok(_), _) => Err(CallError::Trapped {
            service: service(),
            message: "returned without a response".into(),
        }),
        (Err(Failure::Call(error)), _) => Err(error),
        (Err(Failure::Conflict), _) => Err(CallError::Unavailable {
            service: service(),
            message: "its state is not replicated".into(),
            maybe_executed: false,
        }),
    }
}

/// Returns the transaction after migrating the state, if another version wrote the state and this
/// one has a migration.
async fn migrated(
    version: &Version,
    instance: &mut Instance,
    work: CallTransaction,
) -> Result<CallTransaction, Failure> {
    let Some(name) = &version.migration else {
        return Ok(work);
    };
    if work.form() == version.form {
        return Ok(work);
    }
    let failed = |error: &TransactionError| Failure::from(unfinished(version, error));
    let from = work.migrated().map_err(|error| failed(&error))?;
    let Some(export) = version.exports.get(&**name) else {
        return Ok(work);
    };
    let mut next = work.begin_anew();
    instance.give(work);
    let from = Val::Option(from.map(|digest| Box::new(Val::String(digest))));
    instance.call(export, &[from], &mut None).await?;
    let gone_on = match instance.take_effects() {
        Some(effects) => next.go_on(effects),
        None => Ok(()),
    };
    let noted = gone_on.and_then(|()| next.set_migrated(&version.digest, version.form));
    noted.map_err(|error| failed(&error))?;
    Ok(next)
}

fn unfinished(version: &Version, error: &TransactionError) -> CallError {
    CallError::Trapped {
        service: version.service.name.to_string(),
        message: format!("cannot migrate its state: {error}"),
    }
}

/// Runs the HTTP handler to completion. The response is sent earlier, through `reply`. Until the
/// response starts, the call is rerun if another call changed what it read from storage.
///
/// # Errors
/// [`CallError::Unavailable`] after too many conflicts, or if the request was too large to buffer
/// for a rerun. For others see [`Instance::serve`].
pub async fn serve(
    version: Arc<Version>,
    invocation: Invocation,
    request: http::Request<Body>,
    reply: HttpReply,
    pace: &Arc<HandlerDeadline>,
    dispatch: Arc<dyn Dispatch>,
) -> Result<(), CallError> {
    // Only storage conflicts cause a rerun.
    let mut requests = match version.service.storage {
        Some(_) => RequestSource::kept(request),
        None => RequestSource::once(request),
    };
    let (mut turn, counters) = (None, &version.service.figures.counters);
    for _ in 0..ATTEMPTS_MAX {
        let Some(request) = requests.next_run() else {
            break;
        };
        let scope = &invocation.envelope.scope;
        let (idle, meter) = checkout(&version, scope);
        let (envelope, dispatch) = (invocation.envelope.clone(), Arc::clone(&dispatch));
        let attempted = Metered::new(Arc::clone(&meter), counters, async {
            let mut instance = ready(&version, idle, envelope, dispatch, meter).await?;
            instance.serve(request, &reply, pace).await?;
            checkin(&version, scope, instance);
            Ok(())
        })
        .await;
        match attempted {
            Ok(()) => return Ok(()),
            Err(Failure::Call(error)) => return Err(error),
            Err(Failure::Conflict) => turn = overtaken(&version, turn).await,
        }
    }
    Err(CallError::Unavailable {
        service: version.service.name.to_string(),
        message: "other calls changed its state before it was done".into(),
        maybe_executed: false,
    })
}

/// Acquires a turn for a call that conflicted. The call holds it until it finishes.
async fn overtaken(version: &Version, turn: Option<RetryPermit>) -> Option<RetryPermit> {
    match (turn, &version.service.storage) {
        (None, Some(storage)) => storage.turn(version.service.os.clock.as_ref()).await,
        (turn, _) => turn,
    }
}

fn checkout(version: &Arc<Version>, scope: &Scope) -> (Option<Instance>, Arc<CpuMeter>) {
    let idle = match version.service.config.instance {
        InstanceMode::PerCall => None,
        InstanceMode::PerRequest => retained_instances::take(version, scope),
        InstanceMode::Pooled { .. } => version.idle.take(),
    };
    let meter = idle.as_ref().map_or_else(
        || CpuMeter::new(Arc::clone(&version.service.os.clock)),
        Instance::meter,
    );
    (idle, meter)
}

async fn ready(
    version: &Version,
    idle: Option<Instance>,
    envelope: Envelope,
    dispatch: Arc<dyn Dispatch>,
    meter: Arc<CpuMeter>,
) -> Result<Instance, CallError> {
    if let Some(mut instance) = idle {
        instance.renew(envelope, dispatch);
        return Ok(instance);
    }
    let mut instance = Instance::new(version, envelope, dispatch, meter).await?;
    version.service.figures.counters.instantiated();
    instance.calls_left = match version.service.config.instance {
        InstanceMode::PerCall => 1,
        InstanceMode::PerRequest => REQUEST_CALLS_MAX,
        // Between 0.5 and 1.5 times the configured number.
        InstanceMode::Pooled { retire_after } => {
            let spread = version.service.os.entropy.next() % u64::from(retire_after).max(1);
            retire_after / 2 + u32::try_from(spread).unwrap_or(retire_after)
        }
    };
    Ok(instance)
}

/// Creates an idle instance ahead of its first call.
///
/// # Errors
/// See [`Instance::new`].
pub(crate) async fn make_idle(
    version: &Version,
    envelope: Envelope,
    dispatch: Arc<dyn Dispatch>,
) -> Result<(), CallError> {
    let meter = CpuMeter::new(Arc::clone(&version.service.os.clock));
    let counters = &version.service.figures.counters;
    let made = ready(version, None, envelope, dispatch, Arc::clone(&meter));
    version
        .idle
        .give(Metered::new(meter, counters, made).await?);
    Ok(())
}

fn checkin(version: &Arc<Version>, scope: &Scope, mut instance: Instance) {
    let counters = &version.service.figures.counters;
    counters.held(instance.memory_bytes());
    instance.calls_left = instance.calls_left.saturating_sub(1);
    // Files that earlier calls left in a full `/tmp` would make later calls fail too.
    if instance.calls_left == 0 || instance.was_tmp_full() {
        return;
    }
    // Release the snapshot, so that an idle instance does not pin its pages.
    instance.show(None);
    instance.end_call();
    match version.service.config.instance {
        InstanceMode::PerCall => {}
        InstanceMode::PerRequest => retained_instances::keep(version, scope, instance),
        InstanceMode::Pooled { .. } => version.idle.give(instance),
    }
}
