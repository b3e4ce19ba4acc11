//! Tracks a group's pending timers and messages, and starts them when they are due.

use super::super::draft::DraftError;
use super::super::entry::Write;
use super::super::event::{Action, Outgoing};
use super::super::keyspace::{self, CHUNK, MESSAGE, MessageId, READERS, TIMER_ORDER};
use super::super::messages;
use super::super::mutant::Mutant;
use super::super::time::ClockReading;
use super::{Group, GroupError, MESSAGES_BUSY_MAX, QueuedJob, TIMERS_BUSY_MAX};
use bookshop_config::GroupName;

impl Group {
    /// Loads the pending timers and messages from the committed state.
    pub(super) fn find_unfinished(&mut self) -> Result<(), GroupError> {
        let mut writes = Vec::new();
        for prefix in [TIMER_ORDER, MESSAGE] {
            let forgotten = match self.options.mutant {
                Some(Mutant::ForgetMessages) => Some(MESSAGE),
                Some(Mutant::ForgetTimers) => Some(TIMER_ORDER),
                Some(_) | None => None,
            };
            if forgotten == Some(prefix) {
                continue;
            }
            for pair in self.committed.scan(&[prefix], Some(&[prefix + 1]), false) {
                let (key, value) = pair.map_err(DraftError::from)?;
                writes.push((key, Some(value)));
            }
        }
        self.note(&writes)
    }

    /// Updates the schedules, and what else the group keeps in memory, from committed writes.
    pub(super) fn note(&mut self, writes: &[Write]) -> Result<(), GroupError> {
        for (key, value) in writes {
            match key.first() {
                Some(&TIMER_ORDER) => {
                    let timer = keyspace::split_numbered(key).map_err(DraftError::from)?;
                    match value {
                        Some(_) => self.timers.add(timer),
                        None => self.timers.remove(&timer),
                    }
                }
                Some(&MESSAGE) => {
                    let id = MessageId::from_key(key).map_err(DraftError::from)?;
                    match value {
                        Some(_) => self.messages.add(id),
                        None => self.messages.remove(&id),
                    }
                }
                // Chunks are always deleted together.
                Some(&CHUNK) if value.is_none() => self.stored_chunks = 0,
                Some(_) if key == READERS => {
                    self.readers.load(value.clone()).map_err(DraftError::from)?;
                }
                Some(_) | None => {}
            }
        }
        Ok(())
    }

    /// Queues the handlers of timers that are due.
    pub(super) fn fire(&mut self, now: ClockReading) {
        let mut time_ms = self.time.at(now);
        if self.has(Mutant::FireEarly) {
            time_ms += 300;
        }
        while self.timers.busy() < TIMERS_BUSY_MAX
            && let Some(timer) = self
                .timers
                .take(now.monotonic, |(due_ms, _)| *due_ms <= time_ms)
        {
            self.queue.push_back(QueuedJob::Timer(timer));
        }
    }

    /// Sends messages, oldest first.
    pub(super) fn deliver(
        &mut self,
        now: ClockReading,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        while self.messages.busy() < MESSAGES_BUSY_MAX
            && let Some(id) = self.messages.take(now.monotonic, |_| true)
        {
            let Some(message) = messages::read(&self.committed, id)? else {
                self.messages.remove(&id);
                continue;
            };
            let slice = id.origin.map(|(slice, _)| slice);
            if self.confined(&self.committed, slice)?.is_none() {
                self.messages.failed(&id, now.monotonic);
                continue;
            }
            let mut key = messages::key(GroupName::service_of(&self.options.name), id);
            if self.has(Mutant::FreshMessageKey) {
                key[..8].copy_from_slice(&(now.monotonic.as_micros() as u64).to_le_bytes());
            }
            actions.push(Action::Deliver(Outgoing { id, message, key }));
        }
        Ok(())
    }
}
