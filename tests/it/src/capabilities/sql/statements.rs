//! Single statements and batches: SQLite's features, its errors, and what SQL cannot reach.

use super::{Sql, application, batch, begin, books, database, query, script, step};
use crate::durability::hosts::Hosts;
use serde_json::json;

const SCHEMA: &str = "
    CREATE TABLE authors (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, titles INT DEFAULT 0);
    CREATE TABLE titles (
        id INTEGER PRIMARY KEY,
        author INTEGER REFERENCES authors ON DELETE CASCADE,
        title TEXT,
        price INTEGER CHECK (price > 0),
        details TEXT
    );
    CREATE VIRTUAL TABLE search USING fts5 (title);
    CREATE TRIGGER added AFTER INSERT ON titles BEGIN
        UPDATE authors SET titles = titles + 1 WHERE id = new.author;
        INSERT INTO search (rowid, title) VALUES (new.id, new.title);
    END;
    INSERT INTO authors (name) VALUES ('Austen'), ('Melville');
    INSERT INTO titles (author, title, price, details) VALUES
        (1, 'Pride and Prejudice', 10, '{\"tags\": [\"novel\", \"romance\"]}'),
        (1, 'Sense and Sensibility', 12, '{\"tags\": [\"novel\"]}'),
        (2, 'Moby-Dick', 15, '{\"tags\": [\"sea\"], \"pages\": 635}');";

async fn start() -> Hosts {
    let sections = books(1) + &database("other", 1, "") + &application("neighbour", "other");
    let hosts = Hosts::start(&["alpha"], &sections).await;
    Sql::at(&hosts, "alpha").execute(SCHEMA).await;
    hosts
}

#[tokio::test]
async fn json_search_windows_triggers_and_foreign_keys_work() {
    let hosts = start().await;
    let sql = Sql::at(&hosts, "alpha");
    let tags = "SELECT value, count(*) FROM titles, json_each(details, '$.tags') GROUP BY 1";
    let totals = "SELECT sum(price) OVER (PARTITION BY author ORDER BY id) FROM titles";
    let search = "SELECT rowid FROM search WHERE search MATCH 'sens* OR moby' ORDER BY rowid";
    let raise = "UPDATE titles SET price = price + 1 WHERE id = 3 RETURNING details ->> 'pages'";
    sql.check(&[
        (query(tags), r#"[["novel",2],["romance",1],["sea",1]]"#),
        (query(raise), "[[635]]"),
        (query(totals), "[[10],[22],[16]]"),
        (query(search), "[[2],[3]]"),
        (query("SELECT titles FROM authors"), "[[2],[1]]"),
        (query("DELETE FROM authors WHERE id = 1"), "ok"),
        (query("SELECT id FROM titles"), "[[3]]"),
        (query("PRAGMA integrity_check"), r#"[["ok"]]"#),
    ])
    .await;

    let values = json!([
        "null",
        { "integer": i64::MIN.to_string() },
        { "real": 0.1 },
        { "text": "größer'); --\u{0}" },
        { "blob": [0, 255] },
        { "blob": [] },
    ]);
    let bound = |text, values, names| json!({ "query": { "text": text, "parameters": values, "names": names } });
    let (ann, six) = (json!([{ "text": "Brontë" }]), "SELECT ?, ?, ?, ?, ?, ?");
    let insert = "INSERT INTO authors (name) VALUES (:name)";
    let results = sql
        .run(&[
            bound(six, &values, json!([])),
            bound(insert, &ann, json!(["name"])),
            query("SELECT name AS author, 1 AS one FROM authors WHERE id = 3"),
        ])
        .await;
    let [echoed, inserted, selected] = [0, 1, 2].map(|place| &results[place]["ok"][0]);
    assert_eq!(echoed["rows"], json!([values]), "{results:?}");
    assert_eq!([&inserted["affected"], &inserted["last-insert-id"]], [1, 3]);
    assert_eq!(selected["rows"][0][0], ann[0]);
    let columns = json!([
        { "name": "author", "declared-type": "TEXT" },
        { "name": "one", "declared-type": "" },
    ]);
    assert_eq!(selected["columns"], columns);
    hosts.stop_all().await;
}

#[tokio::test]
async fn errors_carry_sqlites_code_and_leave_no_effect() {
    let hosts = start().await;
    let sql = Sql::at(&hosts, "alpha");
    let new = "INSERT INTO authors (name) VALUES ('Eliot')";
    let known = "INSERT INTO authors (name) VALUES ('Austen')";
    let (unique, count) = ("SQLITE_CONSTRAINT_UNIQUE", "SELECT count(*) FROM authors");
    sql.check(&[
        (query("SELEC 1"), "SQLITE_ERROR: syntax error"),
        (
            query("SELECT * FROM nil"),
            "SQLITE_ERROR: no such table: nil",
        ),
        (
            query("UPDATE authors SET name = NULL"),
            "SQLITE_CONSTRAINT_NOTNULL",
        ),
        (
            query("UPDATE titles SET price = 0"),
            "SQLITE_CONSTRAINT_CHECK",
        ),
        (
            query("UPDATE titles SET author = 9"),
            "SQLITE_CONSTRAINT_FOREIGNKEY",
        ),
        (query("UPDATE titles SET id = 'a'"), "SQLITE_MISMATCH"),
        (query("SELECT json('{')"), "SQLITE_ERROR: malformed JSON"),
        (batch(&[new, "CREATE TABLE half (a)", known]), unique),
        (script(&format!("{new}; {known}")), unique),
        // SQLite alone would keep the first row.
        (
            query("INSERT OR FAIL INTO authors (name) VALUES ('Eliot'), ('Austen')"),
            unique,
        ),
        (query("SELECT * FROM half"), "SQLITE_ERROR: no such table"),
        (query(count), "[[2]]"),
        (batch(&[new, count]), "[[3]]"),
    ])
    .await;
    let refusal = json!({
        "code": 2067,
        "name": unique,
        "message": "UNIQUE constraint failed: authors.name",
    });
    assert_eq!(sql.run(&[query(known)]).await[0]["err"]["refused"], refusal);
    hosts.stop_all().await;
}

#[tokio::test]
async fn statements_reach_no_file_other_database_or_other_session() {
    let hosts = start().await;
    let sql = Sql::at(&hosts, "alpha");
    let file = hosts.file.with_file_name("escaped.db");
    let refused = [
        format!("ATTACH '{}' AS other", file.display()),
        format!("VACUUM INTO '{}'", file.display()),
        format!("SELECT load_extension('{}')", file.display()),
        "/* first */ ATTACH ':memory:' AS other".to_owned(),
        "PRAGMA foreign_keys = OFF".to_owned(),
        "PRAGMA writable_schema = ON".to_owned(),
        "PRAGMA journal_mode = OFF".to_owned(),
        "BEGIN".to_owned(),
        "COMMIT".to_owned(),
    ];
    for text in &refused {
        let steps = [query(text), script(text), begin("immediate"), query(text)];
        let results = sql.run(&steps).await;
        let is_refused = |place: usize| results[place]["err"]["refused"].is_object();
        assert!([0, 1, 3].into_iter().all(is_refused), "{text}: {results:?}");
    }
    assert!(!file.exists());

    // Calls share connections, but none sees what another left there.
    let leftovers = [
        "CREATE TEMP TABLE one (a)",
        "CREATE TABLE temp.other (a)",
        "SAVEPOINT left_open",
    ];
    sql.run(&leftovers.map(query)).await;
    sql.execute("PRAGMA defer_foreign_keys = ON; INSERT INTO authors (name) VALUES ('Eliot')")
        .await;
    sql.check(&[
        (query("SELECT * FROM sqlite_temp_schema"), "[]"),
        (query("SELECT last_insert_rowid(), changes()"), "[[0,0]]"),
        (begin("immediate"), "ok"),
        (query("SELECT last_insert_rowid(), changes()"), "[[0,0]]"),
        (
            query("RELEASE left_open"),
            "SQLITE_ERROR: no such savepoint",
        ),
        (
            query("UPDATE titles SET author = 9"),
            "SQLITE_CONSTRAINT_FOREIGNKEY",
        ),
    ])
    .await;

    let neighbour = Sql {
        service: "neighbour",
        ..sql
    };
    let read = query("SELECT * FROM authors");
    neighbour
        .check(&[(read.clone(), "SQLITE_ERROR: no such table")])
        .await;
    let unlisted = Sql {
        database: "books",
        ..neighbour
    };
    unlisted
        .check(&[
            (read, "not-configured: databases"),
            (script("DROP TABLE titles"), "not-configured"),
            (begin("deferred"), "not-configured"),
        ])
        .await;
    let direct = hosts.call("alpha", "books.read", &json!([""])).await;
    assert_eq!(direct.map_err(|it| it.code()), Err("not-granted"));
    // Only a replicated service can erase a database, and only its own.
    assert!(sql.run(&[step("erase")]).await[0].get("err").is_some());
    assert_eq!(sql.rows("SELECT count(*) FROM titles").await, json!([[3]]));
    hosts.stop_all().await;
}
