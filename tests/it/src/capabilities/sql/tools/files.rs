//! `--export`, `--load` and `--check`.

use super::{Operator, database};
use crate::durability::hosts::{Hosts, KEYS};
use serde_json::json;
use std::path::Path;

const AWKWARD: &str = include_str!("awkward.sql");
const READER: &str = include_str!("reader.py");

impl Operator {
    async fn python(&self, arguments: &[&str]) -> String {
        let (code, output) = self
            .exec(Path::new("python3"), &[&["-c"], arguments].concat(), "")
            .await;
        assert_eq!(code, 0, "{output}");
        output
    }

    /// Creates a SQLite file. Its writer exits abruptly, so a write-ahead log stays behind.
    async fn create(&self, name: &str, script: &str) {
        let program = "import os, sqlite3, sys; d = sqlite3.connect(sys.argv[1]); d.executescript(sys.argv[2]); os._exit(0)";
        self.python(&[program, name, script]).await;
    }

    /// Returns the files whose names start with `prefix`, with their content.
    fn files(&self, prefix: &str) -> std::collections::BTreeMap<String, Vec<u8>> {
        let entries = std::fs::read_dir(self.path("")).expect("failed to list the directory");
        let names = entries.map(|it| {
            it.expect("an entry")
                .file_name()
                .to_string_lossy()
                .into_owned()
        });
        let read = |name: String| {
            (
                name.clone(),
                std::fs::read(self.path(&name)).expect("a file"),
            )
        };
        names
            .filter(|name| name.starts_with(prefix))
            .map(read)
            .collect()
    }
}

#[tokio::test]
async fn files_and_dumps_survive_a_load_and_an_export() {
    let operator = Operator::start(&database("books", 1, "")).await;
    operator.create("plain.db", AWKWARD).await;
    let expected = operator.python(&[READER, "plain.db"]).await;
    assert!(
        expected.contains("[(3, 'Persuasion')]\n[(9,)]\n[(40,"),
        "{expected}"
    );
    let settings =
        "PRAGMA page_size = 65536; PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = WAL;";
    operator
        .create("wal.db", &format!("{settings}{AWKWARD}"))
        .await;
    std::fs::remove_file(operator.path("wal.db-shm")).expect("the writer should leave it");
    let before = operator.files("wal.db");
    assert_eq!(before.keys().collect::<Vec<_>>(), ["wal.db", "wal.db-wal"]);

    operator.check_with(&["books"], AWKWARD, 0, "").await;
    for (input, output) in [
        ("", "1.db"),
        ("wal.db", "2.sql"),
        ("2.sql", "3.db"),
        ("3.db", "4.db"),
    ] {
        if !input.is_empty() {
            operator
                .check(&["books", "--load", input], 2, "use --replace")
                .await;
            operator
                .check(&["books", "--load", input, "--replace"], 0, "loaded")
                .await;
        }
        operator
            .check(&["books", "--export", output], 0, "exported")
            .await;
        assert_eq!(
            operator.python(&[READER, output]).await,
            expected,
            "{output}"
        );
    }
    assert!(operator.files("wal.db") == before, "the input changed");
    let insert = "INSERT INTO books (title) VALUES ('Tõde') RETURNING id";
    assert_eq!(operator.rows("books", insert).await, json!([[5]]));
    operator.check(&["books", "--check"], 0, "ok").await;

    let before = operator.files("1.db");
    operator
        .check(&["books", "--export", "1.db"], 2, "already exists")
        .await;
    operator
        .check(&["nothing", "--export", "1.db.new"], 1, "no database")
        .await;
    assert!(
        operator.files("1.db") == before,
        "a refused export left a trace"
    );
    operator.0.stop_all().await;
}

#[tokio::test]
async fn a_refused_load_changes_nothing_and_frees_its_space() {
    let operator = Operator::start(&database("books", 1, "limits = { storage = \"2MiB\" }")).await;
    let dump = "\u{feff}BEGIN;\r\nCREATE TABLE t (a CHECK (sqrt(a) > 0));\r\nINSERT INTO t VALUES (1);\r\nCOMMIT;\r\n";
    operator
        .check_with(&["books", "--load", "-"], dump, 0, "loaded")
        .await;
    let load = ["books", "--load", "-", "--replace"];
    let deep = format!("CREATE TABLE t (a CHECK (a{}))", " + 1".repeat(500));
    for (dump, code, part) in [
        ("", 2, "no statements"),
        ("BEGIN; CREATE TABLE t (a);", 2, "truncated"),
        (
            "BEGIN;\nCREATE TABLE t (a);\nROLLBACK;",
            2,
            "line 3: the dump rolls back",
        ),
        (
            "CREATE TABLE t (a);\n\nCREATE TABEL u;",
            2,
            "line 3: near \"TABEL\"",
        ),
        ("ATTACH 'other.db' AS other;", 2, "cannot use ATTACH"),
        ("ATTACH 'other' || '.db' AS other;", 2, "cannot use ATTACH"),
        ("VACUUM INTO 'other.db';", 2, "cannot use ATTACH"),
        ("SQLite format 3\0 and nothing else", 2, "not a database"),
        (
            "CREATE TABLE t (a PRIMARY KEY, b REFERENCES t); INSERT INTO t VALUES (1, 2);",
            2,
            "missing row",
        ),
        (&deep, 1, "too large"),
        (
            "CREATE TABLE t AS SELECT zeroblob(3000000);",
            1,
            "limits.storage",
        ),
    ] {
        operator.check_with(&load, dump, code, part).await;
    }
    assert!(operator.files("other").is_empty());
    assert_eq!(
        operator.rows("books", "SELECT * FROM t").await,
        json!([[1]])
    );
    operator
        .check(
            &["books", "CREATE TABLE big AS SELECT zeroblob(1500000)"],
            0,
            "ok",
        )
        .await;
    operator.0.stop_all().await;
}

#[tokio::test]
async fn a_check_reports_damage_with_its_exit_code() {
    let operator = Operator::start(&database("books", 1, "")).await;
    let orphan = "CREATE TABLE t (a PRIMARY KEY, b REFERENCES t); INSERT INTO t VALUES (1, 2)";
    operator
        .create("orphan.db", &format!("PRAGMA page_size = 1024; {orphan}"))
        .await;
    // The routes trust the operator to have checked the file.
    let encode =
        "import base64; print(base64.b64encode(open('orphan.db', 'rb').read()).decode(), end='')";
    let pages = operator.python(&[encode]).await;
    for (route, body) in [
        ("books/upload", json!({ "step": "begin", "id": 1 })),
        (
            "books/upload",
            json!({ "step": "pages", "id": 1, "first": 1, "base64": pages }),
        ),
        ("books/load", json!({ "id": 1 })),
    ] {
        assert_eq!(
            operator.post(route, body).await,
            (200, json!({ "deleted": 0 }))
        );
    }
    operator
        .check(
            &["books", "--check"],
            1,
            "row 1 of t refers to a missing row of t",
        )
        .await;
    operator.0.stop_all().await;
}

#[tokio::test]
async fn a_loaded_file_ends_up_with_all_migrations() {
    let sections = database("books", 1, "migrations = \"migrations\"");
    let mut operator = Operator(Hosts::prepare(&["alpha"], KEYS, &sections));
    std::fs::create_dir(operator.path("migrations")).expect("failed to create the directory");
    operator.write(
        "migrations/1_t.sql",
        "CREATE TABLE t (a); INSERT INTO t VALUES (1);",
    );
    operator.0.launch("alpha");
    operator.0.serves("alpha").await;
    operator
        .check(&["books", "--export", "old.sql"], 0, "exported")
        .await;
    operator.write("migrations/2_b.sql", "ALTER TABLE t ADD b DEFAULT 2;");
    operator.0.restart("alpha").await;
    operator
        .check(&["books", "DELETE FROM t WHERE b = 2"], 0, "1 row")
        .await;

    let old = std::fs::read_to_string(operator.path("old.sql")).expect("failed to read the dump");
    let edited = format!("{old}UPDATE _bookshop_migrations SET sha256 = 'other';");
    for (dump, code, part, rows) in [
        (edited.as_str(), 1, "1_t.sql", json!([])),
        ("CREATE TABLE t (a)", 2, "lacks the columns t.b;", json!([])),
        (&old, 0, "loaded", json!([[1, 2]])),
        (
            "CREATE TABLE T AS SELECT 3 a, 4 B",
            0,
            "inherits",
            json!([[3, 4]]),
        ),
    ] {
        operator
            .check_with(&["books", "--load", "-", "--replace"], dump, code, part)
            .await;
        assert_eq!(operator.rows("books", "SELECT * FROM t").await, rows);
        let applied = operator
            .rows("books", "SELECT name FROM _bookshop_migrations ORDER BY 1")
            .await;
        assert_eq!(applied, json!([["1_t.sql"], ["2_b.sql"]]));
    }
    operator.0.stop_all().await;
}
