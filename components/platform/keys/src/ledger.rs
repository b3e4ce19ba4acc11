//! Entries in insertion order, within `limits.storage`. The oldest entries that the service does
//! not need are evicted to free space.
//!
//! An entry is a key and its value. The key must not start with `q` or `t`. Each entry has a row in
//! a queue that records the order, and a single record holds the totals. Relies on storage running
//! one call at a time and applying each call's writes atomically.

use crate::bytes::{Reader, Unreadable, Writer};
use crate::{Bytes, Direction, Keys};

/// Key of the totals record.
const TOTAL: &[u8] = b"t";

/// Key prefix of queue rows, followed by the big-endian entry number.
const QUEUE: u8 = b'q';

/// Per-entry overhead beyond key and value: the queue row, and the host's bookkeeping for both.
const ENTRY_BYTES: u64 = 192;

/// Format version of a queue row, which precedes the entry's key. The first format stored the
/// entry's size here, which was never below [`ENTRY_BYTES`]. Entries can change size, so the size
/// is taken from the entry itself.
const LINE_FORM: u64 = 2;

/// Maximum number of queue rows scanned for one listing.
const LINES_MAX: u32 = 1_000;

/// Maximum number of entries that one call examines for eviction, to keep its write set small. A
/// lowered limit takes effect over several calls.
const EXAMINED_MAX: u32 = 128;

/// Number of those examinations spent on previously skipped entries. These are the oldest, so they
/// are examined first.
const REVISITED: u32 = 8;

/// New entries may exceed the eviction threshold by this fraction of the limit. One pass over all
/// entries adds less than that, so new work is not refused while an evictable entry is still to be
/// found.
const SLACK_PART: u64 = 32;

/// Whether an entry may be evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retention {
    /// A guarantee depends on it.
    Needed,
    /// It may be evicted, which raises [`Ledger::fence`] to this revision.
    Evictable(u64),
}

/// The entries of a service.
pub struct Ledger<'a, K> {
    keys: &'a K,
}

/// The ledger's totals and cursors. Earlier versions wrote only the first two or three fields, and
/// ignore the rest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Total {
    /// Total size of all entries.
    bytes: u64,
    /// Number of the next entry.
    next: u64,
    /// Number of the first entry that [`Ledger::look_through`] has not returned.
    looked: u64,
    /// Number of the first entry that eviction has not examined. Entries before it were skipped.
    frontier: u64,
    /// Number at which the next search among skipped entries starts.
    revisit: u64,
    /// See [`Ledger::fence`].
    fence: u64,
}

impl<'a, K: Keys> Ledger<'a, K> {
    /// Opens the ledger stored in `keys`.
    pub fn new(keys: &'a K) -> Self {
        Self { keys }
    }

    /// Evicts entries until `bytes` more fit (see [`entry_bytes`]), and returns whether they do. If
    /// not, the caller has to refuse the new work.
    pub fn make_room(&self, bytes: u64, retention: impl Fn(&[u8], &[u8]) -> Retention) -> bool {
        let usage = self.keys.usage();
        let Some(target) = usage.bytes_to_fill().checked_sub(bytes) else {
            return false;
        };
        let before = self.total();
        // The service may store other data outside the ledger.
        let other = usage.bytes.saturating_sub(before.bytes);
        let (mut total, mut may_wrap) = (before, true);
        for step in 0..EXAMINED_MAX {
            if total.bytes + other <= target {
                break;
            }
            let line = if step < REVISITED {
                let skipped = self.next_skipped(&mut total, &mut may_wrap);
                skipped.or_else(|| self.next_unexamined(&mut total))
            } else {
                let unexamined = self.next_unexamined(&mut total);
                unexamined.or_else(|| self.next_skipped(&mut total, &mut may_wrap))
            };
            let Some((number, line)) = line else {
                break;
            };
            let entry = line_entry(&line).and_then(|key| Some((key, self.keys.get(key)?)));
            let found = entry.map(|(key, value)| retention(key, &value));
            if let Retention::Evictable(revision) = found.unwrap_or(Retention::Evictable(0)) {
                total.fence = total.fence.max(revision);
                self.remove_line(&line_key(number), &line, &mut total);
            }
        }
        if total != before {
            self.set_total(total);
        }
        total.bytes + other <= target + usage.bytes_max / SLACK_PART
    }

    /// Returns the highest revision among evicted entries. A call with this revision or a lower one
    /// may refer to an evicted entry.
    pub fn fence(&self) -> u64 {
        self.total().fence
    }

    /// Raises the fence, as evicting an entry with this revision would.
    pub fn raise_fence(&self, revision: u64) {
        let mut total = self.total();
        if revision > total.fence {
            total.fence = revision;
            self.set_total(total);
        }
    }

    /// Returns whether eviction has skipped this entry, in which case newer ones may be gone.
    pub fn was_skipped(&self, number: u64) -> bool {
        number < self.total().frontier
    }

    /// Returns the value of an entry.
    pub fn get(&self, key: &[u8]) -> Option<Bytes> {
        self.keys.get(key)
    }

    /// Adds an entry that does not exist yet, and returns its number. Call [`Ledger::make_room`]
    /// first.
    pub fn add(&self, key: &[u8], value: &[u8]) -> u64 {
        let mut total = self.total();
        self.keys.set(key, value);
        let number = total.next;
        let mut line = Writer::with_capacity(key.len() + 1);
        line.number(LINE_FORM);
        line.rest(key);
        self.keys.set(&line_key(number), &line.finish());
        total.bytes += entry_bytes(key, value);
        // Entries added by this version do not need to go through `look_through`.
        total.looked += u64::from(total.looked == total.next);
        total.next += 1;
        self.set_total(total);
        number
    }

    /// Replaces the value of an existing entry without moving it in the queue. Any growth is offset
    /// by eviction when the next entry is added.
    pub fn replace(&self, key: &[u8], value: &[u8]) {
        let Some(old) = self.keys.get(key) else {
            return;
        };
        let mut total = self.total();
        let without = total.bytes.saturating_sub(entry_bytes(key, &old));
        total.bytes = without + entry_bytes(key, value);
        self.keys.set(key, value);
        self.set_total(total);
    }

    /// Returns the keys of the entries that start with `prefix` and precede number `before`, newest
    /// first, and a cursor if there may be more. Entries of other kinds are interleaved, so a page
    /// may be shorter than `limit` and still have a cursor.
    pub fn newest(
        &self,
        prefix: u8,
        before: Option<u64>,
        limit: usize,
    ) -> (Vec<Bytes>, Option<u64>) {
        let high = before.map_or(vec![QUEUE + 1], |before| line_key(before).to_vec());
        let lines = self
            .keys
            .scan(&[QUEUE], Some(&high), LINES_MAX, Direction::Backward);
        let is_all = lines.len() < LINES_MAX as usize;
        let (mut keys, mut seen) = (Vec::new(), 0);
        for (_, line) in &lines {
            if keys.len() == limit {
                break;
            }
            seen += 1;
            keys.extend(
                line_entry(line)
                    .filter(|key| key.first() == Some(&prefix))
                    .map(Bytes::from),
            );
        }
        let has_more = seen < lines.len() || !is_all;
        let last_seen = seen.checked_sub(1).and_then(|last| lines.get(last));
        let number = last_seen.and_then(|(key, _)| key.last_chunk());
        (
            keys,
            number
                .filter(|_| has_more)
                .map(|number| u64::from_be_bytes(*number)),
        )
    }

    /// Returns the number of the next entry.
    pub fn next_number(&self) -> u64 {
        self.total().next
    }

    /// Removes an entry without waiting for eviction.
    pub fn remove(&self, number: u64) {
        let mut total = self.total();
        let line_key = line_key(number);
        if let Some(line) = self.keys.get(&line_key) {
            self.remove_line(&line_key, &line, &mut total);
            self.set_total(total);
        }
    }

    /// Returns whether there are unprocessed entries added by an earlier version.
    pub fn has_unseen(&self) -> bool {
        let total = self.total();
        total.looked < total.next
    }

    /// Returns the keys of up to `limit` unprocessed entries, oldest first. No key is returned
    /// twice.
    pub fn look_through(&self, limit: u32) -> Vec<Bytes> {
        let mut total = self.total();
        let (low, high) = (line_key(total.looked), [QUEUE + 1]);
        let lines = self.keys.scan(&low, Some(&high), limit, Direction::Forward);
        let last = lines.last().and_then(|(key, _)| key.last_chunk());
        total.looked = match last {
            Some(last) if lines.len() as u32 == limit => u64::from_be_bytes(*last) + 1,
            Some(_) | None => total.next,
        };
        self.set_total(total);
        let keys = lines.iter().filter_map(|(_, line)| line_entry(line));
        keys.map(Bytes::from).collect()
    }

    fn next_unexamined(&self, total: &mut Total) -> Option<(u64, Bytes)> {
        let (number, line) = self.first_line(total.frontier, total.next)?;
        total.frontier = number + 1;
        Some((number, line))
    }

    /// Cycles through the skipped entries, wrapping around to the oldest at most once per call.
    fn next_skipped(&self, total: &mut Total, may_wrap: &mut bool) -> Option<(u64, Bytes)> {
        let mut found = self.first_line(total.revisit, total.frontier);
        if found.is_none() && std::mem::take(may_wrap) {
            found = self.first_line(0, total.revisit);
        }
        let (number, line) = found?;
        total.revisit = number + 1;
        Some((number, line))
    }

    /// Returns the first queue row with a number in `low..high`.
    fn first_line(&self, low: u64, high: u64) -> Option<(u64, Bytes)> {
        let (key, line) = self.keys.first(&line_key(low), Some(&line_key(high)))?;
        Some((u64::from_be_bytes(*key.last_chunk()?), line))
    }

    fn remove_line(&self, line_key: &[u8], line: &[u8], total: &mut Total) {
        self.keys.delete(line_key);
        if let Some(key) = line_entry(line)
            && let Some(value) = self.keys.get(key)
        {
            total.bytes = total.bytes.saturating_sub(entry_bytes(key, &value));
            self.keys.delete(key);
        }
    }

    fn total(&self) -> Total {
        let total = self.keys.get(TOTAL);
        total
            .and_then(|bytes| read_total(&bytes).ok())
            .unwrap_or_default()
    }

    fn set_total(&self, total: Total) {
        let mut writer = Writer::with_capacity(16);
        writer.number(total.bytes);
        writer.number(total.next);
        writer.number(total.looked);
        writer.number(total.frontier);
        writer.number(total.revisit);
        writer.number(total.fence);
        self.keys.set(TOTAL, &writer.finish());
    }
}

/// Returns the entry key in a queue row.
fn line_entry(line: &[u8]) -> Option<&[u8]> {
    let mut reader = Reader::new(line);
    reader.number().ok()?;
    Some(reader.rest())
}

fn read_total(bytes: &[u8]) -> Result<Total, Unreadable> {
    let mut reader = Reader::new(bytes);
    Ok(Total {
        bytes: reader.number()?,
        next: reader.number()?,
        looked: reader.number().unwrap_or(0),
        frontier: reader.number().unwrap_or(0),
        revisit: reader.number().unwrap_or(0),
        fence: reader.number().unwrap_or(0),
    })
}

/// Returns the storage size of an entry.
pub fn entry_bytes(key: &[u8], value: &[u8]) -> u64 {
    (2 * key.len() + value.len()) as u64 + ENTRY_BYTES
}

fn line_key(number: u64) -> [u8; 9] {
    let mut key = [QUEUE; 9];
    key[1..].copy_from_slice(&number.to_be_bytes());
    key
}

#[cfg(test)]
mod tests;
