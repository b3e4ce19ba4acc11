//! Tracks where each group's entries are, and which are still needed.

use std::collections::{BTreeMap, VecDeque};

use super::record::{HEADER_BYTES, StoredRecord};
use super::sector::SECTOR_BYTES;

/// The location of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Location {
    pub(super) segment: u32,
    /// The first sector of its batch.
    pub(super) batch: u32,
    /// The byte offset of its payload in the batch.
    pub(super) start: u32,
    pub(super) bytes: u32,
}

impl Location {
    /// Returns the entry's maximum size on disk. It may be alone in its batch, which starts at a
    /// sector boundary.
    fn room(self) -> u64 {
        u64::from(self.bytes) + (HEADER_BYTES + SECTOR_BYTES) as u64
    }
}

/// One group.
#[derive(Default)]
pub(super) struct Group {
    /// The last index, or 0 if the group never had an entry.
    pub(super) last: u64,
    /// Entries up to this index are no longer needed.
    pub(super) compacted: u64,
    /// The compaction point as recorded in the log.
    pub(super) logged: u64,
    /// The locations of the entries after `last - entries.len()`.
    entries: VecDeque<Location>,
    /// The maximum size of those entries on disk.
    room: u64,
    pub(super) state: Option<Vec<u8>>,
}

impl Group {
    /// Returns the first index with a known location, or `last + 1` if there is none.
    pub(super) fn first(&self) -> u64 {
        self.last + 1 - self.entries.len() as u64
    }

    /// Returns the location of an entry.
    pub(super) fn location(&self, index: u64) -> Option<Location> {
        let position = usize::try_from(index.checked_sub(self.first())?).ok()?;
        self.entries.get(position).copied()
    }

    /// Adds an entry, which may be the group's first or replace others.
    pub(super) fn push(&mut self, index: u64, location: Location) {
        if self.last == 0 {
            self.compacted = index - 1;
            self.logged = index - 1;
        }
        let kept = index.saturating_sub(self.first());
        let kept = usize::try_from(kept).unwrap_or(usize::MAX);
        let replaced = self.entries.drain(kept.min(self.entries.len())..);
        self.room -= replaced.map(Location::room).sum::<u64>();
        self.room += location.room();
        self.entries.push_back(location);
        self.last = index;
    }

    /// Returns the maximum size of the group's entries on disk.
    pub(super) fn room(&self) -> u64 {
        self.room
    }

    /// Returns that size if all entries were in one batch.
    pub(super) fn packed_room(&self) -> u64 {
        self.room - (self.entries.len() * SECTOR_BYTES) as u64
    }

    /// Returns the segment of the first entry, or `None` if there are no entries.
    pub(super) fn first_segment(&self) -> Option<u32> {
        self.entries.front().map(|location| location.segment)
    }

    /// Returns the group's last index in `segment`, if any.
    pub(super) fn last_in(&self, segment: u32) -> Option<u64> {
        let through = (self.entries).partition_point(|location| location.segment <= segment);
        let location = self.entries.get(through.checked_sub(1)?)?;
        (location.segment == segment).then(|| self.first() + through as u64 - 1)
    }

    /// Drops the locations of entries up to `through`.
    pub(super) fn compact(&mut self, through: u64) {
        self.compacted = self.compacted.max(through);
        while self.first() <= self.compacted
            && let Some(location) = self.entries.pop_front()
        {
            self.room -= location.room();
        }
    }

    /// Drops all entries. The next index is `through + 1`.
    pub(super) fn restart(&mut self, through: u64) {
        self.entries.clear();
        self.room = 0;
        self.last = through;
        self.compacted = through;
        self.logged = through;
    }

    /// Returns the bytes that the group occupies at the start of each segment.
    pub(super) fn carried_bytes(&self) -> usize {
        let state = self.state.as_ref();
        POSITIONS_BYTES + state.map_or(0, |state| HEADER_BYTES + state.len())
    }
}

/// The size of one group's positions record.
pub(super) const POSITIONS_BYTES: usize = HEADER_BYTES + 8;

/// All groups.
#[derive(Default)]
pub(super) struct Groups(pub(super) BTreeMap<u32, Group>);

impl Groups {
    /// Replays a record read from disk.
    ///
    /// # Errors
    /// A description of how the record contradicts the earlier ones.
    pub(super) fn replay(
        &mut self,
        record: StoredRecord<'_>,
        location: Location,
    ) -> Result<(), String> {
        match record {
            StoredRecord::Entry { group, index, .. } => {
                let known = self.0.entry(group).or_default();
                if known.last > 0 && (index > known.last + 1 || index <= known.logged) {
                    return Err(format!(
                        "entry {index} of group {group}, which is at {}",
                        known.last
                    ));
                }
                known.push(index, location);
            }
            StoredRecord::State { group, bytes } => {
                self.0.entry(group).or_default().state = Some(bytes.to_vec());
            }
            StoredRecord::Compacted { group, through } => {
                let known = self.0.entry(group).or_default();
                if through > known.last {
                    return Err(format!("group {group} is compacted beyond its last entry"));
                }
                known.compact(through);
                known.logged = known.compacted;
            }
            StoredRecord::Restarted { group, through } => {
                self.0.entry(group).or_default().restart(through);
            }
            StoredRecord::Positions {
                group,
                last,
                compacted,
            } => {
                let known = self.0.entry(group).or_default();
                if known.last == 0 {
                    known.last = last;
                }
                if known.last != last || compacted > last {
                    return Err(format!(
                        "group {group} should be at {last}, but is at {}",
                        known.last
                    ));
                }
                known.compact(compacted);
                known.logged = known.compacted;
            }
        }
        Ok(())
    }

    /// Finds a group with entries missing at the start of the log, and returns the first missing
    /// index.
    pub(super) fn missing(&self) -> Option<(u32, u64)> {
        let mut groups = self.0.iter();
        groups.find_map(|(id, group)| {
            let needed = group.logged + 1;
            (needed < group.first()).then_some((*id, needed))
        })
    }

    /// Adds the records that each segment starts with, which make it independent of earlier
    /// segments.
    pub(super) fn carry(&mut self, batch: &mut Vec<u8>) {
        for (id, group) in &mut self.0 {
            StoredRecord::Positions {
                group: *id,
                last: group.last,
                compacted: group.compacted,
            }
            .encode(batch);
            if let Some(bytes) = &group.state {
                StoredRecord::State { group: *id, bytes }.encode(batch);
            }
            group.logged = group.compacted;
        }
    }
}
