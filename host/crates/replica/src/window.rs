//! The part of a group's log that Raft reads through its imports: everything after the last
//! compaction.
//!
//! It is bounded in the same way as the log, since checkpoints compact both. The entries are in
//! memory, except for the data of old ones that are retained only for a lagging follower.

use super::member::decode_record;
use super::wit::{self, EntryKind};
use bookshop_storage::wal::Excerpt;
use bytes::Bytes;
use std::collections::VecDeque;
use std::ops::Range;

/// Maximum entries that one slice reads from the log. Each takes a system call.
const READS_MAX: usize = 512;

/// A log entry. Its data is shared with the log and the state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The log index.
    pub index: u64,
    /// The term of the leader that created the entry.
    pub term: u64,
    /// The entry's kind.
    pub kind: EntryKind,
    /// The payload.
    pub data: Bytes,
}

/// A contiguous range of a group's entries.
pub struct Window {
    /// The index and term of the entry before the first one.
    start: (u64, u64),
    entries: VecDeque<Entry>,
    bytes: usize,
    /// The entries whose data is only in the log.
    unloaded: Option<Excerpt>,
    offered: wit::Snapshot,
}

impl Window {
    /// Creates an empty window that follows the entry with `index` and `term`.
    #[must_use]
    pub fn new(index: u64, term: u64) -> Self {
        Self {
            start: (index, term),
            entries: VecDeque::new(),
            bytes: 0,
            unloaded: None,
            offered: wit::Snapshot {
                index,
                term,
                members: super::roster::Roster::empty().members,
            },
        }
    }

    /// Returns the index of the first entry, or `last() + 1` if the window is empty.
    #[must_use]
    pub fn first(&self) -> u64 {
        self.start.0 + 1
    }

    /// Returns the index of the last entry, or of the preceding entry if the window is empty.
    #[must_use]
    pub fn last(&self) -> u64 {
        self.start.0 + self.entries.len() as u64
    }

    /// Returns the total size of the entries' data in memory.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    fn position(&self, index: u64) -> Option<usize> {
        usize::try_from(index.checked_sub(self.first())?).ok()
    }

    /// Returns the entry at `index`.
    #[must_use]
    pub fn get(&self, index: u64) -> Option<&Entry> {
        self.entries.get(self.position(index)?)
    }

    /// Returns the term of an entry, including the one just before the window.
    #[must_use]
    pub fn term(&self, index: u64) -> Option<u64> {
        if index == self.start.0 {
            return Some(self.start.1);
        }
        self.get(index).map(|entry| entry.term)
    }

    /// Iterates over the entries after `index`.
    pub fn after(&self, index: u64) -> impl Iterator<Item = &Entry> {
        let skipped = index.saturating_sub(self.start.0);
        let skipped = usize::try_from(skipped).unwrap_or(usize::MAX);
        self.entries.iter().skip(skipped)
    }

    /// Adds an entry, replacing any entries from its index on.
    ///
    /// # Panics
    /// If the entry would leave a gap or its index was compacted. Both are host bugs.
    pub fn push(&mut self, entry: Entry) {
        let kept = self.position(entry.index);
        let kept = kept.filter(|kept| *kept <= self.entries.len());
        let kept = kept.expect("an entry follows the last one or replaces an existing one");
        for dropped in self.entries.drain(kept..) {
            self.bytes -= dropped.data.len();
        }
        self.bytes += entry.data.len();
        self.entries.push_back(entry);
    }

    /// Adds entries from Raft.
    ///
    /// # Panics
    /// See [`push`](Self::push).
    pub fn append(&mut self, entries: Vec<wit::Entry>) {
        for entry in entries {
            self.push(Entry {
                index: entry.index,
                term: entry.term,
                kind: entry.kind,
                data: entry.data.into(),
            });
        }
    }

    /// Drops all entries up to and including `through`.
    ///
    /// # Panics
    /// If there is no such entry, which is a host bug.
    pub fn compact(&mut self, through: u64) {
        let term = self
            .term(through)
            .expect("the compacted entry is in the window");
        let count = through - self.start.0;
        for dropped in self
            .entries
            .drain(..usize::try_from(count).unwrap_or(usize::MAX))
        {
            self.bytes -= dropped.data.len();
        }
        self.start = (through, term);
        self.unloaded.take_if(|it| it.indexes().end <= through + 1);
    }

    /// Returns the indexes of the entries whose data is only in the log, if there are any.
    pub(crate) fn unloaded(&self) -> Option<Range<u64>> {
        let indexes = self.unloaded.as_ref()?.indexes();
        Some(indexes.start.max(self.first())..indexes.end)
    }

    /// Frees the data of the entries in `excerpt` up to `through`, which must have been applied.
    /// The excerpt must include all entries that were unloaded before.
    pub(crate) fn unload(&mut self, mut excerpt: Excerpt, through: u64) {
        excerpt.truncate(through.max(self.unloaded().map_or(0, |it| it.end - 1)));
        let indexes = excerpt.indexes();
        let entries = self.entries.iter_mut();
        for entry in entries.filter(|entry| indexes.contains(&entry.index)) {
            self.bytes -= std::mem::take(&mut entry.data).len();
        }
        let is_used = !indexes.is_empty() && indexes.end > self.first();
        self.unloaded = is_used.then_some(excerpt);
    }

    /// Returns the excerpt that has the data of `entry`, and the size there, if it is unloaded.
    fn logged(&self, entry: &Entry) -> Option<(&Excerpt, usize)> {
        let excerpt = self.unloaded.as_ref()?;
        Some((excerpt, excerpt.bytes(entry.index)?))
    }

    fn size(&self, entry: &Entry) -> usize {
        self.logged(entry)
            .map_or(entry.data.len(), |(_, bytes)| bytes)
    }

    fn data(&self, entry: &Entry) -> Option<Bytes> {
        let Some((excerpt, _)) = self.logged(entry) else {
            return Some(entry.data.clone());
        };
        let read = decode_record((entry.index, excerpt.read(entry.index)?)).ok()?;
        (read.term == entry.term).then_some(read.data)
    }

    /// Resets the window to start after a snapshot from another replica.
    pub fn restart(&mut self, snapshot: wit::Snapshot) {
        *self = Self::new(snapshot.index, snapshot.term);
        self.offered = snapshot;
    }

    /// Returns the index to compact through so that at least `keep_bytes` remain, or all entries if
    /// they are smaller than that.
    #[must_use]
    pub(crate) fn trailing(&self, keep_bytes: usize) -> u64 {
        self.trailing_up_to(self.last(), keep_bytes)
    }

    /// Like [`trailing`](Self::trailing), but counts only the entries up to `last`.
    #[must_use]
    pub(crate) fn trailing_up_to(&self, last: u64, keep_bytes: usize) -> u64 {
        let mut kept = 0;
        let mut through = last.min(self.last());
        for entry in self.entries.iter().rev().skip_while(|it| it.index > last) {
            if kept >= keep_bytes {
                break;
            }
            kept += self.size(entry);
            through = entry.index - 1;
        }
        through
    }

    /// Returns the entries in `low..high` that fit in `bytes_max`, but at least one. They end
    /// before an entry that cannot be read from the log. Raft then sends a snapshot.
    #[must_use]
    pub fn slice(&self, low: u64, high: u64, bytes_max: u64) -> Vec<wit::Entry> {
        let (mut bytes, mut reads) = (0, 0);
        let mut slice = Vec::new();
        for entry in self
            .after(low.saturating_sub(1))
            .take_while(|entry| entry.index < high)
        {
            bytes += self.size(entry) as u64;
            reads += usize::from(self.logged(entry).is_some());
            if (bytes > bytes_max || reads > READS_MAX) && !slice.is_empty() {
                break;
            }
            let Some(data) = self.data(entry) else {
                break;
            };
            slice.push(wit::Entry {
                index: entry.index,
                term: entry.term,
                kind: entry.kind,
                data: data.into(),
            });
        }
        slice
    }

    /// Returns the run-length encoded terms of the entries, including the one just before the
    /// window.
    #[must_use]
    pub fn runs(&self) -> Vec<wit::TermRun> {
        let (index, term) = self.start;
        let mut runs = vec![wit::TermRun { index, term }];
        for entry in &self.entries {
            if runs.last().is_none_or(|run| run.term != entry.term) {
                runs.push(wit::TermRun {
                    index: entry.index,
                    term: entry.term,
                });
            }
        }
        runs
    }

    /// Returns the snapshot currently offered to other replicas.
    #[must_use]
    pub fn offered(&self) -> &wit::Snapshot {
        &self.offered
    }

    /// Sets the snapshot offered to other replicas.
    pub fn offer(&mut self, snapshot: wit::Snapshot) {
        self.offered = snapshot;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(index: u64, term: u64) -> Entry {
        Entry {
            index,
            term,
            kind: EntryKind::Normal,
            data: vec![0; 10].into(),
        }
    }

    fn window() -> Window {
        let mut window = Window::new(4, 1);
        for (index, term) in [(5, 1), (6, 2), (7, 2), (8, 3)] {
            window.push(entry(index, term));
        }
        window
    }

    fn runs(window: &Window) -> Vec<(u64, u64)> {
        let runs = window.runs();
        runs.iter().map(|run| (run.index, run.term)).collect()
    }

    #[test]
    fn it_knows_its_entries_and_the_term_before_them() {
        let window = window();
        assert_eq!((window.first(), window.last(), window.bytes()), (5, 8, 40));
        assert_eq!(window.term(4), Some(1));
        assert_eq!(window.term(8), Some(3));
        assert_eq!(window.term(9), None);
        assert_eq!(runs(&window), [(4, 1), (6, 2), (8, 3)]);
    }

    #[test]
    fn an_entry_takes_the_place_of_what_follows() {
        let mut window = window();
        window.push(entry(6, 4));
        assert_eq!((window.last(), window.bytes()), (6, 20));
        assert_eq!(runs(&window), [(4, 1), (6, 4)]);
    }

    #[test]
    fn compaction_keeps_what_those_who_lag_may_need() {
        let mut window = window();
        assert_eq!(window.trailing(0), 8);
        assert_eq!(window.trailing(11), 6);
        assert_eq!(window.trailing(1000), 4);
        window.compact(6);
        assert_eq!(
            (window.first(), window.term(6), window.bytes()),
            (7, Some(2), 20)
        );
        window.compact(8);
        assert_eq!((window.first(), window.last()), (9, 8));
    }

    #[test]
    fn a_slice_has_at_least_one_entry() {
        let window = window();
        let indexes = |low, high, bytes| -> Vec<u64> {
            let slice = window.slice(low, high, bytes);
            slice.iter().map(|entry| entry.index).collect()
        };
        assert_eq!(indexes(5, 8, 20), [5, 6]);
        assert_eq!(indexes(7, 100, 0), [7]);
        assert_eq!(indexes(9, 100, 0), [] as [u64; 0]);
    }
}
