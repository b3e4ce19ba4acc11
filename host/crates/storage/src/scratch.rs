//! Host-local, bounded, expiring values for a service without durable state. This backs
//! `bookshop:platform/scratch`.
//!
//! A value changes only by compare-and-set on its revision, so concurrent calls of one service
//! cannot silently overwrite each other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// Approximate memory overhead per entry.
const ENTRY_BYTES: usize = 160;
/// Maximum key length.
const KEY_BYTES_MAX: usize = 256;
/// Maximum expired entries removed per insert. More than one, so that they cannot pile up.
const EXPIRED_PER_PUT: usize = 4;

/// The reason a value was not changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ScratchError {
    /// The revision differs from the one that the caller saw. Contains the current revision, or
    /// `None` if there is no value.
    #[error("the value was changed by another call")]
    Conflict(Option<u64>),
    /// The key or the value exceeds the size limit.
    #[error("the key or the value is too large")]
    TooLarge,
    /// The service has reached its scratch limit.
    #[error("the service has no scratch space left")]
    Full,
}

/// The values of one service on one host.
pub struct Scratch {
    bytes_max: usize,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    values: BTreeMap<Arc<str>, Value>,
    expiring: BTreeSet<(Duration, Arc<str>)>,
    bytes: usize,
    last_revision: u64,
}

struct Value {
    bytes: Arc<[u8]>,
    revision: u64,
    expires: Duration,
}

impl Scratch {
    /// Creates an empty store limited to `bytes_max` of keys and values.
    #[must_use]
    pub fn new(bytes_max: u64) -> Self {
        Self {
            bytes_max: usize::try_from(bytes_max).unwrap_or(usize::MAX),
            inner: Mutex::default(),
        }
    }

    /// Returns the value of `key` at `now`, with its revision.
    #[must_use]
    pub fn get(&self, now: Duration, key: &str) -> Option<(Arc<[u8]>, u64)> {
        let inner = self.lock();
        let value = inner.values.get(key).filter(|value| value.expires > now)?;
        Some((Arc::clone(&value.bytes), value.revision))
    }

    /// Sets `key` for `ttl` if its revision is still `revision`, where `None` means absent. Returns
    /// the new revision.
    ///
    /// # Errors
    /// See [`ScratchError`]. Nothing changes on failure.
    pub fn put_if(
        &self,
        now: Duration,
        key: &str,
        revision: Option<u64>,
        bytes: Vec<u8>,
        ttl: Duration,
    ) -> Result<u64, ScratchError> {
        if key.len() > KEY_BYTES_MAX || key.len() + bytes.len() > self.bytes_max {
            return Err(ScratchError::TooLarge);
        }
        let mut inner = self.lock();
        inner.expire(now, EXPIRED_PER_PUT);
        inner.check(now, key, revision)?;
        let added = ENTRY_BYTES + key.len() + bytes.len();
        let fits = |inner: &Inner| {
            let old = inner.values.get(key);
            let replaced = old.map_or(0, |value| ENTRY_BYTES + key.len() + value.bytes.len());
            inner.bytes + added - replaced <= self.bytes_max
        };
        if !fits(&inner) {
            // Remove every expired value before refusing.
            inner.expire(now, usize::MAX);
            if !fits(&inner) {
                return Err(ScratchError::Full);
            }
        }
        inner.remove(key);
        inner.last_revision += 1;
        let (revision, expires, key) = (
            inner.last_revision,
            now.saturating_add(ttl),
            Arc::<str>::from(key),
        );
        inner.bytes += added;
        inner.expiring.insert((expires, Arc::clone(&key)));
        inner.values.insert(
            key,
            Value {
                bytes: bytes.into(),
                revision,
                expires,
            },
        );
        Ok(revision)
    }

    /// Removes `key` if its revision is still `revision`.
    ///
    /// # Errors
    /// [`ScratchError::Conflict`]. Nothing changes on failure.
    pub fn delete_if(&self, now: Duration, key: &str, revision: u64) -> Result<(), ScratchError> {
        let mut inner = self.lock();
        inner.check(now, key, Some(revision))?;
        inner.remove(key);
        Ok(())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    fn check(&self, now: Duration, key: &str, revision: Option<u64>) -> Result<(), ScratchError> {
        let current = self
            .values
            .get(key)
            .filter(|value| value.expires > now)
            .map(|value| value.revision);
        if current == revision {
            Ok(())
        } else {
            Err(ScratchError::Conflict(current))
        }
    }

    fn expire(&mut self, now: Duration, count: usize) {
        for _ in 0..count {
            match self.expiring.first() {
                Some((expires, key)) if *expires <= now => {
                    let key = Arc::clone(key);
                    self.remove(&key);
                }
                Some(_) | None => return,
            }
        }
    }

    fn remove(&mut self, key: &str) {
        if let Some((key, value)) = self.values.remove_entry(key) {
            self.bytes -= ENTRY_BYTES + key.len() + value.bytes.len();
            self.expiring.remove(&(value.expires, key));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::from_secs(100);
    const TTL: Duration = Duration::from_secs(10);

    #[test]
    fn a_value_changes_only_for_those_who_saw_its_latest_revision() {
        let scratch = Scratch::new(10_000);
        let first = scratch
            .put_if(NOW, "order", None, vec![1], TTL)
            .expect("the key was absent");
        assert_eq!(
            scratch.put_if(NOW, "order", None, vec![2], TTL),
            Err(ScratchError::Conflict(Some(first)))
        );
        let second = scratch
            .put_if(NOW, "order", Some(first), vec![3], TTL)
            .expect("the revision is unchanged");
        assert_eq!(scratch.get(NOW, "order"), Some((vec![3].into(), second)));
        assert_eq!(
            scratch.delete_if(NOW, "order", first),
            Err(ScratchError::Conflict(Some(second)))
        );
        assert_eq!(scratch.delete_if(NOW, "order", second), Ok(()));
        assert_eq!(scratch.get(NOW, "order"), None);
        assert_eq!(scratch.lock().bytes, 0);
    }

    #[test]
    fn an_expired_value_is_gone_and_makes_room() {
        let scratch = Scratch::new(400);
        for key in ["a", "b"] {
            scratch
                .put_if(NOW, key, None, vec![0; 30], TTL)
                .expect("room");
        }
        assert_eq!(
            scratch.put_if(NOW, "c", None, vec![0; 30], TTL),
            Err(ScratchError::Full)
        );
        let later = NOW + TTL;
        assert_eq!(scratch.get(later, "a"), None);
        scratch
            .put_if(later, "c", None, vec![0; 30], TTL)
            .expect("the others expired");
        assert_eq!(scratch.lock().values.len(), 1);
    }

    #[test]
    fn what_could_never_fit_is_refused() {
        let scratch = Scratch::new(400);
        assert_eq!(
            scratch.put_if(NOW, "a", None, vec![0; 500], TTL),
            Err(ScratchError::TooLarge)
        );
        assert_eq!(
            scratch.put_if(NOW, &"k".repeat(257), None, vec![], TTL),
            Err(ScratchError::TooLarge)
        );
    }

    #[test]
    fn the_expired_value_of_the_same_key_frees_its_space_once() {
        let scratch = Scratch::new(5_000);
        // The first four use up the removals of one `put_if`.
        for (key, bytes, ttl) in [
            ("a", 0, TTL),
            ("b", 0, TTL),
            ("c", 0, TTL),
            ("d", 0, TTL),
            ("old", 2_000, TTL * 2),
            ("live", 2_000, TTL * 9),
        ] {
            scratch
                .put_if(NOW, key, None, vec![0; bytes], ttl)
                .expect("it fits");
        }
        let put = scratch.put_if(NOW + TTL * 2, "old", None, vec![0; 4_000], TTL);
        assert_eq!(put, Err(ScratchError::Full));
    }
}
