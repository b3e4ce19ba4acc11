//! The group's side of a checkpoint.

use super::super::mutant::Mutant;
use super::Group;
use bookshop_storage::state::{Base, Layer, View};

/// A group with large commands starts no job once it has applied this much during one checkpoint.
/// It can write faster than a checkpoint, and each checkpoint would then be larger than the last.
const BACKLOG_BYTES_MAX: usize = 16 << 20;

impl Group {
    /// Whether jobs must wait for the running checkpoint, so that memory stays bounded.
    pub(super) fn waits_for_checkpoint(&self) -> bool {
        self.chunk_bytes.is_some() && self.checkpoint_backlog > Some(BACKLOG_BYTES_MAX)
    }

    /// Freezes the changes since the last checkpoint, which may be empty, so that they can be
    /// merged into the state store as of the returned index. Returns `None` if there is no state
    /// yet. Call [`folded`](Self::folded) or [`unfreeze`](Self::unfreeze) before calling this
    /// again.
    pub fn freeze(&mut self) -> Option<(u64, Layer)> {
        if self.index == 0 && self.committed.recent().is_empty() {
            return None;
        }
        self.checkpoint_backlog = Some(0);
        if self.has(Mutant::FoldUncommitted)
            && let (Some(pending), Some(speculative)) = (self.pending.back(), &self.speculative)
        {
            let (index, layer) = (pending.index, speculative.recent().clone());
            self.committed.freeze();
            self.rebuild();
            return Some((index, layer));
        }
        let layer = self.committed.freeze();
        self.rebuild();
        Some((self.index, layer))
    }

    /// Records that the layer from [`freeze`](Self::freeze) is now in the state store.
    pub fn folded(&mut self, base: Base) {
        self.checkpoint_backlog = None;
        drop(self.committed.folded(base.clone()));
        for view in self.copies() {
            drop(view.folded(base.clone()));
        }
    }

    /// Returns the layer from [`freeze`](Self::freeze) to the recent changes after a failed
    /// checkpoint.
    pub fn unfreeze(&mut self) {
        self.checkpoint_backlog = None;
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
