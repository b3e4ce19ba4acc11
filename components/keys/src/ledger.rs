//! Entries in insertion order, within `limits.storage`. The oldest entries that the service does not need are evicted to make room.
//!
//! An entry is a key with its value; the key begins with neither `q` nor `t`. Each entry has a line in a queue, which records the order, and there is
//! one total. Relies on storage to run one call at a time and to let all writes of a call take effect, or none.

use crate::bytes::{Reader, Unreadable, Writer};
use crate::{Bytes, Direction, Keys};

/// Where the total is.
const TOTAL: &[u8] = b"t";

/// What keys of the queue begin with; the entry's number follows, its highest byte first.
const QUEUE: u8 = b'q';

/// What an entry takes beside its key and value: its line of the queue, and the host's own bookkeeping for both.
const ENTRY_BYTES: u64 = 192;

/// The form of a line, before the entry's key. In the first form the entry's size was here, which was never below [`ENTRY_BYTES`]; an
/// entry may change its size, so it is looked at instead.
const LINE_FORM: u64 = 2;

/// The most lines that are looked at for one list.
const LINES_MAX: u32 = 1_000;

/// Entries that one call examines for eviction at most, so that it changes little: a lowered limit takes effect over several calls.
const EXAMINED_MAX: u32 = 128;

/// How many of those are entries that were skipped before. They are the oldest, so they are examined first.
const REVISITED: u32 = 8;

/// New entries may exceed the eviction threshold by this fraction of the limit. One pass over all entries adds less than that, so new work is
/// not refused while an evictable entry is still to be found.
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

/// What the ledger knows of all its entries. Earlier versions wrote only the first two or three fields, and ignore the rest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Total {
    /// What they take.
    bytes: u64,
    /// The number of the next one.
    next: u64,
    /// The number of the first that [`Ledger::look_through`] has not returned.
    looked: u64,
    /// The number of the first that eviction has not examined. Entries before it were skipped.
    frontier: u64,
    /// The number at which the next search among skipped entries begins.
    revisit: u64,
    /// See [`Ledger::fence`].
    fence: u64,
}

impl<'a, K: Keys> Ledger<'a, K> {
    /// The ledger that is kept in `keys`.
    pub fn new(keys: &'a K) -> Self {
        Self { keys }
    }

    /// Evicts entries until `bytes` more fit (see [`entry_bytes`]), and returns whether they do. If not, the caller has to refuse the new work.
    pub fn make_room(&self, bytes: u64, retention: impl Fn(&[u8], &[u8]) -> Retention) -> bool {
        let usage = self.keys.usage();
        let Some(target) = usage.bytes_to_fill().checked_sub(bytes) else {
            return false;
        };
        let before = self.total();
        // The service may keep other data beside the ledger.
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

    /// The highest revision among evicted entries. A call with this revision or a lower one may be about an entry that is gone.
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

    /// Whether eviction has passed over this entry, so that newer ones may be gone.
    pub fn was_skipped(&self, number: u64) -> bool {
        number < self.total().frontier
    }

    /// The value of an entry.
    pub fn get(&self, key: &[u8]) -> Option<Bytes> {
        self.keys.get(key)
    }

    /// Adds an entry that is not there yet, and returns its number. Call [`Ledger::make_room`] first.
    pub fn add(&self, key: &[u8], value: &[u8]) -> u64 {
        let mut total = self.total();
        self.keys.set(key, value);
        let number = total.next;
        let mut line = Writer::with_capacity(key.len() + 1);
        line.number(LINE_FORM);
        line.rest(key);
        self.keys.set(&line_key(number), &line.finish());
        total.bytes += entry_bytes(key, value);
        // There is nothing to look for in what this version adds.
        total.looked += u64::from(total.looked == total.next);
        total.next += 1;
        self.set_total(total);
        number
    }

    /// Gives an entry that is there another value. Its place in the queue stays; what it takes more, the next entry makes room for.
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

    /// The keys of the newest entries whose keys begin with `prefix`, from before the one with the number `before`, the newest first; and, if there
    /// may be more, the number to go on from. Entries of other kinds are between them, so there may be fewer than `limit` and still more.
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

    /// The number that the next entry will have.
    pub fn next_number(&self) -> u64 {
        self.total().next
    }

    /// Removes an entry before its time.
    pub fn remove(&self, number: u64) {
        let mut total = self.total();
        let line_key = line_key(number);
        if let Some(line) = self.keys.get(&line_key) {
            self.remove_line(&line_key, &line, &mut total);
            self.set_total(total);
        }
    }

    /// Whether entries are there that an earlier version added, and nobody has looked at since.
    pub fn has_unseen(&self) -> bool {
        let total = self.total();
        total.looked < total.next
    }

    /// The keys of up to `limit` such entries, the oldest first. None is returned twice.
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

    /// Goes through the skipped entries in a circle, but returns to the oldest only once in a call.
    fn next_skipped(&self, total: &mut Total, may_wrap: &mut bool) -> Option<(u64, Bytes)> {
        let mut found = self.first_line(total.revisit, total.frontier);
        if found.is_none() && std::mem::take(may_wrap) {
            found = self.first_line(0, total.revisit);
        }
        let (number, line) = found?;
        total.revisit = number + 1;
        Some((number, line))
    }

    /// The first line with a number from `low` up to, but without, `high`.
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

/// The key of the entry that a line is of.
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

/// The room that an entry takes.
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
