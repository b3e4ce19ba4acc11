//! Runs queued jobs and turns their outcomes into log entries.

use super::super::draft::Draft;
use super::super::entry::{ENTRY_BYTES_MAX, Entry, Kind, Write};
use super::super::event::{Action, Answer, Job, Outcome, Refusal};
use super::super::keyspace::{MessageId, Meta};
use super::super::mutant::Mutant;
use super::super::sessions::{self, Found};
use super::super::slices::{Record, Stage};
use super::super::time::Now;
use super::super::work::Effects;
use super::super::{messages, timers};
use super::{Cause, Group, GroupError, PENDING_BYTES_MAX, Pending, Running, Waiting};
use bytes::Bytes;

impl Group {
    /// Starts the next queued job if none is running.
    pub(super) fn run(&mut self, now: Now, actions: &mut Vec<Action>) -> Result<(), GroupError> {
        while self.running.is_none() && self.pending_bytes < PENDING_BYTES_MAX {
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
        now: Now,
        waiting: Waiting,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        let Some(view) = &self.speculative else {
            return Ok(());
        };
        let Some(meta) = self.confined(view, self.slice_of(&waiting))? else {
            if let Waiting::Command(id, ..) = waiting {
                let answer = Answer::Refused(Refusal::Moved);
                actions.push(Action::Answer { id, answer });
            }
            self.put_off(&waiting, now);
            return Ok(());
        };
        let time_ms = self.time.at(now);
        let job = match &waiting {
            Waiting::Command(id, key, _) => {
                if let Some(key) = key {
                    let answer = match sessions::find(view, key)? {
                        Found::New => None,
                        Found::Answered(recorded) => Some(Answer::Recorded(recorded)),
                        Found::Reused => Some(Answer::Refused(Refusal::KeyReused)),
                        Found::Expired => Some(Answer::Refused(Refusal::KeyExpired)),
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
            Waiting::Timer(timer) => match timers::read(view, timer)? {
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
            Waiting::Reply(id) => {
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
        self.running = Some(Running {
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
        now: Now,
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
            } => self.make_entry(&running, effects, answer, version, actions)?,
        }
        Ok(())
    }

    /// Builds a log entry from a finished job.
    fn make_entry(
        &mut self,
        running: &Running,
        effects: Effects,
        answer: Option<sessions::Recorded>,
        version: [u8; 8],
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        let (kind, cause) = match &running.waiting {
            Waiting::Command(id, None, _) if effects.is_empty() => {
                if self.pending.is_empty() && !self.is_alone && !self.has(Mutant::TrustLead) {
                    actions.push(Action::Confirm(*id));
                } else {
                    self.answer(*id, Answer::Own, actions);
                }
                return Ok(());
            }
            Waiting::Command(..) => (Kind::Command, Cause::Command),
            Waiting::Timer(timer) => (Kind::Timer, Cause::Timer(timer.clone())),
            Waiting::Reply(id) => (Kind::Reply, Cause::Reply(*id)),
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
        draft.extend(effects.writes);
        match &running.waiting {
            Waiting::Command(_, key, _) => {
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
            Waiting::Timer(timer) => {
                if !self.has(Mutant::KeepTimer) {
                    timers::end(&mut draft, timer)?;
                }
            }
            Waiting::Reply(id) => messages::end(&mut draft, *id)?,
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
        let (writes, meta) = draft.finish();
        let entry = Entry {
            kind,
            time_ms: running.time_ms,
            version,
            writes,
        };
        // Check the exact size that the log and Raft will see. An entry that they reject would be
        // rerun forever.
        let logged = entry.to_bytes();
        let bytes = logged.len();
        if bytes > ENTRY_BYTES_MAX {
            self.too_large(running, bytes, actions);
            return Ok(());
        }
        self.append(logged, entry.writes, meta, cause, actions);
        self.oldest_session = oldest;
        if let Waiting::Command(id, ..) = running.waiting {
            self.answer(id, Answer::Own, actions);
        }
        Ok(())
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
        self.pending.push_back(Pending {
            index,
            bytes,
            meta,
            writes,
            cause,
            answers: Vec::new(),
        });
    }

    /// Schedules a handler for a retry.
    fn put_off(&mut self, waiting: &Waiting, now: Now) {
        match waiting {
            Waiting::Command(..) => {}
            Waiting::Timer(timer) => self.timers.failed(timer, now.monotonic),
            // The message is resent and gets the same response, because the callee has seen the
            // idempotency key.
            Waiting::Reply(id) => self.messages.failed(id, now.monotonic),
        }
    }

    fn too_large(&mut self, running: &Running, bytes: usize, actions: &mut Vec<Action>) {
        match &running.waiting {
            Waiting::Command(id, ..) => {
                let answer = Answer::Refused(Refusal::TooLarge { bytes });
                self.answer(*id, answer, actions);
            }
            // The guest's own limits are lower, so a handler should not get here. If one does, it
            // is retried.
            Waiting::Timer(timer) => self.timers.release(timer),
            Waiting::Reply(id) => self.messages.release(id),
        }
    }
}
