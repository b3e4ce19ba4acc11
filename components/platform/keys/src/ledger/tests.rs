use super::*;
use crate::{Bounded, Memory};
use proptest::prelude::*;

/// Returns storage with capacity for `count` entries whose key and value have four bytes each.
fn room_for(count: u64) -> Bounded {
    Bounded {
        bytes_max: (count * (ENTRY_BYTES + 12) * 8).div_ceil(7),
        ..Bounded::default()
    }
}

fn key(number: u32) -> Bytes {
    format!("k{number:03}").into()
}

/// Adds an entry if it fits. Values that start with `keep` are needed, and an entry's revision is
/// its last byte.
fn add(keys: &Bounded, number: u32, value: &[u8]) -> bool {
    let retention = |_: &[u8], value: &[u8]| match value.starts_with(b"keep") {
        true => Retention::Needed,
        false => Retention::Evictable(value.last().copied().unwrap_or(0).into()),
    };
    let ledger = Ledger::new(keys);
    let fits = ledger.make_room(entry_bytes(&key(number), value), retention);
    if fits {
        ledger.add(&key(number), value);
    }
    fits
}

fn present(keys: &Bounded) -> Vec<u32> {
    (0..1_000)
        .filter(|it| keys.get(&key(*it)).is_some())
        .collect()
}

#[test]
fn the_oldest_entries_make_room_and_raise_the_fence() {
    let keys = room_for(3);
    for (number, revision) in [(0, 9), (1, 7), (2, 20), (3, 21), (4, 22)] {
        assert!(add(&keys, number, &[0, 0, 0, revision]));
    }
    assert_eq!(present(&keys), [2, 3, 4]);
    let ledger = Ledger::new(&keys);
    ledger.raise_fence(8);
    assert_eq!(ledger.fence(), 9);
    ledger.raise_fence(10);
    assert_eq!(ledger.fence(), 10);
}

#[test]
fn a_removed_entry_makes_room() {
    let keys = room_for(3);
    assert!((0..3).all(|number| add(&keys, number, b"done")));
    Ledger::new(&keys).remove(1);
    Ledger::new(&keys).remove(1);
    assert!(add(&keys, 3, b"done"));
    assert_eq!(present(&keys), [0, 2, 3]);
}

#[test]
fn an_entry_larger_than_the_limit_is_refused_and_evicts_nothing() {
    let keys = room_for(3);
    assert!(add(&keys, 0, b"done") && !add(&keys, 1, &[0; 2_000]));
    assert_eq!(present(&keys), [0]);
}

#[test]
fn needed_entries_are_skipped_and_evicted_first_once_they_are_not_needed() {
    let keys = room_for(3);
    assert!(add(&keys, 0, b"keep"));
    assert!((1..50).all(|number| add(&keys, number, b"done")));
    assert_eq!(present(&keys), [0, 48, 49]);
    Ledger::new(&keys).replace(&key(0), b"done");
    assert!(add(&keys, 50, b"done"));
    assert_eq!(present(&keys), [48, 49, 50]);
}

#[test]
fn new_entries_are_refused_while_all_others_are_needed() {
    let keys = room_for(3);
    assert!((0..3).all(|number| add(&keys, number, b"keep")));
    assert!(!add(&keys, 3, b"done"));
    Ledger::new(&keys).replace(&key(1), b"done");
    assert!(add(&keys, 3, b"done"));
    assert_eq!(present(&keys), [0, 2, 3]);
}

#[test]
fn a_long_run_of_needed_entries_causes_no_refusal() {
    let keys = room_for(600);
    assert!((0..590).all(|number| add(&keys, number, b"keep")));
    assert!((590..1_000).all(|number| add(&keys, number, b"done")));
    assert_eq!(present(&keys)[589], 589);
}

#[test]
fn a_lowered_limit_takes_effect_over_several_calls() {
    let mut keys = room_for(300);
    assert!((0..300).all(|number| add(&keys, number, b"done")));
    keys.bytes_max = room_for(3).bytes_max;
    let added = [0; 3].map(|_| add(&keys, 300, b"done"));
    assert_eq!(added, [false, false, true]);
    assert_eq!(present(&keys), [298, 299, 300]);
}

#[test]
fn what_an_earlier_version_added_is_looked_at_once() {
    let keys = Memory::default();
    let ledger = Ledger::new(&keys);
    ledger.add(b"ka", b"1");
    assert!(!ledger.has_unseen());
    ledger.add(b"kb", b"1");
    // Write the totals as versions without the `looked` field did.
    let total = ledger.total();
    let mut writer = Writer::default();
    writer.number(total.bytes);
    writer.number(total.next);
    keys.set(TOTAL, &writer.finish());
    ledger.add(b"kc", b"1");
    assert!(ledger.has_unseen());
    assert_eq!(ledger.look_through(2), [b"ka", b"kb"]);
    assert!(ledger.has_unseen());
    assert_eq!(ledger.look_through(2), [b"kc"]);
    assert!(!ledger.has_unseen());
    ledger.add(b"kd", b"1");
    assert_eq!(ledger.look_through(2), [[0; 0]; 0]);
}

#[test]
fn a_line_of_the_first_form_is_read() {
    let keys = Memory::default();
    let ledger = Ledger::new(&keys);
    let number = ledger.add(b"ka", b"1");
    let mut line = Writer::default();
    line.number(ENTRY_BYTES + 5);
    line.rest(b"ka");
    keys.set(&line_key(number), &line.finish());
    assert_eq!(ledger.newest(b'k', None, 9), (vec![b"ka".to_vec()], None));
    ledger.remove(number);
    assert_eq!((ledger.get(b"ka"), ledger.total().bytes), (None, 0));
}

#[test]
fn the_newest_entries_of_a_kind_come_in_parts() {
    let keys = Memory::default();
    let ledger = Ledger::new(&keys);
    for key in [b"ka", b"xa", b"kb", b"kc", b"xb"] {
        ledger.add(key, b"1");
    }
    let check = |before, limit, expected: &[&[u8; 2]], next| {
        let keys: Vec<_> = expected.iter().map(|key| key.to_vec()).collect();
        assert_eq!(ledger.newest(b'k', before, limit), (keys, next));
    };
    check(None, 2, &[b"kc", b"kb"], Some(2));
    check(Some(2), 2, &[b"ka"], None);
    check(Some(2), 1, &[b"ka"], None);
    check(None, 3, &[b"kc", b"kb", b"ka"], None);
    check(Some(0), 9, &[], None);
    for number in 0..LINES_MAX {
        ledger.add(format!("x{number}").as_bytes(), b"1");
    }
    check(None, 1, &[], Some(5));
    check(Some(5), 1, &[b"kc"], Some(3));
}

proptest! {
    #[test]
    fn the_total_is_exact_and_no_needed_entry_is_lost(entries in prop::collection::vec((0..400usize, any::<bool>()), 1..40), grown in prop::collection::vec((0..40u32, 0..400usize), 0..10)) {
        let keys = room_for(10);
        let ledger = Ledger::new(&keys);
        let mut needed = Vec::new();
        for (number, (size, is_needed)) in (0..).zip(entries) {
            let value = [if is_needed { b"keep" } else { b"done" }.as_slice(), &vec![0; size]].concat();
            if add(&keys, number, &value) && is_needed {
                needed.push(number);
            }
            prop_assert!(keys.usage().bytes <= keys.bytes_max);
        }
        for (number, size) in grown {
            ledger.replace(&key(number), &vec![0; size]);
        }
        let present = present(&keys);
        prop_assert!(needed.iter().all(|number| present.contains(number)));
        let entry = |number: &u32| entry_bytes(&key(*number), &keys.get(&key(*number)).expect("the entry exists"));
        prop_assert_eq!(ledger.total().bytes, present.iter().map(entry).sum::<u64>());
        let lines = keys.scan(&[QUEUE], Some(&[QUEUE + 1]), 100, Direction::Forward);
        prop_assert_eq!(lines.len(), present.len());
    }
}
