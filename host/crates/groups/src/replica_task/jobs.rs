//! Runs a group's commands and handlers, and sends results to their callers.

use super::{FinishedJob, PendingCommand, ReplicaTask, refuse};
use crate::run::{self, Call, NoCall};
use bookshop_call::call_error::CallError;
use bookshop_call::envelope::Envelope;
use bookshop_os::clock::timeout_at;
use bookshop_replica::chunks;
use bookshop_replica::event::{CommandId, CommandResponse, Event, Job, Outcome, Refusal};
use bookshop_replica::keyspace::Meta;
use bookshop_replica::member::{Input, MemberError};
use bookshop_replica::sessions::StoredResult;
use bookshop_replica::transaction::{Access, CallTransaction};
use bookshop_services::group::Command;
use bookshop_services::waits::RETRY_AFTER;
use bookshop_services::{Slot, not_running};
use bookshop_storage::state::View;
use bookshop_telemetry::Counters;
use std::sync::Arc;
use std::time::Duration;
use wasmtime::component::Val;

/// The caller name that handlers see.
const HANDLER_CALLER: &str = "host";

impl ReplicaTask {
    pub(super) fn admit(&mut self, command: Command) -> Result<(), MemberError> {
        let id = CommandId(self.next_command);
        self.next_command += 1;
        let now = self.parts.os.clock.monotonic();
        let delay = self.queue.delay(now, |id| self.commands.contains_key(&id));
        if !self.queue.enter(id, now, command.envelope.deadline, delay) {
            refuse(command, overloaded(self.name(), delay));
            return Ok(());
        }
        let types = command.types.clone().or_else(|| {
            let types = self.slot().and_then(Slot::types)?;
            Some(Arc::clone(&types.get(&command.function)?.signature))
        });
        let key = match (&command.envelope.idempotency_key, &types) {
            (Some(key), Some(types)) => match run::session_key(key, types, &command.arguments) {
                Ok(key) => Some(key),
                Err(message) => {
                    let service = self.name();
                    refuse(command, CallError::Incompatible { service, message });
                    return Ok(());
                }
            },
            (Some(_), None) => {
                let service = self.name();
                let message = format!("it has no function {}", command.function);
                refuse(command, CallError::NotFound { service, message });
                return Ok(());
            }
            (None, _) => None,
        };
        let slice = command.slice;
        let waiting = PendingCommand {
            command,
            types,
            results: None,
            room: 0,
        };
        self.commands.insert(id, waiting);
        self.step(Input::Group(Event::Command { id, key, slice }))
    }

    /// Rejects a command that has waited too long to finish in time. The group skips it when its
    /// turn comes.
    pub(super) fn shed(&mut self, id: CommandId, waited: Duration) {
        if let Some(waiting) = self.commands.remove(&id) {
            refuse(waiting.command, overloaded(self.name(), waited));
        }
    }

    pub(super) fn ran(&mut self, ran: FinishedJob) -> Result<(), MemberError> {
        self.count(Counters::commanded);
        let outcome = match ran.ended {
            Ok((results, outcome)) => {
                let runs_again = self.member.group().is_stale();
                let next_index = self.member.group().last_index() + 1;
                if let Some(waiting) = ran.command.and_then(|id| self.commands.get_mut(&id)) {
                    let causes = &self.parts.courier.causes;
                    causes.note(next_index, &waiting.command.envelope, &outcome);
                    if runs_again {
                        waiting.command.arguments = ran.arguments;
                    } else if let Some(bytes) = self.answer_budget.take(&results) {
                        // Release the permit, so that another command can be admitted while this
                        // one replicates.
                        waiting.room = bytes;
                        waiting.command.permit = None;
                    }
                    waiting.results = Some(results);
                }
                outcome
            }
            Err(error) => {
                match ran.command.and_then(|id| self.commands.remove(&id)) {
                    Some(waiting) => refuse(waiting.command, error),
                    None => self.report(&error),
                }
                Outcome::Failed
            }
        };
        self.step(Input::Group(Event::Ran(outcome)))
    }

    /// Logs a handler failure. A handler has no caller, so only the operator sees it.
    fn report(&self, error: &CallError) {
        if let Some(slot) = self.slot() {
            slot.service.log.failure(&format!(
                "a timer or reply handler failed and will be retried: {error}"
            ));
        }
    }

    /// Starts a job. Returns the resulting event if it is known immediately.
    pub(super) fn begin(
        &mut self,
        job: Job,
        view: View,
        meta: Meta,
        time_ms: u64,
    ) -> Option<Event> {
        let failed = Some(Event::Ran(Outcome::Failed));
        if let Job::Command { id, .. } = job
            && let Some(waited) = self.queue.begin(id, self.parts.os.clock.monotonic())
        {
            self.shed(id, waited);
            return failed;
        }
        let services = Arc::clone(&self.parts.services);
        let slot = self.parts.service.and_then(|id| services.get(id));
        let Some((version, slot)) = slot.and_then(|slot| Some((slot.writer(meta.form)?, slot)))
        else {
            // A version that can write this state will soon lead elsewhere or run here.
            let error = self.slot().map(|slot| match slot.running() {
                Some(_) => self.elsewhere(),
                None => not_running(slot),
            });
            if let (Job::Command { id, .. }, Some(error)) = (&job, error)
                && let Some(waiting) = self.commands.remove(id)
            {
                refuse(waiting.command, error);
            }
            return failed;
        };
        let limits = &slot.service.config.limits;
        let work = CallTransaction::new(view, meta, time_ms, limits.storage_bytes, Access::Write)
            .with_writes_limit(limits.writes_bytes);
        let chunk_bytes = chunks::size_for(limits.writes_bytes);
        self.member.group_mut().set_chunk_bytes(chunk_bytes);
        let deadline = self.parts.os.clock.monotonic().saturating_add(limits.time);
        let mut command = None;
        let command_call = |id, keeps_answer| {
            let waiting = self.commands.get_mut(&id)?;
            if waiting.command.reply.is_closed() {
                self.commands.remove(&id);
                return None;
            }
            command = Some(id);
            Some(Call {
                function: Arc::clone(&waiting.command.function),
                arguments: std::mem::take(&mut waiting.command.arguments),
                envelope: waiting.command.envelope.clone(),
                types: waiting.types.clone(),
                keeps_answer,
            })
        };
        // Removing the reply is safe: if the handler must run again, the message is resent and
        // yields the same result.
        let reply = |id| self.replies.remove(&id);
        let (entropy, hops_max) = (self.parts.os.entropy.as_ref(), self.parts.hops_max);
        let envelope = || Envelope::enter(entropy, &HANDLER_CALLER.into(), deadline, hops_max);
        let call = match run::prepare(job, &version, command_call, reply, envelope) {
            Ok(call) => call,
            Err(NoCall::Unhandled) => return Some(Event::Ran(run::unchanged(meta))),
            Err(NoCall::InputMissing) => return failed,
        };
        let deadline = call.envelope.deadline;
        let name = slot.service.name.to_string();
        let (clock, dispatch) = (
            Arc::clone(&self.parts.os.clock),
            Arc::clone(&self.parts.dispatch),
        );
        self.running = Some(Box::pin(async move {
            let ended = run::run(&version, &call, work, dispatch);
            let ended = match timeout_at(clock.as_ref(), deadline, ended).await {
                Ok(ended) => ended,
                Err(_elapsed) => Err(CallError::DeadlineExceeded {
                    service: name,
                    message: "did not respond in time; the call had no effect".into(),
                }),
            };
            FinishedJob {
                command,
                arguments: call.arguments,
                ended,
            }
        }));
        None
    }

    pub(super) fn answer(&mut self, id: CommandId, answer: CommandResponse) {
        let Some(waiting) = self.commands.remove(&id) else {
            return;
        };
        self.answer_budget.give(waiting.room);
        let service = self.name();
        let answered = match answer {
            CommandResponse::Own => Ok(waiting.results.unwrap_or_default()),
            CommandResponse::Recorded(recorded) => self.recorded(&waiting, &recorded),
            CommandResponse::Refused(Refusal::NotLeading) => Err(self.elsewhere()),
            // The router looks up the slice again.
            CommandResponse::Refused(Refusal::Moved) => Err(CallError::Redirected {
                to: self.parts.host.to_string(),
            }),
            CommandResponse::Refused(refusal) => Err(refused(service, refusal)),
            CommandResponse::Unsure(doubt) => Err(CallError::Unavailable {
                service,
                message: doubt.to_string(),
                maybe_executed: true,
            }),
        };
        // The caller may be gone, which is not an error.
        let _ = waiting.command.reply.send(answered);
    }

    /// Redirects a command that was not executed to the leader. If no leader is known or this
    /// replica is handing over, the target is this host, so the caller retries once more is known.
    fn elsewhere(&self) -> CallError {
        if self.member.roster().is_alone(self.member.id()) {
            return refused(self.name(), Refusal::NotLeading);
        }
        let leader = self.member.standing().leader.as_ref();
        CallError::Redirected {
            to: leader.unwrap_or(&self.parts.host).to_string(),
        }
    }

    /// Decodes the stored result of a deduplicated call, if its types still match.
    fn recorded(
        &self,
        waiting: &PendingCommand,
        recorded: &StoredResult,
    ) -> Result<Vec<Val>, CallError> {
        let service = self.name();
        let results = waiting.types.as_ref().map(|types| &types.types.results);
        let Some(results) = results.filter(|it| it.hash().to_bytes() == recorded.type_hash) else {
            return Err(CallError::KeyExpired {
                service,
                message: "the call was executed, but its stored result has different types than the caller now uses".into(),
            });
        };
        let bytes_max = recorded
            .reply
            .len()
            .saturating_mul(64)
            .saturating_add(1 << 20);
        results
            .decode(&recorded.reply, bytes_max)
            .map_err(|error| CallError::KeyExpired {
                service,
                message: format!(
                    "the call was executed, but its stored result cannot be read: {error}"
                ),
            })
    }
}

/// Builds an error that has the caller retry after the currently queued commands have run.
fn overloaded(service: String, delay: Duration) -> CallError {
    CallError::Overloaded {
        service,
        retry_after: delay.max(RETRY_AFTER),
    }
}

/// Converts a refusal to the error for the caller.
#[must_use]
pub fn refused(service: String, refusal: Refusal) -> CallError {
    let message = refusal.to_string();
    match refusal {
        Refusal::KeyReused => CallError::KeyReused { service, message },
        Refusal::KeyExpired => CallError::KeyExpired { service, message },
        Refusal::TooLarge { .. } => CallError::Trapped { service, message },
        Refusal::Overloaded => overloaded(service, Duration::ZERO),
        Refusal::DiskFull | Refusal::NotLeading | Refusal::Moved | Refusal::Outdated(_) => {
            CallError::Unavailable {
                service,
                message,
                maybe_executed: false,
            }
        }
    }
}
