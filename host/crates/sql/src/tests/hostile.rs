//! SQL that tries to leave its database, to see another request, or to exhaust a resource.

use super::{Database, show};
use crate::meter::Stop;
use crate::migrations::Migration;
use crate::statement::{Access, Runner};
use crate::{Mode, Request, Statement, Value};
use std::time::Duration;

const SCHEMA: &str =
    "CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO t VALUES (1, 'a')";
const ENDLESS: &str = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";

/// Returns SQL for a text of `count` times `character`.
fn repeated(character: char, count: usize) -> String {
    format!("printf('%.{count}c', '{character}')")
}

impl Database {
    /// Expects `sql` to fail with `reason`, and the database to work afterwards.
    async fn refuses(&mut self, sql: &str, reason: &str) {
        let shown = self.run(sql).await;
        assert!(shown.contains(reason), "{sql:.200}: {shown:.200}");
        let limits = self.limits;
        self.limits.cpu = Duration::MAX;
        assert_eq!(self.run("UPDATE t SET id = 1 RETURNING *").await, "1,a");
        assert_eq!(self.run("PRAGMA integrity_check").await, "ok");
        self.limits = limits;
    }

    async fn script(&mut self, text: &str) -> String {
        show(self.send(Request::Run(vec![Statement::script(text)])).await)
    }

    /// Returns whether the attempt on the calling thread gives up on `sql`, after a normal run has
    /// filled the connection's caches.
    async fn leaves_calling_thread(&mut self, sql: &str) -> bool {
        self.run(sql).await;
        let context = self.context();
        let result = self.engine.connect(&context).metered(&context, None, |it| {
            Runner::new(it, Access::Read).run_all(&[Statement::new(sql, Vec::new())])
        });
        matches!(result, Err(Stop::Slow))
    }
}

#[tokio::test]
async fn no_statement_reaches_a_file_or_native_code() {
    let mut database = Database::new(SCHEMA).await;
    for (sql, reason) in [
        ("ATTACH 'other.db' AS other", "ATTACH"),
        ("/**/ attach database ':memory:' AS other", "ATTACH"),
        ("ATTACH 'file:' || 'main?vfs=unix' AS other", "ATTACH"),
        ("DETACH main", "DETACH"),
        ("VACUUM", "cannot VACUUM"),
        ("VACUUM INTO 'copy.db'", "cannot VACUUM"),
        ("SELECT load_extension('absent')", "is not allowed"),
        ("SELECT readfile('absent')", "no such function"),
        ("SELECT * FROM sqlite_dbpage", "no such table"),
        ("SELECT * FROM sqlite_stmt", "no such table"),
        ("PRAGMA temp_store_directory = '.'", "is not allowed"),
    ] {
        database.refuses(sql, reason).await;
    }
    // With a bound argument, SQLite reveals or accepts a pointer even if the feature is disabled.
    for sql in ["SELECT fts3_tokenizer(?)", "SELECT FTS3_Tokenizer('a', ?)"] {
        let statement = Statement::new(sql, vec![Value::Text("simple".into())]);
        let shown = show(database.send(Request::Run(vec![statement])).await);
        assert!(shown.contains("is not allowed"), "{shown}");
    }
}

#[tokio::test]
async fn no_statement_configures_the_connection_or_corrupts_the_file() {
    let mut database = Database::new(SCHEMA).await;
    database.run("CREATE VIRTUAL TABLE f USING fts5(x)").await;
    for pragma in [
        "writable_schema = ON",
        "main.\"Writable_Schema\"(1)",
        "foreign_keys = OFF",
        "ignore_check_constraints = ON",
        "journal_mode = WAL",
        "schema_version = 1",
        "recursive_triggers = ON",
        "case_sensitive_like = ON",
        "hard_heap_limit = 1",
        "query_only = ON",
    ] {
        let sql = format!("PRAGMA {pragma}");
        database.refuses(&sql, "is not allowed").await;
    }
    for (sql, reason) in [
        ("EXPLAIN PRAGMA foreign_keys = OFF", "is not allowed"),
        ("SELECT * FROM pragma_optimize(-1)", "is not allowed"),
        ("SELECT * FROM pragma_hard_heap_limit", "is not allowed"),
        ("UPDATE sqlite_schema SET sql = ''", "may not be modified"),
        ("DELETE FROM f_data", "may not be modified"),
        ("COMMIT", "not allowed as SQL"),
        ("END", "not allowed as SQL"),
    ] {
        database.refuses(sql, reason).await;
    }
    assert_eq!(database.run("PRAGMA foreign_keys").await, "1");
}

#[tokio::test]
async fn a_request_sees_nothing_of_the_one_before() {
    const TEMPORARY: &str = "SELECT count(*) FROM temp.sqlite_schema";
    const COUNTS: &str = "SELECT changes(), total_changes(), last_insert_rowid()";
    let mut database = Database::new(SCHEMA).await;
    for (script, query, expected) in [
        ("CREATE TEMP TABLE t (x)", TEMPORARY, "0"),
        ("CREATE TABLE \"TeMp\".u AS SELECT 1", TEMPORARY, "0"),
        ("CREATE TEMPORARY VIEW v AS SELECT 1", TEMPORARY, "0"),
        ("CREATE VIRTUAL TABLE temp.f USING fts5(x)", TEMPORARY, "0"),
        (
            "CREATE TRIGGER temp.g INSERT ON main.t BEGIN SELECT 1; END",
            TEMPORARY,
            "0",
        ),
        ("ANALYZE temp", TEMPORARY, "0"),
        (
            "PRAGMA TEMP.user_version = 7",
            "PRAGMA temp.user_version",
            "0",
        ),
        (
            "PRAGMA defer_foreign_keys = ON",
            "PRAGMA defer_foreign_keys",
            "0",
        ),
        ("INSERT INTO t VALUES (7, 'b'), (8, 'c')", COUNTS, "0,0,0"),
        (
            "SAVEPOINT s; DELETE FROM t",
            "ROLLBACK TO s",
            "no such savepoint: s (SQLITE_ERROR)",
        ),
    ] {
        assert_eq!(database.script(script).await, "", "{script}");
        assert_eq!(database.run(query).await, expected, "{script}");
    }
    // A transaction does see its own counts.
    for (sequence, sql, expected) in [
        (0, "INSERT INTO t VALUES (1, 'a'), (2, 'b')", ""),
        (1, "INSERT INTO t VALUES (3, 'c')", ""),
        (2, COUNTS, "1,3,3"),
    ] {
        let shown = database.step((1, sequence), Mode::Immediate, sql).await;
        assert_eq!(shown, expected);
    }
    database.engine.rollback(1);
    assert_eq!(database.run(COUNTS).await, "0,0,0");
}

#[tokio::test]
async fn databases_with_the_same_schema_do_not_share_rows() {
    let mut database = Database::new(SCHEMA).await;
    database.name = "other";
    assert!(database.run("SELECT * FROM t").await.contains("no such"));
    database.script(&SCHEMA.replace("'a'", "'b'")).await;
    for (name, expected) in [("", "a"), ("other", "b"), ("", "a")] {
        database.name = name;
        assert_eq!(database.run("SELECT name FROM t").await, expected);
    }
}

#[tokio::test]
async fn only_the_host_changes_the_record_of_migrations() {
    const REASON: &str = "only the host changes";
    let mut database = Database::new(SCHEMA).await;
    for sql in [
        "CREATE TABLE _bookshop_migrations (x)",
        "CREATE VIEW _bookshop_migrations AS SELECT 1",
        "CREATE VIRTUAL TABLE _bookshop_migrations USING fts5(x)",
    ] {
        database.refuses(sql, REASON).await;
    }
    let migration = Migration {
        name: "1.sql".into(),
        text: "CREATE TABLE u (x); CREATE TRIGGER g INSERT ON u BEGIN DELETE FROM _bookshop_migrations; END".into(),
    };
    let writes = database.engine.migrate(database.context(), vec![migration]);
    database.view.apply(writes.await.unwrap());
    for sql in [
        "REPLACE INTO main.[_Bookshop_Migrations] VALUES ('1.sql', '', '')",
        "UPDATE _bookshop_migrations SET sha256 = ''",
        "DELETE FROM _bookshop_migrations",
        "INSERT INTO u VALUES (1)",
        "DROP TABLE _bookshop_migrations",
        "ALTER TABLE _bookshop_migrations RENAME TO mine",
        "CREATE UNIQUE INDEX one ON _bookshop_migrations (length(sha256))",
        "CREATE TRIGGER h INSERT ON _bookshop_migrations BEGIN SELECT 1; END",
    ] {
        database.refuses(sql, REASON).await;
    }
    let names = database.run("SELECT name FROM _bookshop_migrations").await;
    assert_eq!(names, "1.sql");
}

#[tokio::test]
async fn endless_work_stops_at_the_cpu_limit() {
    let view = |it| {
        format!(
            "CREATE VIEW v{it} AS SELECT * FROM v{0} UNION ALL SELECT * FROM v{0};",
            it - 1
        )
    };
    let views: String = (1..30).map(view).collect();
    let schema = format!(
        "{SCHEMA}; CREATE VIEW v0 AS SELECT 1; {views} CREATE VIRTUAL TABLE f USING fts5(x)"
    );
    let mut database = Database::new(&schema).await;
    database.limits.cpu = Duration::from_millis(5);
    for sql in [
        format!("{ENDLESS} SELECT count(*) FROM n"),
        format!("{ENDLESS} INSERT INTO t SELECT NULL, i FROM n"),
        // SQLite calls the progress handler in none of these.
        format!("SELECT {}0", "length(randomblob(4000000)), ".repeat(1000)),
        "SELECT * FROM v29".into(),
        format!("SELECT * FROM f('{}a')", "a OR ".repeat(100_000)),
    ] {
        database.refuses(&sql, "limits.cpu").await;
    }
    database.limits.cpu = Duration::MAX;
    database.limits.deadline = Duration::ZERO;
    let sql = format!("{ENDLESS} SELECT count(*) FROM n");
    assert!(database.run(&sql).await.contains("deadline"));
}

#[tokio::test]
async fn large_results_and_memory_bombs_stop_at_a_limit() {
    let mut database = Database::new(SCHEMA).await;
    database.limits.memory_bytes = 32 << 20;
    let doubling = "(SELECT id + id + id + id AS id FROM ".repeat(20);
    for (sql, reason) in [
        (
            format!("{ENDLESS} SELECT zeroblob(999) FROM n"),
            "the results take more",
        ),
        (
            format!("SELECT {}0 FROM t", "zeroblob(id * 4000000), ".repeat(1999)),
            "the results take more",
        ),
        (
            format!("{ENDLESS} SELECT zeroblob(99999) || i FROM n ORDER BY 1"),
            "limits.memory",
        ),
        (
            format!("SELECT id FROM {doubling} t {}", ")".repeat(20)),
            "limits.memory",
        ),
        (
            format!(
                "{ENDLESS} SELECT group_concat(zeroblob(999) || i) FROM (SELECT i FROM n LIMIT 9999)"
            ),
            "too big",
        ),
        ("SELECT randomblob(1e9)".into(), "too big"),
        (
            format!("SELECT {}", repeated('a', 2_000_000_000)),
            "too big",
        ),
        (
            format!("SELECT replace({0}, 'a', {0})", repeated('a', 9999)),
            "too big",
        ),
    ] {
        database.refuses(&sql, reason).await;
    }
}

#[tokio::test]
async fn deep_and_long_statements_are_refused() {
    let mut database = Database::new(SCHEMA).await;
    let nested = |open: &str, close: &str| format!("{}1{}", open.repeat(5000), close.repeat(5000));
    let chain = |it| format!(", c{it} AS (SELECT * FROM c{})", it - 1);
    let chain: String = (1..=1000).map(chain).collect();
    for (sql, reason) in [
        (format!("SELECT {}", nested("1 + ", "")), "too large"),
        (format!("SELECT {}", nested("(", ")")), "Recursion limit"),
        (
            format!("SELECT {}", nested("1 UNION SELECT ", "")),
            "too many terms",
        ),
        (format!("SELECT json('{}')", nested("[", "]")), "JSON"),
        (
            format!("WITH c0 AS (SELECT 1) {chain} SELECT * FROM c1000"),
            "too deep",
        ),
        (format!("SELECT '{}'", "a".repeat(1 << 20)), "SQLITE_TOOBIG"),
        (
            format!("SELECT 'a' LIKE {}", repeated('%', 1001)),
            "too complex",
        ),
    ] {
        database.refuses(&sql, reason).await;
    }
}

#[tokio::test]
async fn a_quadratic_function_refuses_long_arguments() {
    let mut database = Database::new(SCHEMA).await;
    let text = repeated('a', 300_000);
    for name in ["instr", "trim", "ltrim", "rtrim", "unhex"] {
        let sql = format!("SELECT {name}({text}, {text})");
        database.refuses(&sql, &format!("of {name}()")).await;
    }
    let sql = format!("SELECT replace({text}, {text}, '')");
    database.refuses(&sql, "of replace()").await;
    for name in ["json", "jsonb"] {
        let object =
            format!("SELECT {name}_group_object(i || '', 0) o FROM (SELECT i FROM n LIMIT 20000)");
        let sql = format!("{ENDLESS} SELECT {name}_patch('{{}}', o) FROM ({object})");
        database.refuses(&sql, "_patch()").await;
    }
    let large = repeated('a', 4_000_000);
    let sql = format!(
        "SELECT instr({large} || 'b', 'ab'), length(trim({large}, ' ,.')), length(json_patch('{{}}', json_object('k', {large})))"
    );
    assert_eq!(database.run(&sql).await, "4000000,4000000,4000008");
}

#[tokio::test]
async fn only_snippet_refuses_a_row_with_very_many_matches() {
    let text = format!("{}b", "a ".repeat(8193));
    let schema =
        format!("{SCHEMA}; CREATE VIRTUAL TABLE f USING fts5(x); INSERT INTO f VALUES ('{text}')");
    let mut database = Database::new(&schema).await;
    let snippet = |word| format!("SELECT snippet(f, 0, '[', ']', '', 1) FROM f('{word}')");
    database
        .refuses(&snippet("a"), "more than 8192 matches")
        .await;
    assert_eq!(database.run(&snippet("b")).await, "[b]");
    let ranked = "SELECT length(highlight(f, 0, '', '')) FROM f('a') ORDER BY rank";
    assert_eq!(database.run(ranked).await, text.len().to_string());
}

#[tokio::test]
async fn wrapped_functions_return_what_sqlite_returns() {
    const VALUES: &str = r#"WITH v(x) AS (VALUES (NULL), (''), (x''), (1), (1.5), ('1.5é1'), ('é'),
        (x'31c3'), (CAST(x'31ff0031' AS TEXT)), (zeroblob(2)))"#;
    const OBJECTS: &str =
        r#"WITH v(x) AS (VALUES (NULL), (1), ('{"a":{"b":1}}'), (jsonb('{"a":null,"c":[]}')))"#;
    let mut database = Database::new(SCHEMA).await;
    let plain = rusqlite::Connection::open_in_memory().unwrap();
    for (values, call) in [
        (VALUES, "instr(a.x, b.x)"),
        (VALUES, "replace(a.x, b.x, a.x)"),
        (VALUES, "trim(a.x, b.x)"),
        (VALUES, "ltrim(a.x, b.x)"),
        (VALUES, "rtrim(a.x, b.x)"),
        (VALUES, "unhex(a.x, b.x)"),
        (VALUES, "trim(a.x)"),
        (OBJECTS, "json_array(json_patch(a.x, b.x))"),
        (OBJECTS, "jsonb_patch(a.x, b.x)"),
        (OBJECTS, "json_array(jsonb_patch(a.x, b.x))"),
    ] {
        let sql =
            format!("{values} SELECT group_concat(typeof({call}) || hex({call})) FROM v a, v b");
        let expected: String = plain.query_row(&sql, [], |row| row.get(0)).unwrap();
        assert_eq!(database.run(&sql).await, expected, "{call}");
    }
    let malformed = "SELECT json_patch('{', '{}')";
    database.refuses(malformed, "malformed JSON").await;
    let index = "CREATE INDEX i ON t (replace(name, 'a', 'b'))";
    assert_eq!(database.run(index).await, "");
}

#[tokio::test]
async fn costly_work_leaves_the_calling_thread() {
    let schema = format!("{SCHEMA}; CREATE VIEW v AS SELECT name GLOB 'a' FROM t");
    let mut database = Database::new(&schema).await;
    let text = repeated('a', 2000);
    for sql in [
        "SELECT * FROM t WHERE name LIKE 'a%'".into(),
        "SELECT * FROM v".into(),
        format!("SELECT trim({text}, {text})"),
        format!("SELECT {}0", "length(randomblob(60000)), ".repeat(100)),
    ] {
        assert!(database.leaves_calling_thread(&sql).await, "{sql}");
    }
}

/// rusqlite panics if SQLite cannot allocate while it hands over a value.
#[tokio::test]
async fn a_value_can_be_read_at_any_memory_limit() {
    let mut database = Database::new(SCHEMA).await;
    let sql = "SELECT zeroblob(100000), ?, instr(zeroblob(100000), 'a'), floor(zeroblob(100000))";
    let statement = Statement::new(sql, vec![Value::Text("a".repeat(100_000))]);
    let mut results = Vec::new();
    for kibibytes in (0..1200).step_by(20) {
        database.limits.memory_bytes = kibibytes << 10;
        let request = Request::Run(vec![statement.clone()]);
        let result = database.send(request).await;
        results.push(result.is_ok());
        if result.is_err() {
            assert!(show(result).contains("limits.memory"), "{kibibytes}");
        }
    }
    assert_eq!((results[0], results.last()), (false, Some(&true)));
}
