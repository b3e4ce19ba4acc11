use super::*;
use keys::{Alarms, Bounded, Memory};
use std::cell::Cell;

/// A store whose time the test controls.
struct Scene {
    keys: Bounded,
    alarms: Alarms,
    ttl_ms: Cell<Option<u64>>,
}

impl Scene {
    fn new(ttl_ms: Option<u64>) -> Self {
        Self {
            keys: Bounded {
                keys: Memory::default(),
                bytes_max: u64::MAX / 2,
            },
            alarms: Alarms::default(),
            ttl_ms: Cell::new(ttl_ms),
        }
    }

    fn store(&self) -> Store<'_, Bounded, Alarms> {
        Store {
            keys: &self.keys,
            timers: &self.alarms,
            now_ms: self.alarms.now_ms.get(),
            ttl_ms: self.ttl_ms.get(),
        }
    }

    fn set(&self, key: &str, value: &[u8]) {
        let set = self.store().set(&[(key.to_owned(), value.to_vec())]);
        set.expect("the store has capacity");
    }

    fn get(&self, key: &str) -> Option<Bytes> {
        self.store().get(&[key.to_owned()]).remove(0)
    }

    /// Advances the time and fires due timers. Returns how many fired.
    fn pass(&self, ms: u64) -> usize {
        let until_ms = self.alarms.now_ms.get() + ms;
        let mut fired = 0;
        loop {
            let due = self.alarms.next_due_ms().filter(|due| *due <= until_ms);
            let Some(due) = due else { break };
            self.alarms.now_ms.set(due.max(self.alarms.now_ms.get()));
            assert!(self.alarms.take_due().is_some());
            self.store().expire();
            fired += 1;
        }
        self.alarms.now_ms.set(until_ms);
        fired
    }

    fn pairs(&self) -> usize {
        self.keys.keys.0.borrow().len()
    }
}

#[test]
fn a_value_of_any_size_is_kept_until_it_is_replaced_or_deleted() {
    let scene = Scene::new(None);
    for size in [
        0,
        BYTES_BESIDE_KEY_MAX,
        BYTES_BESIDE_KEY_MAX + 1,
        VALUE_BYTES_MAX,
        3,
    ] {
        let value = vec![7; size];
        scene.set("ä/key", &value);
        assert!(scene.get("ä/key") == Some(value), "{size}");
        assert_eq!(scene.store().size("ä/key"), u32::try_from(size).ok());
    }
    let keys = ["ä/key".to_owned(), "another".to_owned()];
    assert_eq!(scene.store().delete(&keys), 1);
    assert_eq!((scene.get("ä/key"), scene.pairs()), (None, 0));
}

#[test]
fn what_is_too_large_is_refused_and_changes_nothing() {
    let scene = Scene::new(None);
    let check = |key: usize, value: usize, expected: bool| {
        let pairs = [("a".to_owned(), vec![1]), ("k".repeat(key), vec![1; value])];
        assert_eq!(scene.store().set(&pairs[1..]).is_ok(), expected);
        scene.store().delete(&["k".repeat(key)]);
        assert_eq!(scene.pairs(), 0);
    };
    check(KEY_BYTES_MAX, VALUE_BYTES_MAX, true);
    check(KEY_BYTES_MAX + 1, 1, false);
    check(1, VALUE_BYTES_MAX + 1, false);
    let half = vec![1; VALUE_BYTES_MAX / 2];
    let both = [("a".to_owned(), half.clone()), ("b".to_owned(), half)];
    assert!(scene.store().set(&both).is_err());
    assert_eq!(scene.pairs(), 0);
}

#[test]
fn a_full_store_refuses_in_words_and_lets_delete_and_shrink() {
    let mut scene = Scene::new(None);
    scene.keys.bytes_max = 4_000;
    scene.set("a", &[1; 900]);
    scene.set("b", &[1; 900]);
    let set = |key: &str, size| scene.store().set(&[(key.to_owned(), vec![1; size])]);
    set("c", 900).expect("the store has capacity");
    let refused = set("d", 1_100).expect_err("the store is full");
    assert!(refused.contains("limits.storage"), "{refused}");
    assert_eq!(scene.get("d"), None);
    set("a", 100).expect("the value shrinks");
    set("d", 900).expect("the store has capacity again");
}

#[test]
fn keys_are_listed_in_pages_by_prefix() {
    let scene = Scene::new(None);
    for number in 0..2_500 {
        scene.set(&format!("n/{number:04}"), b"1");
    }
    scene.set("m", b"");
    scene.set("o", b"");
    let list = |after: Option<&str>, limit| scene.store().scan("n/", after, limit);
    let (mut after, mut sizes) = (None, Vec::new());
    loop {
        let page = list(after.as_deref(), u32::MAX);
        sizes.push(page.keys.len());
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    assert_eq!(sizes, [1_000, 1_000, 500]);
    // The cursor's key may have been deleted.
    scene.store().delete(&["n/0001".to_owned()]);
    assert_eq!(list(Some("n/0001"), 1).keys, ["n/0002"]);
    assert_eq!(list(Some("a"), 1).keys, ["n/0000"]);
    assert_eq!(
        list(Some("n/2499"), 9),
        Page {
            keys: vec![],
            next: None
        }
    );
    assert_eq!(scene.store().scan("", None, 1).keys, ["m"]);
}

#[test]
fn an_answer_has_as_many_values_as_fit() {
    let scene = Scene::new(None);
    let keys = ["a", "b", "c"].map(str::to_owned);
    for key in &keys {
        scene.set(key, &vec![1; VALUE_BYTES_MAX / 2]);
    }
    assert_eq!(scene.store().get(&keys).len(), 2);
    assert_eq!(scene.store().get(&keys[2..]).len(), 1);
}

#[test]
fn a_value_is_swapped_only_for_the_one_that_was_seen() {
    let scene = Scene::new(None);
    let swap = |old: Option<&str>, new: &str| {
        let old = old.map(|old| old.as_bytes().to_vec());
        scene.store().swap("k", old, new.into()).expect("it fits")
    };
    assert!(!swap(Some("1"), "2"));
    assert!(swap(None, "1"));
    assert!(!swap(None, "2"));
    assert!(swap(Some("1"), "2"));
    assert_eq!(scene.get("k"), Some(b"2".to_vec()));
    assert_eq!(scene.store().add("k", 40), Ok(42_u64));
    assert_eq!(scene.store().add("k", -43), Ok(-1_i64));
}

#[test]
fn a_value_expires_after_its_ttl_and_each_write_begins_its_time_again() {
    let scene = Scene::new(Some(10_000));
    scene.set("early", b"1");
    scene.pass(5_000);
    scene.set("late", b"1");
    scene.set("again", b"1");
    scene.pass(4_999);
    scene.set("again", b"2");
    assert!(scene.get("early").is_some());
    scene.pass(1);
    assert_eq!(scene.get("early"), None);
    assert!(scene.get("late").is_some());
    scene.pass(5_000);
    assert_eq!(
        (scene.get("late"), scene.get("again")),
        (None, Some(b"2".to_vec()))
    );
    scene.pass(5_000);
    assert_eq!((scene.get("again"), scene.pairs()), (None, 0));
    assert_eq!(scene.alarms.next_due_ms(), None);
}

#[test]
fn no_operation_sees_an_expired_value_while_the_timer_is_late() {
    let scene = Scene::new(Some(1_000));
    for key in ["read", "added", "swapped", "deleted"] {
        scene.set(key, b"41");
    }
    scene.alarms.now_ms.set(1_000);
    let store = scene.store();
    assert_eq!((scene.get("read"), store.size("read")), (None, None));
    assert_eq!(store.scan("", None, 10).keys, [""; 0]);
    assert_eq!(store.add("added", 1), Ok(1_u64));
    let swap = |old: Option<Bytes>| store.swap("swapped", old, b"1".to_vec());
    assert_eq!(
        (swap(Some(b"41".to_vec())), swap(None)),
        (Ok(false), Ok(true))
    );
    assert_eq!(store.delete(&["deleted".to_owned()]), 0);
    scene.pass(100);
    assert_eq!(scene.store().scan("", None, 10).keys, ["added", "swapped"]);
}

#[test]
fn another_ttl_is_that_of_later_writes() {
    let scene = Scene::new(None);
    scene.set("for ever", b"1");
    scene.ttl_ms.set(Some(60_000));
    scene.set("long", b"1");
    scene.ttl_ms.set(Some(1_000));
    scene.set("short", b"1");
    scene.pass(1_000);
    assert_eq!((scene.get("short"), scene.pairs()), (None, 3));
    scene.ttl_ms.set(None);
    scene.set("long", b"2");
    scene.pass(60_000);
    assert_eq!(scene.get("long"), Some(b"2".to_vec()));
    assert!(scene.get("for ever").is_some());
}

/// Removing them takes several calls, but no caller sees a partial removal.
#[test]
fn keys_that_expire_together_are_gone_together() {
    let scene = Scene::new(Some(1_000));
    for number in 0..3_000 {
        scene.set(&format!("{number}"), b"1");
    }
    scene.alarms.now_ms.set(1_000);
    assert!(scene.alarms.take_due().is_some());
    scene.store().expire();
    assert!(scene.pairs() > 1, "they are not all removed in one call");
    assert_eq!(scene.get("2999"), None);
    assert_eq!(scene.store().delete(&["2998".to_owned()]), 0);
    let mut page = scene.store().scan("", None, 100);
    while let Some(next) = page.next.take() {
        assert_eq!(page.keys, [""; 0]);
        page = scene.store().scan("", Some(&next), 100);
    }
    scene.set("2999", b"new");
    assert!(scene.pass(100) > 1);
    // The new key and its expiry.
    assert_eq!(
        (scene.get("2999"), scene.pairs()),
        (Some(b"new".to_vec()), 2)
    );
}
