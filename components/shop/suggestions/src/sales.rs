//! A per-host cache of inventory's counts of books sold together. It is refreshed after a response
//! is sent, so that no checkout waits for it.
//!
//! While the cache is empty, because the host has just started or inventory does not respond,
//! suggestions use only the catalogue's baskets.

use checkout::bytes::{Reader, Unreadable, Writer};
use checkout::store::Store;

/// Key of the cached sales.
const SALES: &str = "sales";

/// Marker key that exists while no refresh is due.
const ASKED: &str = "sales-asked";

/// Refresh interval, in milliseconds.
const ASKED_MS: u64 = 60_000;

/// Lifetime of the cached sales if they are not refreshed.
const KEPT_MS: u64 = 10 * ASKED_MS;

/// Format version of the cached sales.
const FORM: u64 = 1;

/// Two book IDs, and the number of orders that contained both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    /// The first book.
    pub book_id: String,
    /// The second book.
    pub other_id: String,
    /// The number of orders.
    pub times: u64,
}

/// Returns the cached sales.
pub fn known(store: &impl Store) -> Vec<Pair> {
    let kept = store.get(SALES);
    let pairs = kept.and_then(|(bytes, _)| from_bytes(&bytes).ok());
    pairs.unwrap_or_default()
}

/// Returns whether the caller should refresh the cache. Only one caller per interval gets true.
pub fn are_due(store: &impl Store) -> bool {
    store.put_if(ASKED, None, b"", ASKED_MS).is_ok()
}

/// Caches inventory's response.
pub fn keep(store: &impl Store, pairs: &[Pair]) {
    let revision = store.get(SALES).map(|(_, revision)| revision);
    // If the store is full or the write conflicts, the next refresh tries again.
    let _ = store.put_if(SALES, revision, &to_bytes(pairs), KEPT_MS);
}

fn to_bytes(pairs: &[Pair]) -> Vec<u8> {
    let mut writer = Writer::with_capacity(32 * pairs.len() + 4);
    writer.number(FORM);
    writer.list(pairs, |writer, pair| {
        writer.text(&pair.book_id);
        writer.text(&pair.other_id);
        writer.number(pair.times);
    });
    writer.finish()
}

fn from_bytes(bytes: &[u8]) -> Result<Vec<Pair>, Unreadable> {
    let mut reader = Reader::new(bytes);
    if reader.number()? != FORM {
        return Err(Unreadable);
    }
    reader.list(|reader| {
        Ok(Pair {
            book_id: reader.text()?.into(),
            other_id: reader.text()?.into(),
            times: reader.number()?,
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use checkout::store::ScratchError;
    use std::cell::RefCell;
    use std::collections::BTreeMap;

    /// In-memory scratch store that uses a value's time to live as its revision.
    #[derive(Default)]
    struct Memory(RefCell<BTreeMap<String, (Vec<u8>, u64)>>);

    impl Store for Memory {
        fn get(&self, key: &str) -> Option<(Vec<u8>, u64)> {
            self.0.borrow().get(key).cloned()
        }

        fn put_if(
            &self,
            key: &str,
            revision: Option<u64>,
            value: &[u8],
            ttl_ms: u64,
        ) -> Result<u64, ScratchError> {
            let now = self.get(key).map(|(_, revision)| revision);
            if now != revision {
                return Err(ScratchError::Conflict(now));
            }
            let value = (value.into(), ttl_ms);
            self.0.borrow_mut().insert(key.into(), value);
            Ok(ttl_ms)
        }

        fn delete_if(&self, key: &str, _: u64) -> Result<(), ScratchError> {
            self.0.borrow_mut().remove(key);
            Ok(())
        }
    }

    #[test]
    fn one_call_asks_and_all_know_what_it_heard() {
        let store = Memory::default();
        assert_eq!(known(&store), []);
        assert!(are_due(&store) && !are_due(&store));
        let pair = |times| Pair {
            book_id: "emma".into(),
            other_id: "dracula".into(),
            times,
        };
        for times in [7, 300] {
            keep(&store, &[pair(times), pair(1)]);
            assert_eq!(known(&store), [pair(times), pair(1)]);
        }
        assert_eq!(store.delete_if(ASKED, ASKED_MS), Ok(()));
        assert!(are_due(&store));
    }

    #[test]
    fn what_another_version_kept_is_no_sale() {
        let store = Memory::default();
        assert_eq!(store.put_if(SALES, None, b"\x02\x01", 1), Ok(1));
        assert_eq!(known(&store), []);
    }
}
