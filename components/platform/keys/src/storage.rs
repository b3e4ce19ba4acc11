//! A service's storage: the host's storage, or a map in tests.

use crate::bindings::bookshop::platform::storage;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Bound;

/// A key or a value.
pub type Bytes = Vec<u8>;

/// Maximum number of pairs that one scan returns. This is the host's limit.
pub const SCAN_MAX: u32 = 10_000;

/// Scan direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// From the first key to the last.
    Forward,
    /// From the last key to the first.
    Backward,
}

/// A service's storage usage and limit, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// Usage at the start of the call.
    pub bytes: u64,
    /// The storage limit.
    pub bytes_max: u64,
}

impl Usage {
    /// Usage of a store without a limit.
    pub const UNBOUNDED: Self = Self {
        bytes: 0,
        bytes_max: u64::MAX,
    };

    /// Returns the capacity available for new data. The remaining eighth is reserved for updates to
    /// existing data, such as leases, history rows and deletion records.
    pub fn bytes_to_fill(self) -> u64 {
        self.bytes_max - self.bytes_max / 8
    }

    /// Returns whether usage exceeds that capacity. If so, deferrable writes should wait and
    /// expendable data should be evicted.
    pub fn is_tight(self) -> bool {
        self.bytes > self.bytes_to_fill()
    }
}

/// An ordered key-value store, as in `bookshop:platform/storage`.
///
/// Each call has exclusive access, and its writes are applied atomically.
pub trait Keys {
    /// Returns the value of a key.
    fn get(&self, key: &[u8]) -> Option<Bytes>;

    /// Sets a key, overwriting any existing value.
    fn set(&self, key: &[u8], value: &[u8]);

    /// Deletes a key. Returns whether it had a value.
    fn delete(&self, key: &[u8]) -> bool;

    /// Returns the pairs from `low` (inclusive) to `high` (exclusive, or unbounded if `None`), up
    /// to `limit` and at most [`SCAN_MAX`]. Empty if `high` is not after `low`.
    fn scan(
        &self,
        low: &[u8],
        high: Option<&[u8]>,
        limit: u32,
        direction: Direction,
    ) -> Vec<(Bytes, Bytes)>;

    /// Returns the current usage and the limit.
    fn usage(&self) -> Usage;

    /// Returns the first pair from `low` (inclusive) to `high` (exclusive).
    fn first(&self, low: &[u8], high: Option<&[u8]>) -> Option<(Bytes, Bytes)> {
        self.scan(low, high, 1, Direction::Forward).pop()
    }

    /// Returns the last pair from `low` (inclusive) to `high` (exclusive).
    fn last(&self, low: &[u8], high: Option<&[u8]>) -> Option<(Bytes, Bytes)> {
        self.scan(low, high, 1, Direction::Backward).pop()
    }
}

/// Returns the first key after all keys that start with `prefix`, or `None` if there is no such
/// key.
pub fn prefix_end(prefix: &[u8]) -> Option<Bytes> {
    let last = prefix.iter().rposition(|&byte| byte != u8::MAX)?;
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    Some(end)
}

/// The host's storage.
#[derive(Debug, Clone, Copy)]
pub struct Storage;

impl Keys for Storage {
    fn get(&self, key: &[u8]) -> Option<Bytes> {
        storage::get(key)
    }

    fn set(&self, key: &[u8], value: &[u8]) {
        storage::set(key, value);
    }

    fn delete(&self, key: &[u8]) -> bool {
        storage::delete(key)
    }

    fn scan(
        &self,
        low: &[u8],
        high: Option<&[u8]>,
        limit: u32,
        direction: Direction,
    ) -> Vec<(Bytes, Bytes)> {
        if high.is_some_and(|high| high <= low) {
            return Vec::new();
        }
        storage::scan(low, high, limit, direction == Direction::Backward)
    }

    fn usage(&self) -> Usage {
        let storage::Usage { bytes, bytes_max } = storage::current_usage();
        Usage { bytes, bytes_max }
    }
}

/// Keys and values in a map, for native tests.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Memory(pub RefCell<BTreeMap<Bytes, Bytes>>);

impl Keys for Memory {
    fn get(&self, key: &[u8]) -> Option<Bytes> {
        self.0.borrow().get(key).cloned()
    }

    fn set(&self, key: &[u8], value: &[u8]) {
        self.0.borrow_mut().insert(key.into(), value.into());
    }

    fn delete(&self, key: &[u8]) -> bool {
        self.0.borrow_mut().remove(key).is_some()
    }

    fn scan(
        &self,
        low: &[u8],
        high: Option<&[u8]>,
        limit: u32,
        direction: Direction,
    ) -> Vec<(Bytes, Bytes)> {
        if high.is_some_and(|high| high <= low) {
            return Vec::new();
        }
        let keys = self.0.borrow();
        let range = keys.range::<[u8], _>((
            Bound::Included(low),
            high.map_or(Bound::Unbounded, Bound::Excluded),
        ));
        let owned = |(key, value): (&Bytes, &Bytes)| (key.clone(), value.clone());
        let limit = limit.min(SCAN_MAX) as usize;
        match direction {
            Direction::Forward => range.take(limit).map(owned).collect(),
            Direction::Backward => range.rev().take(limit).map(owned).collect(),
        }
    }

    fn usage(&self) -> Usage {
        Usage::UNBOUNDED
    }
}

/// A map with a storage limit, for native tests of behaviour near that limit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Bounded {
    /// The keys.
    pub keys: Memory,
    /// The storage limit. Usage is counted the same way as on the host.
    pub bytes_max: u64,
}

impl Keys for Bounded {
    fn get(&self, key: &[u8]) -> Option<Bytes> {
        self.keys.get(key)
    }

    fn set(&self, key: &[u8], value: &[u8]) {
        self.keys.set(key, value);
    }

    fn delete(&self, key: &[u8]) -> bool {
        self.keys.delete(key)
    }

    fn scan(
        &self,
        low: &[u8],
        high: Option<&[u8]>,
        limit: u32,
        direction: Direction,
    ) -> Vec<(Bytes, Bytes)> {
        self.keys.scan(low, high, limit, direction)
    }

    fn usage(&self) -> Usage {
        let keys = self.keys.0.borrow();
        let bytes = keys.iter().map(|(key, value)| 65 + key.len() + value.len());
        Usage {
            bytes: bytes.sum::<usize>() as u64,
            bytes_max: self.bytes_max,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(low: &str, high: Option<&str>, limit: u32, direction: Direction, expected: &str) {
        let keys = Memory::default();
        for key in ["a", "ab", "b", "c"] {
            keys.set(key.as_bytes(), b"");
        }
        let found = keys.scan(low.as_bytes(), high.map(str::as_bytes), limit, direction);
        let found: Vec<_> = found
            .iter()
            .map(|(key, _)| String::from_utf8_lossy(key).into_owned())
            .collect();
        assert_eq!(found.join(" "), expected);
    }

    #[test]
    fn a_range_begins_with_low_ends_before_high_and_may_be_read_backward() {
        use Direction::{Backward, Forward};
        check("a", Some("b"), 9, Forward, "a ab");
        check("a", Some("c"), 9, Backward, "b ab a");
        check("ab", None, 9, Forward, "ab b c");
        check("ab", None, 1, Backward, "c");
        check("", None, 2, Forward, "a ab");
        check("c", Some("a"), 9, Forward, "");
        check("a", Some("a"), 9, Backward, "");
    }

    #[test]
    fn the_end_of_a_prefix_is_after_all_its_keys() {
        let check = |prefix: &[u8], expected: Option<&[u8]>| {
            assert_eq!(prefix_end(prefix).as_deref(), expected);
        };
        check(b"ab", Some(b"ac"));
        check(b"a\xff\xff", Some(b"b"));
        check(b"\xff", None);
        check(b"", None);
    }
}
