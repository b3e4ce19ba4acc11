//! Transactions and inserts while the database's leader is killed.

use super::{Sql, begin, books, query, step, summary};
use crate::capabilities::stores::leader;
use crate::durability::hosts::{Hosts, with_key};
use crate::replication::cluster::Trio;
use crate::replication::group_fixture::HOSTS;
use crate::support::cluster::{is_everything_tried, until};
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// How a writer inserts its rows.
#[derive(Debug, Clone, Copy)]
enum Writer {
    /// Repeats a request with one idempotency key until it succeeds.
    Retrying,
    /// Sends each request once.
    Statement,
    /// Sends each request once, and inserts in an interactive transaction.
    Transaction,
}

/// Inserts `label`, and returns how many rows with it may exist afterwards.
async fn insert(all: &[Sql<'_>], first: usize, writer: Writer, label: &str) -> RangeInclusive<u64> {
    let mut targets = all.iter().cycle().skip(first % all.len());
    let mut next = || *targets.next().expect("a cycle does not end");
    let insert = query(&format!("INSERT INTO log VALUES ('{label}')"));
    let steps = match writer {
        Writer::Retrying | Writer::Statement => vec![insert],
        Writer::Transaction => vec![begin("immediate"), insert, step("commit")],
    };
    if let Writer::Retrying = writer {
        return until("the insert succeeds", async || {
            let results = next().try_run(&steps, &with_key(label)).await.ok()?;
            (summary(&results[0]) == "ok").then_some(1..=1)
        })
        .await;
    }
    let Ok(results) = next().try_run(&steps, &CallOptions::default()).await else {
        return 0..=1;
    };
    match results.last().and_then(|result| result.get("err")) {
        None => 1..=1,
        Some(error) if error["unavailable"]["maybe-executed"] == true => 0..=1,
        Some(_) => 0..=0,
    }
}

#[tokio::test]
async fn a_transaction_whose_leader_dies_fails_without_effect() {
    let mut hosts = Hosts::start(&HOSTS, &books(3)).await;
    let (insert, count) = ("INSERT INTO log VALUES (1)", "SELECT count(*) FROM log");
    Sql::at(&hosts, "alpha")
        .execute("CREATE TABLE log (entry)")
        .await;
    let before = [(begin("immediate"), "ok"), (query(insert), "ok")];
    // The first operation that the new leader sees is a statement, and then a commit.
    for (round, next) in [query(insert), step("commit")].into_iter().enumerate() {
        let killed = leader(&hosts, "books", &HOSTS).await;
        let survivors = Trio::others(killed);
        let sql = Sql::at(&hosts, survivors[0]);
        let kill = async {
            hosts.kill(killed).await;
            leader(&hosts, "books", &survivors).await;
        };
        let after = [(next, "aborted"), (step("commit"), "aborted")];
        sql.check_around(&before, kill, &after).await;
        assert_eq!(sql.rows(count).await, json!([[round]]));
        sql.check(&[&before[..], &[(step("commit"), "ok")]].concat())
            .await;
        hosts.launch(killed);
        hosts.serves(killed).await;
        Sql::at(&hosts, killed)
            .until_rows(count, &format!("[[{}]]", round + 1))
            .await;
    }
    hosts.stop_all().await;
}

#[tokio::test]
async fn inserts_take_effect_exactly_once_while_leaders_are_killed() {
    let mut hosts = Hosts::start(&HOSTS, &books(3)).await;
    let all = HOSTS.map(|host| Sql::at(&hosts, host));
    // Without a unique key, a repeated insert shows as a second row.
    all[0].execute("CREATE TABLE log (label TEXT)").await;
    let (allowed, is_done) = (RefCell::new(BTreeMap::new()), Cell::new(false));
    let acknowledged = Cell::new(0);
    let write = async |writer: Writer| {
        for number in (0..).take_while(|_| !is_done.get()) {
            let label = format!("{writer:?}-{number}");
            let rows = insert(&all, number, writer, &label).await;
            acknowledged.set(acknowledged.get() + rows.start());
            allowed.borrow_mut().insert(label, rows);
        }
    };
    let progress = async || {
        let enough = acknowledged.get() + 30;
        until("inserts succeed", async || {
            (acknowledged.get() >= enough).then_some(())
        })
        .await;
    };
    let kill = async {
        for _ in 0..if is_everything_tried() { 20 } else { 2 } {
            progress().await;
            let killed = leader(&hosts, "books", &HOSTS).await;
            hosts.kill(killed).await;
            progress().await;
            hosts.launch(killed);
            hosts.serves(killed).await;
        }
        is_done.set(true);
    };
    tokio::join!(
        write(Writer::Retrying),
        write(Writer::Statement),
        write(Writer::Transaction),
        kill
    );

    let counts =
        "SELECT json_group_object(label, n) FROM (SELECT label, count(*) AS n FROM log GROUP BY 1)";
    for sql in all {
        sql.until_rows("PRAGMA integrity_check", r#"[["ok"]]"#)
            .await;
        let found = sql.rows(counts).await;
        let found: Value = serde_json::from_str(found[0][0].as_str().expect("text")).expect("JSON");
        for (label, allowed) in allowed.borrow().iter() {
            let rows = found[label].as_u64().unwrap_or(0);
            assert!(
                allowed.contains(&rows),
                "{label} has {rows} rows, not {allowed:?}"
            );
        }
    }
    hosts.stop_all().await;
}
