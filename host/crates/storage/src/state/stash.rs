//! Buffers writes in memory while the disk is full.
//!
//! After any failed write, redb fails permanently, along with every snapshot. A full disk is
//! therefore hidden from it. From the first write that does not fit, all writes are buffered here
//! in order, split into epochs wherever redb requested a sync. The disk keeps its contents from the
//! last real sync. Once there is space, the epochs are written and synced in order, so the disk is
//! always in a state that redb could have produced.
//!
//! The buffer is bounded because [`Store`](super::Store) commits nothing more until it is empty,
//! and aborts a transaction when it starts to fill.

use super::pages::BLOCK_BYTES;
use std::collections::{BTreeMap, VecDeque};
use std::io;

type Block = Box<[u8; BLOCK_BYTES]>;

/// Writes waiting for disk space, at redb's offsets.
#[derive(Debug, Default)]
pub(super) struct Stash {
    epochs: VecDeque<Epoch>,
}

/// The changes between two syncs.
#[derive(Debug, Default)]
pub(super) struct Epoch {
    /// The file's minimum length during the epoch. Anything beyond it reads as zeros.
    shortest: Option<u64>,
    /// The file's final length, if it was set.
    length: Option<u64>,
    blocks: BTreeMap<u64, Block>,
}

impl Stash {
    pub(super) fn is_empty(&self) -> bool {
        self.epochs.is_empty()
    }

    /// Starts buffering.
    pub(super) fn begin(&mut self) {
        if self.epochs.is_empty() {
            self.epochs.push_back(Epoch::default());
        }
    }

    /// Marks a sync request.
    pub(super) fn barrier(&mut self) {
        if self.epochs.back().is_some_and(|epoch| !epoch.is_empty()) {
            self.epochs.push_back(Epoch::default());
        }
    }

    /// Buffers a whole block.
    pub(super) fn write(&mut self, block: u64, bytes: Block) {
        self.begin();
        let last = self.epochs.back_mut().expect("begin created an epoch");
        last.blocks.insert(block, bytes);
    }

    /// Buffers a length change.
    pub(super) fn set_len(&mut self, length: u64) {
        self.begin();
        let last = self.epochs.back_mut().expect("begin created an epoch");
        last.shortest = Some(
            last.shortest
                .map_or(length, |shortest| shortest.min(length)),
        );
        last.length = Some(length);
        drop(last.blocks.split_off(&length.div_ceil(BLOCK_BYTES as u64)));
    }

    /// Returns a block's content if it differs from the file's.
    pub(super) fn read(&self, block: u64) -> Option<Block> {
        let end = (block + 1) * BLOCK_BYTES as u64;
        self.epochs.iter().rev().find_map(|epoch| {
            let is_cut = || epoch.shortest.is_some_and(|shortest| end > shortest);
            epoch
                .blocks
                .get(&block)
                .cloned()
                .or_else(|| is_cut().then(|| Box::new([0; BLOCK_BYTES])))
        })
    }

    /// Returns the oldest epoch, which stays until [`forget_oldest`](Self::forget_oldest).
    pub(super) fn oldest(&self) -> Option<&Epoch> {
        self.epochs.front()
    }

    /// Drops the oldest epoch once it is on disk.
    pub(super) fn forget_oldest(&mut self) {
        self.epochs.pop_front();
    }
}

impl Epoch {
    pub(super) fn is_empty(&self) -> bool {
        self.length.is_none() && self.blocks.is_empty()
    }

    /// Replays the buffered changes. Idempotent.
    pub(super) fn replay(
        &self,
        mut set_len: impl FnMut(u64) -> io::Result<()>,
        mut write: impl FnMut(u64, &[u8]) -> io::Result<()>,
        length: u64,
    ) -> io::Result<()> {
        if let Some(shortest) = self.shortest.filter(|shortest| *shortest < length) {
            set_len(shortest)?;
        }
        if let Some(length) = self.length {
            set_len(length)?;
        }
        self.blocks
            .iter()
            .try_for_each(|(block, bytes)| write(block * BLOCK_BYTES as u64, bytes.as_slice()))
    }
}
