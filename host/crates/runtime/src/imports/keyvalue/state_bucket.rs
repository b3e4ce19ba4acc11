//! Buckets in the service's own state.
//!
//! Key `k` of bucket `b` is the key `kv\0b\0k` of `bookshop:platform/storage`, so that interface's
//! guarantees about a call's writes apply here too.

use super::{Fault, other};
use crate::imports::CallState;
use crate::imports::storage::StorageRefusal;
use bookshop_os::task;
use bookshop_replica::transaction::TransactionError;
use sha2::{Digest, Sha256};

/// Maximum length of a bucket name, in bytes.
const NAME_BYTES_MAX: usize = 256;
/// Keys per `list-keys` page. The caller continues with the cursor.
const PAGE_KEYS: usize = 1_000;
/// Cursors at or above this value are key hashes. Smaller ones, issued by older versions, count the
/// keys to skip. JSON represents all of them exactly.
const MARKS: u64 = 1 << 52;
/// Prefix of the keys of all buckets.
const PREFIX: &[u8] = b"kv\0";
/// Terminates a bucket name, which therefore cannot contain this byte.
const END: u8 = 0;

/// The key prefix of one bucket.
#[derive(Debug, Clone)]
pub(super) struct Prefix(Vec<u8>);

impl Prefix {
    /// Returns `None` if `name` is not a valid bucket name.
    fn of(name: &str) -> Option<Self> {
        if name.len() > NAME_BYTES_MAX || name.bytes().any(|byte| byte == END) {
            return None;
        }
        Some(Self([PREFIX, name.as_bytes(), &[END]].concat()))
    }

    fn key(&self, key: &str) -> Vec<u8> {
        [&self.0, key.as_bytes()].concat()
    }

    /// Returns the exclusive upper bound of the bucket's keys.
    fn end(&self) -> Vec<u8> {
        let mut end = self.0.clone();
        if let Some(last) = end.last_mut() {
            *last = END + 1;
        }
        end
    }

    /// Strips the prefix from a stored key and decodes the rest as UTF-8.
    fn text(&self, mut key: Vec<u8>) -> Result<String, Fault> {
        let text = String::from_utf8(key.split_off(self.0.len()));
        text.map_err(|_| {
            other("the bucket has a non-UTF-8 key, which was set through bookshop:platform/storage")
        })
    }
}

impl From<StorageRefusal> for Fault {
    fn from(refused: StorageRefusal) -> Self {
        match refused {
            StorageRefusal::Work(TransactionError::ReadOnly) => Self::AccessDenied,
            // The stored state is unreadable, which a component cannot recover from.
            StorageRefusal::Work(TransactionError::Read(_)) => Self::Trap(refused.trap()),
            StorageRefusal::Full(_)
            | StorageRefusal::Work(
                TransactionError::TooLong { .. }
                | TransactionError::TooLarge { .. }
                | TransactionError::Full(_),
            ) => other(&refused.to_string()),
        }
    }
}

/// Hashes a key into a cursor. Among a million keys, the chance that another has the same hash is
/// about one in four billion.
pub(super) fn mark(key: &[u8]) -> u64 {
    let mut digits = [0; 8];
    digits.copy_from_slice(&Sha256::digest(key)[..8]);
    MARKS | (u64::from_be_bytes(digits) & (MARKS - 1))
}

/// One page of a bucket's keys.
pub(super) struct Page {
    /// The keys on this page.
    pub keys: Vec<String>,
    /// The first key of the next page, in its stored form.
    pub next: Option<Vec<u8>>,
}

impl CallState {
    pub(super) fn open_own(&mut self, name: &str) -> Result<Prefix, Fault> {
        // Fail on open rather than on first use, so that the cause is clear.
        self.place()?;
        Prefix::of(name).ok_or(Fault::NoSuchStore)
    }

    pub(super) fn get_own(&mut self, prefix: &Prefix, key: &str) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.place()?.get(&prefix.key(key))?)
    }

    pub(super) fn set_own(
        &mut self,
        prefix: &Prefix,
        key: &str,
        value: Vec<u8>,
    ) -> Result<(), Fault> {
        Ok(self.place()?.set(prefix.key(key), value)?)
    }

    pub(super) fn delete_own(&mut self, prefix: &Prefix, key: &str) -> Result<(), Fault> {
        self.place()?.delete(prefix.key(key))?;
        Ok(())
    }

    /// Returns the page after `after`, or the first page for `None`.
    pub(super) fn page_after(
        &mut self,
        prefix: &Prefix,
        after: Option<&str>,
    ) -> Result<Page, Fault> {
        let low = match after {
            // The smallest key greater than `after`.
            Some(after) => [prefix.key(after).as_slice(), &[0]].concat(),
            None => prefix.0.clone(),
        };
        self.page_from(prefix, &low)
    }

    /// Returns the page that starts at `low`, a key in its stored form.
    pub(super) fn page_from(&mut self, prefix: &Prefix, low: &[u8]) -> Result<Page, Fault> {
        let end = prefix.end();
        let mut found = self.place()?.scan(low, Some(&end), PAGE_KEYS + 1, false)?;
        let next = (found.len() > PAGE_KEYS).then(|| found.pop()).flatten();
        let keys = found.into_iter().map(|(key, _)| prefix.text(key));
        Ok(Page {
            keys: keys.collect::<Result<_, _>>()?,
            next: next.map(|(key, _)| key),
        })
    }

    /// Finds the key for a cursor from an earlier call. Scans the bucket and yields between pages.
    pub(super) async fn find(&mut self, cursor: u64, prefix: &Prefix) -> Result<Vec<u8>, Fault> {
        let (mut low, end, mut passed) = (prefix.0.clone(), prefix.end(), 0);
        loop {
            let found = self.place()?.scan(&low, Some(&end), PAGE_KEYS, false)?;
            let is_last = found.len() < PAGE_KEYS;
            for (key, _) in found {
                let is_meant = match cursor < MARKS {
                    true => passed == cursor,
                    false => mark(&key) == cursor,
                };
                if is_meant {
                    return Ok(key);
                }
                passed += 1;
                low = key;
            }
            // The smallest key greater than `low`.
            low.push(0);
            if is_last {
                // A skip count beyond the last key skips all keys.
                return Ok(if cursor < MARKS {
                    low
                } else {
                    prefix.0.clone()
                });
            }
            task::yield_now().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_name(name: &str, expected: bool) {
        assert_eq!(Prefix::of(name).is_some(), expected, "{} bytes", name.len());
    }

    /// Otherwise key `b\0c` of bucket `a` would collide with key `c` of bucket `a\0b`.
    #[test]
    fn the_name_of_a_bucket_is_bounded_and_cannot_run_into_a_key() {
        check_name("", true);
        check_name("a/b ü", true);
        check_name("a\0b", false);
        check_name(&"b".repeat(NAME_BYTES_MAX), true);
        check_name(&"b".repeat(NAME_BYTES_MAX + 1), false);
    }

    #[test]
    fn a_buckets_keys_are_all_before_its_end_and_no_other_buckets_are() {
        let [one, longer] = ["b", "b2"].map(|name| Prefix::of(name).expect("a name"));
        for key in ["", "\0", "k", "\u{10ffff}"] {
            assert!(one.0 <= one.key(key) && one.key(key) < one.end(), "{key:?}");
            assert!(longer.key(key) >= one.end(), "{key:?}");
        }
    }

    #[test]
    fn cursors_are_exact_in_json_and_no_numbers_of_keys() {
        for key in ["", "a", "kv"] {
            let cursor = mark(key.as_bytes());
            assert!((MARKS..MARKS << 1).contains(&cursor), "{cursor}");
        }
        assert_ne!(mark(b"a"), mark(b"b"));
    }
}
