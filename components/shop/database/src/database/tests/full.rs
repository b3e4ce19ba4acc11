//! Tests of a database that is close to its storage limit.

use super::*;
use keys::Bounded;

const KEYS: u32 = 600;

fn open(keys: &Bounded) -> Database<'_, Bounded> {
    Database::open(keys).expect("the storage is intact")
}

fn key(number: u32) -> String {
    format!("t{number}")
}

/// Fills the database with values that are smaller than their history records.
fn filled() -> Bounded {
    let keys = Bounded {
        bytes_max: 64 << 10,
        ..Bounded::default()
    };
    for number in 0..KEYS {
        let set = open(&keys).set(&key(number), Vec::new(), 100_000);
        set.expect("the call is within the limits");
    }
    keys
}

#[test]
fn the_history_makes_room_for_keys() {
    let keys = filled();
    let usage = keys.usage();
    assert!(usage.bytes <= usage.bytes_max, "{usage:?}");
    let status = open(&keys).status();
    assert_eq!(status.keys, KEYS.into());
    assert!(status.first_available > 1, "{status:?}");
}

#[test]
fn deleting_always_makes_room() {
    let mut keys = filled();
    // Completely full.
    keys.bytes_max = keys.usage().bytes;
    for number in 0..KEYS {
        let before = keys.usage();
        let deleted = open(&keys).delete(&key(number), 100_000);
        assert!(matches!(deleted, Ok(Some(_))), "{deleted:?}");
        let after = keys.usage().bytes;
        assert!(
            after < before.bytes || !before.is_tight(),
            "{number}: {after}"
        );
        assert!(after <= before.bytes_max, "{number}: {after}");
    }
}

fn purchase(number: u32) -> String {
    format!("purchase/{:02x}/{number}", number * 37 % 256)
}

#[test]
fn expendable_keys_make_room_for_others() {
    let keys = Bounded {
        bytes_max: 32 << 10,
        ..Bounded::default()
    };
    let set = |key: &str| {
        assert!(open(&keys).set(key, vec![0; 8], 100_000).is_ok());
        assert!(keys.usage().bytes <= keys.bytes_max, "{key}");
    };
    let has = |key: String| open(&keys).get(key).is_ok_and(|entry| entry.is_some());
    (0..2_000).for_each(|number| set(&purchase(number)));
    assert!(!has(purchase(0)) && (1_980..2_000).all(|number| has(purchase(number))));
    (0..300).for_each(|number| set(&key(number)));
    assert!((0..300).all(|number| has(key(number))));
    set("sold-together/a/b");
    assert_eq!(
        open(&keys).status().keys,
        300,
        "no capacity is left for expendable keys"
    );
}

#[test]
fn a_database_that_purchases_have_filled_takes_other_keys() {
    let mut keys = Bounded {
        bytes_max: u64::MAX,
        ..Bounded::default()
    };
    for number in 0..600 {
        assert!(open(&keys).set(&purchase(number), vec![0; 8], 1).is_ok());
    }
    keys.bytes_max = keys.usage().bytes;
    assert!(open(&keys).set("execution/1", vec![0; 100], 1).is_ok());
    assert!(keys.usage().bytes < keys.bytes_max);
}
