//! External databases: a component uses `bookshop:platform/postgres` against a real server,
//! directly and through PgBouncer.

mod addresses;
mod isolation;

use crate::http_port::handlers::join_all;
use crate::support::cluster::{Cluster, PATIENCE, until};
use crate::support::paths::guest;
use crate::support::postgres_server::{PASSWORD, Postgres, Route};
use crate::support::test_host::{TestHost, service};
use bookshop_admin::client;
use serde_json::json;
use std::time::Duration;

/// Runs a test once for each route to one server, and empties the server in between.
async fn on_both_routes(test: impl AsyncFn(&mut Postgres, Route)) {
    let mut server = Postgres::start(None).await;
    for route in [Route::Direct, Route::Pooled] {
        println!("route: {route:?}");
        test(&mut server, route).await;
        server
            .psql("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
            .await;
    }
}

/// Returns the keys that give a service access to this server. The address is stored in a file.
fn uses(server: &Postgres, route: Route, parameters: &str) -> String {
    // Editors add a trailing newline.
    let secret = server.file(&format!("{}{parameters}\n", server.address(route)));
    let (secret, port) = (secret.display(), server.port(route));
    format!(
        "postgres = {{ shop = {{ file = \"{secret}\" }} }}\ngrants = [\"tcp:127.0.0.1:{port}\"]\n"
    )
}

async fn start(server: &Postgres, route: Route, limits: &str) -> TestHost {
    let more = uses(server, route, "") + limits;
    TestHost::start(&service("sql", &guest("fixture-postgres"), &more)).await
}

/// Runs a statement and returns its result. `parameters` is WAVE.
async fn query(host: &TestHost, statement: &str, parameters: &str) -> String {
    let statement = json!(statement).to_string();
    let arguments = ["\"shop\"", &statement, parameters];
    let called = host.call("sql.query", &arguments).await;
    called.expect("call should succeed").remove(0)
}

/// Runs a statement that returns a single value, and returns that value.
async fn value(host: &TestHost, statement: &str) -> String {
    let reply = query(host, statement, "[]").await;
    let (_, rest) = reply.split_once("rows: [[").expect(&reply);
    let (value, _) = rest.split_once("]]").expect(&reply);
    value.to_owned()
}

#[track_caller]
fn assert_says(reply: &str, parts: &[&str]) {
    for part in parts {
        assert!(reply.contains(part), "{part:?} is missing in {reply}");
    }
}

#[tokio::test]
async fn values_of_every_type_go_there_and_come_back() {
    on_both_routes(async |server, route| {
        let host = start(server, route, "").await;
        for (parameter, ty, back) in [
            ("boolean(true)", "boolean", "boolean(true)"),
            ("integer(-7)", "smallint", "integer(-7)"),
            ("integer(7)", "numeric", "text(\"7\")"),
            (
                "integer(9223372036854775807)",
                "bigint",
                "integer(9223372036854775807)",
            ),
            ("float(1.5)", "double precision", "float(1.5)"),
            ("text(\"õun\")", "text", "text(\"õun\")"),
            ("text(\"12.50\")", "numeric(8, 2)", "text(\"12.50\")"),
            ("text(\"2026-02-28\")", "date", "text(\"2026-02-28\")"),
            (
                "text(\"2026-02-28 12:30+02\")",
                "timestamptz",
                "text(\"2026-02-28 10:30:00+00\")",
            ),
            (
                "text(\"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11\")",
                "uuid",
                "text(\"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11\")",
            ),
            ("bytes([0, 255])", "bytea", "bytes([0, 255])"),
            ("null", "text", "null"),
        ] {
            let reply = query(
                &host,
                &format!("SELECT $1::{ty} AS a"),
                &format!("[{parameter}]"),
            )
            .await;
            let expected = format!("ok({{columns: [\"a\"], rows: [[{back}]], affected: 1}})");
            assert_eq!(reply, expected, "{ty}");
        }
        server
            .psql("CREATE EXTENSION citext; CREATE TYPE pair AS (a int, b text)")
            .await;
        for (text, ty) in [
            ("1 day 02:00:00", "interval"),
            ("{1,NULL}", "int[]"),
            ("Ann", "citext"),
            ("(1,2)", "point"),
            ("(1,a)", "pair"),
            ("[1,5)", "int4range"),
            ("10.0.0.0/8", "inet"),
            ("24:00:00", "time"),
            ("NaN", "numeric"),
            ("infinity", "timestamptz"),
            ("-infinity", "date"),
            ("0044-03-15 BC", "date"),
            ("5874897-12-31", "date"),
            ("4713-01-01 01:02:03.25+00 BC", "timestamptz"),
            ("12345-06-07 00:00:00", "timestamp"),
        ] {
            let back = value(&host, &format!("SELECT '{text}'::{ty}")).await;
            assert_eq!(back, format!("text(\"{text}\")"));
        }
        let many = query(
            &host,
            "SELECT 1 WHERE 2 = ANY($1::int[])",
            "[text(\"{1,2}\")]",
        )
        .await;
        assert_says(&many, &["affected: 1"]);
    })
    .await;
}

#[tokio::test]
async fn what_is_wrong_is_said_and_what_to_do() {
    on_both_routes(async |server, route| {
        let host = start(server, route, "").await;
        query(
            &host,
            "CREATE TABLE books (id int CONSTRAINT one_each UNIQUE)",
            "[]",
        )
        .await;
        let add = "INSERT INTO books VALUES ($1)";
        assert_says(&query(&host, add, "[integer(1)]").await, &["affected: 1"]);
        for (statement, parameters, parts) in [
            (
                add,
                "[integer(1)]",
                &["refused", "23505", "some(\"one_each\")"][..],
            ),
            (add, "[integer(99999999999)]", &["refused", "22003"]),
            (add, "[text(\"one\")]", &["refused", "22P02"]),
            (add, "[]", &["invalid", "has 1 parameters, but 0 values"]),
            (
                add,
                "[bytes([1])]",
                &["invalid", "parameter $1 is of type int4"],
            ),
            ("SELEC 1", "[]", &["refused", "42601"]),
            ("SELECT 1; DROP TABLE books", "[]", &["refused", "42601"]),
            ("BEGIN", "[]", &["invalid", "use the transaction functions"]),
            (
                "SELECT repeat('a', 1000000) FROM generate_series(1, 20)",
                "[]",
                &["too-large", "LIMIT"],
            ),
        ] {
            assert_says(&query(&host, statement, parameters).await, parts);
        }
        assert_eq!(
            value(&host, "SELECT count(*) FROM books").await,
            "integer(1)"
        );
        let other = host.call("sql.query", &["\"cellar\"", "\"SELECT 1\"", "[]"]);
        assert_says(
            &other.await.expect("call should succeed")[0],
            &["not-configured"],
        );
        let log = host.log("sql").await.join("\n");
        assert_says(
            &log,
            &["add postgres = { cellar = { env = \"DATABASE_URL\" } } to [service.sql]"],
        );
    })
    .await;
}

#[tokio::test]
async fn a_server_that_is_not_granted_is_not_asked() {
    on_both_routes(async |server, route| {
        let more = uses(server, route, "").replace("grants", "# grants");
        let host = TestHost::start(&service("sql", &guest("fixture-postgres"), &more)).await;
        assert_says(
            &query(&host, "SELECT 1", "[]").await,
            &["not-configured", "not granted"],
        );
        let log = host.log("sql").await.join("\n");
        let grant = format!("add grants = [\"tcp:127.0.0.1:{}\"]", server.port(route));
        assert_says(&log, &[&grant]);
        assert!(!log.contains(PASSWORD), "{log}");
    })
    .await;
}

#[tokio::test]
async fn a_transaction_takes_effect_as_a_whole_or_not_at_all() {
    on_both_routes(async |server, route| {
        let host = start(server, route, "").await;
        query(&host, "CREATE TABLE books (id int PRIMARY KEY)", "[]").await;
        let insert = |id: u32| format!("(\"INSERT INTO books VALUES ($1)\", [integer({id})])");
        let transact = async |steps: &[String], end: &str| {
            let steps = format!("[{}]", steps.join(", "));
            host.call("sql.transact", &[&steps, end]).await
        };
        let both = transact(&[insert(1), insert(2)], "commit").await;
        assert_says(&both.expect("call should succeed")[0], &["ok"]);
        for end in ["rollback", "forget"] {
            assert_says(
                &transact(&[insert(3)], end)
                    .await
                    .expect("call should succeed")[0],
                &["ok"],
            );
        }
        transact(&[insert(4)], "trap")
            .await
            .expect_err("call should trap");
        // The server itself reports success for the commit of an aborted transaction.
        let refused = transact(&[insert(5), insert(1)], "commit").await;
        assert_says(
            &refused.expect("call should succeed")[0],
            &["refused", "25P02"],
        );
        // Rolling back to a savepoint discards the statements after it.
        let saved = [
            "(\"SAVEPOINT before\", [])".to_owned(),
            insert(6),
            "(\"ROLLBACK TO before\", [])".to_owned(),
            insert(7),
        ];
        assert_says(
            &transact(&saved, "commit")
                .await
                .expect("call should succeed")[0],
            &["ok"],
        );
        let kept = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM books";
        assert_eq!(value(&host, kept).await, "text(\"1 2 7\")");
    })
    .await;
}

#[tokio::test]
async fn calls_share_a_few_connections_and_wait_for_one() {
    on_both_routes(async |server, route| {
        let name = format!("?application_name={route:?}");
        let more = uses(server, route, &name) + "limits = { postgres-connections = 3 }\n";
        let host = TestHost::start(&service("sql", &guest("fixture-postgres"), &more)).await;
        let naps = (0..30).map(|_| query(&host, "SELECT 1 FROM pg_sleep(0.02)", "[]"));
        for reply in join_all(naps).await {
            assert_says(&reply, &["affected: 1"]);
        }
        let sessions =
            format!("SELECT count(*) FROM pg_stat_activity WHERE application_name = '{route:?}'");
        let sessions: u32 = server
            .psql(&sessions)
            .await
            .parse()
            .expect("count should be a number");
        // A pooler may serve them with fewer sessions.
        let fewest = if route == Route::Pooled { 1 } else { 3 };
        assert!((fewest..=3).contains(&sessions), "{sessions}");
    })
    .await;
}

#[tokio::test]
async fn a_call_whose_time_is_over_leaves_nothing_running() {
    on_both_routes(async |server, route| {
        let limits = "limits = { time = \"500ms\", postgres-connections = 1 }\n";
        let host = start(server, route, limits).await;
        let nap = host.call(
            "sql.query",
            &["\"shop\"", "\"SELECT 1 FROM pg_sleep(600)\"", "[]"],
        );
        assert_eq!(
            nap.await.expect_err("call should time out").code,
            "deadline-exceeded"
        );
        let running = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
        until("the server has cancelled the statement", async || {
            (server.psql(running).await == "0").then_some(())
        })
        .await;
        // This statement ignores every cancel request and outlives its call.
        let stubborn = "DO $$ BEGIN CREATE TABLE late (); FOR i IN 1..8 LOOP \
        BEGIN PERFORM pg_sleep(0.2); EXCEPTION WHEN query_canceled THEN END; END LOOP; END $$";
        let arguments = ["\"shop\"", &json!(stubborn).to_string(), "[]"];
        host.call("sql.query", &arguments)
            .await
            .expect_err("call should time out");
        // This blocks on the stubborn transaction, and fails if that transaction commits.
        server.psql("CREATE TABLE late ()").await;
        until("the connection is replaced", async || {
            host.call("sql.query", &["\"shop\"", "\"SELECT 1\"", "[]"])
                .await
                .ok()
        })
        .await;
    })
    .await;
}

#[tokio::test]
async fn a_server_that_went_away_is_missed_until_it_is_back() {
    on_both_routes(async |server, route| {
        let host = start(server, route, "").await;
        assert_eq!(value(&host, "SELECT 1").await, "integer(1)");
        server.stop().await;
        until("the outage is detected", async || {
            let reply = query(&host, "SELECT 1", "[]").await;
            (reply.contains("maybe-executed: false") && reply.contains("cannot be reached"))
                .then_some(())
        })
        .await;
        server.start_again().await;
        until("queries succeed again", async || {
            let reply = query(&host, "SELECT 1", "[]").await;
            reply.starts_with("ok").then_some(())
        })
        .await;
    })
    .await;
}

#[tokio::test]
async fn lab1_keeps_its_requests_there() {
    on_both_routes(async |server, route| {
        let database = uses(server, route, "").replace("shop =", "default =");
        let sections = service("api", &guest("lab1-api"), "http = { path = \"/\" }\n")
            + &service(
                "worker",
                &guest("lab1-worker"),
                "config = { delay-seconds = \"0.05\" }\n",
            )
            + &service("db", &guest("lab1-postgres"), &database);
        let cluster = Cluster::start(&["alpha", "beta"], &sections, &[]).await;
        let process = async |host: &str| {
            let address = cluster.host(host).http;
            let answer = client::request(&cluster.os, address, "/process", None, PATIENCE).await;
            answer
                .map(|(status, answer)| (status.as_u16(), answer))
                .expect("API should respond")
        };
        let (alpha, beta) = tokio::join!(process("alpha"), process("beta"));
        assert_eq!((alpha.0, beta.0), (200, 200), "{alpha:?} {beta:?}");
        let latest = cluster.client("beta").await;
        let options = Default::default();
        let kept = latest
            .call_json("db", "latest", &json!([5]), &options)
            .await;
        let kept = kept.expect("call should succeed");
        let numbers: Vec<_> = kept["ok"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|it| &it["number"])
            .collect();
        assert_eq!(numbers, [2, 1]);

        server.stop().await;
        let began = std::time::Instant::now();
        let (status, answer) = process("alpha").await;
        assert_eq!(status, 503, "{answer}");
        assert!(
            began.elapsed() < Duration::from_secs(4),
            "{:?}",
            began.elapsed()
        );
        server.start_again().await;
        until("requests are processed again", async || {
            (process("alpha").await.0 == 200).then_some(())
        })
        .await;
        cluster.terminate().await;
    })
    .await;
}
