//! Interactive transactions.

use super::*;
use Mode::{Deferred, Immediate, ReadOnly};

const ACCOUNTS: &str =
    "CREATE TABLE a (id INTEGER PRIMARY KEY, n); INSERT INTO a VALUES (1, 10), (2, 20)";
const ALL: &str = "SELECT n FROM a";

#[tokio::test]
async fn writes_are_private_and_lock_out_other_writers_until_the_commit() {
    let mut database = Database::new(ACCOUNTS).await;
    let steps = [
        "UPDATE a SET n = 0 WHERE id = 1",
        "SAVEPOINT s",
        "DELETE FROM a",
        "ROLLBACK TO s",
    ];
    for (sequence, sql) in (0..).zip(steps) {
        assert_eq!(database.step((1, sequence), Immediate, sql).await, "");
    }
    assert_eq!(database.run(ALL).await, "10;20");
    assert_eq!(database.run("DELETE FROM a").await, "locked");
    assert_eq!(database.step((2, 0), Immediate, ALL).await, "locked");
    assert_eq!(database.commit((1, 4)).await, "");
    assert_eq!(database.step((2, 0), Immediate, ALL).await, "0;20");
}

#[tokio::test]
async fn a_deferred_transaction_conflicts_only_if_its_rows_changed() {
    let mut database = Database::new(ACCOUNTS).await;
    for (id, read) in [(1, "SELECT n FROM a WHERE id = 1"), (2, ALL)] {
        database.step((id, 0), Deferred, read).await;
    }
    assert_eq!(database.run("UPDATE a SET n = 21 WHERE id = 2").await, "");
    assert_eq!(database.step((2, 1), Deferred, ALL).await, "10;20");
    let write = "UPDATE a SET n = 11 WHERE id = 1";
    assert_eq!(database.step((2, 2), Deferred, write).await, "busy");
    assert_eq!(database.step((1, 1), Deferred, write).await, "");
    assert_eq!(database.commit((1, 2)).await, "");
    assert_eq!(database.run(ALL).await, "11;21");
}

#[tokio::test]
async fn a_transaction_ends_if_a_step_repeats_or_another_leader_has_written() {
    let mut database = Database::new(ACCOUNTS).await;
    let add = "UPDATE a SET n = n + 1";
    for (sequence, expected) in [(0, ""), (1, ""), (1, "aborted"), (2, "aborted")] {
        assert_eq!(database.step((1, sequence), Immediate, add).await, expected);
    }
    database.step((2, 0), Immediate, add).await;
    let first_leader = std::mem::take(&mut database.engine);
    database.run("DELETE FROM a WHERE id = 2").await;
    database.engine = first_leader;
    assert_eq!(database.commit((2, 1)).await, "aborted");
    assert_eq!(database.run(ALL).await, "10");
}

#[tokio::test]
async fn an_expired_transaction_holds_no_lock() {
    let mut database = Database::new(ACCOUNTS).await;
    database.limits.transaction = Duration::ZERO;
    database.step((1, 0), Immediate, "DELETE FROM a").await;
    assert_eq!(database.run("UPDATE a SET n = 1").await, "");
    assert_eq!(database.commit((1, 1)).await, "aborted");
}

#[tokio::test]
async fn a_read_only_transaction_refuses_writes_and_stays_open() {
    let mut database = Database::new(ACCOUNTS).await;
    let refused = database.step((1, 0), ReadOnly, "DELETE FROM a").await;
    assert_eq!(refused, Error::NeedsWrite.to_string());
    assert_eq!(database.step((1, 1), ReadOnly, ALL).await, "10;20");
}

/// Runs each script as a step of one transaction, and checks its result.
async fn check_scripts(database: &mut Database, mode: Mode, steps: &[(&str, &str)]) {
    for (sequence, (script, expected)) in (0..).zip(steps) {
        let request = Request::Step {
            id: 1,
            sequence,
            mode,
            statements: vec![Statement::script(*script)],
        };
        assert_eq!(show(database.send(request).await), *expected, "{script}");
    }
}

#[tokio::test]
async fn a_savepoint_outlives_the_script_that_created_it() {
    for mode in [Immediate, Deferred] {
        let mut database = Database::new(ACCOUNTS).await;
        let steps = [
            ("SAVEPOINT s", ""),
            ("RELEASE s; UPDATE a SET n = n + 1", ""),
            ("savepoint t; DELETE FROM a", ""),
            ("ROLLBACK TO t", ""),
        ];
        check_scripts(&mut database, mode, &steps).await;
        assert_eq!(database.commit((1, 4)).await, "");
        assert_eq!(database.run(ALL).await, "11;21");
    }
}

#[tokio::test]
async fn a_failed_script_that_cannot_be_undone_alone_ends_the_transaction() {
    let mut database = Database::new(ACCOUNTS).await;
    let steps = [
        ("DELETE FROM a; SAVEPOINT s", ""),
        (
            "RELEASE s; SELECT x",
            "line 1: no such column: x (SQLITE_ERROR)",
        ),
    ];
    check_scripts(&mut database, Immediate, &steps).await;
    assert_eq!(database.commit((1, 2)).await, "aborted");
}
