//! Idempotency keys of enqueued orders, so that a repeated key gets the same result. Bounded by
//! count and by age.
//!
//! `k` plus the key maps to its order. `a` plus the order's number maps to the key, in arrival
//! order. Adding a key evicts old ones, so no separate cleanup is needed.

use crate::totals::Totals;
use keys::bytes::{Reader, Unreadable, Writer};
use keys::{Direction, Keys};

/// Format version of key records.
const FORM: u64 = 1;

/// Storage key prefixes.
const KEY: u8 = b'k';
const ARRIVAL: u8 = b'a';

/// Maximum number of keys that one new key evicts. More than one, so that the backlog of expired
/// keys shrinks.
const FORGOTTEN_MAX: u32 = 2;

/// Retention limits for keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Maximum number of keys.
    pub count_max: u64,
    /// Maximum age of a key, in milliseconds.
    pub age_max_ms: u64,
}

impl Bounds {
    /// The limits that the interface specifies.
    pub const DEFAULT: Self = Self {
        count_max: 50_000,
        age_max_ms: 24 * 3_600_000,
    };

    /// Scales the limits to a storage limit of `bytes_max`, so that keys of finished orders do not
    /// crowd out orders.
    pub fn within(bytes_max: u64) -> Self {
        /// Upper bound on the size of a key and its record, chosen so that all keys take less than
        /// half the storage.
        const KEY_BYTES: u64 = 1 << 10;
        Self {
            count_max: Self::DEFAULT.count_max.min(bytes_max / KEY_BYTES),
            ..Self::DEFAULT
        }
    }
}

/// The order that a key maps to.
#[derive(Debug, PartialEq, Eq)]
pub struct Remembered {
    /// The order's number.
    pub number: u64,
    /// The order ID.
    pub order_id: String,
    at_ms: u64,
}

/// Looks up a key. Returns `None` if it is unknown or has expired.
///
/// # Errors
/// The stored record is in an unknown format.
pub fn find(
    keys: &impl Keys,
    key: &str,
    now_ms: u64,
    bounds: Bounds,
) -> Result<Option<Remembered>, Unreadable> {
    let found = load(keys, &storage_key(key.as_bytes()))?;
    Ok(found.filter(|it| !is_old(it, now_ms, bounds)))
}

/// Stores a key for which [`find`] returned `None`.
///
/// # Errors
/// A record that must be evicted is in an unknown format.
pub fn add(
    keys: &impl Keys,
    totals: &mut Totals,
    (key, number, order_id): (&str, u64, &str),
    now_ms: u64,
    bounds: Bounds,
) -> Result<(), Unreadable> {
    let storage_key = storage_key(key.as_bytes());
    // Read everything before writing, so that an unreadable record leaves the storage unchanged.
    let mut forgotten = Vec::new();
    if let Some(old) = load(keys, &storage_key)? {
        forgotten.push((old.number, storage_key.clone()));
    }
    let high = [ARRIVAL + 1];
    for (_, oldest) in keys.scan(&[ARRIVAL], Some(&high), FORGOTTEN_MAX, Direction::Forward) {
        let oldest_key = self::storage_key(&oldest);
        let oldest = load(keys, &oldest_key)?.ok_or(Unreadable)?;
        let left = totals.remembered.saturating_sub(forgotten.len() as u64);
        if left < bounds.count_max && !is_old(&oldest, now_ms, bounds) {
            break;
        }
        if oldest_key != storage_key {
            forgotten.push((oldest.number, oldest_key));
        }
    }
    totals.remembered = totals
        .remembered
        .checked_sub(forgotten.len() as u64)
        .ok_or(Unreadable)?
        + 1;
    for (number, storage_key) in forgotten {
        keys.delete(&storage_key);
        keys.delete(&arrival_key(number));
    }
    let mut writer = Writer::with_capacity(64);
    writer.number(FORM);
    writer.number(number);
    writer.number(now_ms);
    writer.text(order_id);
    keys.set(&storage_key, &writer.finish());
    keys.set(&arrival_key(number), key.as_bytes());
    Ok(())
}

fn load(keys: &impl Keys, storage_key: &[u8]) -> Result<Option<Remembered>, Unreadable> {
    let Some(bytes) = keys.get(storage_key) else {
        return Ok(None);
    };
    let mut reader = Reader::new(&bytes);
    if reader.number()? != FORM {
        return Err(Unreadable);
    }
    Ok(Some(Remembered {
        number: reader.number()?,
        at_ms: reader.number()?,
        order_id: reader.text()?.into(),
    }))
}

fn is_old(remembered: &Remembered, now_ms: u64, bounds: Bounds) -> bool {
    now_ms.saturating_sub(remembered.at_ms) >= bounds.age_max_ms
}

fn storage_key(key: &[u8]) -> Vec<u8> {
    [&[KEY], key].concat()
}

fn arrival_key(number: u64) -> Vec<u8> {
    [&[ARRIVAL], number.to_be_bytes().as_slice()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use keys::Memory;

    const BOUNDS: Bounds = Bounds {
        count_max: 3,
        age_max_ms: 100,
    };

    struct Keyring {
        keys: Memory,
        totals: Totals,
    }

    impl Keyring {
        fn new() -> Self {
            let keys = Memory::default();
            let totals = Totals::read(&keys).expect("empty storage has default totals");
            Self { keys, totals }
        }

        fn add(&mut self, key: &str, number: u64, now_ms: u64) {
            add(
                &self.keys,
                &mut self.totals,
                (key, number, "1-2"),
                now_ms,
                BOUNDS,
            )
            .expect("everything is readable");
            assert_eq!(
                self.keys.0.borrow().len() as u64,
                2 * self.totals.remembered
            );
        }

        #[track_caller]
        fn check(&self, now_ms: u64, expected: &[(&str, Option<u64>)]) {
            for &(key, number) in expected {
                let found =
                    find(&self.keys, key, now_ms, BOUNDS).expect("the key record is readable");
                assert_eq!(found.map(|it| it.number), number, "{key}");
            }
        }
    }

    #[test]
    fn one_key_too_many_pushes_the_oldest_out() {
        let mut keyring = Keyring::new();
        for (number, key) in ["a", "b", "c", "d"].into_iter().enumerate() {
            keyring.add(key, number as u64, 0);
        }
        keyring.check(
            0,
            &[("a", None), ("b", Some(1)), ("c", Some(2)), ("d", Some(3))],
        );
        assert_eq!(keyring.totals.remembered, 3);
    }

    #[test]
    fn a_key_is_forgotten_at_its_age_and_makes_room_at_the_next() {
        let mut keyring = Keyring::new();
        keyring.add("a", 1, 0);
        keyring.add("b", 2, 0);
        keyring.check(99, &[("a", Some(1))]);
        keyring.check(100, &[("a", None), ("b", None)]);
        keyring.add("c", 3, 100);
        assert_eq!(keyring.totals.remembered, 1);
    }

    #[test]
    fn a_forgotten_key_may_stand_for_something_new() {
        let mut keyring = Keyring::new();
        keyring.add("a", 1, 0);
        keyring.add("b", 2, 50);
        keyring.add("a", 3, 100);
        keyring.check(100, &[("a", Some(3)), ("b", Some(2))]);
        assert_eq!(keyring.totals.remembered, 2);
    }
}
