//! Statements outside interactive transactions.

use super::*;

const TABLE: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE);";

#[tokio::test]
async fn a_small_insert_writes_one_page_and_the_header() {
    let mut database = Database::new("CREATE TABLE t (a)").await;
    database.run("INSERT INTO t VALUES (1)").await;
    assert_eq!(database.written, 2);
    assert_eq!(
        database.run("SELECT a, date() FROM t").await,
        "1,1970-01-02"
    );
    assert_eq!(database.written, 0);
}

#[tokio::test]
async fn a_reused_connection_sees_the_state_that_it_is_given() {
    let mut database = Database::new(TABLE).await;
    let before = database.view.clone();
    // Each pair has the same change counter and schema cookie, as after a change of leader.
    for (change, check, expected) in [
        ("INSERT INTO t VALUES (1, 'a')", "SELECT name FROM t", "a"),
        ("INSERT INTO t VALUES (1, 'b')", "SELECT name FROM t", "b"),
        ("CREATE VIEW v AS SELECT 1", "SELECT * FROM v", "1"),
        ("CREATE VIEW v AS SELECT 2", "SELECT * FROM v", "2"),
    ] {
        database.view = before.clone();
        assert_eq!(database.run(change).await, "");
        assert_eq!(database.run(check).await, expected);
    }
    database.name = "other";
    let missing = "no such table: t (SQLITE_ERROR)";
    assert_eq!(database.run("SELECT * FROM t").await, missing);
}

#[tokio::test]
async fn a_failed_script_names_its_line_and_has_no_effect() {
    let mut database = Database::new(TABLE).await;
    let script =
        "\u{feff}INSERT INTO t VALUES (1, 'a');\r\n-- again\r\nINSERT INTO t VALUES (2, 'a');";
    assert_eq!(
        show(
            database
                .send(Request::Run(vec![Statement::script(script)]))
                .await
        ),
        "line 3: UNIQUE constraint failed: t.name (SQLITE_CONSTRAINT_UNIQUE)"
    );
    assert_eq!(database.run("SELECT count(*) FROM t").await, "0");
}

#[tokio::test]
async fn parameters_bind_by_position_or_by_name() {
    let mut database = Database::new("").await;
    let parameters = vec![Value::Text("ü\0".into()), Value::Blob(vec![255])];
    for (text, names, expected) in [
        ("SELECT ?2, ?1", &[][..], "ff,ü\0"),
        ("SELECT :b, @a", &["a", "b"], "ff,ü\0"),
        (
            "SELECT :c",
            &["a", "b"],
            "no value was given for the parameter :c (SQLITE_RANGE)",
        ),
        (
            "SELECT ?",
            &[],
            "the statement has 1 parameters, but 2 values were given (SQLITE_RANGE)",
        ),
    ] {
        let statement = Statement {
            names: names.iter().map(|&name| name.into()).collect(),
            ..Statement::new(text, parameters.clone())
        };
        assert_eq!(
            show(database.send(Request::Run(vec![statement])).await),
            expected
        );
    }
}

#[tokio::test]
async fn long_work_has_one_effect_and_respects_the_limit_on_writes() {
    let mut database = Database::new(TABLE).await;
    let fill = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)
                INSERT INTO t (name) SELECT hex(randomblob(20)) FROM n";
    assert_eq!(database.run(fill).await, "");
    database.limits.writes_bytes = Some(1 << 20);
    assert!(database.run(fill).await.contains("limits.writes"));
    assert_eq!(database.run("SELECT count(*) FROM t").await, "50000");
    database.engine = Engine::default();
    assert_eq!(database.run("PRAGMA integrity_check").await, "ok");
}

#[tokio::test]
async fn temporary_objects_end_with_their_transaction() {
    let mut database = Database::new("CREATE TEMP TABLE x (a); INSERT INTO x VALUES (1)").await;
    let missing = "no such table: x (SQLITE_ERROR)";
    assert_eq!(database.run("SELECT * FROM x").await, missing);
}

#[tokio::test]
async fn math_functions_follow_sqlite() {
    let mut database = Database::new("").await;
    let sql = "SELECT floor(-1.5), ceil(3), sqrt('16'), sqrt(-1), ln(0), log(2, 8), pow(NULL, 0)";
    assert_eq!(database.run(sql).await, "-2.0,3,4.0,NULL,NULL,3.0,NULL");
}
