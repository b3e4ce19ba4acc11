//! A group as a partition: it runs jobs only for the slices that it owns, and proposes the entries
//! that move slices.

use super::super::draft::Draft;
use super::super::entry::Entry;
use super::super::event::Action;
use super::super::keyspace::Meta;
use super::super::mutant::Mutant;
use super::super::sessions::OldestSession;
use super::super::slices::moves::Siblings;
use super::super::slices::{Record, Stage};
use super::super::time::GroupTime;
use super::{Cause, Group, GroupError, QueuedJob};
use bookshop_storage::state::View;
use bookshop_types::slice::Slice;
use std::sync::Arc;

impl Group {
    /// Returns the metadata that a job in `slice` sees in `view`, or `None` if this partition does
    /// not serve the slice.
    pub(super) fn confined(
        &self,
        view: &View,
        slice: Option<Slice>,
    ) -> Result<Option<Meta>, GroupError> {
        let meta = self.speculative_meta();
        let Some(partition) = self.partition else {
            return Ok(Some(meta));
        };
        let Some(slice) = slice else {
            return Ok(None);
        };
        let mut record = Record::read(view, partition, slice)?;
        if self.has(Mutant::ServeGiven) && matches!(record.stage, Stage::Given(_)) {
            record.stage = Stage::Owned;
        }
        Ok(record.confine(meta, slice))
    }

    /// Returns the slice of a queued job, if this group is a partition.
    pub(super) fn slice_of(&self, waiting: &QueuedJob) -> Option<Slice> {
        self.partition.and(match waiting {
            QueuedJob::Command(_, _, slice) => *slice,
            QueuedJob::Timer((_, key)) => Slice::of_key(key),
            QueuedJob::Reply(id) => id.origin.map(|(slice, _)| slice),
        })
    }

    /// Whether the uncommitted entry at `index` moves slices or is the group's own bookkeeping.
    #[must_use]
    pub fn is_move(&self, index: u64) -> bool {
        let mut pending = self.pending.iter();
        pending.any(|pending| pending.index == index && pending.cause == Cause::Move)
    }

    /// Only one move entry is in flight at a time, so commands never wait behind more than one.
    pub(super) fn see(&mut self, siblings: Arc<Siblings>) {
        let mut pending = self.pending.iter();
        if self.refusal().is_none() && !pending.any(|pending| pending.cause == Cause::Move) {
            self.siblings = Some(siblings);
        }
    }

    /// Performs the next slice move step, if any. No job runs during the step.
    pub(super) fn move_slices(
        &mut self,
        siblings: &Siblings,
        time_ms: u64,
        actions: &mut Vec<Action>,
    ) -> Result<(), GroupError> {
        let (Some(partition), Some(view)) = (self.partition, &self.speculative) else {
            return Ok(());
        };
        let mut draft = Draft::new(view, self.speculative_meta());
        draft.meta.time_ms = draft.meta.time_ms.max(time_ms);
        if !siblings.step((partition, view), &mut draft, self.options.mutant)? {
            return Ok(());
        }
        let (writes, meta) = draft.finish();
        if meta.time_ms > time_ms {
            // A slice's time must not go backwards, even if its former leader's clock was ahead.
            self.time = GroupTime::new(meta.time_ms);
        }
        let entry = Entry::internal(meta.time_ms, writes);
        self.oldest_session = OldestSession::default();
        self.append(entry.to_bytes(), entry.writes, meta, Cause::Move, actions);
        Ok(())
    }
}
