//! `bookshop-host sql` and its admin routes. Python's SQLite makes and reads the files.

use super::database;
use crate::durability::hosts::Hosts;
use crate::replication::group_fixture::{operate, run};
use crate::support::cluster::{PATIENCE, until};
use crate::support::paths;
use bookshop_admin::client;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Stdio;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

mod files;

/// A host with databases, and a directory for files.
struct Operator(Hosts);

impl Operator {
    async fn start(sections: &str) -> Self {
        Self(Hosts::start(&["alpha"], sections).await)
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.0.file.with_file_name(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).expect("failed to write the file");
    }

    /// Runs a program in the directory, and returns its exit code and both outputs.
    async fn exec(&self, program: &Path, arguments: &[&str], input: &str) -> (i32, String) {
        let mut child = Command::new(program)
            .args(arguments)
            .current_dir(self.path(""))
            .env("BOOKSHOP_ADMIN", self.0.address("alpha").admin.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("failed to run the program");
        let mut stdin = child.stdin.take().expect("it is piped");
        // A program that refuses its input may stop reading it.
        let _ = stdin.write_all(input.as_bytes()).await;
        drop(stdin);
        let output = child.wait_with_output().await.expect("it ends");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        (output.status.code().expect("it exits"), text)
    }

    /// Runs `bookshop-host sql`, and checks its exit code and a part of its output.
    async fn check_with(&self, arguments: &[&str], input: &str, code: i32, part: &str) {
        let all = [&["sql"], arguments].concat();
        let (found, output) = self.exec(&paths::program(), &all, input).await;
        assert!(
            found == code && output.contains(part),
            "{arguments:?} exited with {found}: {output}"
        );
    }

    async fn check(&self, arguments: &[&str], code: i32, part: &str) {
        self.check_with(arguments, "", code, part).await;
    }

    async fn rows(&self, database: &str, query: &str) -> Value {
        operate(&self.0, "alpha", &["sql", database, query]).await["results"][0]["rows"].take()
    }

    async fn post(&self, route: &str, body: Value) -> (u16, Value) {
        let (admin, path) = (
            self.0.address("alpha").admin,
            format!("/v1/databases/{route}"),
        );
        let response = client::request(&self.0.os, admin, &path, Some(&body), PATIENCE).await;
        let (status, body) = response.expect("host should respond");
        (status.as_u16(), body)
    }
}

#[tokio::test]
async fn the_routes_keep_values_exact_and_parameters_out_of_the_log() {
    let operator = Operator::start(&database("books", 1, "")).await;
    let one = |sql: &str, parameters: Value| json!({ "statements": [{ "sql": sql, "parameters": parameters }] });
    let values = json!([null, 1, 1.0, "ü", { "base64": "AP8=" }, { "integer": "9007199254740993" }, { "real": "Infinity" }]);
    let (_, response) = operator
        .post(
            "books/query",
            one("SELECT ?, ?, ?, ?, ?, ?, ?", values.clone()),
        )
        .await;
    assert_eq!(response["results"][0]["rows"], json!([values]));

    let script = json!({ "script": "CREATE TABLE t (a UNIQUE); INSERT INTO t VALUES (1), (2)" });
    assert_eq!(operator.post("books/query", script.clone()).await.0, 409);
    let expected =
        json!({ "results": [{ "columns": [], "rows": [], "affected": 2, "last_insert_id": 2 }] });
    assert_eq!(
        operator.post("books/execute", script).await,
        (200, expected)
    );
    assert_eq!(operator.post("books/execute", json!({})).await.0, 400);
    assert_eq!(
        operator
            .post("nothing/query", one("SELECT 1", json!([])))
            .await
            .0,
        404
    );

    let (status, response) = operator
        .post(
            "books/execute",
            one("SELECT json_extract('1', ?)", json!(["secret"])),
        )
        .await;
    assert!(
        status == 409 && response.to_string().contains("secret"),
        "{response}"
    );
    let (_, response) = operator
        .post("books/execute", one("INSERT INTO t VALUES (?)", json!([1])))
        .await;
    assert_eq!(response["error"]["sqlite_code"], 2067);
    assert_eq!(response["error"]["sqlite_name"], "SQLITE_CONSTRAINT_UNIQUE");
    let log = until("the refusal is logged", async || {
        let log = operator.0.log("alpha");
        log.contains("/execute: refused: SQLITE_CONSTRAINT_UNIQUE")
            .then_some(log)
    })
    .await;
    assert!(!log.contains("secret"), "{log}");
    operator.0.stop_all().await;
}

#[tokio::test]
async fn a_script_runs_completely_or_not_at_all() {
    let operator = Operator::start(&database("books", 1, "")).await;
    let too_long = "INSERT INTO t VALUES (3);\n".repeat(45_000);
    for (script, code, part) in [
        (
            "\u{feff}CREATE TABLE t (a UNIQUE);\r\nINSERT INTO t VALUES (1)\r\n",
            0,
            "1 row changed\n",
        ),
        (
            "BEGIN; INSERT INTO t VALUES (2); COMMIT;",
            0,
            "1 row changed\n",
        ),
        (
            "BEGIN; DELETE FROM t; SELECT count(*) n FROM t; ROLLBACK;",
            0,
            "2 rows changed\nn\n0\n",
        ),
        (
            "-- a\nBEGIN\n; INSERT INTO t\nVALUES (3); COMMIT;\n\nINSERT INTO t VALUES (1);",
            1,
            "line 6: UNIQUE constraint failed",
        ),
        (
            "DELETE FROM t;\nBEGIN;",
            2,
            "line 2: this BEGIN has no COMMIT; nothing was run",
        ),
        (&too_long, 2, "exceeds 1 MiB"),
        ("SELECT char(27) || '[2J' AS a", 0, "\\u{1b}[2J"),
    ] {
        operator.check_with(&["books"], script, code, part).await;
    }
    assert_eq!(
        operator.rows("books", "SELECT * FROM t").await,
        json!([[1], [2]])
    );
    operator
        .check(&["books", ".schema t"], 0, "CREATE TABLE t (a UNIQUE);")
        .await;
    operator
        .check(&["boks", ".tables"], 1, "databases of this cluster: books")
        .await;
    operator.0.stop_all().await;
}

#[tokio::test]
async fn the_shell_collects_lines_and_transactions() {
    let operator = Operator::start(&database("books", 1, "")).await;
    let typed = "CREATE TABLE t (a UNIQUE);\n\
        CREATE TRIGGER twin AFTER INSERT ON t WHEN new.a = 1 BEGIN\nINSERT INTO t VALUES (-1);\nEND;\n\
        .nothing\n\
        BEGIN;\nINSERT INTO t VALUES (1);\nCOMMIT;\n\
        BEGIN; INSERT INTO t VALUES (2); INSERT INTO t VALUES (1); COMMIT;\n\
        BEGIN; INSERT INTO t VALUES (3); ROLLBACK;\n\
        BEGIN; INSERT INTO t VALUES (4);\n.quit\n";
    let program = paths::program().display().to_string();
    let terminal = [
        "-c",
        "import pty, sys; pty.spawn(sys.argv[1:])",
        &program,
        "sql",
        "books",
    ];
    let (_, output) = operator.exec(Path::new("python3"), &terminal, typed).await;
    for part in [
        "books*> ",
        "  ...> ",
        "unknown command .nothing",
        "UNIQUE constraint failed",
        "discarded the transaction",
    ] {
        assert!(output.contains(part), "{part}: {output}");
    }
    assert_eq!(
        operator.rows("books", "SELECT * FROM t ORDER BY a").await,
        json!([[-1], [1]])
    );
    operator.0.stop_all().await;
}

#[tokio::test]
async fn a_backup_restores_a_database() {
    let mut operator = Operator::start(&database("books", 1, "")).await;
    operator
        .check_with(
            &["books", "--load", "-"],
            "CREATE TABLE t AS SELECT 1",
            0,
            "loaded",
        )
        .await;
    operator
        .check(&["books", "INSERT INTO t VALUES (2)"], 0, "1 row")
        .await;
    let backup = operator.path("all.backup").display().to_string();
    operate(&operator.0, "alpha", &["backup", &backup]).await;
    operator.0.stop("alpha").await;
    paths::remove_kept(&operator.0.folder("alpha"));
    let (code, _, output) = run(&["restore", &backup, &operator.0.file.to_string_lossy()]).await;
    assert_eq!(code, 0, "{output}");
    operator.0.launch("alpha");
    operator.0.serves("alpha").await;
    assert_eq!(
        operator.rows("books", "SELECT * FROM t").await,
        json!([[1], [2]])
    );
    operator.check(&["books", "--check"], 0, "ok").await;
    operator.0.stop_all().await;
}
