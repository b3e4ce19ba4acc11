//! The keys of a store over the ordered keys of the host.
//!
//! Every operation compares a record's expiry with the time of its call, so no read depends on the timer. The timer only frees the room.

use crate::number::sum;
use crate::record::{BYTES_BESIDE_KEY_MAX, Kept, Record};
use keys::{Bytes, Direction, Keys, Timers, prefix_end};

/// What the keys of records begin with, those of values that are apart, and those of expiries, which are in the order of their time.
const RECORDS: &[u8] = b"k";
const VALUES: &[u8] = b"v";
const EXPIRIES: &[u8] = b"x";

/// The timer that removes what has expired.
pub const TIMER: &str = "expiry";

/// Longest key, in bytes: with a time before it, it has to be a key of the host's.
pub const KEY_BYTES_MAX: usize = 3_000;
/// Largest value, in bytes: with its key, and what it takes away, it has to fit into one entry.
pub const VALUE_BYTES_MAX: usize = 1_000_000;
/// Keys that are looked through at once, and what they may have together.
const PAGE_KEYS_MAX: u32 = 1_000;
const PAGE_BYTES_MAX: usize = 512 << 10;
/// Values in one answer, beyond which no further one is added.
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// What the removal of expired keys may put into one entry, about, so that calls beside it wait for milliseconds only.
const SWEEP_BYTES_MAX: usize = 128 << 10;
/// Keys that expire one after another are removed together, this often.
const SWEEP_EVERY_MS: u64 = 100;
/// What a pair counts beside its bytes towards the limit of the host, about.
const PAIR_BYTES: u64 = 80;

/// Some keys, and what to go on after.
#[derive(Debug, PartialEq, Eq)]
pub struct Page {
    pub keys: Vec<String>,
    pub next: Option<String>,
}

/// A store in the course of one call.
pub struct Store<'a, K, T> {
    pub keys: &'a K,
    pub timers: &'a T,
    /// The time of the call.
    pub now_ms: u64,
    /// How long a value lasts that is written now; none: for ever.
    pub ttl_ms: Option<u64>,
}

impl<K: Keys, T: Timers> Store<'_, K, T> {
    /// The values of the first of these keys, as many as fit into an answer.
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

    /// The bytes that a key's value has.
    pub fn size(&self, key: &str) -> Option<u32> {
        self.record(key).map(|record| record.size())
    }

    /// Keys that begin with `prefix`, after `after`.
    pub fn scan(&self, prefix: &str, after: Option<&str>, limit: u32) -> Page {
        let begin = named(RECORDS, prefix);
        let low = match after {
            // The least key after it.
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

    /// Gives keys their values.
    pub fn set(&self, pairs: &[(String, Bytes)]) -> Result<(), String> {
        let (mut growth, mut room) = (0, 0);
        for (key, value) in pairs {
            check_size("the key", key.len(), KEY_BYTES_MAX)?;
            check_size("the value", value.len(), VALUE_BYTES_MAX)?;
            growth += self.growth(key, value);
            room += 3 * key.len() + value.len();
        }
        if pairs.len() > 1 {
            check_size("all of them together", room, VALUE_BYTES_MAX)?;
        }
        let usage = self.keys.usage();
        if growth > 0 && usage.bytes.saturating_add_signed(growth) > usage.bytes_max {
            return Err(format!(
                "there is no room: the store keeps {} bytes of {}; delete something, or raise limits.storage of its section in the cluster file",
                usage.bytes, usage.bytes_max
            ));
        }
        for (key, value) in pairs {
            self.write(key, value);
        }
        Ok(())
    }

    /// Deletes keys; how many had a value.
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

    /// Adds to a number.
    pub fn add<N: TryFrom<i128> + ToString>(&self, key: &str, by: i128) -> Result<N, String> {
        let sum: N = sum(self.value(key).as_deref(), by)?;
        self.set(&[(key.to_owned(), sum.to_string().into_bytes())])?;
        Ok(sum)
    }

    /// Gives a key a value if it has the value `old`; whether it did.
    pub fn swap(&self, key: &str, old: Option<Bytes>, new: Bytes) -> Result<bool, String> {
        let has_old = self.value(key) == old;
        if has_old {
            self.set(&[(key.to_owned(), new)])?;
        }
        Ok(has_old)
    }

    /// Removes what has expired, a bounded part of it at once, and sets the timer for the rest.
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
            // Its time is before it.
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

    /// What is kept of a key, unless it has expired.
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
                // It was compared with its bound, which is less.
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
            // Whatever expires earlier has set the timer for itself, and that sets it again.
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

    /// How much more the store takes with this value of a key, about.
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

/// A key as it was given.
fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("keys come as text")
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
