//! A store's keys, implemented on the host's ordered keys.
//!
//! Every operation compares a record's expiry with the time of its call, so no read depends on the
//! timer. The timer only frees space.

use crate::number::sum;
use crate::record::{BYTES_BESIDE_KEY_MAX, Kept, Record};
use keys::{Bytes, Direction, Keys, Timers, prefix_end};

/// Key prefixes of records, separately stored values, and the expiry index, which is ordered by
/// time.
const RECORDS: &[u8] = b"k";
const VALUES: &[u8] = b"v";
const EXPIRIES: &[u8] = b"x";

/// The timer that removes expired keys.
pub const TIMER: &str = "expiry";

/// Maximum key length, in bytes. With a time prefix, it must still be a valid host key.
pub const KEY_BYTES_MAX: usize = 3_000;
/// Maximum value size, in bytes. Together with its key and any deletions, it must fit in one log
/// entry.
pub const VALUE_BYTES_MAX: usize = 1_000_000;
/// Maximum number and total size of the keys scanned per page.
const PAGE_KEYS_MAX: u32 = 1_000;
const PAGE_BYTES_MAX: usize = 512 << 10;
/// Total size of the values in one response, beyond which no more are added.
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// Approximate size limit of the log entry that one expiry sweep writes, so that concurrent calls
/// wait only milliseconds.
const SWEEP_BYTES_MAX: usize = 128 << 10;
/// Interval at which keys that expire in succession are removed as a batch.
const SWEEP_EVERY_MS: u64 = 100;
/// Approximate per-pair overhead that counts towards the host's limit.
const PAIR_BYTES: u64 = 80;

/// A page of keys and the cursor for the next page.
#[derive(Debug, PartialEq, Eq)]
pub struct Page {
    pub keys: Vec<String>,
    pub next: Option<String>,
}

/// A store, for the duration of one call.
pub struct Store<'a, K, T> {
    pub keys: &'a K,
    pub timers: &'a T,
    /// The time of the call.
    pub now_ms: u64,
    /// Lifetime of values written now, or `None` for no expiry.
    pub ttl_ms: Option<u64>,
}

impl<K: Keys, T: Timers> Store<'_, K, T> {
    /// Returns the values of the leading keys, as many as fit in a response.
    pub fn get(&self, keys: &[String]) -> Vec<Option<Bytes>> {
        let (mut values, mut bytes) = (Vec::new(), 0);
        for key in keys {
            let value = self.value(key);
            bytes += value.as_ref().map_or(0, Vec::len);
            if bytes > ANSWER_BYTES_MAX && !values.is_empty() {
                break;
            }
            values.push(value);
        }
        values
    }

    /// Returns the size of a key's value, in bytes.
    pub fn size(&self, key: &str) -> Option<u32> {
        self.record(key).map(|record| record.size())
    }

    /// Lists the keys that start with `prefix`, after the cursor `after`.
    pub fn scan(&self, prefix: &str, after: Option<&str>, limit: u32) -> Page {
        let begin = named(RECORDS, prefix);
        let low = match after {
            // The smallest key after the cursor.
            Some(after) => begin
                .clone()
                .max([RECORDS, after.as_bytes(), &[0]].concat()),
            None => begin.clone(),
        };
        let limit = limit.clamp(1, PAGE_KEYS_MAX);
        let end = prefix_end(&begin);
        let found = self
            .keys
            .scan(&low, end.as_deref(), limit, Direction::Forward);
        let mut may_go_on = found.len() == limit as usize;
        let (mut keys, mut last, mut bytes) = (Vec::new(), None, 0);
        for (key, record) in found {
            if bytes > PAGE_BYTES_MAX {
                may_go_on = true;
                break;
            }
            bytes += key.len();
            let key = text(&key[RECORDS.len()..]);
            if !self.is_expired(&Record::read(&record)) {
                keys.push(key.clone());
            }
            last = Some(key);
        }
        let next = last.filter(|_| may_go_on);
        Page { keys, next }
    }

    /// Sets the given keys.
    pub fn set(&self, pairs: &[(String, Bytes)]) -> Result<(), String> {
        let (mut growth, mut room) = (0, 0);
        for (key, value) in pairs {
            check_size("the key", key.len(), KEY_BYTES_MAX)?;
            check_size("the value", value.len(), VALUE_BYTES_MAX)?;
            growth += self.growth(key, value);
            room += 3 * key.len() + value.len();
        }
        if pairs.len() > 1 {
            check_size("the batch", room, VALUE_BYTES_MAX)?;
        }
        let usage = self.keys.usage();
        if growth > 0 && usage.bytes.saturating_add_signed(growth) > usage.bytes_max {
            return Err(format!(
                "the store is full: it holds {} bytes of {}; delete keys, or raise limits.storage in its section of the cluster file",
                usage.bytes, usage.bytes_max
            ));
        }
        for (key, value) in pairs {
            self.write(key, value);
        }
        Ok(())
    }

    /// Deletes keys and returns how many had a value.
    pub fn delete(&self, keys: &[String]) -> u32 {
        let mut deleted = 0;
        for key in keys {
            if let Some(record) = self.kept(key) {
                deleted += u32::from(!self.is_expired(&record));
                self.remove(key, &record);
            }
        }
        deleted
    }

    /// Adds to an integer value.
    pub fn add<N: TryFrom<i128> + ToString>(&self, key: &str, by: i128) -> Result<N, String> {
        let sum: N = sum(self.value(key).as_deref(), by)?;
        self.set(&[(key.to_owned(), sum.to_string().into_bytes())])?;
        Ok(sum)
    }

    /// Sets a key if its current value is `old`. Returns whether it was set.
    pub fn swap(&self, key: &str, old: Option<Bytes>, new: Bytes) -> Result<bool, String> {
        let has_old = self.value(key) == old;
        if has_old {
            self.set(&[(key.to_owned(), new)])?;
        }
        Ok(has_old)
    }

    /// Removes a bounded batch of expired keys and sets the timer for the rest.
    pub fn expire(&self) {
        let due = expiry(self.now_ms.saturating_add(1), "");
        let low = EXPIRIES.to_vec();
        let found = self
            .keys
            .scan(&low, Some(&due), PAGE_KEYS_MAX, Direction::Forward);
        let (mut bytes, mut removed) = (0, 0);
        for (index, _) in &found {
            if bytes > SWEEP_BYTES_MAX {
                break;
            }
            // Skip the time prefix.
            let key = text(&index[EXPIRIES.len() + 8..]);
            if let Some(record) = self.kept(&key) {
                self.remove(&key, &record);
            }
            bytes += 3 * (index.len() + PAIR_BYTES as usize);
            removed += 1;
        }
        let is_rest = removed < found.len() || found.len() == PAGE_KEYS_MAX as usize;
        if is_rest {
            return self.timers.set(TIMER, 0, &[]);
        }
        if let Some(next_ms) = self.next_expiry_ms() {
            let after_ms = next_ms.saturating_sub(self.now_ms);
            self.timers.set(TIMER, after_ms.max(SWEEP_EVERY_MS), &[]);
        }
    }

    fn value(&self, key: &str) -> Option<Bytes> {
        Some(match self.record(key)?.value {
            Kept::Here(value) => value,
            Kept::Apart(_) => self.keys.get(&named(VALUES, key)).unwrap_or_default(),
        })
    }

    /// Returns a key's record, unless it has expired.
    fn record(&self, key: &str) -> Option<Record> {
        self.kept(key).filter(|record| !self.is_expired(record))
    }

    fn kept(&self, key: &str) -> Option<Record> {
        let bytes = self.keys.get(&named(RECORDS, key))?;
        Some(Record::read(&bytes))
    }

    fn is_expired(&self, record: &Record) -> bool {
        record.expires_ms > 0 && record.expires_ms <= self.now_ms
    }

    fn next_expiry_ms(&self) -> Option<u64> {
        let end = prefix_end(EXPIRIES);
        let (index, _) = self.keys.first(EXPIRIES, end.as_deref())?;
        let time = index.get(EXPIRIES.len()..EXPIRIES.len() + 8)?;
        Some(u64::from_be_bytes(time.try_into().ok()?))
    }

    fn write(&self, key: &str, value: &[u8]) {
        let before = self.kept(key);
        let ttl_ms = self.ttl_ms;
        let expires_ms = ttl_ms.map_or(0, |ttl_ms| self.now_ms.saturating_add(ttl_ms));
        let is_apart = value.len() > BYTES_BESIDE_KEY_MAX;
        if let Some(before) = &before {
            if before.expires_ms != expires_ms {
                self.forget_expiry(key, before);
            }
            if matches!(before.value, Kept::Apart(_)) && !is_apart {
                self.keys.delete(&named(VALUES, key));
            }
        }
        let kept = match is_apart {
            true => {
                self.keys.set(&named(VALUES, key), value);
                // The length was checked against a smaller limit.
                Kept::Apart(value.len() as u32)
            }
            false => Kept::Here(value.to_vec()),
        };
        let record = Record {
            expires_ms,
            value: kept,
        };
        self.keys.set(&named(RECORDS, key), &record.write());
        if let Some(ttl_ms) = ttl_ms {
            // A key that expires earlier has already set the timer, and each sweep sets it again.
            if self.next_expiry_ms().is_none_or(|next| next > expires_ms) {
                self.timers.set(TIMER, ttl_ms, &[]);
            }
            self.keys.set(&expiry(expires_ms, key), &[]);
        }
    }

    fn remove(&self, key: &str, record: &Record) {
        self.forget_expiry(key, record);
        if matches!(record.value, Kept::Apart(_)) {
            self.keys.delete(&named(VALUES, key));
        }
        self.keys.delete(&named(RECORDS, key));
    }

    fn forget_expiry(&self, key: &str, record: &Record) {
        if record.expires_ms > 0 {
            self.keys.delete(&expiry(record.expires_ms, key));
        }
    }

    /// Estimates how much the store grows if `key` is set to `value`.
    fn growth(&self, key: &str, value: &[u8]) -> i64 {
        let takes = |size: usize, expires: bool| {
            let pairs = 1 + u64::from(size > BYTES_BESIDE_KEY_MAX) + u64::from(expires);
            let bytes = pairs * (PAIR_BYTES + key.len() as u64) + size as u64;
            i64::try_from(bytes).unwrap_or(i64::MAX)
        };
        let before = self.kept(key).map_or(0, |record| {
            takes(record.size() as usize, record.expires_ms > 0)
        });
        takes(value.len(), self.ttl_ms.is_some()) - before
    }
}

fn named(prefix: &[u8], key: &str) -> Bytes {
    [prefix, key.as_bytes()].concat()
}

fn expiry(at_ms: u64, key: &str) -> Bytes {
    [EXPIRIES, &at_ms.to_be_bytes(), key.as_bytes()].concat()
}

/// Decodes a key back to its original string.
fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("keys are valid UTF-8")
}

fn check_size(what: &str, bytes: usize, bytes_max: usize) -> Result<(), String> {
    if bytes <= bytes_max {
        return Ok(());
    }
    Err(format!(
        "{what} has {bytes} bytes, at most {bytes_max} are allowed"
    ))
}

#[cfg(test)]
mod tests;
