//! Counts the orders that a contact has placed in the past hour.
//!
//! Uses a fixed-size table in the host's scratch store, regardless of the number of customers.
//! Contacts hash to shared rows, and a full row drops its oldest orders. The contacts themselves
//! are not stored. Orders on other hosts are not counted.

use checkout::bytes::{Reader, Unreadable, Writer};
use checkout::store::Store;

/// Length of the counting window.
const HOUR_MS: u64 = 3_600_000;

/// Number of rows in the table.
const ROWS: u64 = 4_096;

/// Maximum orders per row. Exceeds the cap that the models apply.
const ROW_ORDERS_MAX: usize = 32;

/// Maximum write attempts on a contended row. Missing one order does not matter.
const ATTEMPTS_MAX: u32 = 4;

/// Records an order for this contact and returns the number of earlier orders in the past hour.
pub fn count(store: &impl Store, contact: &str, now_ms: u64) -> u32 {
    let place = Place::of(contact);
    let mut before = 0;
    for _ in 0..ATTEMPTS_MAX {
        let (mut orders, revision) = read(store, &place.key);
        orders.retain(|order| order.counts(now_ms));
        let same = |order: &&Order| order.fingerprint == place.fingerprint;
        before = orders.iter().filter(same).count() as u32;
        let superfluous = (orders.len() + 1).saturating_sub(ROW_ORDERS_MAX);
        orders.drain(..superfluous);
        orders.push(Order {
            fingerprint: place.fingerprint,
            at_ms: now_ms,
        });
        let written = store.put_if(&place.key, revision, &to_bytes(&orders), HOUR_MS);
        if written.is_ok() {
            break;
        }
    }
    before
}

/// An order in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Order {
    /// Distinguishes the contact from others in the row, barring hash collisions.
    fingerprint: u32,
    at_ms: u64,
}

impl Order {
    fn counts(&self, now_ms: u64) -> bool {
        // A timestamp in the future dates from before a clock correction.
        now_ms.saturating_sub(self.at_ms) < HOUR_MS
    }
}

/// A contact's position in the table.
struct Place {
    key: String,
    fingerprint: u32,
}

impl Place {
    fn of(contact: &str) -> Self {
        let hash = hash(contact.trim());
        Self {
            key: format!("velocity/{}", hash % ROWS),
            fingerprint: (hash >> 32) as u32,
        }
    }
}

/// Computes the 64-bit FNV-1a hash, ignoring ASCII case.
fn hash(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte.to_ascii_lowercase())).wrapping_mul(0x0100_0000_01b3)
    })
}

/// Reads a row's orders, oldest first. An unreadable row, written by another version, is treated as
/// empty.
fn read(store: &impl Store, key: &str) -> (Vec<Order>, Option<u64>) {
    match store.get(key) {
        Some((bytes, revision)) => (from_bytes(&bytes).unwrap_or_default(), Some(revision)),
        None => (Vec::new(), None),
    }
}

fn to_bytes(orders: &[Order]) -> Vec<u8> {
    let mut writer = Writer::with_capacity(12 * orders.len() + 1);
    writer.list(orders, |writer, order| {
        writer.number(order.fingerprint.into());
        writer.number(order.at_ms);
    });
    writer.finish()
}

fn from_bytes(bytes: &[u8]) -> Result<Vec<Order>, Unreadable> {
    Reader::new(bytes).list(|reader| {
        Ok(Order {
            fingerprint: reader.small()?,
            at_ms: reader.number()?,
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use checkout::store::ScratchError;
    use std::cell::RefCell;
    use std::collections::BTreeMap;

    /// Scratch store in which every write succeeds.
    #[derive(Default)]
    struct Memory(RefCell<BTreeMap<String, Vec<u8>>>);

    impl Store for Memory {
        fn get(&self, key: &str) -> Option<(Vec<u8>, u64)> {
            self.0.borrow().get(key).map(|bytes| (bytes.clone(), 1))
        }

        fn put_if(
            &self,
            key: &str,
            _: Option<u64>,
            value: &[u8],
            ttl_ms: u64,
        ) -> Result<u64, ScratchError> {
            assert_eq!(ttl_ms, HOUR_MS);
            self.0.borrow_mut().insert(key.into(), value.into());
            Ok(1)
        }

        fn delete_if(&self, _: &str, _: u64) -> Result<(), ScratchError> {
            panic!("unexpected delete")
        }
    }

    const CONTACT: &str = "john.doe@example.com";

    #[test]
    fn orders_of_the_same_contact_count_for_an_hour() {
        let store = Memory::default();
        let check =
            |contact, now_ms, expected| assert_eq!(count(&store, contact, now_ms), expected);
        check(CONTACT, 1_000, 0);
        check(" John.Doe@Example.com", 2_000, 1);
        check("jane.doe@example.com", 3_000, 0);
        check(CONTACT, 1_000 + HOUR_MS - 1, 2);
        check(CONTACT, 1_000 + HOUR_MS, 2);
        check(CONTACT, 3 * HOUR_MS, 0);
    }

    #[test]
    fn a_row_has_an_end() {
        let store = Memory::default();
        let most = (0..100).map(|at_ms| count(&store, CONTACT, at_ms)).max();
        assert_eq!(most, Some(ROW_ORDERS_MAX as u32));
        assert!(store.0.borrow().values().all(|row| row.len() < 500));
    }

    #[test]
    fn an_order_is_judged_even_if_it_cannot_be_counted() {
        struct Full;
        impl Store for Full {
            fn get(&self, _: &str) -> Option<(Vec<u8>, u64)> {
                None
            }
            fn put_if(
                &self,
                _: &str,
                _: Option<u64>,
                _: &[u8],
                _: u64,
            ) -> Result<u64, ScratchError> {
                Err(ScratchError::Full)
            }
            fn delete_if(&self, _: &str, _: u64) -> Result<(), ScratchError> {
                Err(ScratchError::Conflict(None))
            }
        }
        assert_eq!(count(&Full, CONTACT, 0), 0);
    }

    #[test]
    fn contacts_share_a_fixed_number_of_rows() {
        let store = Memory::default();
        for customer in 0..20_000 {
            count(&store, &format!("{customer}@example.com"), 0);
        }
        let rows = store.0.borrow().len() as u64;
        assert!(rows > ROWS / 2 && rows <= ROWS, "{rows} rows");
    }
}
