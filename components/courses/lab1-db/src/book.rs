//! The request log, keyed by number and limited to [`KEPT_MAX`] requests.

use keys::{Direction, Keys};
use std::fmt;

/// Number of requests retained. The oldest are evicted.
const KEPT_MAX: u64 = 10_000;
/// Maximum number of requests that [`latest`] returns.
const LATEST_MAX: u32 = 100;
/// Maximum path length, in bytes.
const PATH_BYTES_MAX: usize = 1024;

/// Size of an integer in a key or value. Integers are big-endian, so that keys sort numerically.
const NUMBER_BYTES: usize = size_of::<u64>();

/// A stored request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Sequence number, starting at 1.
    pub number: u64,
    /// The requested path.
    pub path: String,
    /// Time of receipt, in milliseconds since 1970-01-01T00:00:00Z.
    pub received_at_ms: u64,
}

/// The path exceeds the limit. Holds its length in bytes.
#[derive(Debug, PartialEq, Eq)]
pub struct PathTooLong(usize);

impl fmt::Display for PathTooLong {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = self.0;
        write!(
            formatter,
            "the path has {bytes} bytes, the limit is {PATH_BYTES_MAX}"
        )
    }
}

/// Stores a request and returns its number.
///
/// # Errors
/// The path is too long. Nothing is stored.
pub fn add(keys: &impl Keys, path: &str, now_ms: u64) -> Result<u64, PathTooLong> {
    if path.len() > PATH_BYTES_MAX {
        return Err(PathTooLong(path.len()));
    }
    let last = keys.last(&[], None);
    let number = last.map_or(0, |(key, _)| number(&key)) + 1;
    let value = [&now_ms.to_be_bytes(), path.as_bytes()].concat();
    keys.set(&number.to_be_bytes(), &value);
    if let Some(oldest) = number.checked_sub(KEPT_MAX) {
        keys.delete(&oldest.to_be_bytes());
    }
    Ok(number)
}

/// Returns the latest requests, newest first, up to `limit` and at most [`LATEST_MAX`].
pub fn latest(keys: &impl Keys, limit: u32) -> Vec<Entry> {
    let pairs = keys.scan(&[], None, limit.min(LATEST_MAX), Direction::Backward);
    let entries = pairs.into_iter().map(|(key, value)| {
        let (time, path) = value.split_at(NUMBER_BYTES.min(value.len()));
        Entry {
            number: number(&key),
            path: String::from_utf8_lossy(path).into_owned(),
            received_at_ms: number(time),
        }
    });
    entries.collect()
}

/// Decodes an integer written by [`add`]. Returns 0 for anything else.
fn number(bytes: &[u8]) -> u64 {
    bytes.try_into().map_or(0, u64::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use keys::Memory;

    fn numbers(keys: &Memory, limit: u32) -> Vec<u64> {
        let entries = latest(keys, limit).into_iter();
        entries.map(|entry| entry.number).collect()
    }

    #[test]
    fn requests_are_numbered_and_the_newest_come_first() {
        let keys = Memory::default();
        assert_eq!(latest(&keys, 10), []);
        assert_eq!(add(&keys, "/process", 7), Ok(1));
        assert_eq!(add(&keys, "/process?again", 9), Ok(2));
        let expected = Entry {
            number: 2,
            path: "/process?again".into(),
            received_at_ms: 9,
        };
        assert_eq!(latest(&keys, 1), [expected]);
        assert_eq!(numbers(&keys, 10), [2, 1]);
    }

    #[test]
    fn the_oldest_make_room() {
        let keys = Memory::default();
        for number in 1..=KEPT_MAX + 3 {
            assert_eq!(add(&keys, "/", 0), Ok(number));
        }
        assert_eq!(keys.0.borrow().len() as u64, KEPT_MAX);
        assert_eq!(numbers(&keys, u32::MAX).len(), LATEST_MAX as usize);
    }

    #[test]
    fn a_path_that_is_too_long_is_not_kept() {
        let keys = Memory::default();
        let check = |bytes: usize| add(&keys, &"a".repeat(bytes), 0);
        assert_eq!(check(PATH_BYTES_MAX + 1), Err(PathTooLong(1025)));
        assert_eq!(check(PATH_BYTES_MAX), Ok(1));
    }
}
