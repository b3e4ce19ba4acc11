//! A replica's part in the host's checkpoints, and the compaction of its log afterwards.

use super::ReplicaTask;
use crate::journal::JournalCommand;
use bookshop_replica::member::LogRetention;
use bookshop_storage::state::{Base, Layer};
use bookshop_storage::wal::Excerpt;
use std::time::Duration;
use tokio::sync::oneshot;

/// Entries retained for lagging replicas: minutes of traffic for a busy shop. The copy in the log
/// is needed only if all hosts stopped together, and is rewritten repeatedly while the group is
/// idle.
const KEPT: LogRetention = LogRetention {
    in_memory: 8 << 20,
    in_log: 1 << 20,
};
/// Entries retained in the log for a replica that is far behind, such as one that fetches a
/// snapshot. With less, a large snapshot would be outdated on arrival and be fetched repeatedly.
/// This covers a 1 GiB snapshot sent at 20 MiB/s while 2 MiB/s are written.
const KEPT_FOR_LAGGARD_BYTES: usize = 128 << 20;
/// Maximum segments retained for those entries, which share them with the entries of other groups.
const KEPT_SEGMENTS_MAX: usize = 16;

/// The progress from one checkpoint to the next.
#[derive(Default)]
pub(super) struct Compaction {
    has_asked_for_checkpoint: bool,
    /// The index of the last checkpoint, until the log is compacted.
    due: Option<u64>,
    excerpt: Option<oneshot::Receiver<Excerpt>>,
}

impl Compaction {
    pub(super) fn is_due(&self) -> bool {
        self.due.is_some()
    }
}

impl ReplicaTask {
    /// Starts a checkpoint when the group needs one. The periodic check of the log's growth is too
    /// late for large commands, and misses entries that were replayed.
    pub(super) fn ask_for_checkpoint(&mut self) {
        if self.member.group().needs_checkpoint()
            && !self.compaction.has_asked_for_checkpoint
            && self.snapshot.staged().is_none()
        {
            self.compaction.has_asked_for_checkpoint = true;
            // If the queue is full, a checkpoint follows anyway.
            let _ = self.parts.checkpoints.try_send(oneshot::channel().0);
        }
    }

    pub(super) fn freeze(&mut self, reply: oneshot::Sender<Option<(u64, Layer)>>) {
        self.compaction.has_asked_for_checkpoint = false;
        // A snapshot that is waiting for disk space may already be in the store, and older state
        // must not be written over it.
        let frozen = match self.snapshot.staged() {
            Some(_) => None,
            None => self.member.group_mut().freeze(),
        };
        self.folding = frozen.as_ref().map(|(index, _)| *index);
        // If the caller is gone, unfreeze the layer again.
        if let Err(Some(_)) = reply.send(frozen) {
            self.unfreeze();
        }
    }

    pub(super) fn unfreeze(&mut self) {
        self.folding = None;
        self.member.group_mut().unfreeze();
    }

    /// Handles a checkpoint that has reached the state store.
    pub(super) fn folded(&mut self, base: Base) {
        self.member.group_mut().folded(base);
        self.publish();
        (self.compaction.due, self.compaction.excerpt) = (self.folding.take(), None);
        self.compact_log();
        if self.compaction.is_due() {
            self.next_upkeep = Duration::ZERO;
        }
    }

    /// Compacts the log after a checkpoint, and again once no laggard needs its entries.
    pub(super) fn compact_log(&mut self) {
        let Some(folded) = self.compaction.due.or(self.member.last_unloaded()) else {
            return;
        };
        let has_laggard =
            self.parts.pins.is_fetched(&self.parts.name) || self.member.has_laggard(KEPT);
        let (through, record) = if !has_laggard || self.seen.is_full {
            self.member.compact(folded, KEPT)
        } else if self.compaction.is_due()
            && let Some(excerpt) = self.excerpt()
        {
            self.member
                .compact_for_laggard(folded, KEPT, excerpt, KEPT_FOR_LAGGARD_BYTES)
        } else {
            return;
        };
        (self.compaction.due, self.compaction.excerpt) = (None, None);
        let order = JournalCommand::Compact(self.parts.id, through, record);
        self.parts.journal.order(order);
    }

    /// Asks the log thread where the group's entries are. Returns `None` until it has responded.
    fn excerpt(&mut self) -> Option<Excerpt> {
        let excerpt = self.compaction.excerpt.get_or_insert_with(|| {
            let (reply, excerpt) = oneshot::channel();
            let order = JournalCommand::Locate(self.parts.id, KEPT_SEGMENTS_MAX, reply);
            self.parts.journal.order(order);
            excerpt
        });
        excerpt.try_recv().ok()
    }
}
