//! A group as a partition: it runs jobs only of the slices that it owns, and makes the entries by which slices move.

use super::super::draft::Draft;
use super::super::entry::{Entry, Kind};
use super::super::event::Action;
use super::super::keyspace::Meta;
use super::super::mutant::Mutant;
use super::super::sessions::Oldest;
use super::super::slices::moves::Siblings;
use super::super::slices::{Record, Stage};
use super::super::time::GroupTime;
use super::{Cause, Group, GroupError, Waiting};
use crate::storage::state::View;
use crate::values::partition::Slice;
use std::sync::Arc;

impl Group {
    /// What a job of `slice` is told of the state in `view`; none if the slice is not served here.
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

    /// The slice of what waits, if this is a partition.
    pub(super) fn slice_of(&self, waiting: &Waiting) -> Option<Slice> {
        self.partition.and(match waiting {
            Waiting::Command(_, _, slice) => *slice,
            Waiting::Timer((_, key)) => Slice::of_key(key),
            Waiting::Reply(id) => id.origin.map(|(slice, _)| slice),
        })
    }

    /// Whether an entry that is not committed yet moves slices.
    #[must_use]
    pub fn is_move(&self, index: u64) -> bool {
        let mut pending = self.pending.iter();
        pending.any(|pending| pending.index == index && pending.cause == Cause::Move)
    }

    /// One such entry is under way at a time, so commands are never behind more than one.
    pub(super) fn see(&mut self, siblings: Arc<Siblings>) {
        let mut pending = self.pending.iter();
        if self.refusal().is_none() && !pending.any(|pending| pending.cause == Cause::Move) {
            self.siblings = Some(siblings);
        }
    }

    /// Takes the next step of moving slices, if there is one. Nothing runs meanwhile.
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
            // The time of a slice must not go back because its former leader's clock was ahead.
            self.time = GroupTime::new(meta.time_ms);
        }
        let entry = Entry {
            kind: Kind::Move,
            time_ms: meta.time_ms,
            version: [0; 8],
            writes,
        };
        self.oldest_session = Oldest::default();
        self.append(entry.to_bytes(), entry.writes, meta, Cause::Move, actions);
        Ok(())
    }
}
