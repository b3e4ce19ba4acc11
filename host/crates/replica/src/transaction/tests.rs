use super::*;
use bookshop_os::fake::disk::SimDisk;
use bookshop_storage::state::Store;
use std::path::Path;

fn work(pairs: &[(&str, &str)], data_bytes_max: u64, access: Access) -> CallTransaction {
    let store = Store::open(&SimDisk::new(1), Path::new("/state")).expect("an empty disk");
    let id = store.register("service").expect("room");
    let mut view = View::new(store.base(id).expect("readable"));
    let pair = |(key, value): &(&str, &str)| {
        (
            prefixed(DATA, key.as_bytes()),
            Some(Bytes::copy_from_slice(value.as_bytes())),
        )
    };
    view.apply(pairs.iter().map(pair));
    // Keys outside the service's own prefix must never be visible.
    view.apply([
        (Bytes::from_static(b"m"), Some(Bytes::new())),
        (Bytes::from_static(b"a"), Some(Bytes::new())),
    ]);
    let data_bytes = pairs
        .iter()
        .map(|(key, value)| PAIR_BYTES + (1 + key.len() + value.len()) as u64)
        .sum();
    let meta = Meta {
        data_bytes,
        ..Meta::default()
    };
    CallTransaction::new(view, meta, 5_000, data_bytes_max, access)
}

fn scan(
    work: &CallTransaction,
    low: &str,
    high: Option<&str>,
    limit: usize,
    reverse: bool,
) -> String {
    let pairs = work
        .scan(low.as_bytes(), high.map(str::as_bytes), limit, reverse)
        .expect("readable");
    let text = |bytes: Bytes| String::from_utf8(bytes.to_vec()).expect("text");
    pairs
        .into_iter()
        .map(|(key, value)| format!("{}={}", text(key), text(value)))
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn a_scan_sees_the_calls_own_writes_in_order() {
    let mut work = work(&[("a", "1"), ("c", "3"), ("e", "5")], 10_000, Access::Write);
    work.set(b"b", "2".into()).expect("room");
    work.set(b"c", "33".into()).expect("room");
    assert!(work.delete(b"e").expect("room"));
    assert!(!work.delete(b"x").expect("room"));
    work.set(b"f", "6".into()).expect("room");
    let check = |low, high, limit, reverse, expected: &str| {
        assert_eq!(scan(&work, low, high, limit, reverse), expected);
    };
    check("", None, 10, false, "a=1 b=2 c=33 f=6");
    check("b", Some("f"), 10, true, "c=33 b=2");
    check("", None, 2, true, "f=6 c=33");
    check("c", Some("c"), 10, false, "");
    check("d", Some("b"), 10, false, "");
    check("", None, 0, false, "");
}

#[test]
fn a_query_may_read_and_nothing_else() {
    let mut work = work(&[("a", "1")], 10_000, Access::Read);
    assert_eq!(work.get(b"a").expect("readable"), Some("1".into()));
    assert!(matches!(
        work.set(b"a", vec![]),
        Err(TransactionError::ReadOnly)
    ));
    assert!(matches!(work.delete(b"a"), Err(TransactionError::ReadOnly)));
    assert!(matches!(
        work.set_timer("t".into(), 0, vec![]),
        Err(TransactionError::ReadOnly)
    ));
    assert!(matches!(
        work.cancel_timer("t".into()),
        Err(TransactionError::ReadOnly)
    ));
}

#[test]
fn the_quota_counts_what_is_stored_then() {
    let pair = |bytes: usize| PAIR_BYTES + 2 + bytes as u64;
    let mut full = work(&[("a", "1"), ("b", "2")], 2 * pair(1) + 10, Access::Write);
    full.set(b"c", vec![0; 10]).expect("the write alone fits");
    assert!(matches!(full.finish(), Err(TransactionError::Full(_))));
    let mut work = work(&[("a", "1"), ("b", "2")], 2 * pair(1) + 10, Access::Write);
    work.delete(b"a").expect("room");
    work.set(b"c", vec![0; 10])
        .expect("deleting a freed the space");
    assert_eq!(work.finish().expect("room").data_bytes, pair(1) + pair(10));
}

#[test]
fn a_service_that_has_more_than_it_may_can_still_delete() {
    let mut work = work(&[("a", "1"), ("b", "2")], 10, Access::Write);
    work.delete(b"a").expect("room");
    assert!(work.finish().is_ok());
}

#[test]
fn what_does_not_fit_into_an_entry_is_refused_at_once() {
    let mut work = work(&[], u64::MAX, Access::Write);
    let half = vec![0; ENTRY_BYTES_MAX / 2];
    work.set(b"a", half.clone()).expect("half fits");
    // An overwritten key still counts once.
    work.set(b"a", half.clone())
        .expect("an overwrite needs no extra space");
    assert!(matches!(
        work.set(b"b", half),
        Err(TransactionError::TooLarge { .. })
    ));
}

#[test]
fn keys_and_payloads_have_a_longest_length() {
    let mut work = work(&[], u64::MAX, Access::Write);
    let long = vec![b'k'; KEY_BYTES_MAX + 1];
    assert!(matches!(
        work.set(&long, vec![]),
        Err(TransactionError::TooLong { .. })
    ));
    let key = "k".repeat(TIMER_KEY_BYTES_MAX + 1);
    assert!(matches!(
        work.set_timer(key, 0, vec![]),
        Err(TransactionError::TooLong { .. })
    ));
    let payload = vec![0; TIMER_PAYLOAD_BYTES_MAX + 1];
    assert!(matches!(
        work.set_timer("k".into(), 0, payload),
        Err(TransactionError::TooLong { .. })
    ));
}

#[test]
fn what_is_written_again_and_again_counts_once() {
    let mut work = work(&[], u64::MAX, Access::Write);
    for _ in 0..ENTRY_BYTES_MAX / 8 {
        work.set(b"a", vec![7])
            .expect("an overwrite needs no extra space");
    }
    for _ in 0..ENTRY_BYTES_MAX / 64 {
        work.set_timer("t".into(), 5, vec![])
            .expect("an overwrite needs no extra space");
    }
}

#[test]
fn timers_and_messages_are_refused_beyond_their_limits() {
    let message = |tag_bytes| Message {
        service: "orders".into(),
        interface: "shop:orders/orders".into(),
        function: "place".into(),
        arguments: "[]".into(),
        tag: "t".repeat(tag_bytes),
    };
    let finish = |timers, message_bytes| {
        let mut work = work(&[], u64::MAX, Access::Write);
        (work.meta.timers, work.meta.message_bytes) = (timers, message_bytes);
        work.set_timer("t".into(), 0, vec![]).expect("room");
        assert!(matches!(
            work.send(message(257)),
            Err(TransactionError::TooLong { .. })
        ));
        work.send(message(256)).expect("room");
        work.finish()
    };
    let room = (64 << 20) - message(256).bytes() as u64;
    assert!(finish(199_999, room).is_ok());
    assert!(matches!(
        finish(200_000, room),
        Err(TransactionError::Full(_))
    ));
    assert!(matches!(
        finish(0, room + 1),
        Err(TransactionError::Full(_))
    ));
}

#[test]
fn a_higher_limit_allows_more_writes_but_no_larger_value() {
    let mut work = work(&[], u64::MAX, Access::Write).with_writes_limit(3 << 20);
    let error = work.set(b"a", vec![0; ENTRY_BYTES_MAX]);
    assert!(matches!(error, Err(TransactionError::TooLong { .. })));
    for key in 0..3 {
        work.set(&[key], vec![0; 1_000_000]).expect("room");
    }
    let rest = work.writes_room() - 10;
    let error = work.set(b"a", vec![0; rest + 1]).expect_err("no room");
    assert!(error.to_string().ends_with("raise limits.writes"));
    work.set(b"a", vec![0; rest]).expect("it just fits");
    assert_eq!(work.begin_anew().writes_room(), 3 << 20);
}

#[test]
fn sql_writes_are_all_or_nothing_and_share_the_quota() {
    let page = |key: &'static str, bytes| (Bytes::from(key), Some(Bytes::from(vec![0; bytes])));
    let mut work = work(&[], 1_000, Access::Write);
    work.set(b"a", vec![0; 300]).expect("room");
    work.write_sql(vec![page("q1", 100)]).expect("room");
    let (before, room) = (work.sql_state().0, work.writes_room());
    let full = work.write_sql(vec![page("q1", 200), page("q2", 400)]);
    assert!(matches!(full, Err(TransactionError::Full(_))));
    let large = work.write_sql(vec![("q1".into(), None), page("q2", ENTRY_BYTES_MAX)]);
    assert!(matches!(large, Err(TransactionError::TooLarge { .. })));
    assert_eq!(work.writes_room(), room);
    work.write_sql(vec![page("q3", 10)]).expect("room");
    let (after, prefix) = work.sql_state();
    let lengths = |view: &View| {
        ["q1", "q2", "q3"].map(|key| Some(view.get(key.as_bytes()).expect("readable")?.len()))
    };
    assert_eq!(prefix, "q");
    assert_eq!(lengths(&before), [Some(100), None, None]);
    assert_eq!(lengths(&after), [Some(100), None, Some(10)]);
    let effects = work.finish().expect("room");
    assert_eq!(effects.data_bytes, 3 * (PAIR_BYTES + 2) + 410);
}
