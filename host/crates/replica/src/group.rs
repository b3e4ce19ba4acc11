//! The state machine of a replicated service: committed state, speculative state and waiting
//! callers.
//!
//! [`Group::step`] takes an event and emits actions. It performs no I/O and never awaits. The
//! leader runs commands sequentially, each on the uncommitted results of the previous ones (the
//! *speculative* state). A command's changes become an entry, and the caller gets its response once
//! that entry is committed and applied.
//!
//! If an entry does not reach the log, it and all later entries are dropped, and work that ran on
//! them is rerun. If the replica loses leadership, all speculative work is dropped, and callers
//! receive whatever is known about the outcome. Followers only [apply](Group::apply) entries.
//!
//! The driver executes the actions in order, feeds in events, and runs guests. In the simulator,
//! the driver is a loop over virtual time.

use super::draft::DraftError;
use super::entry::{EntryError, Write};
use super::event::{Action, CommandId, CommandResponse, Delivery, Event, Refusal, UnknownOutcome};
use super::keyspace::{META, MessageId, Meta, READERS};
use super::mutant::Mutant;
use super::published::Snapshot;
use super::schedule::Schedule;
use super::sessions::{Bounds, OldestSession, SessionKey};
use super::slices::moves::Siblings;
use super::time::{ClockReading, GroupTime};
use bookshop_config::GroupName;
use bookshop_storage::state::View;
use bookshop_types::slice::Slice;
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

mod application;
mod checkpoints;
mod execution;
mod formats;
mod leadership;
mod members;
mod pending_work;
mod readers;
mod slice_moves;
mod staging;

/// Maximum queued commands. Admission already enforces the service's limits, so this only guards
/// against a bug there.
const QUEUE_MAX: usize = 100_000;
/// Maximum bytes of proposed but uncommitted entries. More would only lengthen the wait for a
/// quorum, during which a command can no longer be refused.
const PENDING_BYTES_MAX: usize = 4 << 20;
/// How often a new leader checks whether other hosts have confirmed its clock.
const CLOCK_POLL: Duration = Duration::from_millis(5);
/// Maximum timer handlers in the command queue: enough to keep the group busy, and few enough to
/// let commands interleave.
const TIMERS_BUSY_MAX: usize = 16;
/// Maximum messages in flight.
const MESSAGES_BUSY_MAX: usize = 64;

/// A fatal group error. The host reports it and stops.
#[derive(Debug, thiserror::Error)]
pub enum GroupError {
    /// The stored state cannot be read or decoded.
    #[error(transparent)]
    State(#[from] DraftError),
    /// A log entry cannot be applied.
    #[error("log entry {index} cannot be applied")]
    Entry {
        /// The entry's index.
        index: u64,
        /// The cause.
        #[source]
        source: EntryError,
    },
}

/// Settings for creating a group.
#[derive(Debug, Clone)]
pub struct Options {
    /// The group's name, which identifies its service and partition.
    pub name: String,
    /// Age and size limits for stored results.
    pub sessions: Bounds,
    /// A deliberate bug, for the simulator to find.
    pub mutant: Option<Mutant>,
}

/// A proposed entry that is not yet committed.
struct PendingEntry {
    index: u64,
    bytes: usize,
    meta: Meta,
    /// Empty if the entry is not part of the speculative state.
    writes: Vec<Write>,
    cause: Cause,
    /// Responses to send once the entry is committed. A command without one changed nothing, and
    /// then needs an [`Action::Confirm`]: the entry's votes may be older than the command.
    answers: Vec<(CommandId, Option<CommandResponse>)>,
}

/// The origin of an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Cause {
    Command,
    Timer((u64, Bytes)),
    Reply(MessageId),
    /// A membership change, which carries no service data.
    Members,
    /// A slice move, or the group's own bookkeeping.
    Move,
}

/// A queued job.
enum QueuedJob {
    Command(CommandId, Option<SessionKey>, Option<Slice>),
    Timer((u64, Bytes)),
    Reply(MessageId),
}

struct RunningJob {
    waiting: QueuedJob,
    time_ms: u64,
    /// The state that the job reads has been dropped, so the job must be rerun.
    is_stale: bool,
}

/// The group of one service.
pub struct Group {
    options: Options,
    time: GroupTime,
    committed: View,
    index: u64,
    meta: Meta,
    /// The state that commands see: committed state plus all pending entries. `None` on a follower.
    /// Each entry is applied to both views in place. With a single multi-version map, every write
    /// would copy its ancestor nodes.
    speculative: Option<View>,
    pending: VecDeque<PendingEntry>,
    pending_bytes: usize,
    queue: VecDeque<QueuedJob>,
    running: Option<RunningJob>,
    /// This replica is the only voter, so it cannot be deposed without knowing.
    is_alone: bool,
    /// The log is full, so the changes of a command could not be stored.
    is_full: bool,
    /// No new work starts. Another replica takes over once the in-flight entries are committed.
    is_closing: bool,
    timers: Schedule<(u64, Bytes)>,
    messages: Schedule<MessageId>,
    /// The oldest session in the speculative state.
    oldest_session: OldestSession,
    /// The partition number, if the service is partitioned.
    partition: Option<u32>,
    /// The state of the other partitions, held until the running job finishes.
    siblings: Option<Arc<Siblings>>,
    chunk_bytes: Option<usize>,
    staged: Option<staging::StagedJob>,
    /// The last proposed entry that bypasses the speculative state.
    staged_through: u64,
    /// The number of chunks in the committed state.
    stored_chunks: u64,
    prepared: Option<application::PreparedState>,
    /// The earliest time for the next bookkeeping entry.
    tidy_at: Duration,
    readers: readers::Readers,
    warning: Option<String>,
    unfolded: checkpoints::Unfolded,
}

impl Group {
    /// Recovers a group from its state as of entry `index`. Later entries are
    /// [applied](Self::apply) once they are known to be committed.
    ///
    /// # Errors
    /// See [`GroupError`].
    pub fn recover(options: Options, committed: View, index: u64) -> Result<Self, GroupError> {
        let mut group = Self {
            time: GroupTime::new(0),
            speculative: None,
            committed,
            index,
            meta: Meta::default(),
            pending: VecDeque::new(),
            pending_bytes: 0,
            queue: VecDeque::new(),
            running: None,
            is_alone: true,
            is_full: false,
            is_closing: false,
            timers: Schedule::default(),
            messages: Schedule::default(),
            oldest_session: OldestSession::default(),
            partition: options
                .name
                .parse()
                .ok()
                .and_then(|name: GroupName| name.partition),
            siblings: None,
            chunk_bytes: None,
            staged: None,
            staged_through: 0,
            stored_chunks: 0,
            prepared: None,
            tidy_at: Duration::ZERO,
            readers: readers::Readers::default(),
            warning: None,
            unfolded: checkpoints::Unfolded::default(),
            options,
        };
        group.look_around()?;
        Ok(group)
    }

    /// Replaces the state with a snapshot from another replica, as of entry `index`.
    ///
    /// # Errors
    /// See [`GroupError`].
    ///
    /// # Panics
    /// If this replica is the leader, which never needs a snapshot.
    pub fn replace(&mut self, committed: View, index: u64) -> Result<(), GroupError> {
        assert!(self.speculative.is_none(), "a leader received a snapshot");
        self.committed = committed;
        self.unfolded.reset();
        self.index = index;
        self.timers = Schedule::default();
        self.messages = Schedule::default();
        self.look_around()
    }

    /// Loads the metadata and the pending timers and messages from the committed state.
    fn look_around(&mut self) -> Result<(), GroupError> {
        self.meta = match self.committed.get(META).map_err(DraftError::from)? {
            Some(bytes) => Meta::from_bytes(bytes).map_err(DraftError::from)?,
            None => Meta::default(),
        };
        let readers = self.committed.get(READERS).map_err(DraftError::from)?;
        self.readers.load(readers).map_err(DraftError::from)?;
        self.count_chunks()?;
        self.find_unfinished()
    }

    /// Returns the committed state, which queries see.
    #[must_use]
    pub fn committed(&self) -> (&View, Meta, u64) {
        (&self.committed, self.meta, self.index)
    }

    /// Returns a snapshot of the committed state for publishing.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        Snapshot {
            view: self.committed.clone(),
            meta: self.meta,
            index: self.index,
            partition: self.partition,
        }
    }

    /// Counts queued and running jobs, plus uncommitted entries.
    #[must_use]
    pub fn backlog(&self) -> usize {
        let has_job = self.running.is_some() || self.staged.is_some();
        self.queue.len() + usize::from(has_job) + self.pending.len()
    }

    /// Returns the numbers of pending messages and timers.
    #[must_use]
    pub fn unfinished(&self) -> (usize, usize) {
        (self.messages.len(), self.timers.len())
    }

    /// Returns the monotonic time by which the next [`Event::Tick`] is due, or `None` if nothing is
    /// scheduled.
    pub fn next_tick(&mut self, now: ClockReading) -> Option<Duration> {
        if !self.leads() || self.is_closing || self.is_full {
            return None;
        }
        if !self.knows_time(now) {
            return Some(now.monotonic.saturating_add(CLOCK_POLL));
        }
        let time_ms = self.time.at(now);
        let due = self.timers.first_ready().map(|(due_ms, _)| {
            let left = due_ms.saturating_sub(time_ms);
            now.monotonic.saturating_add(Duration::from_millis(left))
        });
        // At the concurrency limit, only a completion can unblock work, so no tick is needed.
        let timers = [due, self.timers.next_retry()]
            .into_iter()
            .filter(|_| self.timers.busy() < TIMERS_BUSY_MAX);
        let messages = [self.messages.next_retry()]
            .into_iter()
            .filter(|_| self.messages.busy() < MESSAGES_BUSY_MAX);
        let tidy = self.tidy_due().filter(|_| !self.is_busy());
        timers.chain(messages).chain([tidy]).flatten().min()
    }

    /// Whether this replica is the leader.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.speculative.is_some()
    }

    /// Sets whether the log is full. While it is, commands are refused and handlers wait.
    pub(crate) fn set_full(&mut self, is_full: bool) {
        self.is_full = is_full;
    }

    /// Whether the log is full.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.is_full
    }

    /// Stops or resumes starting new work, for a leadership transfer. Queued commands get no
    /// response yet: they either resume, or are refused when this replica steps down.
    pub(crate) fn set_closing(&mut self, is_closing: bool) {
        self.is_closing = is_closing;
    }

    /// Whether the group accepts commands.
    #[must_use]
    pub fn serves(&self) -> bool {
        self.leads() && !self.is_closing
    }

    /// Whether the running job must be rerun because the state it reads was dropped.
    #[must_use]
    pub fn is_stale(&self) -> bool {
        self.running
            .as_ref()
            .is_some_and(|running| running.is_stale)
    }

    /// Whether a job is running or an entry is uncommitted.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        self.running.is_some() || !self.pending.is_empty()
    }

    /// Handles `event` and appends the resulting actions.
    ///
    /// # Errors
    /// See [`GroupError`]. The actions must be discarded in that case.
    pub fn step(
        &mut self,
        now: ClockReading,
        event: Event,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        match event {
            Event::Command { id, mut key, slice } => {
                if let (Some(key), Some(slice)) = (&mut key, slice) {
                    // This keeps a slice's sessions contiguous, so that they can move with it.
                    key.hash[0] = slice.byte();
                }
                if let Some(refusal) = self.refusal() {
                    let answer = CommandResponse::Refused(refusal);
                    actions.push(Action::Answer { id, answer });
                } else {
                    self.queue.push_back(QueuedJob::Command(id, key, slice));
                }
            }
            Event::Siblings(siblings) => self.see(siblings),
            Event::Ran(outcome) => self.ran(now, outcome, actions)?,
            Event::Leads => self.lead(),
            Event::Follows => {
                self.abandon(now, Refusal::NotLeading, actions);
                self.follow(actions);
            }
            Event::Refused(index) => {
                self.abandon(now, Refusal::NotLeading, actions);
                self.refuse(index, actions);
            }
            Event::Stuck => self.doubt(UnknownOutcome::DiskFull, actions),
            Event::Tick => {}
            // Sent during an earlier leadership of this replica. The current leader resends the
            // message.
            Event::Delivered { .. } if !self.leads() => {}
            Event::Delivered { id, delivery } => match delivery {
                Delivery::Done => self.queue.push_back(QueuedJob::Reply(id)),
                Delivery::Failed if self.has(Mutant::SendOnce) => self.messages.remove(&id),
                Delivery::Failed => self.messages.failed(&id, now.monotonic),
            },
        }
        if self.is_full {
            self.abandon(now, Refusal::DiskFull, actions);
        }
        if !self.leads() || self.is_closing || self.is_full || !self.knows_time(now) {
            // Drop these views now, because they prevent the state store from reusing their pages.
            self.siblings = None;
            return Ok(());
        }
        self.fire(now);
        self.deliver(now, actions)?;
        self.run(now, actions)
    }

    /// Whether the group may use the time of `now`. A host that has just started can win an
    /// election before it has read another host's clock.
    fn knows_time(&self, now: ClockReading) -> bool {
        now.confirmation.suffices(!self.is_alone)
    }

    /// Returns the reason that a command cannot be accepted, if any.
    fn refusal(&self) -> Option<Refusal> {
        if !self.leads() || self.is_closing {
            return Some(Refusal::NotLeading);
        }
        if self.is_full {
            return Some(Refusal::DiskFull);
        }
        (self.queue.len() >= QUEUE_MAX).then_some(Refusal::Overloaded)
    }

    /// Returns the metadata of the speculative state.
    fn speculative_meta(&self) -> Meta {
        self.pending
            .back()
            .map_or(self.meta, |pending| pending.meta)
    }

    /// Responds to a caller once everything that its command read is committed.
    fn answer(&mut self, id: CommandId, answer: CommandResponse, actions: &mut Vec<Action>) {
        let is_hasty = self.has(Mutant::AnswerBeforeCommit);
        match self.pending.back_mut() {
            Some(pending) if !is_hasty => pending.answers.push((id, Some(answer))),
            Some(_) | None => actions.push(Action::Answer { id, answer }),
        }
    }

    fn has(&self, mutant: Mutant) -> bool {
        self.options.mutant == Some(mutant)
    }

    /// Returns the index of the last proposed or applied entry.
    #[must_use]
    pub fn last_index(&self) -> u64 {
        self.pending
            .back()
            .map_or(self.index, |pending| pending.index)
    }
}

#[cfg(test)]
mod tests;
