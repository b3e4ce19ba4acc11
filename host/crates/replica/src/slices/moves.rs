//! Moves a slice to a later partition while the service keeps serving.
//!
//! 1. The receiver copies the slice while the owner serves it, then marks it `Ready`.
//! 2. The owner sees that and marks it `Given`. The slice's calls now wait.
//! 3. The receiver sees that, copies the differences, and marks it `Owned`. The calls resume.
//! 4. The former owner sees that, deletes the slice, and marks it `Gone`.
//!
//! All partitions have their replicas on the same hosts, so a leader observes the other partitions
//! through the committed state of their local replicas. That state may be stale, which only causes
//! delay: no awaited condition is ever reverted.

use super::super::draft::{Draft, DraftError};
use super::super::mutant::Mutant;
use super::super::published::Snapshot;
use super::mirror::{self, Budget, Mirror};
use super::{Record, Stage};
use bookshop_storage::state::View;
use bookshop_types::slice::Slice;
use std::sync::Arc;

/// All partitions of a service, as published by the replicas on one host.
pub struct Siblings {
    /// `None` for a replica that has not published a state yet.
    shown: Vec<Option<PartitionView>>,
    /// The number of partitions to distribute the slices over. Moves in progress finish regardless
    /// of this value.
    count: u32,
    /// Approximate bytes copied per entry.
    step_bytes: usize,
}

struct PartitionView {
    snapshot: Arc<Snapshot>,
    records: Vec<Record>,
}

/// A partition's next step for a slice.
enum Move<'a> {
    Give(u32),
    TakeOver(&'a PartitionView),
    Copy(&'a PartitionView),
    /// Deletes the slice, which then enters the given stage.
    Delete(Stage),
}

impl Siblings {
    /// Reads the slice records from each partition's snapshot.
    ///
    /// # Errors
    /// A state cannot be read.
    pub fn new(
        snapshots: impl Iterator<Item = Option<Arc<Snapshot>>>,
        count: u32,
        step_bytes: usize,
    ) -> Result<Self, DraftError> {
        let shown = (0..).zip(snapshots).map(|(partition, snapshot)| {
            let Some(snapshot) = snapshot else {
                return Ok(None);
            };
            let records = Record::read_all(&snapshot.view, partition)?;
            Ok(Some(PartitionView { snapshot, records }))
        });
        Ok(Self {
            shown: shown.collect::<Result<_, DraftError>>()?,
            count,
            step_bytes,
        })
    }

    /// Whether the slices are distributed over all partitions, with no leftover copies.
    #[must_use]
    pub fn are_settled(&self) -> bool {
        let all = self.len();
        Slice::all().all(|slice| {
            (0..all).all(|partition| match self.stage(partition, slice) {
                Some(stage) if partition == slice.home(all) => stage == Stage::Owned,
                stage => matches!(stage, Some(Stage::Absent | Stage::Gone(_))),
            })
        })
    }

    /// Drafts the next entry of `partition`, whose newest state is `view`. Returns false if there
    /// is nothing to do.
    pub(crate) fn step(
        &self,
        (partition, view): (u32, &View),
        draft: &mut Draft<'_>,
        mutant: Option<Mutant>,
    ) -> Result<bool, DraftError> {
        let records = Slice::all().zip(Record::read_all(view, partition)?);
        let next = |(slice, record): (Slice, Record)| {
            Some((self.next(partition, slice, record.stage)?, slice, record))
        };
        let mut moves: Vec<_> = records.filter_map(next).collect();
        // Takeovers go first, because calls are waiting for them.
        moves.sort_by_key(|(next, ..)| !matches!(next, Move::TakeOver(_)));
        let (has_moves, mut budget) = (!moves.is_empty(), Budget::new(self.step_bytes));
        for (next, slice, mut record) in moves {
            let (source, kinds, then) = match next {
                Move::Give(to) => (None, mirror::NOTHING, Stage::Given(to)),
                Move::Copy(owner) => {
                    record.stage = Stage::Copying;
                    (Some(owner), mirror::INERT, Stage::Ready)
                }
                Move::TakeOver(giver) => {
                    let given = &giver.records[slice.index()];
                    record.form = given.form;
                    draft.meta.time_ms = draft.meta.time_ms.max(giver.snapshot.meta.time_ms);
                    let kinds = match (given.stage, mutant) {
                        // Happens only if `group recover` lost the takeover. This copy is the best
                        // that remains.
                        (Stage::Gone(_), _) | (_, Some(Mutant::TrustCopy)) => mirror::NOTHING,
                        (_, Some(Mutant::LeaveSessions)) => mirror::DELETED,
                        (_, _) => mirror::ALL,
                    };
                    (Some(giver), kinds, Stage::Owned)
                }
                Move::Delete(then) => (None, mirror::DELETED, then),
            };
            // Only the former owner tracks its deletion progress. The cursor of a copy tracks the
            // copying instead.
            let begins_anew = then == Stage::Absent;
            let cursor = if begins_anew { &[] } else { &record.cursor[..] };
            let mirror = Mirror {
                slice,
                source: source.map(|source| &source.snapshot.view),
                target: view,
            };
            if let Some(cursor) = mirror.go_on(kinds, cursor, draft, &mut budget)? {
                Record { cursor, ..record }.write(draft, slice);
                break;
            }
            Record::new(then, record.form).write(draft, slice);
        }
        Ok(has_moves)
    }

    fn next(&self, own: u32, slice: Slice, stage: Stage) -> Option<Move<'_>> {
        match stage {
            Stage::Absent | Stage::Copying | Stage::Ready => self.fetch(own, slice, stage),
            Stage::Owned => {
                let takes = |stage: Stage| stage == Stage::Ready || stage.was_owned();
                let mut later = own + 1..self.len();
                let taker = later.find(|other| self.stage(*other, slice).is_some_and(takes));
                taker.map(Move::Give)
            }
            Stage::Given(to) => {
                let is_taken = self.stage(to, slice)?.was_owned();
                is_taken.then_some(Move::Delete(Stage::Gone(to)))
            }
            Stage::Gone(_) => None,
        }
    }

    /// Traces a slice's moves from the first partition, on behalf of a partition that never owned
    /// it.
    fn fetch(&self, own: u32, slice: Slice, stage: Stage) -> Option<Move<'_>> {
        let mut partition = 0;
        loop {
            let shown = self.shown.get(partition as usize)?.as_ref()?;
            let there = shown.records[slice.index()].stage;
            match there.successor() {
                Some(to) if to == own => return Some(Move::TakeOver(shown)),
                Some(to) if (partition + 1..own).contains(&to) => partition = to,
                // The partition count was raised again, and a later partition got the slice first.
                Some(_) => return (stage != Stage::Absent).then_some(Move::Delete(Stage::Absent)),
                None => {
                    let wants = slice.home(self.count) == own && stage != Stage::Ready;
                    return (wants && there == Stage::Owned).then_some(Move::Copy(shown));
                }
            }
        }
    }

    fn stage(&self, partition: u32, slice: Slice) -> Option<Stage> {
        let shown = self.shown.get(partition as usize)?.as_ref()?;
        Some(shown.records[slice.index()].stage)
    }

    fn len(&self) -> u32 {
        u32::try_from(self.shown.len()).unwrap_or(u32::MAX)
    }
}
