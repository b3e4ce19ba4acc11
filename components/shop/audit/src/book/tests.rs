use super::*;
use keys::{Bounded, Memory};

fn fact(number: u64) -> Fact {
    Fact {
        at_ms: 1_000 + number,
        order_id: format!("order-{number}"),
        what: "approved".into(),
    }
}

/// Returns a log with `count` entries.
fn book(count: u64) -> Memory {
    let keys = Memory::default();
    let facts: Vec<Fact> = (1..=count).map(fact).collect();
    for facts in facts.chunks(1_000) {
        assert!(Book(&keys).append(facts.to_vec()).is_ok());
    }
    keys
}

/// Returns the last verified entry and the problem, if any.
fn verify(keys: &Memory, after: Option<u64>) -> (u64, Option<String>) {
    let report = Book(keys).verify(after).expect("the log is readable");
    assert_eq!(report.is_intact, report.problem.is_none());
    (report.upto, report.problem)
}

#[test]
fn facts_are_listed_in_their_order_and_in_parts() {
    let keys = book(5);
    let part = |after, limit| {
        let page = Book(&keys).list(after, limit).expect("the log is readable");
        let entries = page.entries.into_iter();
        let numbers: Vec<u64> = entries
            .inspect(|entry| assert_eq!(entry.fact, fact(entry.number)))
            .map(|entry| entry.number)
            .collect();
        (numbers, page.next)
    };
    assert_eq!(part(None, 2), (vec![1, 2], Some(2)));
    assert_eq!(part(Some(2), 3), (vec![3, 4, 5], None));
    assert_eq!(part(Some(5), 3), (vec![], None));
    assert_eq!(part(Some(u64::MAX), 3), (vec![], None));
    assert_eq!(Book(&keys).append(Vec::new()), Ok(5));
}

#[test]
fn an_empty_book_is_intact() {
    let report = Book(&Memory::default())
        .verify(None)
        .expect("the log is readable");
    let expected = Report {
        is_intact: true,
        first: 1,
        upto: 0,
        last: 0,
        hash: "0".repeat(64),
        problem: None,
    };
    assert_eq!(report, expected);
}

#[test]
fn a_long_book_is_verified_in_parts() {
    let keys = book(12_345);
    assert_eq!(verify(&keys, None), (10_000, None));
    assert_eq!(verify(&keys, Some(10_000)), (12_345, None));
    assert_eq!(verify(&keys, Some(u64::MAX)), (12_345, None));
}

#[test]
fn every_byte_that_is_changed_is_found() {
    let entry = book(3).get(&key(2)).expect("the entry exists");
    for place in 0..entry.len() {
        let keys = book(3);
        let mut entry = entry.clone();
        entry[place] ^= 1;
        keys.set(&key(2), &entry);
        let (upto, problem) = verify(&keys, None);
        assert!(problem.is_some_and(|it| it.contains("entry 2 ")), "{place}");
        assert_eq!(upto, 1);
    }
}

#[test]
fn what_is_left_out_or_put_in_between_is_found() {
    let check = |change: fn(&Memory), expected: &str| {
        let keys = book(5);
        change(&keys);
        let problem = verify(&keys, None).1.unwrap_or_default();
        assert!(problem.contains(expected), "{problem}");
    };
    check(|keys| assert!(keys.delete(&key(1))), "entry 1 is missing");
    check(|keys| assert!(keys.delete(&key(3))), "entry 3 is missing");
    check(|keys| assert!(keys.delete(&key(5))), "entry 5 is missing");
    let put_second_for_third = |keys: &Memory| {
        let second = keys.get(&key(2)).expect("the entry exists");
        keys.set(&key(3), &second);
    };
    check(put_second_for_third, "entry 3 was changed");
    let tell_another_end = |keys: &Memory| {
        let (fact, hash) = (fact(9), chain::EMPTY);
        let fourth = keys.get(&key(4)).and_then(|it| Kept::from_bytes(&it).ok());
        let before = fourth.map_or(hash, |fourth| fourth.hash);
        let hash = chain::hash(before, 5, &fact);
        keys.set(&key(5), &Kept { fact, hash }.to_bytes());
    };
    check(
        tell_another_end,
        "entry 5 is not the last entry that was appended",
    );
}

#[test]
fn what_is_archived_makes_room_and_the_rest_still_fits_it() {
    let keys = book(4_500);
    let hash = |number: u64| {
        let page = Book(&keys)
            .list(Some(number - 1), 1)
            .expect("the log is readable");
        page.entries[0].hash.clone()
    };
    let (third, last) = (hash(3_000), hash(4_500));
    assert_eq!(
        Book(&keys).archive(2_999, &third),
        Err(Refusal::WrongHash(1, 4_500))
    );
    assert_eq!(
        Book(&keys).archive(4_501, &last),
        Err(Refusal::WrongHash(1, 4_500))
    );
    for _ in 0..2 {
        assert_eq!(Book(&keys).archive(3_000, &third.to_uppercase()), Ok(()));
        assert_eq!(verify(&keys, None), (4_500, None));
    }
    assert_eq!(keys.0.borrow().len(), 1 + 1_500);
    assert_eq!(
        Book(&keys).archive(1, &third),
        Err(Refusal::WrongHash(3_001, 4_500))
    );
    assert_eq!(Book(&keys).archive(4_500, &last), Ok(()));
    assert_eq!(Book(&keys).append(vec![fact(1)]), Ok(4_501));
    assert_eq!(verify(&keys, None), (4_501, None));
}

#[test]
fn a_full_book_takes_no_more_until_something_is_archived() {
    let keys = Bounded {
        bytes_max: 64 << 10,
        ..Bounded::default()
    };
    let book = Book(&keys);
    let mut last = 0;
    while let Ok(number) = book.append(vec![fact(1); 10]) {
        last = number;
        let usage = keys.usage();
        assert!(usage.bytes <= usage.bytes_max, "{usage:?}");
    }
    assert_eq!(book.append(vec![fact(1)]), Err(Refusal::Full));
    assert!(last > 200, "{last}");
    let page = book.list(Some(99), 1).expect("the log is readable");
    assert_eq!(book.archive(100, &page.entries[0].hash), Ok(()));
    assert_eq!(book.append(vec![fact(1)]), Ok(last + 1));
}
