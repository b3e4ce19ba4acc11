//! The leader's side of a large command: it proposes the [chunks](crate::chunks) a few at a time,
//! then the entry that applies them. It also deletes the chunks of abandoned commands.
//!
//! These entries bypass the speculative state, so no job starts until they are committed. Until the
//! last entry is proposed, the command can be refused as not executed.

use super::super::chunks;
use super::super::entry::{Entry, Write};
use super::super::event::{Action, CommandResponse, Refusal};
use super::super::keyspace::{META, Meta};
use super::super::sessions::OldestSession;
use super::super::time::ClockReading;
use super::{Cause, Group, QueuedJob};
use bytes::Bytes;
use std::time::Duration;

/// A job is staged if its entry would be larger than this many chunks. The next chunk waits while
/// as many are uncommitted, so other groups never queue behind much in the shared log.
pub(super) const CHUNKS_IN_FLIGHT: usize = 2;
/// Minimum time between two bookkeeping entries, in case Raft keeps refusing them.
const TIDY_INTERVAL: Duration = Duration::from_millis(100);

/// A finished job whose chunks are being proposed.
pub(super) struct StagedJob {
    pub job: QueuedJob,
    /// The last entry. It counts the chunks proposed so far, and has no writes yet.
    pub entry: Entry,
    /// The writes that are in no chunk yet.
    pub writes: std::vec::IntoIter<Write>,
    /// The metadata after the last entry.
    pub meta: Meta,
    pub chunk_bytes: usize,
}

impl Group {
    /// Sets the [size of chunks](chunks::size_for). With `None`, a job must fit in one entry.
    pub fn set_chunk_bytes(&mut self, chunk_bytes: Option<usize>) {
        self.chunk_bytes = chunk_bytes;
    }

    /// Whether jobs must wait for entries that the speculative state does not include.
    pub(super) fn is_staging(&self) -> bool {
        self.staged.is_some() || self.index < self.staged_through
    }

    /// Starts staging a job. Its first chunk takes the next index, which identifies its messages.
    pub(super) fn stage(
        &mut self,
        now: ClockReading,
        staged: StagedJob,
        actions: &mut Vec<Action>,
    ) {
        self.staged = Some(staged);
        self.oldest_session = OldestSession::default();
        match self.readers.outdated() {
            Some(host) => self.abandon(now, Refusal::Outdated(host), actions),
            None => self.propose_chunk(actions),
        }
    }

    /// Proposes the next entries of the staged job, if there is one.
    pub(super) fn continue_staging(&mut self, now: ClockReading, actions: &mut Vec<Action>) {
        while let Some(staged) = &self.staged
            && self.pending_bytes < CHUNKS_IN_FLIGHT * staged.chunk_bytes
        {
            if staged.writes.len() > 0 {
                self.propose_chunk(actions);
            } else if self.is_changing() {
                // The change may add a member that cannot read the last entry.
                return;
            } else if let Some(host) = self.readers.outdated() {
                self.abandon(now, Refusal::Outdated(host), actions);
            } else {
                self.propose_last(actions);
            }
        }
    }

    fn propose_chunk(&mut self, actions: &mut Vec<Action>) {
        let Some(staged) = &mut self.staged else {
            return;
        };
        let (chunk, count) = chunks::encode(staged.writes.as_slice(), staged.chunk_bytes);
        staged.writes.by_ref().take(count).for_each(drop);
        let write = (chunks::key(staged.entry.chunks), Some(chunk));
        staged.entry.chunks += 1;
        let entry = Entry::internal(staged.entry.time_ms, vec![write]);
        self.propose(&entry, self.speculative_meta(), Cause::Command, actions);
    }

    fn propose_last(&mut self, actions: &mut Vec<Action>) {
        let Some(mut staged) = self.staged.take() else {
            return;
        };
        // An abandoned command may have left more chunks than this one has.
        let stored = staged.entry.chunks.max(self.stored_chunks);
        let meta = (Bytes::from_static(META), Some(staged.meta.to_bytes()));
        staged.entry.writes = deletions(stored).chain([meta]).collect();
        self.propose(&staged.entry, staged.meta, staged.job.cause(), actions);
        if let QueuedJob::Command(id, ..) = staged.job {
            self.answer(id, CommandResponse::Own, actions);
        }
    }

    /// Proposes an entry that the leader applies like a follower.
    fn propose(&mut self, entry: &Entry, meta: Meta, cause: Cause, actions: &mut Vec<Action>) {
        self.append(entry.to_bytes(), Vec::new(), meta, cause, actions);
        self.staged_through = self.last_index();
    }

    /// Gives up the staged job, if there is one. It has no effect, and a handler is retried.
    pub(super) fn abandon(&mut self, now: ClockReading, why: Refusal, actions: &mut Vec<Action>) {
        let Some(StagedJob { job, .. }) = self.staged.take() else {
            return;
        };
        if let QueuedJob::Command(id, ..) = job {
            let answer = CommandResponse::Refused(why);
            return actions.push(Action::Answer { id, answer });
        }
        if matches!(why, Refusal::Outdated(_)) {
            self.warning = Some(format!("a timer or reply handler will be retried: {why}"));
        }
        self.put_off(&job, now);
    }

    /// Returns when the next bookkeeping entry is due, if one is needed.
    pub(super) fn tidy_due(&self) -> Option<Duration> {
        let is_needed = self.stored_chunks > 0 || self.must_record_readers();
        (is_needed && !self.is_staging()).then_some(self.tidy_at)
    }

    /// Deletes leftover chunks and records which members read format 2, if either is due.
    pub(super) fn tidy(&mut self, now: ClockReading, actions: &mut Vec<Action>) {
        if self.tidy_due().is_none_or(|due| now.monotonic < due) {
            return;
        }
        self.tidy_at = now.monotonic.saturating_add(TIDY_INTERVAL);
        let readers = self.must_record_readers().then(|| self.readers.to_write());
        let writes = deletions(self.stored_chunks).chain(readers).collect();
        let meta = self.speculative_meta();
        let entry = Entry::internal(meta.time_ms, writes);
        self.propose(&entry, meta, Cause::Move, actions);
    }

    fn must_record_readers(&self) -> bool {
        self.chunk_bytes.is_some() && self.readers.has_news()
    }
}

fn deletions(count: u64) -> impl Iterator<Item = Write> {
    (0..count).map(|number| (chunks::key(number), None))
}
