//! Statements and transactions that reach a limit, while another service keeps using its database.

use super::{Sql, application, begin, database, query, step, summary, with_numbers};
use crate::durability::hosts::Hosts;
use bookshop_host::client::{CallOptions, ClientError};
use serde_json::json;
use std::cell::Cell;

const COUNT: &str = "SELECT count(*) FROM items";
const INSERT: &str = "INSERT INTO items VALUES ('one')";

/// Starts a host where `app` uses a database with these limits, and `neighbour` uses another.
async fn start(limits: &str) -> Hosts {
    let sections = database("books", 1, &format!("limits = {{ {limits} }}"))
        + &application("app", "books")
        + &database("other", 1, "")
        + &application("neighbour", "other");
    let hosts = Hosts::start(&["alpha"], &sections).await;
    for service in ["app", "neighbour"] {
        let sql = Sql {
            service,
            ..Sql::at(&hosts, "alpha")
        };
        sql.execute(&format!("CREATE TABLE items (content); {INSERT}"))
            .await;
    }
    hosts
}

/// Runs `act` while the neighbour writes and reads. Returns how often the neighbour did both.
async fn beside_neighbour(sql: Sql<'_>, act: impl Future<Output = ()>) -> u32 {
    let (neighbour, is_done) = (
        Sql {
            service: "neighbour",
            ..sql
        },
        Cell::new(false),
    );
    let cases = [
        (query("UPDATE items SET content = random()"), "ok"),
        (query(COUNT), "[[1]]"),
    ];
    let work = async {
        let mut rounds = 0;
        while !is_done.get() {
            neighbour.check(&cases).await;
            rounds += 1;
        }
        rounds
    };
    let act = async {
        act.await;
        is_done.set(true);
    };
    tokio::join!(work, act).0
}

/// Returns a statement that inserts `count` rows of about 1 KB.
fn fill(count: u64) -> String {
    with_numbers(0..count, "INSERT INTO items SELECT randomblob(900) FROM n")
}

#[tokio::test]
async fn endless_huge_and_deep_statements_reach_a_limit() {
    let hosts = start("cpu = \"500ms\", memory = \"16MiB\", transaction = \"60s\"").await;
    let sql = Sql::at(&hosts, "alpha");
    let endless = |rest| query(&with_numbers(0..1 << 62, rest));
    let (read, write) = (
        "SELECT count(*) FROM n",
        "INSERT INTO items SELECT i FROM n WHERE i < 9",
    );
    let cpu = "limit-exceeded: limits.cpu";
    for statement in [endless(read), endless(write)] {
        let rounds = beside_neighbour(sql, sql.check(&[(statement, cpu)])).await;
        // A statement that held a thread would let only the first round complete.
        assert!(rounds > 3, "the neighbour completed {rounds} rounds");
    }
    let chain = format!("SELECT 1{}", " + 1".repeat(5_000));
    let nested = format!("SELECT {}1{}", "(".repeat(50_000), ")".repeat(50_000));
    let cases = [
        (endless("SELECT zeroblob(10000) FROM n"), "limit-exceeded"),
        (endless("SELECT i FROM n"), "limit-exceeded"),
        (
            endless("SELECT randomblob(10000) FROM n ORDER BY 1"),
            "limit-exceeded: limits.memory",
        ),
        (
            query("SELECT length(randomblob(900000000))"),
            "SQLITE_TOOBIG",
        ),
        (query(&chain), "SQLITE_ERROR: too large"),
        (query(&nested), "SQLITE_ERROR"),
        (begin("immediate"), "ok"),
        (query(INSERT), "ok"),
        (endless(read), cpu),
        (step("commit"), "aborted"),
        (step("drop"), "ok"),
        (query(INSERT), "ok"),
        (query(COUNT), "[[2]]"),
    ];
    beside_neighbour(sql, sql.check(&cases)).await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn large_writes_and_a_full_database_are_refused_and_deletes_still_work() {
    let hosts = start("writes = \"3MiB\", storage = \"5MiB\", transaction = \"60s\"").await;
    let sql = Sql::at(&hosts, "alpha");
    let (writes, storage) = (
        "limit-exceeded: limits.writes",
        "limit-exceeded: limits.storage",
    );
    let act = async {
        sql.check(&[(query(&fill(3_500)), writes), (query(COUNT), "[[1]]")])
            .await;
        // The limit covers a whole transaction, whichever step detects it.
        let half = query(&fill(1_800));
        let results = sql
            .run(&[begin("immediate"), half.clone(), half, step("commit")])
            .await;
        let found: Vec<_> = results.iter().map(summary).collect();
        assert!(
            found.concat().contains("limits.writes") && found[3] != "ok",
            "{found:?}"
        );
        // Each of these needs several log entries.
        sql.check(&[
            (query(&fill(2_000)), "ok"),
            (query(&fill(2_000)), "ok"),
            (query(&fill(2_000)), storage),
            (query(COUNT), "[[4001]]"),
        ])
        .await;
        for count in [256, 32, 4, 1] {
            while summary(&sql.run(&[query(&fill(count))]).await[0]) == "ok" {}
        }
        sql.check(&[
            (query(&fill(1)), storage),
            (query("DELETE FROM items WHERE rowid = 2"), "ok"),
            (begin("immediate"), "ok"),
            (query("DELETE FROM items WHERE rowid > 2001"), "ok"),
            (step("commit"), "ok"),
            (step("drop"), "ok"),
            (query(&fill(1_000)), "ok"),
            (query(COUNT), "[[3000]]"),
            (query("PRAGMA integrity_check"), r#"[["ok"]]"#),
        ])
        .await;
    };
    beside_neighbour(sql, act).await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn an_abandoned_transaction_expires_and_frees_the_lock() {
    let hosts = start("transaction = \"1s\"").await;
    let sql = Sql::at(&hosts, "alpha");
    let before = [
        (begin("immediate"), "ok"),
        (query("DELETE FROM items"), "ok"),
    ];
    let after = [
        (query(INSERT), "aborted: limits.transaction"),
        (step("commit"), "aborted"),
    ];
    // The insert waits for the lock, so it completes only after the transaction has expired.
    beside_neighbour(sql, sql.check_around(&before, sql.execute(INSERT), &after)).await;
    assert_eq!(sql.rows(COUNT).await, json!([[2]]));
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_transaction_ends_with_its_call() {
    // The limit is longer than a call, so only the end of a call can free the lock.
    let hosts = start("transaction = \"5min\"").await;
    let sql = Sql::at(&hosts, "alpha");
    let open = [begin("immediate"), query("DELETE FROM items")];
    for (end, expected) in [("drop", "[[2]]"), ("trap", "[[3]]"), ("leak", "[[4]]")] {
        let steps = [&open[..], &[step(end)]].concat();
        let called = sql.try_run(&steps, &CallOptions::default()).await;
        assert_eq!(
            matches!(called, Err(ClientError::Refused(_))),
            end == "trap",
            "{called:?}"
        );
        sql.check(&[(query(INSERT), "ok"), (query(COUNT), expected)])
            .await;
    }
    // The pooled instance still holds the handle, which is useless to a later call.
    sql.check(&[
        (step("resume"), "ok"),
        (query(COUNT), "aborted"),
        (step("commit"), "aborted"),
    ])
    .await;
    assert_eq!(sql.rows(COUNT).await, json!([[4]]));
    hosts.stop_all().await;
}
