//! Tests of the exact entry size limit, which the log and Raft enforce.

use super::*;
use crate::transaction::TIMER_KEY_BYTES_MAX;

/// Runs a command that writes a value of `value` bytes and returns a result of `reply` bytes.
/// Returns the length of its entry, if one is proposed.
fn entry_of(value: usize, reply: usize) -> Option<usize> {
    let mut host = Host::new();
    host.command(1, session(1, 1));
    host.job = None;
    let effects = Effects {
        writes: vec![("dk".into(), Some(vec![0; value].into()))],
        ..Effects::default()
    };
    let answer = StoredResult {
        type_hash: [0; 16],
        reply: vec![0; reply].into(),
    };
    host.step(Event::Ran(Outcome::Done {
        effects,
        answer: Some(answer),
        version: [1; 8],
    }));
    let entry = host.log.pop().map(|(_, entry)| entry.len());
    if entry.is_none() {
        assert!(host.told.pop().expect("told").starts_with("1: TooLarge"));
    }
    entry
}

#[test]
fn an_entry_may_be_as_long_as_the_log_takes_and_not_one_byte_longer() {
    for reply in [10, ENTRY_BYTES_MAX / 2] {
        let less = ENTRY_BYTES_MAX - reply - 1_000;
        let room = ENTRY_BYTES_MAX - entry_of(less, reply).expect("it fits");
        assert_eq!(entry_of(less + room, reply), Some(ENTRY_BYTES_MAX));
        assert_eq!(entry_of(less + room + 1, reply), None);
    }
}

/// Runs a handler that fills its limits. The result must fit in an entry, or the handler would be
/// rerun forever.
#[track_caller]
fn check_handler(fill: impl Fn(&mut CallTransaction, u32) -> bool) {
    let mut host = Host::new();
    host.command(1, None);
    host.run("command 1", |work| {
        work.set_timer("t".into(), 0, vec![]).expect("room");
    });
    host.commit();
    host.run("timer t", |work| {
        let done = (0..).take_while(|number| fill(work, *number)).count();
        assert!(done > 10, "{done}");
    });
    let (_, entry) = host.log.pop().expect("an entry");
    let range = ENTRY_BYTES_MAX / 2..=ENTRY_BYTES_MAX;
    assert!(range.contains(&entry.len()), "{}", entry.len());
}

#[test]
fn what_a_handler_may_do_always_fits_into_an_entry() {
    check_handler(|work, _| work.send(message("")).is_ok());
    check_handler(|work, number| {
        let key = format!("{number:0>TIMER_KEY_BYTES_MAX$}");
        work.set_timer(key, 5, vec![7; 300]).is_ok()
    });
    check_handler(|work, number| work.set(&number.to_be_bytes(), vec![7; 20_000]).is_ok());
}

#[test]
fn commands_wait_while_four_mebibytes_are_not_committed() {
    let mut host = Host::new();
    let value = "v".repeat(512 << 10);
    for id in 0..8 {
        host.command(id, None);
        host.set(&format!("command {id}"), "k", &value);
    }
    host.command(8, None);
    assert!(host.job.is_none());
    host.commit();
    assert!(host.job.is_some());
}

/// Whether a key whose result has expired is still remembered `ms` after its call, when the group
/// has `others` such keys.
fn is_remembered(ms: u64, others: u64) -> bool {
    let mut host = Host::new();
    for (id, pause_ms) in [(1, 60_000), (2, ms - 60_000), (3, 0)] {
        host.command(id.into(), session(id, id));
        host.set(&format!("command {id}"), "a", "1");
        host.commit();
        host.group.meta.expired_sessions += if id == 2 { others } else { 0 };
        host.pass(pause_ms);
    }
    host.command(4, session(1, 1));
    host.job.is_none()
}

#[test]
fn a_used_key_is_known_for_seven_times_the_session_age_and_among_a_million() {
    assert!(is_remembered(7 * 60_000 - 1, 999_990));
    assert!(!is_remembered(7 * 60_000, 0));
    assert!(!is_remembered(60_000, 1_000_000));
}
