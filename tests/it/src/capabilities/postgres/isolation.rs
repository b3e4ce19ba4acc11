//! No call sees another call's session state, and each error reports accurately what took effect.

use super::{assert_says, on_both_routes, query, start, value};
use crate::http_port::handlers::join_all;
use crate::support::test_host::TestHost;
use serde_json::json;

const ONE_CONNECTION: &str = "limits = { postgres-connections = 1 }\n";

/// Runs statements in one transaction. `end` selects how the transaction ends.
async fn transact(host: &TestHost, statements: &[&str], end: &str) -> String {
    let steps: Vec<String> = statements
        .iter()
        .map(|text| format!("({}, [])", json!(text)))
        .collect();
    let steps = format!("[{}]", steps.join(", "));
    let called = host.call("sql.transact", &[&steps, end]).await;
    called.expect("call should succeed").remove(0)
}

#[tokio::test]
async fn a_statement_is_never_taken_for_another_or_for_its_earlier_self() {
    on_both_routes(async |server, route| {
        let hosts = [
            start(server, route, "").await,
            start(server, route, "").await,
        ];
        let numbers = (0..40_usize).map(|number| {
            let (host, number) = (&hosts[number % 2], number % 7);
            async move {
                let reply = value(host, &format!("SELECT {number} FROM pg_sleep(0.005)")).await;
                assert_eq!(reply, format!("integer({number})"));
            }
        });
        join_all(numbers).await;
        let host = &hosts[0];
        let named = "SELECT count(*) FROM pg_prepared_statements";
        assert_eq!(value(host, named).await, "integer(0)");

        server.psql("CREATE TABLE books (id int)").await;
        let add = "INSERT INTO books VALUES ($1) RETURNING id";
        assert_says(&query(host, add, "[text(\"007\")]").await, &["integer(7)"]);
        assert_says(
            &transact(host, &["SELECT * FROM books"], "commit").await,
            &["integer(7)"],
        );
        server.psql("ALTER TABLE books ALTER id TYPE text").await;
        assert_says(
            &transact(host, &["SELECT * FROM books"], "commit").await,
            &["text(\"7\")"],
        );
        assert_says(
            &query(host, add, "[text(\"007\")]").await,
            &["text(\"007\")"],
        );
    })
    .await;
}

#[tokio::test]
async fn nothing_of_a_session_outlasts_its_transaction() {
    const LITTER: &str = "DO $$ BEGIN PERFORM set_config('app.tenant', 'ann', false), pg_advisory_lock(7); \
        CREATE TEMP TABLE basket (); EXECUTE 'PREPARE mine AS SELECT 1'; EXECUTE 'LISTEN news'; END $$";
    const FOUND: &str = "SELECT concat_ws(' ', nullif(current_setting('app.tenant', true), ''), to_regclass('basket'), \
        (SELECT max(locktype) FROM pg_locks WHERE locktype = 'advisory'), \
        (SELECT max(name) FROM pg_prepared_statements), (SELECT pg_listening_channels()))";
    on_both_routes(async |server, route| {
        let host = start(server, route, ONE_CONNECTION).await;
        server
            .psql("CREATE TABLE once (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
            .await;
        assert_says(&query(&host, LITTER, "[]").await, &["ok("]);
        assert_eq!(value(&host, FOUND).await, "text(\"\")");
        for (last, end, part) in [
            (FOUND, "commit", "ann basket advisory mine"),
            ("SELECT 1", "rollback", "ok("),
            ("SELECT 1", "forget", "ok("),
            ("SELECT 1 / 0", "commit", "25P02"),
            ("INSERT INTO once VALUES (1), (1)", "commit", "23505"),
        ] {
            assert_says(&transact(&host, &[LITTER, last], end).await, &[part]);
            assert_eq!(value(&host, FOUND).await, "text(\"\")", "{last}, {end}");
        }
        let name = value(&host, "SHOW application_name").await;
        assert_eq!(name, "text(\"bookshop-host\")");

        assert_says(&query(&host, ";BEGIN", "[]").await, &["invalid"]);
        query(&host, "INSERT INTO once VALUES (1)", "[]").await;
        let hidden = ["INSERT INTO once VALUES (2)", "; -- note\rCOMMIT"];
        assert_says(&transact(&host, &hidden, "rollback").await, &["invalid"]);
        assert_eq!(server.psql("SELECT id FROM once").await, "1");
    })
    .await;
}

#[tokio::test]
async fn an_error_claims_no_effect_only_if_there_was_none() {
    on_both_routes(async |server, route| {
        let host = start(server, route, ONE_CONNECTION).await;
        server
            .psql("CREATE TABLE vouchers (expires timestamptz DEFAULT 'infinity')")
            .await;
        let add = "INSERT INTO vouchers DEFAULT VALUES";
        let alone = "BEGIN INSERT INTO vouchers DEFAULT VALUES; COMMIT;";
        for (statement, parts, rows) in [
            (format!("{add} RETURNING *"), &["ok(", "infinity"][..], "1"),
            (
                format!("{add} RETURNING repeat('a', 17000000)"),
                &["too-large"],
                "1",
            ),
            (format!("DO $$ {alone} END $$"), &["ok("], "2"),
            (
                format!("DO $$ {alone} RAISE 'late'; END $$"),
                &["maybe-executed: true", "late"],
                "3",
            ),
            ("VACUUM vouchers".into(), &["ok("], "3"),
            (
                "CREATE INDEX CONCURRENTLY ON vouchers (expires)".into(),
                &["ok("],
                "3",
            ),
            (
                format!("{add} RETURNING pg_terminate_backend(pg_backend_pid())"),
                &["unavailable"],
                "3",
            ),
        ] {
            assert_says(&query(&host, &statement, "[]").await, parts);
            assert_eq!(
                server.psql("SELECT count(*) FROM vouchers").await,
                rows,
                "{statement}"
            );
        }
        let first = [
            "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            "SHOW transaction_isolation",
        ];
        assert_says(&transact(&host, &first, "commit").await, &["serializable"]);
    })
    .await;
}
