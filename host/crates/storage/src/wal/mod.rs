//! The host's write-ahead log. The entries of all groups share one sequence of files and one fsync.
//!
//! A single thread owns the log. Entries are appended to an in-memory batch; [`Log::sync`] writes
//! the batch and syncs once for all groups. A group's entries have consecutive indexes. Appending
//! at an existing index drops that entry and all later ones (Raft truncation). Each group may also
//! have one small state record, and the latest one wins. Entries that the state store already holds
//! are compacted: a segment is retained only while some group needs it.
//!
//! # On-disk format
//! The log consists of equal-sized segments named `NNNNNNNNNN.log`, numbered from 1 without gaps.
//! Segments are zero-filled before use, because an overwrite syncs in half the time of an append.
//! Numbers are never reused: the file of an obsolete segment is recycled under a new number. All
//! data is written in 512-byte sectors (`sector.rs`), each with a checksum, the segment number and
//! its own position. A batch (`batch.rs`) holds records (`record.rs`) and starts on a sector
//! boundary, so writing it never touches another batch's sectors. The first batch of a segment
//! starts with the positions and state of every group. A segment therefore never depends on an
//! earlier one for these, and a missing segment is detected.
//!
//! # Crash recovery
//! A batch is written only after the previous one was synced, so a later batch proves that the
//! earlier one was durable. `walk.rs` has the rules that distinguish a torn tail, which was never
//! acknowledged, from corruption ([`OpenError::Corrupt`]). Before any new write, opening the log
//! zeroes the remains of a torn batch, then rewrites and syncs the last batch. After a failed sync,
//! that batch may exist only in the page cache.
//!
//! # Corruption detection
//! Flipped bits are detected in every batch, including the last, because a crash cannot cause them.
//! An acknowledged write that landed elsewhere in its segment is detected where it landed. A lost
//! write is detected once anything has been written after it. One window remains: the disk loses
//! the *whole* last batch, and the host stops before the next batch or [`Log::mark`]. `must_have`
//! closes this window for entries that the state store already holds. A flipped bit in one of the
//! two sectors where the next batch may start is also reported, although no data is lost. A flip
//! elsewhere in unused space is not reported.
//!
//! # Disk space
//! Entries are accepted only while a spare segment follows the active one (otherwise
//! [`AppendError::Full`]). A batch in progress therefore never runs out of space, and there is
//! always space for the compaction records that free segments.
//!
//! Copy-on-write file systems (btrfs, ZFS) need free space even to overwrite a preallocated
//! segment. In that case [`Log::sync`] returns [`SyncError::Full`] and leaves the batch unchanged,
//! and a retry writes it once space is available. A failed fsync is fatal regardless of the error:
//! a disk that runs out of space that late may have dropped any write.
//!
//! The size of the log depends on the live data, not on the total ever written: live entries of
//! low-traffic groups are copied out of old segments (`relocation.rs`).

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use bookshop_os::BlockDisk;

mod append;
mod batch;
mod check;
mod error;
mod excerpt;
mod groups;
mod open;
mod read;
mod record;
mod relocation;
mod sector;
mod segment;
mod sync;
mod walk;

#[cfg(test)]
mod tests;

pub use check::{DumpItem, GroupReport, Report, SegmentReport, check, dump};
pub use error::{AppendError, OpenError, ReadError, SyncError};
pub use excerpt::Excerpt;
use groups::{Group, Groups};
pub use open::{Recovery, TornTail};
pub use record::StoredRecord;
use segment::{Segment, Spares};
pub use walk::Problem;

/// The format version that this binary writes, and the newest that it reads.
pub const VERSION: u32 = 1;

/// Minimum segment size. It fits the positions of a few groups and one entry.
pub(crate) const SEGMENT_BYTES_MIN: u64 = 16 << 10;

/// Maximum segment size. Opening the log reads a whole segment into memory.
pub(crate) const SEGMENT_BYTES_MAX: u64 = 1 << 30;

/// Maximum size of a group's state. Every segment starts with the states of all groups.
pub const STATE_BYTES_MAX: usize = 64 << 10;

/// Log settings.
#[derive(Clone, Debug)]
pub struct Options {
    /// Segment size: a multiple of 512, from [`SEGMENT_BYTES_MIN`] to [`SEGMENT_BYTES_MAX`].
    pub segment_bytes: u64,
    /// Extracts from a group's state the last index that the state store may hold from an external
    /// snapshot, without those entries ever having been in the log. Returns 0 if there is no such
    /// snapshot.
    pub elsewhere: fn(&[u8]) -> u64,
    /// An injected bug, used to prove that simulations would detect it.
    pub mutant: Option<Mutant>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            segment_bytes: 32 << 20,
            elsewhere: |_| 0,
            mutant: None,
        }
    }
}

/// Bugs that can be injected on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A batch is acknowledged without being synced.
    SkipSync,
    /// A batch with missing sectors is accepted as complete.
    AcceptTornTail,
    /// Sectors written before the file was recycled are accepted as part of the current segment.
    AnyGeneration,
    /// Segments are recycled before the log records that they are obsolete.
    RecycleTooEarly,
    /// The remains of a torn batch stay on disk.
    KeepTornTail,
    /// A failed attempt to erase a torn batch is not retried.
    CutOnce,
    /// The last batch is not rewritten when the log is opened.
    TrustLastBatch,
    /// Segments do not start with the group states.
    ForgetStates,
    /// The log continues after a failed sync.
    IgnoreFailedSync,
    /// Live entries of quiet groups are not relocated, so they pin old segments.
    HoldSegments,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Self; 10] = [
        Self::SkipSync,
        Self::AcceptTornTail,
        Self::AnyGeneration,
        Self::RecycleTooEarly,
        Self::KeepTornTail,
        Self::CutOnce,
        Self::TrustLastBatch,
        Self::ForgetStates,
        Self::IgnoreFailedSync,
        Self::HoldSegments,
    ];

    /// Returns the mutant's command-line name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::SkipSync => "skip-sync",
            Self::AcceptTornTail => "accept-torn-tail",
            Self::AnyGeneration => "any-generation",
            Self::RecycleTooEarly => "recycle-too-early",
            Self::KeepTornTail => "keep-torn-tail",
            Self::CutOnce => "cut-once",
            Self::TrustLastBatch => "trust-last-batch",
            Self::ForgetStates => "forget-states",
            Self::IgnoreFailedSync => "ignore-failed-sync",
            Self::HoldSegments => "hold-segments",
        }
    }
}

/// A record replayed by [`Log::open`], in write order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record<'a> {
    /// An entry. It replaces the group's entries at and after its index. It may already have been
    /// compacted.
    Entry {
        /// The group ID.
        group: u32,
        /// The entry's index.
        index: u64,
        /// The appended bytes.
        payload: &'a [u8],
    },
    /// A group's state. It replaces earlier states.
    State {
        /// The group ID.
        group: u32,
        /// The state's bytes.
        bytes: &'a [u8],
    },
}

/// A host's write-ahead log.
pub struct Log {
    folder: PathBuf,
    mutant: Option<Mutant>,
    /// Segments that hold batches, oldest first. The next batch goes to the last one.
    segments: VecDeque<Segment>,
    spares: Spares,
    groups: Groups,
    /// Data appended since the last sync, destined for the last segments. It has one part, or two
    /// if it crosses a segment boundary.
    batch: Vec<Part>,
    /// The buffer of an earlier part, retained for reuse.
    spare_part: Vec<u8>,
    /// The sectors of the part being written.
    out: Vec<u8>,
    next_sequence: u64,
    /// Size of the positions and states of all groups at the start of a segment.
    carried_bytes: usize,
    entry_bytes_max: usize,
    carried_bytes_max: usize,
    /// Number of oldest segments that can be retired.
    unneeded: usize,
    /// Bytes written since the last maintenance of the spare segments.
    written: u64,
    /// Total bytes written, as far as known.
    total: u64,
    /// Batch syncs since the log was opened.
    syncs: u64,
    maintained: bool,
    /// Whether a mark was written after the last batch.
    marked: bool,
    /// The disk had no space for the batch, which is frozen until it is written. After a crash, a
    /// different batch at the same position would be indistinguishable from corruption.
    is_stalled: bool,
    failed: bool,
}

/// The part of a batch that goes to one segment in one write.
struct Part {
    segment: u32,
    /// The part's first sector.
    position: u32,
    /// A placeholder for the header, followed by the records.
    bytes: Vec<u8>,
}

impl Log {
    /// Opens the log in `folder`, creating the directory if needed, and passes its records to
    /// `replay` in order. On success the replayed records are durable. On error the caller must
    /// discard them.
    ///
    /// `must_have` lists indexes that are known to have been acknowledged, for example because the
    /// state store holds them.
    ///
    /// # Errors
    /// - [`OpenError::Corrupt`]: acknowledged data is missing or has changed. The disk is left
    ///   untouched.
    /// - [`OpenError::NewerFormat`]: a newer version of the binary wrote the log. The disk is left
    ///   untouched.
    /// - [`OpenError::Full`]: there is no space for the first segment.
    /// - [`OpenError::Io`]: the disk failed.
    pub fn open(
        disk: Arc<dyn BlockDisk>,
        folder: &Path,
        options: &Options,
        must_have: &[(u32, u64)],
        replay: &mut dyn FnMut(Record<'_>),
    ) -> Result<(Self, Recovery), OpenError> {
        open::open(disk, folder, options, must_have, replay)
    }

    /// Appends an entry to the batch. `index` must be the group's last index plus one, or an
    /// existing index, which drops that entry and all later ones. A group's first entry may have
    /// any index except 0.
    ///
    /// # Errors
    /// Nothing is appended on error:
    /// - [`AppendError::Full`]: the disk is full. Appends succeed again once space is available.
    /// - [`AppendError::BatchFull`]: call [`sync`](Self::sync) first.
    /// - [`AppendError::TooLarge`]: the entry exceeds the size that fits in a segment,
    ///   or too many groups exist to fit at the start of a segment.
    /// - [`AppendError::Failed`]: an earlier sync failed.
    pub fn append(&mut self, group: u32, index: u64, payload: &[u8]) -> Result<(), AppendError> {
        append::entry(self, group, index, payload)
    }

    /// Sets a group's state as part of the batch. The state persists until it is replaced.
    ///
    /// # Errors
    /// Same as [`append`](Self::append), except that this call may use the reserved space that
    /// entries cannot. `TooLarge` means that the state exceeds [`STATE_BYTES_MAX`], or that all
    /// states together exceed a quarter of a segment.
    pub fn set_state(&mut self, group: u32, bytes: &[u8]) -> Result<(), AppendError> {
        append::state(self, group, bytes)
    }

    /// Makes all appended data durable with one write and one fsync, or two of each if the batch
    /// crosses a segment boundary.
    ///
    /// # Errors
    /// - [`SyncError::Full`]: the disk is full. The batch is retained, further appends are refused,
    ///   and the call may be retried at any time.
    /// - Any other error: the batch may or may not be durable, and every later call fails. Never
    ///   retry; drop the log and reopen it.
    pub fn sync(&mut self) -> Result<(), SyncError> {
        sync::sync(self)
    }

    /// Runs the work that can wait until a sync has been acknowledged: retires obsolete segments
    /// and incrementally preallocates new ones. If this call is skipped, [`sync`](Self::sync) does
    /// the work before it writes. Live entries of old segments are relocated into the next batch,
    /// so there may be [data to sync](Self::is_pending) afterwards.
    ///
    /// # Errors
    /// Same as [`sync`](Self::sync), but data that was already synced stays durable.
    pub fn maintain(&mut self) -> Result<(), SyncError> {
        sync::maintain(self)
    }

    /// Writes and syncs a mark after the last batch, so that the loss of that batch would be
    /// detected. Intended for idle periods. Does nothing if a batch is pending, the mark already
    /// exists, or there is no space.
    ///
    /// # Errors
    /// Same as [`sync`](Self::sync), but data that was already synced stays durable.
    pub fn mark(&mut self) -> Result<(), SyncError> {
        sync::mark(self)
    }

    /// Releases the group's entries up to and including `through`, whose effects are durable
    /// elsewhere. Takes effect on disk with the next syncs.
    ///
    /// # Panics
    /// Panics if the group has no such entry, which is a bug in the host.
    pub fn compact(&mut self, group: u32, through: u64) {
        append::compact(self, group, through);
    }

    /// Drops all entries of a group as part of the batch. The group's next index is `through + 1`.
    /// Used after installing a snapshot that covers `through`, or with 0 to discard a group's state
    /// and start over.
    ///
    /// # Errors
    /// Same as [`set_state`](Self::set_state).
    pub fn restart(&mut self, group: u32, through: u64) -> Result<(), AppendError> {
        append::restart(self, group, through)
    }

    /// Returns as many entries in `low..high` as fit in `bytes_max`, but at least one if the range
    /// has any. Includes entries of the unsynced batch.
    ///
    /// # Errors
    /// - [`ReadError::Compacted`]: `low` was compacted.
    /// - [`ReadError::Damaged`]: an entry is corrupt on disk.
    /// - [`ReadError::Io`]: the disk failed.
    pub fn read(
        &self,
        group: u32,
        low: u64,
        high: u64,
        bytes_max: usize,
    ) -> Result<Vec<(u64, Bytes)>, ReadError> {
        read::read(self, group, low, high, bytes_max)
    }

    /// Returns the index of the group's last entry, compacted or not, or `None` if it never had
    /// one.
    #[must_use]
    pub fn last(&self, group: u32) -> Option<u64> {
        let group = self.groups.0.get(&group)?;
        Some(group.last).filter(|last| *last > 0)
    }

    /// Returns the index of the group's first uncompacted entry, if any.
    #[must_use]
    pub fn first(&self, group: u32) -> Option<u64> {
        let group = self.groups.0.get(&group)?;
        Some(group.first()).filter(|first| *first <= group.last)
    }

    /// Returns the group's state, or `None` if it was never set.
    #[must_use]
    pub fn state(&self, group: u32) -> Option<&[u8]> {
        self.groups.0.get(&group)?.state.as_deref()
    }

    /// Returns the number of bytes that opening the log now would read. This measures the need for
    /// compaction.
    #[must_use]
    pub(crate) fn live_bytes(&self) -> u64 {
        let used = self.segments.iter().map(|segment| u64::from(segment.used));
        used.sum::<u64>() * sector::SECTOR_BYTES as u64
    }

    /// Returns the log's size at open plus the bytes written since.
    #[must_use]
    pub fn written_bytes(&self) -> u64 {
        self.total
    }

    /// Returns the number of batches, or batch parts, synced since the log was opened. A
    /// [`mark`](Self::mark) does not count.
    #[must_use]
    pub fn syncs(&self) -> u64 {
        self.syncs
    }

    /// Returns whether there is unsynced data.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        !self.batch.is_empty()
    }

    /// Returns the maximum entry size.
    #[must_use]
    #[cfg(test)]
    pub(crate) fn entry_bytes_max(&self) -> usize {
        self.entry_bytes_max
    }

    /// Returns whether no group needs `segment`. Uses the compactions recorded in the log if
    /// `logged`, and the requested ones otherwise.
    fn is_unneeded(&self, segment: &Segment, logged: bool) -> bool {
        segment.lasts.iter().all(|(id, last)| {
            let group = self.groups.0.get(id);
            let through = |group: &Group| {
                if logged {
                    group.logged
                } else {
                    group.compacted
                }
            };
            group.is_some_and(|group| *last <= through(group))
        })
    }
}
