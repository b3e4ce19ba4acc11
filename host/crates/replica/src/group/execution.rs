//! Runs queued jobs and turns their outcomes into log entries.

use super::super::chunks::WRITE_BYTES_MAX;
use super::super::draft::Draft;
use super::super::entry::{ENTRY_BYTES_MAX, Entry, HEADER_BYTES_MAX, Kind, Write, write_sizes};
use super::super::event::{Action, CommandResponse, Job, Outcome, Refusal};
use super::super::keyspace::{MessageId, Meta};
use super::super::mutant::Mutant;
use super::super::sessions::{self, SessionLookup};
use super::super::slices::{Record, Stage};
use super::super::time::ClockReading;
use super::super::transaction::Effects;
use super::super::{messages, timers};
use super::staging::{CHUNKS_IN_FLIGHT, StagedJob};
use super::{Cause, Group, GroupError, PENDING_BYTES_MAX, PendingEntry, QueuedJob, RunningJob};
use bytes::Bytes;

impl QueuedJob {
    pub(super) fn cause(&self) -> Cause {
        match self {
            Self::Command(..) => Cause::Command,
            Self::Timer(timer) => Cause::Timer(timer.clone()),
            Self::Reply(id) => Cause::Reply(*id),
        }
    }
}

impl Group {
    /// Starts the next queued job if none is running.
    pub(super) fn run(
        &mut self,
        now: ClockReading,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        self.continue_staging(now, actions);
        while self.running.is_none() && self.pending_bytes < PENDING_BYTES_MAX {
            self.tidy(now, actions);
            if self.is_staging() || self.waits_for_checkpoint() {
                self.siblings = None;
                return Ok(());
            }
            if let Some(siblings) = self.siblings.take() {
                let time_ms = self.time.at(now);
                self.move_slices(&siblings, time_ms, actions)?;
            }
            let Some(waiting) = self.queue.pop_front() else {
                return Ok(());
            };
            self.begin(now, waiting, actions)?;
        }
        Ok(())
    }

    fn begin(
        &mut self,
        now: ClockReading,
        waiting: QueuedJob,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        let Some(view) = &self.speculative else {
            return Ok(());
        };
        let Some(meta) = self.confined(view, self.slice_of(&waiting))? else {
            if let QueuedJob::Command(id, ..) = waiting {
                let answer = CommandResponse::Refused(Refusal::Moved);
                actions.push(Action::Answer { id, answer });
            }
            self.put_off(&waiting, now);
            return Ok(());
        };
        let time_ms = self.time.at(now);
        let job = match &waiting {
            QueuedJob::Command(id, key, _) => {
                if let Some(key) = key {
                    let answer = match sessions::find(view, key)? {
                        SessionLookup::New => None,
                        SessionLookup::Answered(recorded) => {
                            Some(CommandResponse::Recorded(recorded))
                        }
                        SessionLookup::Reused => Some(CommandResponse::Refused(Refusal::KeyReused)),
                        SessionLookup::Expired => {
                            Some(CommandResponse::Refused(Refusal::KeyExpired))
                        }
                    };
                    if let Some(answer) = answer {
                        self.answer(*id, answer, actions);
                        return Ok(());
                    }
                }
                let keeps_answer = key.is_some();
                Job::Command {
                    id: *id,
                    keeps_answer,
                }
            }
            QueuedJob::Timer(timer) => match timers::read(view, timer)? {
                Some((mut key, payload)) => {
                    if meta.slice.is_some() {
                        key.remove(0);
                    }
                    Job::Timer { key, payload }
                }
                // An uncommitted entry cancelled or rescheduled the timer. Whether it fires is
                // known once that entry commits.
                None => {
                    self.timers.failed(timer, now.monotonic);
                    return Ok(());
                }
            },
            QueuedJob::Reply(id) => {
                let Some(message) = messages::read(view, *id)? else {
                    self.messages.remove(id);
                    return Ok(());
                };
                Job::Reply {
                    id: *id,
                    tag: message.tag,
                }
            }
        };
        let view = view.clone();
        self.running = Some(RunningJob {
            waiting,
            time_ms,
            is_stale: false,
        });
        actions.push(Action::Run {
            job,
            view,
            meta,
            time_ms,
        });
        Ok(())
    }

    pub(super) fn ran(
        &mut self,
        now: ClockReading,
        outcome: Outcome,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        let Some(running) = self.running.take() else {
            return Ok(());
        };
        match outcome {
            Outcome::Failed => self.put_off(&running.waiting, now),
            Outcome::Done { .. } if running.is_stale => self.queue.push_front(running.waiting),
            Outcome::Done {
                effects,
                answer,
                version,
            } => self.make_entry(now, running, effects, answer, version, actions)?,
        }
        Ok(())
    }

    /// Builds a log entry from a finished job.
    fn make_entry(
        &mut self,
        now: ClockReading,
        running: RunningJob,
        effects: Effects,
        answer: Option<sessions::StoredResult>,
        version: [u8; 8],
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        let kind = match &running.waiting {
            QueuedJob::Command(id, None, _) if effects.is_empty() => {
                if self.is_alone || self.has(Mutant::TrustLead) {
                    self.answer(*id, CommandResponse::Own, actions);
                } else if let Some(pending) = self.pending.back_mut() {
                    pending.answers.push((*id, None));
                } else {
                    actions.push(Action::Confirm(*id));
                }
                return Ok(());
            }
            QueuedJob::Command(..) => Kind::Command,
            QueuedJob::Timer(_) => Kind::Timer,
            QueuedJob::Reply(_) => Kind::Reply,
        };
        let index = self.last_index() + 1;
        let Some(speculative) = &self.speculative else {
            return Ok(());
        };
        let mut oldest = self.oldest_session;
        let mut draft = Draft::new(speculative, self.speculative_meta());
        draft.meta.time_ms = draft.meta.time_ms.max(running.time_ms);
        draft.meta.data_bytes = effects.data_bytes;
        let slice = self.slice_of(&running.waiting);
        match (effects.form, slice) {
            (Some(form), Some(slice)) => Record::new(Stage::Owned, form).write(&mut draft, slice),
            (Some(form), None) => draft.meta.form = form,
            (None, _) => {}
        }
        match &running.waiting {
            QueuedJob::Command(_, key, _) => {
                if let (Some(key), Some(answer)) = (key, &answer)
                    && !self.has(Mutant::ForgetSession)
                {
                    let bounds = self.options.sessions;
                    let time_ms = running.time_ms;
                    sessions::record(&mut draft, key, answer, time_ms, bounds, &mut oldest)?;
                    if self.has(Mutant::ForgetExpired) {
                        sessions::forget(&mut draft, u64::MAX, bounds)?;
                    }
                }
            }
            QueuedJob::Timer(timer) => {
                if !self.has(Mutant::KeepTimer) {
                    timers::end(&mut draft, timer)?;
                }
            }
            QueuedJob::Reply(id) => messages::end(&mut draft, *id)?,
        }
        for (key, alarm) in effects.timers {
            timers::change(&mut draft, &key, alarm)?;
        }
        for (ordinal, message) in (0..).zip(effects.messages) {
            let id = MessageId {
                index,
                ordinal,
                origin: slice.zip(self.partition),
            };
            messages::begin(&mut draft, id, &message);
        }
        // The group's keys differ from the call's, which are too many to pass through the draft.
        let (mut writes, (records, meta)) = (effects.writes, draft.finish());
        writes.extend(records);
        let mut entry = Entry {
            kind,
            time_ms: running.time_ms,
            version,
            chunks: 0,
            writes,
        };
        if let Some(chunk_bytes) = self.chunk_bytes_for(&entry.writes) {
            let staged = StagedJob {
                job: running.waiting,
                writes: std::mem::take(&mut entry.writes).into_iter(),
                entry,
                meta,
                chunk_bytes,
            };
            self.stage(now, staged, actions);
            return Ok(());
        }
        entry.writes.sort_by(|(one, _), (other, _)| one.cmp(other));
        // Check the exact size that the log and Raft will see. An entry that they reject would be
        // rerun forever.
        let logged = entry.to_bytes();
        let bytes = logged.len();
        if bytes > ENTRY_BYTES_MAX {
            self.too_large(&running, bytes, actions);
            return Ok(());
        }
        self.append(logged, entry.writes, meta, running.waiting.cause(), actions);
        self.oldest_session = oldest;
        if let QueuedJob::Command(id, ..) = running.waiting {
            self.answer(id, CommandResponse::Own, actions);
        }
        Ok(())
    }

    /// Returns the chunk size if `writes` have to be staged and can be.
    fn chunk_bytes_for(&self, writes: &[Write]) -> Option<usize> {
        self.chunk_bytes.filter(|chunk_bytes| {
            let bytes = HEADER_BYTES_MAX + write_sizes(writes).sum::<usize>();
            bytes > CHUNKS_IN_FLIGHT * chunk_bytes
                && write_sizes(writes).all(|bytes| bytes <= WRITE_BYTES_MAX)
        })
    }

    /// Proposes the next entry and continues as if it were committed.
    pub(super) fn append(
        &mut self,
        entry: Bytes,
        writes: Vec<Write>,
        meta: Meta,
        cause: Cause,
        actions: &mut Vec<Action>,
    ) {
        let (index, bytes) = (self.last_index() + 1, entry.len());
        actions.push(Action::Append { index, entry });
        if let Some(speculative) = &mut self.speculative {
            speculative.apply(writes.iter().cloned());
        }
        self.pending_bytes += bytes;
        self.pending.push_back(PendingEntry {
            index,
            bytes,
            meta,
            writes,
            cause,
            answers: Vec::new(),
        });
    }

    /// Schedules a handler for a retry.
    pub(super) fn put_off(&mut self, waiting: &QueuedJob, now: ClockReading) {
        match waiting {
            QueuedJob::Command(..) => {}
            QueuedJob::Timer(timer) => self.timers.failed(timer, now.monotonic),
            // The message is resent and gets the same response, because the callee has seen the
            // idempotency key.
            QueuedJob::Reply(id) => self.messages.failed(id, now.monotonic),
        }
    }

    fn too_large(&mut self, running: &RunningJob, bytes: usize, actions: &mut Vec<Action>) {
        match &running.waiting {
            QueuedJob::Command(id, ..) => {
                let answer = CommandResponse::Refused(Refusal::TooLarge { bytes });
                self.answer(*id, answer, actions);
            }
            // The guest's own limits are lower, so a handler should not get here. If one does, it
            // is retried.
            QueuedJob::Timer(timer) => self.timers.release(timer),
            QueuedJob::Reply(id) => self.messages.release(id),
        }
    }
}
