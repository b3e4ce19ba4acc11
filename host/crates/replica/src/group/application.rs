//! Applies committed entries, including those of a large command.
//!
//! Applying many megabytes at once would delay the heartbeats of every group on the thread. A
//! replica therefore applies each chunk on arrival to a private copy of its state, and the last
//! entry only swaps that copy in. The copy is a cache: it can be rebuilt from the stored chunks.

use super::super::bytes::InvalidRecord;
use super::super::chunks;
use super::super::draft::DraftError;
use super::super::entry::{Entry, Write};
use super::super::event::Action;
use super::super::keyspace::{CHUNK, MESSAGE, META, Meta, TIMER_ORDER};
use super::super::mutant::Mutant;
use super::{Cause, Group, GroupError};
use bookshop_storage::state::{Layer, View};
use bytes::Bytes;

/// Maximum chunks prepared per stored chunk, by a replica that restarted or installed a snapshot in
/// the middle of a command.
const CATCH_UP_CHUNKS: u64 = 8;

/// The committed state as it will be if the stored chunks take effect.
pub(super) struct PreparedState {
    pub view: View,
    /// The writes of the chunks, which a checkpoint must not include.
    pub writes: Layer,
    /// The number of chunks applied to `view`.
    chunks: u64,
    /// The writes among them that change timers and messages.
    scheduled: Vec<Write>,
}

impl Group {
    /// Applies the next entry. `data` is empty for an entry that does not belong to the service.
    /// Responses to this host's callers are appended to `actions`, to be sent after the state is
    /// published.
    ///
    /// # Errors
    /// See [`GroupError`].
    ///
    /// # Panics
    /// If entries are applied out of order, or a different entry is committed in place of one
    /// proposed here. Both are host bugs.
    pub fn apply(
        &mut self,
        index: u64,
        data: &Bytes,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        assert_eq!(index, self.index + 1, "entries are applied in order");
        let mine = self
            .pending
            .front()
            .is_some_and(|pending| pending.index == index);
        let pending = if mine { self.pending.pop_front() } else { None };
        self.index = index;
        self.unfolded.recent_bytes += data.len();
        if let Some(pending) = pending {
            self.pending_bytes = self.pending_bytes.saturating_sub(pending.bytes);
            self.meta = pending.meta;
            match &pending.cause {
                Cause::Command | Cause::Members | Cause::Move => {}
                Cause::Timer(timer) => self.timers.remove(timer),
                Cause::Reply(id) => self.messages.remove(id),
            }
            let answer = |(id, answer)| match answer {
                Some(answer) => Action::Answer { id, answer },
                None => Action::Confirm(id),
            };
            actions.extend(pending.answers.into_iter().map(answer));
            if !pending.writes.is_empty() {
                self.prepared = None;
                self.note(&pending.writes)?;
                self.committed.apply(pending.writes);
                return Ok(());
            }
        } else {
            assert!(
                self.pending.is_empty() || self.has(Mutant::KeepDeposed),
                "entry {index} was not proposed here, but other entries are pending"
            );
        }
        if data.is_empty() {
            return Ok(());
        }
        let entry = Entry::from_bytes(data.clone())
            .map_err(|source| GroupError::Entry { index, source })?;
        self.apply_entry(entry)?;
        if mine {
            self.rebuild();
        }
        Ok(())
    }

    /// Counts the chunks in the committed state.
    pub(super) fn count_chunks(&mut self) -> Result<(), DraftError> {
        let mut stored = self.committed.scan(&[CHUNK], Some(&[CHUNK + 1]), true);
        let last = stored.next().transpose()?;
        let last = last.and_then(|(key, _)| chunks::number(&key));
        self.stored_chunks = last.map_or(0, |last| last + 1);
        self.prepared = None;
        Ok(())
    }

    /// Applies a decoded entry to the committed state.
    fn apply_entry(&mut self, entry: Entry) -> Result<(), GroupError> {
        if let [(key, Some(_))] = &entry.writes[..]
            && let Some(number) = chunks::number(key)
        {
            self.committed.apply(entry.writes);
            self.stored_chunks = self.stored_chunks.max(number + 1);
            // The first chunk starts a new command.
            let earlier = self.prepared.take().filter(|_| number > 0);
            let mut prepared = earlier.unwrap_or_else(|| self.unprepared(number));
            let count = (number + 1).min(prepared.chunks + CATCH_UP_CHUNKS);
            self.prepare(&mut prepared, count)?;
            self.prepared = Some(prepared);
            return Ok(());
        }
        let prepared = self.prepared.take();
        if entry.chunks > 0 || (prepared.is_some() && self.has(Mutant::ApplyAbandoned)) {
            let mut prepared = prepared.unwrap_or_else(|| self.unprepared(entry.chunks));
            self.prepare(&mut prepared, entry.chunks)?;
            self.note(&prepared.scheduled)?;
            self.committed = prepared.view;
        }
        if let Some((_, Some(meta))) = entry.writes.iter().find(|(key, _)| key == META) {
            self.meta = Meta::from_bytes(meta.clone()).map_err(DraftError::from)?;
        }
        self.note(&entry.writes)?;
        self.committed.apply(entry.writes);
        Ok(())
    }

    /// Copies the committed state, which has `missed` chunks that this replica has not prepared.
    fn unprepared(&self, missed: u64) -> PreparedState {
        let forgets = self.has(Mutant::ForgetChunks);
        PreparedState {
            view: self.committed.clone(),
            writes: Layer::new(),
            chunks: if forgets { missed } else { 0 },
            scheduled: Vec::new(),
        }
    }

    /// Applies stored chunks to `prepared` until it includes `count`.
    fn prepare(&self, prepared: &mut PreparedState, count: u64) -> Result<(), DraftError> {
        while prepared.chunks < count {
            let chunk = self.committed.get(&chunks::key(prepared.chunks))?;
            let writes = chunks::decode(chunk.ok_or(InvalidRecord)?)?;
            let is_scheduled =
                |(key, _): &&Write| matches!(key.first(), Some(&(TIMER_ORDER | MESSAGE)));
            let scheduled = writes.iter().filter(is_scheduled);
            prepared.scheduled.extend(scheduled.cloned());
            for (key, value) in writes.iter().cloned() {
                prepared.writes.insert(key.into(), value);
            }
            prepared.view.apply(writes);
            prepared.chunks += 1;
        }
        Ok(())
    }
}
