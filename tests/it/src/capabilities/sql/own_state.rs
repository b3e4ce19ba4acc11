//! SQL inside a replicated service, on its own state.

use super::{Sql, batch, begin, query, script, step, summary, with_numbers};
use crate::durability::hosts::{Hosts, KEYS, with_key};
use crate::replication::group_fixture::{HOSTS, operate};
use crate::support::cluster::until;
use crate::support::paths::guest;
use crate::support::test_host::service;
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};
use std::cell::Cell;

const SCHEMA: &str = "CREATE TABLE events (kind TEXT, label TEXT)";
const EVENTS: &str =
    "SELECT group_concat(label || ' ' || kind, ', ' ORDER BY label, kind) FROM events";
const TENANTS: usize = 12;

/// Returns the section of `app` as a replicated service with a database per key.
fn sections(replicas: usize, storage: &str) -> String {
    let keys = format!(
        "replicated = {{ replicas = {replicas}, partitions = 1, by = \"database\", queries = [\"fixture:database/steps.read\"] }}\nlimits = {{ time = \"60s\", storage = \"{storage}\" }}"
    );
    service("app", &guest("fixture-sql-state"), &keys)
}

fn insert(label: &str) -> Value {
    query(&format!("INSERT INTO events VALUES ('row', '{label}')"))
}

#[tokio::test]
async fn rows_timers_and_messages_commit_together_or_not_at_all() {
    let hosts = Hosts::start(&["alpha"], &sections(1, "1MiB")).await;
    let (sql, options) = (Sql::at(&hosts, "alpha"), CallOptions::default());
    sql.execute(SCHEMA).await;
    // A committed transaction is still part of the command that traps.
    let steps = [
        insert("lost"),
        begin("immediate"),
        insert("lost"),
        step("commit"),
        step("trap"),
    ];
    let trapped = sql
        .call("schedule", json!(["default", "lost", 0, steps]), &options)
        .await;
    assert!(trapped.is_err(), "{trapped:?}");
    let steps = [
        insert("kept"),
        begin("deferred"),
        insert("undone"),
        step("rollback"),
    ];
    for _ in 0..2 {
        let arguments = json!(["default", "kept", 1, steps]);
        sql.call("schedule", arguments, &with_key("once"))
            .await
            .expect("call should succeed");
    }
    // The timer and message of the trapped command would have come first.
    sql.until_rows(
        EVENTS,
        r#"[["kept message, kept reply, kept row, kept timer"]]"#,
    )
    .await;

    let count = || query("SELECT count(*) FROM events");
    sql.check(&[
        (begin("immediate"), "ok"),
        (insert("leaked"), "ok"),
        (step("leak"), "ok"),
    ])
    .await;
    sql.check(&[
        (batch(&["DELETE FROM events", "SELEC"]), "SQLITE_ERROR"),
        (count(), "[[4]]"),
    ])
    .await;
    let read = sql
        .call(
            "read",
            json!(["default", [insert("query"), count()]]),
            &options,
        )
        .await;
    let read = read.expect("query should succeed");
    assert!(read[0]["err"]["refused"].is_object(), "{read}");
    assert_eq!(summary(&read[1]), "[[4]]");

    // Erasing frees the storage: two of these tables do not fit.
    let large = script(&format!(
        "CREATE TABLE large AS {}",
        with_numbers(0..600, "SELECT randomblob(900) FROM n")
    ));
    let [one, other] = ["one", "one-more"].map(|database| Sql { database, ..sql });
    one.check(&[
        (count(), "SQLITE_ERROR: no such table"),
        (large.clone(), "ok"),
    ])
    .await;
    let full = other.try_run(std::slice::from_ref(&large), &options).await;
    assert!(format!("{full:?}").contains("limits.storage"), "{full:?}");
    other.execute(SCHEMA).await;
    one.check(&[
        (step("erase"), "ok"),
        (query("SELECT * FROM sqlite_schema"), "[]"),
    ])
    .await;
    other.check(&[(large, "ok"), (count(), "[[0]]")]).await;
    sql.check(&[(count(), "[[4]]")]).await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn databases_move_with_their_slices_when_partitions_are_added() {
    let keys = format!("{KEYS}control = true\n");
    let mut hosts = Hosts::prepare(&HOSTS, &keys, &sections(3, "64MiB"));
    HOSTS.into_iter().for_each(|host| hosts.launch(host));
    for host in HOSTS {
        hosts.serves(host).await;
    }
    let names: Vec<_> = (0..TENANTS).map(|it| format!("tenant-{it}")).collect();
    let tenants = |host| {
        let sql = Sql::at(&hosts, host);
        names.iter().map(move |database| Sql { database, ..sql })
    };
    for sql in tenants("alpha") {
        sql.execute(SCHEMA).await;
    }
    let is_done = Cell::new(false);
    let write = async {
        let mut rounds = 0;
        while !is_done.get() {
            for sql in tenants("beta") {
                let key = with_key(&format!("{}-{rounds}", sql.database));
                // A host closes its connections when it restarts for the new file.
                let written = until("the host responds", async || {
                    sql.try_run(&[insert(sql.database)], &key).await.ok()
                });
                assert_eq!(summary(&written.await[0]), "ok");
            }
            rounds += 1;
        }
        rounds
    };
    let grow = async {
        let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
        std::fs::write(
            &hosts.file,
            text.replace("partitions = 1", "partitions = 3"),
        )
        .expect("failed to write the cluster file");
        operate(
            &hosts,
            "alpha",
            &["apply", &hosts.file.to_string_lossy(), "--yes"],
        )
        .await;
        is_done.set(true);
    };
    let (rounds, ()) = tokio::join!(write, grow);

    let status = operate(&hosts, "alpha", &["status"]).await;
    let groups = status["groups"]
        .as_array()
        .expect("groups should be a list");
    let has_moved = |group: &&Value| matches!(group["slices"]["owned"].as_u64(), Some(21 | 22));
    assert_eq!(groups.iter().filter(has_moved).count(), 3, "{groups:?}");
    let steps = [
        query("SELECT label, count(*) FROM events GROUP BY 1"),
        query("PRAGMA integrity_check"),
    ];
    for sql in HOSTS.into_iter().flat_map(tenants) {
        let read = sql
            .call(
                "read",
                json!([sql.database, steps]),
                &CallOptions::default(),
            )
            .await;
        let read = read.expect("query should succeed");
        assert_eq!(
            summary(&read[0]),
            json!([[sql.database, rounds]]).to_string()
        );
        assert_eq!(summary(&read[1]), r#"[["ok"]]"#);
    }
    hosts.stop_all().await;
}
