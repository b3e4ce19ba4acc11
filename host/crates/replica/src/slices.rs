//! Tracks which slices of a partitioned service a partition holds.
//!
//! The first partition starts with all slices. A slice only ever moves to a later partition, and
//! each partition records its side of the move in its own log. [`moves`] decides the next step, and
//! [`mirror`] copies the data.

use super::bytes::{InvalidRecord, Reader, Writer};
use super::draft::{Draft, DraftError};
use super::keyspace::{Meta, SLICE, sliced};
use bookshop_storage::state::View;
use bookshop_types::slice::Slice;
use bytes::Bytes;

mod mirror;
pub mod moves;

/// The stage of a slice in a partition, in lifecycle order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The partition has none of the slice.
    Absent,
    /// A partial copy. The owner continues to serve the slice.
    Copying,
    /// A copy that lacks only the changes made while copying.
    Ready,
    /// The partition owns the slice and runs its calls.
    Owned,
    /// The final state, which the given partition is taking over. The slice's calls no longer run
    /// here.
    Given(u32),
    /// Deleted, after the given partition took it over.
    Gone(u32),
}

impl Stage {
    /// Returns the partition that the slice moved to.
    #[must_use]
    pub fn successor(self) -> Option<u32> {
        match self {
            Self::Given(to) | Self::Gone(to) => Some(to),
            Self::Absent | Self::Copying | Self::Ready | Self::Owned => None,
        }
    }

    fn was_owned(self) -> bool {
        self == Self::Owned || self.successor().is_some()
    }
}

/// A partition's record of a slice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The slice's stage in this partition.
    pub stage: Stage,
    /// Like [`Meta::form`]. Each slice is migrated separately.
    pub form: u64,
    /// The key at which copying or deleting resumes. Empty at the start of a stage.
    cursor: Bytes,
}

impl Record {
    /// Reads the record of one slice from the state of `partition`.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn read(view: &View, partition: u32, slice: Slice) -> Result<Self, DraftError> {
        Ok(match view.get(&sliced(SLICE, Some(slice), &[]))? {
            Some(bytes) => Self::from_bytes(bytes)?,
            None => Self::first(partition),
        })
    }

    /// Reads the records of all slices, in order.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn read_all(view: &View, partition: u32) -> Result<Vec<Self>, DraftError> {
        let mut records: Vec<Self> = Slice::all().map(|_| Self::first(partition)).collect();
        for pair in view.scan(&[SLICE], Some(&[SLICE + 1]), false) {
            let (key, value) = pair?;
            let slice = Slice::of_key(&key[1..]).ok_or(InvalidRecord)?;
            records[slice.index()] = Self::from_bytes(value)?;
        }
        Ok(records)
    }

    /// Returns the partition's `meta` as the slice's calls see it, or `None` if the partition does
    /// not own the slice.
    #[must_use]
    pub(crate) fn confine(&self, meta: Meta, slice: Slice) -> Option<Meta> {
        (self.stage == Stage::Owned).then_some(Meta {
            form: self.form,
            slice: Some(slice),
            ..meta
        })
    }

    /// Creates a record at the start of a stage.
    pub(super) fn new(stage: Stage, form: u64) -> Self {
        Self {
            stage,
            form,
            cursor: Bytes::new(),
        }
    }

    fn first(partition: u32) -> Self {
        match partition {
            0 => Self::new(Stage::Owned, 0),
            _ => Self::new(Stage::Absent, 0),
        }
    }

    pub(super) fn write(&self, draft: &mut Draft<'_>, slice: Slice) {
        let mut writer = Writer::with_capacity(16 + self.cursor.len());
        writer.byte(match self.stage {
            Stage::Absent => 0,
            Stage::Copying => 1,
            Stage::Ready => 2,
            Stage::Owned => 3,
            Stage::Given(_) => 4,
            Stage::Gone(_) => 5,
        });
        writer.number(self.stage.successor().unwrap_or(0).into());
        writer.number(self.form);
        writer.raw(&self.cursor);
        draft.set(sliced(SLICE, Some(slice), &[]), writer.finish());
    }

    fn from_bytes(bytes: Bytes) -> Result<Self, InvalidRecord> {
        let mut reader = Reader::new(bytes);
        let stage = reader.byte()?;
        let to = u32::try_from(reader.number()?).map_err(|_| InvalidRecord)?;
        Ok(Self {
            stage: match stage {
                0 => Stage::Absent,
                1 => Stage::Copying,
                2 => Stage::Ready,
                3 => Stage::Owned,
                4 => Stage::Given(to),
                5 => Stage::Gone(to),
                _ => return Err(InvalidRecord),
            },
            form: reader.number()?,
            cursor: reader.rest(),
        })
    }
}

/// Picks which of `count` partitions to call for a slice, based on the `stage` that this host's
/// replica of each reports. If that is out of date, the partition refuses the call.
pub fn locate(slice: Slice, count: u32, stage: impl Fn(u32) -> Option<Stage>) -> u32 {
    let home = slice.home(count);
    if stage(home) == Some(Stage::Owned) {
        return home;
    }
    let mut partition = 0;
    while let Some(to) = stage(partition).and_then(Stage::successor)
        && (partition + 1..count).contains(&to)
    {
        partition = to;
    }
    partition
}
