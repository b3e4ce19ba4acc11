//! Tests of applying migrations.

use super::Database;
use crate::migrations::Migration;

const USERS: (&str, &str) = (
    "2_users.sql",
    "CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO users VALUES (1, 'a');",
);
const POSTS: (&str, &str) = (
    "10_posts.sql",
    "CREATE TABLE posts (author REFERENCES users ON DELETE CASCADE); INSERT INTO posts SELECT id FROM users;",
);
const APPLIED: &str = "SELECT name FROM _bookshop_migrations ORDER BY rowid";

impl Database {
    /// Applies migrations, and returns the number of keys written or the error as text.
    async fn migrate(&mut self, files: &[(&str, &str)]) -> Result<usize, String> {
        let migration = |(name, text): &(&str, &str)| Migration {
            name: (*name).to_owned(),
            text: (*text).to_owned(),
        };
        let migrations = files.iter().map(migration).collect();
        let writes = self.engine.migrate(self.context(), migrations).await;
        let writes = writes.map_err(|error| error.to_string())?;
        let count = writes.len();
        self.view.apply(writes);
        Ok(count)
    }

    async fn migrated() -> Self {
        let mut database = Self::new("").await;
        database.migrate(&[POSTS, USERS]).await.unwrap();
        database
    }
}

async fn check_refused(files: &[(&str, &str)], expected: &str) {
    let mut database = Database::migrated().await;
    database.limits.writes_bytes = Some(1 << 20);
    let error = database.migrate(files).await.unwrap_err();
    assert!(error.starts_with(expected), "{error}");
    assert_eq!(database.run("SELECT * FROM users").await, "1,a");
    assert_eq!(database.run(APPLIED).await, "2_users.sql;10_posts.sql");
}

#[tokio::test]
async fn migrations_are_applied_once_in_numeric_order() {
    let mut database = Database::migrated().await;
    assert_eq!(database.run(APPLIED).await, "2_users.sql;10_posts.sql");
    assert_eq!(database.migrate(&[USERS, POSTS]).await, Ok(0));
    assert_eq!(database.run("SELECT * FROM posts").await, "1");
}

#[tokio::test]
async fn a_rollback_to_fewer_migrations_keeps_the_schema() {
    let mut database = Database::migrated().await;
    assert_eq!(database.migrate(&[USERS]).await, Ok(0));
    assert_eq!(database.migrate(&[]).await, Ok(0));
    assert_eq!(database.migrate(&[USERS, POSTS]).await, Ok(0));
}

#[tokio::test]
async fn a_changed_history_is_refused_by_name() {
    let new = |name| (name, "DELETE FROM users");
    check_refused(&[new(USERS.0), POSTS], "2_users.sql: the file was edited").await;
    check_refused(&[new(USERS.0)], "2_users.sql: the file was edited").await;
    check_refused(&[POSTS], "2_users.sql: the file was removed").await;
    check_refused(
        &[USERS, new("11.sql")],
        "10_posts.sql: the file was removed",
    )
    .await;
    let early = "3.sql: the file is new, but comes before 10_posts.sql";
    check_refused(&[USERS, new("3.sql"), POSTS], early).await;
}

#[tokio::test]
async fn a_failed_migration_is_named_and_has_no_effect() {
    let check = async |sql, expected: &str| {
        let rename = ("11.sql", "UPDATE users SET name = 'b'");
        let expected = format!("12.sql: {expected}");
        check_refused(&[USERS, POSTS, rename, ("12.sql", sql)], &expected).await;
    };
    check(
        "COMMIT;\n\n-- A comment.\nDROP TABLE x;",
        "line 4: no such table: x",
    )
    .await;
    check("DELETE FROM users", "it leaves rows in posts").await;
    check("BEGIN; ROLLBACK", "line 1: ROLLBACK is not allowed").await;
    check("DELETE FROM _bookshop_migrations", "line 1: only the host").await;
    check("INSERT INTO users VALUES (2, randomblob(2000000))", "").await;
}

#[tokio::test]
async fn rebuilding_a_table_keeps_the_rows_that_refer_to_it() {
    let rebuild = "PRAGMA foreign_keys=OFF;--> statement-breakpoint
        BEGIN;
        CREATE TABLE new_users (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
        INSERT INTO new_users SELECT * FROM users;
        DROP TABLE users;
        ALTER TABLE new_users RENAME TO users;
        COMMIT;
        PRAGMA foreign_keys=ON;";
    let mut database = Database::migrated().await;
    let files = [USERS, POSTS, ("11.sql", rebuild)];
    database.migrate(&files).await.unwrap();
    assert_eq!(database.run("SELECT * FROM posts").await, "1");
    database.run("DELETE FROM users").await;
    assert_eq!(database.run("SELECT count(*) FROM posts").await, "0");
}
