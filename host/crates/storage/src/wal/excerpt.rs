//! Lets other threads read a group's entries without waiting for the thread that owns the log.

use super::Log;
use super::groups::Location;
use super::read::read_entry;
use super::segment::Segment;
use bytes::Bytes;
use std::ops::Range;

/// The locations of consecutive entries of a group. It does not keep them from being compacted.
pub struct Excerpt {
    group: u32,
    first: u64,
    locations: Vec<Location>,
    segments: Vec<Segment>,
}

impl Log {
    /// Returns the locations of a group's entries in the newest `segments_max` segments.
    #[must_use]
    pub fn excerpt(&self, group: u32, segments_max: usize) -> Excerpt {
        let older = self.segments.len().saturating_sub(segments_max);
        let segments: Vec<Segment> = self.segments.iter().skip(older).cloned().collect();
        let is_new = |it: &Location| segments.iter().any(|kept| kept.number == it.segment);
        let (mut first, mut locations) = (1, Vec::new());
        if let Some(known) = self.groups.0.get(&group) {
            let all = (known.first()..=known.last).filter_map(|index| known.location(index));
            locations.extend(all.skip_while(|it| !is_new(it)));
            first = known.last + 1 - locations.len() as u64;
        }
        Excerpt {
            group,
            first,
            locations,
            segments,
        }
    }
}

impl Excerpt {
    /// Returns the indexes of the entries.
    #[must_use]
    pub fn indexes(&self) -> Range<u64> {
        self.first..self.first + self.locations.len() as u64
    }

    /// Drops the entries after `last`.
    pub fn truncate(&mut self, last: u64) {
        let count = (last + 1).saturating_sub(self.first);
        self.locations
            .truncate(usize::try_from(count).unwrap_or(usize::MAX));
    }

    fn location(&self, index: u64) -> Option<Location> {
        let position = usize::try_from(index.checked_sub(self.first)?).ok()?;
        self.locations.get(position).copied()
    }

    /// Returns the size of an entry, if the excerpt has it.
    #[must_use]
    pub fn bytes(&self, index: u64) -> Option<usize> {
        Some(self.location(index)?.bytes as usize)
    }

    /// Reads an entry from the disk. Returns `None` if it is unreadable, or if its segment has been
    /// reused.
    #[must_use]
    pub fn read(&self, index: u64) -> Option<Bytes> {
        let location = self.location(index)?;
        let mut segments = self.segments.iter();
        let segment = segments.find(|it| it.number == location.segment)?;
        read_entry(segment, self.group, index, location, &mut Vec::new()).ok()
    }
}
