//! The group's side of a checkpoint, and the back pressure that bounds what waits for one.
//!
//! Large commands arrive faster than a disk folds them. A group that has them therefore stops at a
//! fixed size: the leader starts no job, and a follower accepts no entry.

use super::super::mutant::Mutant;
use super::Group;
use bookshop_storage::state::{Base, HeldView, Layer, View};

/// How much a leader applies beyond the size that triggers a checkpoint.
const LEADER_BACKLOG_BYTES: usize = 16 << 20;
/// The same for a follower. It is larger, so a follower with an equal disk ignores no entry.
const FOLLOWER_BACKLOG_BYTES: usize = 24 << 20;
/// How much a follower accepts before its log has saved it.
const UNSAVED_BYTES: usize = 8 << 20;
/// What a follower accepts in addition until it has a new leader's first entry, so that a failover
/// does not wait for a checkpoint.
const FAILOVER_BYTES: usize = 8 << 20;

/// The sizes of the applied entries that are not in the state store.
#[derive(Default)]
pub(super) struct Unfolded {
    pub recent_bytes: usize,
    frozen_bytes: usize,
    /// The size that triggers a checkpoint, if the driver goes by size.
    due_bytes: Option<usize>,
}

impl Unfolded {
    pub(super) fn reset(&mut self) {
        (self.recent_bytes, self.frozen_bytes) = (0, 0);
    }

    /// Returns by how much they exceed the size that triggers a checkpoint, with `more` bytes.
    fn backlog(&self, more: usize) -> usize {
        let bytes = self.recent_bytes + self.frozen_bytes + more;
        self.due_bytes.map_or(0, |due| bytes.saturating_sub(due))
    }
}

impl Group {
    /// Sets the size of entries after which the group [needs](Self::needs_checkpoint) a checkpoint.
    pub fn set_checkpoint_bytes(&mut self, bytes: usize) {
        self.unfolded.due_bytes = Some(bytes);
    }

    /// Whether the driver must start a checkpoint. Otherwise the group may stop.
    #[must_use]
    pub fn needs_checkpoint(&self) -> bool {
        let bytes = self.unfolded.recent_bytes;
        self.has_large_commands() && self.unfolded.due_bytes.is_some_and(|due| bytes >= due)
    }

    pub(crate) fn has_large_commands(&self) -> bool {
        self.chunk_bytes.is_some()
    }

    /// Whether jobs must wait for a checkpoint.
    pub(super) fn waits_for_checkpoint(&self) -> bool {
        self.has_large_commands() && self.unfolded.backlog(0) > LEADER_BACKLOG_BYTES
    }

    /// Whether a follower has room for entries, while its log is saving `unsaved_bytes`.
    pub(crate) fn accepts_entries(&self, unsaved_bytes: usize, is_new_leader: bool) -> bool {
        let reserve = if is_new_leader { FAILOVER_BYTES } else { 0 };
        let has_room = unsaved_bytes <= UNSAVED_BYTES + reserve
            && self.unfolded.backlog(unsaved_bytes) <= FOLLOWER_BACKLOG_BYTES + reserve;
        has_room || !self.has_large_commands()
    }

    /// Returns the committed state for a reader that may outlive checkpoints. Only with large
    /// commands is the memory worth an additional commit.
    #[must_use]
    pub fn hold(&self) -> HeldView {
        match self.has_large_commands() {
            true => HeldView::new(self.committed.clone(), self.index),
            false => HeldView::in_memory(self.committed.clone(), self.index),
        }
    }

    /// Freezes the changes since the last checkpoint, which may be empty, so that they can be
    /// merged into the state store as of the returned index. Returns `None` if there is no state
    /// yet. Call [`folded`](Self::folded) or [`unfreeze`](Self::unfreeze) before calling this
    /// again.
    pub fn freeze(&mut self) -> Option<(u64, Layer)> {
        if self.index == 0 && self.committed.recent().is_empty() {
            return None;
        }
        self.unfolded.frozen_bytes = std::mem::take(&mut self.unfolded.recent_bytes);
        let mut frozen = (self.index, self.committed.freeze());
        if self.has(Mutant::FoldUncommitted)
            && let (Some(pending), Some(speculative)) = (self.pending.back(), &self.speculative)
        {
            frozen = (pending.index, speculative.recent().clone());
        }
        if let Some(prepared) = &mut self.prepared {
            let own = prepared.writes.clone();
            prepared.view.freeze_with(&self.committed, own);
        }
        self.rebuild();
        Some(frozen)
    }

    /// Records that the layer from [`freeze`](Self::freeze) is now in the state store.
    pub fn folded(&mut self, base: Base) {
        self.unfolded.frozen_bytes = 0;
        drop(self.committed.folded(base.clone()));
        for view in self.copies() {
            drop(view.folded(base.clone()));
        }
    }

    /// Returns the layer from [`freeze`](Self::freeze) to the recent changes after a failed
    /// checkpoint.
    pub fn unfreeze(&mut self) {
        // A full disk does not stop the group before the log is full too.
        self.unfolded.reset();
        self.committed.unfreeze();
        if let Some(prepared) = &mut self.prepared {
            prepared.view.unfreeze();
        }
        self.rebuild();
    }

    /// Returns the views that are derived from the committed state.
    pub(super) fn copies(&mut self) -> impl Iterator<Item = &mut View> {
        let prepared = self.prepared.iter_mut().map(|prepared| &mut prepared.view);
        self.speculative.iter_mut().chain(prepared)
    }
}
