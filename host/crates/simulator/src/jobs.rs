//! Runs guests on simulated hosts: commands, timer handlers and reply handlers.

use super::history::{Cause, Origin};
use super::observations::{Observation, PendingRead};
use super::plan::HostMutant;
use super::run::JobResult;
use super::upgrades::writer;
use super::workload::CALLER;
use super::world::{Step, Stop, World, violated};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::Dispatch;
use bookshop_call::envelope::Envelope;
use bookshop_config::GroupName;
use bookshop_groups::run::{self, Call, NoCall};
use bookshop_os::Os;
use bookshop_replica::event::{CommandId, Event, Job, Outcome};
use bookshop_replica::keyspace::Meta;
use bookshop_replica::member::Input;
use bookshop_replica::transaction::{Access, CallTransaction};
use bookshop_services::{FunctionType, Slot};
use bookshop_storage::state::{GroupId, View};
use serde_json::Value;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use wasmtime::component::Val;

/// After this many polls, the guest is assumed to be waiting for something that the simulation does
/// not provide.
const POLLS_MAX: u32 = 10_000;

/// A finished job. Its group is notified once the job's simulated duration has passed.
pub(super) struct SimJob {
    /// The job number. Abandoned jobs are not reported.
    pub job: u64,
    outcome: Outcome,
    command: Option<CommandId>,
    /// The origin of the job's entry, or `None` if the job failed.
    origin: Option<Origin>,
    /// The error for the caller, if the job failed.
    error: Option<CallError>,
    results: Vec<Val>,
    time_ms: u64,
    /// The state form of the version that was serving when the job started.
    serving: u64,
}

/// Runs a future that never waits for I/O or time.
pub(super) fn block<T>(future: impl Future<Output = T>) -> Result<T, Stop> {
    let mut future = pin!(future);
    let mut context = Context::from_waker(Waker::noop());
    for _ in 0..POLLS_MAX {
        if let Poll::Ready(output) = future.as_mut().poll(&mut context) {
            return Ok(output);
        }
    }
    violated("a guest is waiting for something that the simulation does not provide")
}

pub(super) fn envelope(os: &Os, caller: &str, key: Option<&str>) -> Envelope {
    let deadline = os.clock.monotonic() + Duration::from_secs(30);
    let mut envelope = Envelope::enter(os.entropy.as_ref(), &caller.into(), deadline, 8);
    envelope.idempotency_key = key.map(Into::into);
    envelope
}

/// Returns the state form of the serving version.
fn serving(slot: &Slot) -> u64 {
    slot.running().map_or(0, |version| version.form)
}

impl World<'_> {
    /// Whether the version that was serving when a job started has since been replaced.
    fn was_replaced(&self, host: usize, group: GroupId, ran: &SimJob) -> bool {
        let host = &self.hosts[host];
        let replica = host.replica(group);
        let slot =
            replica.and_then(|replica| host.services.find(GroupName::service_of(&replica.name)));
        slot.is_some_and(|slot| serving(slot) != ran.serving)
    }

    /// Handles a finished job.
    pub(super) fn ran(&mut self, host: usize, group: GroupId, ran: SimJob) -> Step {
        let is_cut = self.has(HostMutant::DrainSkipped) && self.was_replaced(host, group, &ran);
        let SimJob {
            job,
            mut outcome,
            command,
            mut origin,
            mut error,
            results,
            time_ms,
            serving: _,
        } = ran;
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        if replica.job != job {
            return Ok(());
        }
        replica.job += 1;
        if is_cut {
            (outcome, origin, error) = (Outcome::Failed, None, Some(CallError::Cancelled));
        }
        // A job may fail only through its own fault, even if its version is replaced while it runs.
        // Simulated guests fail only by trapping.
        if let Some(error) = &error
            && !matches!(error, CallError::Trapped { .. })
        {
            return violated(format!("a job of {} failed: {error}", replica.name));
        }
        // A job that ran on entries that the log has since refused is silently rerun.
        let runs_again = replica.member.group().is_stale();
        match (command, error) {
            (Some(id), Some(error)) => {
                if let Some(pending) = replica.commands.remove(&id) {
                    self.give(host, pending.from, Err(error), None);
                }
            }
            (None, Some(error)) => self.tell_of(host, || format!("a handler failed: {error}")),
            (Some(id), None) => {
                if let Some(pending) = replica.commands.get_mut(&id) {
                    pending.results = results;
                    let is_look =
                        matches!(&outcome, Outcome::Done { effects, .. } if effects.is_empty());
                    if is_look
                        && !runs_again
                        && pending.key.is_none()
                        && let (Cause::Client(caller, _, request), Some(origin)) =
                            (&pending.cause, &origin)
                    {
                        let look = PendingRead {
                            host,
                            group,
                            seen: pending.seen,
                            sight: Observation {
                                caller: *caller,
                                request: Arc::clone(request),
                                time_ms,
                                result: origin.result.clone(),
                            },
                        };
                        self.looked(look)?;
                    }
                }
            }
            (None, None) => {}
        }
        let made = origin.map(|origin| JobResult { command, origin });
        self.step_with(host, group, Input::Group(Event::Ran(outcome)), made)
    }

    pub(super) fn run_job(
        &mut self,
        host: usize,
        group: GroupId,
        job: Job,
        view: View,
        meta: Meta,
        time_ms: u64,
    ) -> Result<SimJob, Stop> {
        let history = self.histories.get(&group);
        let number = host;
        let host = &mut self.hosts[number];
        let (services, os) = (Arc::clone(&host.services), host.os.clone());
        let dispatch: Arc<dyn Dispatch> = Arc::clone(&host.dispatch) as Arc<dyn Dispatch>;
        let mut ran = SimJob {
            job: 0,
            outcome: Outcome::Failed,
            command: None,
            origin: None,
            error: None,
            results: Vec::new(),
            time_ms,
            serving: 0,
        };
        let Some(replica) = host.replica_mut(group) else {
            return Ok(ran);
        };
        ran.job = replica.job;
        let Some(slot) = services.find(GroupName::service_of(&replica.name)) else {
            return violated(format!("{} is not running", replica.name));
        };
        ran.serving = serving(slot);
        let Some(version) = writer(slot, meta.form, self.plan.mutant) else {
            // A version that can write this state will soon lead or run here.
            if let Job::Command { id, .. } = job
                && let Some(pending) = replica.commands.remove(&id)
            {
                self.send_elsewhere(number, group, pending.from);
            }
            return Ok(ran);
        };
        let drawn = self
            .workload
            .storage_bytes(GroupName::service_of(&replica.name));
        let storage_bytes = drawn.unwrap_or(slot.service.config.limits.storage_bytes);
        let work = CallTransaction::new(view, meta, time_ms, storage_bytes, Access::Write);
        let (cause, key, types) = match &job {
            Job::Command { id, .. } => {
                let seen = replica.member.group().last_index();
                let known = (seen <= replica.applied).then(|| history?.1.term(seen));
                let term = known.flatten().unwrap_or(replica.member.standing().term);
                let Some(pending) = replica.commands.get_mut(id) else {
                    return violated("a command is running without a waiting caller");
                };
                ran.command = Some(*id);
                pending.seen = (seen, term);
                (
                    pending.cause.clone(),
                    pending.key,
                    Some(Arc::clone(&pending.types)),
                )
            }
            Job::Timer { key, .. } => (Cause::Timer(key.clone(), meta.slice), None, None),
            Job::Reply { id, tag } => {
                let (id, tag) = (*id, tag.clone());
                (Cause::Reply { id, tag }, None, None)
            }
        };
        let command = |id, keeps_answer| {
            let pending = replica.commands.get(&id)?;
            let caller = pending.from.caller(self.workload);
            Some(Call {
                function: Arc::clone(&pending.types.name),
                arguments: pending.arguments.clone(),
                envelope: envelope(&os, caller, pending.key_text.as_deref()),
                types: Some(Arc::clone(&pending.types.signature)),
                keeps_answer,
            })
        };
        let reply = |id| replica.replies.get(&id).cloned();
        let prepared = run::prepare(job, &version, command, reply, || {
            envelope(&os, CALLER, None)
        });
        let ended = match (prepared, &cause) {
            (Ok(call), _) => block(run::run(&version, &call, work, dispatch))?,
            (Err(NoCall::Unhandled), _) => Ok((Vec::new(), run::unchanged(meta))),
            (Err(NoCall::InputMissing), Cause::Reply { id, .. }) => {
                return violated(format!(
                    "the reply handler runs for message {id:?}, which has no response"
                ));
            }
            (Err(NoCall::InputMissing), _) => unreachable!("the command was found above"),
        };
        match ended {
            Ok((results, outcome)) => {
                let result = types.map_or(Value::Null, |types| result(&types, &results));
                ran.origin = Some(Origin { cause, key, result });
                ran.results = results;
                ran.outcome = outcome;
            }
            Err(error) => ran.error = Some(error),
        }
        Ok(ran)
    }
}

/// Returns the result as JSON, or null if there is none.
pub(super) fn result(types: &FunctionType, values: &[Val]) -> Value {
    let result = types.ty.results().zip(values).next();
    result.map_or(Value::Null, |(ty, value)| {
        bookshop_values::json::to_json(value, &ty)
    })
}
