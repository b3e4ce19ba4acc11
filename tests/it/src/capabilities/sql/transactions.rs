//! Interactive transactions and consistency, on three replicas.

use super::{Sql, batch, begin, books, query, step, summary};
use crate::durability::hosts::{Hosts, with_key};
use crate::replication::group_fixture::HOSTS;
use bookshop_host::client::CallOptions;
use serde_json::json;

const TRANSFERS: usize = 12;

#[tokio::test]
async fn every_replica_sees_acknowledged_writes_and_repeated_requests_write_once() {
    let hosts = Hosts::start(&HOSTS, &books(3)).await;
    let all = HOSTS.map(|host| Sql::at(&hosts, host));
    all[0].execute("CREATE TABLE log (entry)").await;
    let (insert, count) = ("INSERT INTO log VALUES (1)", "SELECT count(*) FROM log");
    let writes = [
        vec![query(insert)],
        vec![batch(&[insert, count])],
        vec![begin("deferred"), query(insert), step("commit")],
    ];
    let mut written = 0;
    for writer in all {
        for steps in &writes {
            writer.run(steps).await;
            written += 1;
            for reader in all {
                assert_eq!(reader.rows(count).await, json!([[written]]));
            }
        }
    }
    // Each replica's cached schema follows a change through another host.
    all[1]
        .execute("DELETE FROM log; ALTER TABLE log ADD note DEFAULT 'new'")
        .await;
    let insert = "INSERT INTO log (entry) VALUES (2) RETURNING rowid, note";
    // Equal statements within one request are separate writes.
    let steps = [query(insert), query(insert), batch(&[insert, insert])];
    for sql in all {
        let results = sql.try_run(&steps, &with_key("once")).await;
        let found: Vec<_> = results
            .expect("call should succeed")
            .iter()
            .map(summary)
            .collect();
        assert_eq!(
            found,
            [r#"[[1,"new"]]"#, r#"[[2,"new"]]"#, r#"[[4,"new"]]"#]
        );
        assert_eq!(sql.rows("SELECT count(note) FROM log").await, json!([[4]]));
    }
    let other = all[0].try_run(&steps, &with_key("other")).await;
    other.expect("call should succeed");
    assert_eq!(all[2].rows(count).await, json!([[8]]));
    hosts.stop_all().await;
}

#[tokio::test]
async fn savepoints_and_deferred_constraints_span_statements() {
    let hosts = Hosts::start(&["alpha"], &books(1)).await;
    let sql = Sql::at(&hosts, "alpha");
    sql.execute(
        "CREATE TABLE parents (id INTEGER PRIMARY KEY);
         CREATE TABLE children (parent REFERENCES parents DEFERRABLE INITIALLY DEFERRED)",
    )
    .await;
    let parent = |id: u32| query(&format!("INSERT INTO parents VALUES ({id})"));
    let child = |id: u32| query(&format!("INSERT INTO children VALUES ({id})"));
    let parents = || query("SELECT group_concat(id) FROM parents");
    let duplicate = "SQLITE_CONSTRAINT_PRIMARYKEY";
    for mode in ["deferred", "immediate"] {
        sql.execute("DELETE FROM children; DELETE FROM parents")
            .await;
        sql.check(&[
            (begin(mode), "ok"),
            (query("SAVEPOINT a"), "ok"),
            (child(1), "ok"),
            (parent(1), "ok"),
            (query("SAVEPOINT b"), "ok"),
            (parent(2), "ok"),
            (child(7), "ok"),
            (parents(), r#"[["1,2"]]"#),
            (query("ROLLBACK TO b"), "ok"),
            (parent(1), duplicate),
            (
                batch(&[
                    "INSERT INTO parents VALUES (4)",
                    "INSERT INTO parents VALUES (1)",
                ]),
                duplicate,
            ),
            (parent(3), "ok"),
            (query("RELEASE a"), "ok"),
            (step("commit"), "ok"),
            (parent(5), "aborted"),
            (begin(mode), "ok"),
            (parent(6), "ok"),
            (child(7), "ok"),
            (step("commit"), "SQLITE_CONSTRAINT_FOREIGNKEY"),
            (begin(mode), "ok"),
            (parent(8), "ok"),
            (step("rollback"), "ok"),
            (step("commit"), "aborted"),
            (begin(mode), "ok"),
            (parent(9), "ok"),
            (
                query("INSERT OR ROLLBACK INTO parents VALUES (1)"),
                duplicate,
            ),
            (parent(10), "aborted"),
            (begin("read-only"), "ok"),
            (parent(11), "SQLITE_READONLY"),
            (step("drop"), "ok"),
            (parents(), r#"[["1,3"]]"#),
            (query("SELECT * FROM children"), "[[1]]"),
        ])
        .await;
    }
    hosts.stop_all().await;
}

#[tokio::test]
async fn concurrent_transactions_are_serializable() {
    let hosts = Hosts::start(&HOSTS, &books(3)).await;
    let [one, other, third] = HOSTS.map(|host| Sql::at(&hosts, host));
    one.execute(
        "CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER);
         INSERT INTO accounts VALUES (0, 100), (1, 100), (2, 100)",
    )
    .await;
    let get = |id: u32| query(&format!("SELECT balance FROM accounts WHERE id = {id}"));
    let set = |id: u32, to: u32| format!("UPDATE accounts SET balance = {to} WHERE id = {id}");
    let total = || query("SELECT sum(balance) FROM accounts");
    let commit = |expected| (step("commit"), expected);

    // A reader keeps its snapshot, and the writer completes while the reader is open.
    for (mode, old, new) in [("read-only", "[[100]]", 90), ("deferred", "[[90]]", 100)] {
        let before = [(begin(mode), "ok"), (get(0), old)];
        let after = [(get(0), old), commit("ok")];
        one.check_around(&before, other.execute(&set(0, new)), &after)
            .await;
    }
    // A lost update.
    let before = [(begin("deferred"), "ok"), (get(0), "[[100]]")];
    let after = [(query(&set(0, 101)), "busy"), commit("aborted")];
    one.check_around(&before, other.execute(&set(0, 110)), &after)
        .await;
    // Write skew: the writes touch different rows, but each invalidates the other's read.
    let before = [(begin("deferred"), "ok"), (total(), "[[310]]")];
    let withdraw = [&before[..], &[(query(&set(0, 0)), "ok"), commit("ok")]].concat();
    let after = [(query(&set(1, 0)), "busy"), commit("aborted")];
    one.check_around(&before, other.check(&withdraw), &after)
        .await;
    // A write to rows that the transaction has not read is no conflict.
    let before = [(begin("deferred"), "ok"), (get(1), "[[100]]")];
    let after = [
        (query(&set(1, 50)), "ok"),
        (total(), "[[250]]"),
        commit("ok"),
    ];
    one.check_around(&before, other.execute(&set(0, 100)), &after)
        .await;
    // Uncommitted rows are invisible on every replica, and delay no reader.
    let before = [(begin("immediate"), "ok"), (query(&set(1, 100)), "ok")];
    let read = async {
        for sql in [one, other, third] {
            sql.check(&[(get(1), "[[50]]")]).await;
        }
    };
    one.check_around(&before, read, &[commit("ok")]).await;

    // Each client moves a different amount around the ring, so any lost update shows.
    let transfers = async |sql: Sql<'_>, source: u32, amount: u32, mode: &str| {
        let (arguments, options) = (
            json!([source, (source + 1) % 3, amount, mode]),
            CallOptions::default(),
        );
        let mut done = 0;
        while done < TRANSFERS {
            let result = sql.call("transfer", arguments.clone(), &options).await;
            match summary(&result.expect("call should succeed")).as_str() {
                "ok" => done += 1,
                conflict => assert!(
                    mode == "deferred" && conflict.starts_with("busy"),
                    "{conflict}"
                ),
            }
            sql.check(&[(total(), "[[300]]")]).await;
        }
    };
    tokio::join!(
        transfers(one, 0, 1, "deferred"),
        transfers(other, 1, 2, "deferred"),
        transfers(third, 2, 4, "immediate"),
        transfers(one, 0, 8, "immediate"),
    );
    let expected = [4 - 9, 9 - 2, 2 - 4].map(|net| [100 + net * TRANSFERS as i64]);
    assert_eq!(
        third.rows("SELECT balance FROM accounts").await,
        json!(expected)
    );
    hosts.stop_all().await;
}
