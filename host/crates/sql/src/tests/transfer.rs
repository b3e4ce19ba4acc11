//! Loads, step by step.

use super::{Database, show};
use crate::file::{PAGE_BYTES, set_counters};
use crate::migrations::Migration;
use crate::transfer::{Load, PAGES_MAX};
use crate::{Mode, Request, Response};

const OLD: &str = "CREATE TABLE t(a); INSERT INTO t VALUES ('old')";
const NEW: &str = "CREATE TABLE t(a); INSERT INTO t VALUES ('new')";

/// Returns the file that `script` creates.
async fn file(script: &str) -> Vec<u8> {
    let snapshot = Database::new(script).await.context().snapshot;
    let pages = (1..=snapshot.header.pages).flat_map(|it| snapshot.page(it).unwrap().unwrap());
    let mut file: Vec<u8> = pages.collect();
    set_counters(&mut file, 1, snapshot.header.pages);
    file
}

impl Database {
    async fn load_with(&mut self, step: Load, migrations: Vec<Migration>) -> Response {
        let done = self.engine.load(self.context(), step, migrations).await?;
        self.view.apply(done.writes);
        Ok(done.outcomes.into_iter().map(Into::into).collect())
    }

    /// Runs a step, and returns its error as text.
    async fn load(&mut self, step: Load) -> String {
        show(self.load_with(step, Vec::new()).await)
    }

    async fn repeat(&mut self, step: Load) {
        while self.load_with(step.clone(), Vec::new()).await.unwrap()[0].affected > 0 {}
    }

    async fn upload(&mut self, id: u64, file: &[u8]) {
        self.repeat(Load::Begin { id }).await;
        assert_eq!(self.load(pages(id, 1, file)).await, "");
    }

    fn keys(&self) -> usize {
        self.view.scan(b"", None, false).count()
    }
}

fn pages(id: u64, first: u64, bytes: &[u8]) -> Load {
    let bytes = bytes.to_vec();
    Load::Pages { id, first, bytes }
}

fn finish(id: u64) -> Load {
    Load::Finish { id, replace: true }
}

#[tokio::test]
async fn a_load_is_invisible_until_it_finishes_and_leaves_no_other_keys() {
    let mut database =
        Database::new("CREATE TABLE t(a); CREATE TABLE big AS SELECT zeroblob(5000000)").await;
    for (id, script, before, after) in [(1, OLD, "", "old"), (2, NEW, "old", "new")] {
        database.upload(id, &file(script).await).await;
        assert_eq!(database.run("SELECT * FROM t").await, before);
        assert_eq!(database.load(finish(id)).await, "");
        assert_eq!(database.load(finish(id)).await, "aborted");
        database.repeat(Load::Discard { id }).await;
        assert_eq!(database.run("SELECT * FROM t").await, after);
        assert_eq!(database.keys(), 3, "a header and two pages");
    }
}

#[tokio::test]
async fn a_superseded_load_cannot_affect_its_successor() {
    let mut database = Database::new("").await;
    let abandoned = file("CREATE TABLE big AS SELECT zeroblob(9000)").await;
    database.upload(1, &abandoned).await;
    database.upload(2, &file(NEW).await).await;
    assert_eq!(database.load(pages(1, 1, &abandoned)).await, "aborted");
    assert_eq!(database.load(finish(1)).await, "aborted");
    database.repeat(Load::Discard { id: 1 }).await;
    assert_eq!(
        database
            .load(Load::Finish {
                id: 2,
                replace: false
            })
            .await,
        ""
    );
    assert_eq!(database.run("SELECT * FROM t").await, "new");
    assert_eq!(database.keys(), 3);
}

#[tokio::test]
async fn a_write_during_the_upload_is_not_overwritten_without_replace() {
    let mut database = Database::new("").await;
    database.upload(1, &file(NEW).await).await;
    database.run("CREATE TABLE t AS SELECT 'old'").await;
    assert_eq!(
        database
            .load(Load::Finish {
                id: 1,
                replace: false
            })
            .await,
        "aborted"
    );
    assert_eq!(database.run("SELECT * FROM t").await, "old");
}

#[tokio::test]
async fn an_open_transaction_cannot_commit_into_the_loaded_file() {
    let mut database = Database::new(OLD).await;
    database.upload(1, &file(NEW).await).await;
    assert_eq!(
        database
            .step((7, 0), Mode::Immediate, "UPDATE t SET a = 'lost'")
            .await,
        ""
    );
    assert_eq!(database.load(finish(1)).await, "");
    assert_eq!(database.commit((7, 1)).await, "aborted");
    assert_eq!(database.run("SELECT * FROM t").await, "new");
}

#[tokio::test]
async fn only_a_whole_file_in_order_is_accepted() {
    let (mut database, file) = (Database::new(OLD).await, file(NEW).await);
    database.repeat(Load::Begin { id: 1 }).await;
    for (step, expected) in [
        (finish(1), "only 0 of 0 pages"),
        (pages(1, 1, &[0; PAGE_BYTES]), "expected a SQLite file"),
        (pages(1, 1, &file[1..]), "whole pages"),
        (
            pages(1, 1, &vec![0; (PAGES_MAX + 1) * PAGE_BYTES]),
            "up to 512",
        ),
        (pages(1, 2, &file), "starting with page 1"),
        (pages(1, 1, &file.repeat(2)), "only 2 pages"),
    ] {
        let error = database.load(step).await;
        assert!(error.contains(expected), "{error}");
    }
    assert_eq!(database.load(pages(1, 1, &file[..PAGE_BYTES])).await, "");
    assert!(database.load(finish(1)).await.contains("only 1 of 2 pages"));
    let error = show(database.send(Request::Load(finish(1))).await);
    assert!(error.contains("only an operator"), "{error}");
}

#[tokio::test]
async fn migrations_and_the_switch_succeed_or_fail_together() {
    let mut database = Database::new(OLD).await;
    database.upload(1, &file(NEW).await).await;
    for (text, expected) in [
        ("DROP TABLE missing", "old"),
        ("UPDATE t SET a = a || 'er'", "newer"),
    ] {
        let migration = Migration {
            name: "0001.sql".into(),
            text: text.into(),
        };
        let result = database.load_with(finish(1), vec![migration]).await;
        assert_eq!(result.is_ok(), expected == "newer");
        assert_eq!(database.run("SELECT * FROM t").await, expected);
    }
}
