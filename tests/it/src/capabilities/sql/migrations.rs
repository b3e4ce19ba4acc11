//! Migrations of `[database.NAME]`: at start, through `apply` and `dev`, and in a packed
//! application.

use super::{Sql, application, database, query, script};
use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::run;
use crate::support::cluster::{Cluster, until, write_config_with};
use serde_json::Value;
use std::path::Path;

const MIGRATIONS: &str = "migrations = \"migrations\"";
const BOOKS: &str = "CREATE TABLE books (title TEXT); INSERT INTO books VALUES ('Emma');";
const PRICES: &str = "ALTER TABLE books ADD COLUMN price INTEGER DEFAULT 7;";
const ALL: &str = "SELECT * FROM books";
const PRICED: &str = r#"[["Emma",7]]"#;

fn sections(replicas: usize, keys: &str) -> String {
    application("app", "books") + &database("books", replicas, keys)
}

fn with_control() -> String {
    format!("{KEYS}control = true\n")
}

/// Writes a migration beside the cluster file.
fn write(file: &Path, name: &str, sql: &str) {
    let folder = file.with_file_name("migrations");
    std::fs::create_dir_all(&folder).expect("failed to create the directory");
    // `dev` must not see a partly written file.
    std::fs::write(folder.join(".new"), sql).expect("failed to write the migration");
    std::fs::rename(folder.join(".new"), folder.join(name)).expect("failed to rename it");
}

fn remove(file: &Path, name: &str) {
    let path = file.with_file_name("migrations").join(name);
    std::fs::remove_file(path).expect("failed to remove the migration");
}

fn edit(file: &Path, from: &str, to: &str) {
    let text = std::fs::read_to_string(file).expect("failed to read the cluster file");
    assert!(text.contains(from), "{text}");
    std::fs::write(file, text.replace(from, to)).expect("failed to write the cluster file");
}

/// Runs a command against alpha, and checks its success and output.
async fn check(hosts: &Hosts, arguments: &[&str], succeeds: bool, expected: &str) -> String {
    let admin = hosts.address("alpha").admin.to_string();
    let (code, stdout, stderr) = run(&[arguments, &["--admin", &admin]].concat()).await;
    let output = stdout + &stderr;
    let is_expected = (code == 0) == succeeds && output.contains(expected);
    assert!(is_expected, "{arguments:?} exited with {code}: {output}");
    output
}

async fn apply(hosts: &Hosts, succeeds: bool, expected: &str) -> String {
    let file = hosts.file.display().to_string();
    check(hosts, &["apply", &file, "--yes"], succeeds, expected).await
}

/// Starts the hosts, and waits until all of them run the first revision.
async fn start(hosts: &mut Hosts) {
    let names: Vec<&str> = hosts.addresses.iter().map(|it| it.name).collect();
    for name in &names {
        hosts.launch(name);
    }
    let admin = hosts.address("alpha").admin.to_string();
    until("the hosts run the first revision", async || {
        let (_, stdout, _) = run(&["revisions", "--json", "--admin", &admin]).await;
        let state: Value = serde_json::from_str(&stdout).ok()?;
        (state["standings"].as_array()?.len() == names.len()).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_host_applies_migrations_at_start_and_refuses_an_edited_one() {
    let mut hosts = Hosts::prepare(&["alpha"], KEYS, &sections(1, MIGRATIONS));
    write(&hosts.file, "1_books.sql", BOOKS);
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    let sql = Sql::at(&hosts, "alpha");
    sql.check(&[(query(ALL), r#"[["Emma"]]"#)]).await;

    write(
        &hosts.file,
        "1_books.sql",
        &BOOKS.replace("Emma", "Ulysses"),
    );
    hosts.restart("alpha").await;
    let refusal = "1_books.sql: the file was edited after it was applied";
    let failed = format!("unavailable: {refusal}");
    sql.check(&[
        (query(ALL), &failed),
        (script("DELETE FROM books"), &failed),
    ])
    .await;
    assert!(hosts.log("alpha").contains(refusal));
    let status = hosts.status("alpha").await.expect("alpha should respond");
    assert!(status["services"].to_string().contains(refusal), "{status}");

    write(&hosts.file, "1_books.sql", &format!("\u{feff}{BOOKS}\r\n"));
    write(&hosts.file, "2_prices.sql", PRICES);
    hosts.restart("alpha").await;
    sql.check(&[(query(ALL), PRICED)]).await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn apply_tries_migrations_on_a_copy_and_applies_them_before_other_changes() {
    let names = ["alpha", "beta", "gamma"];
    let mut hosts = Hosts::prepare(&names, &with_control(), &sections(3, MIGRATIONS));
    let file = hosts.file.clone();
    write(&file, "1_books.sql", BOOKS);
    start(&mut hosts).await;

    write(&file, "3_prices.sql", &format!("{PRICES}\nDROP TABLE x;"));
    edit(&file, "120s", "121s");
    let failure = "3_prices.sql: line 2: no such table: x";
    let dry_run = ["apply", &file.display().to_string(), "--dry-run"];
    check(&hosts, &dry_run, false, failure).await;
    apply(&hosts, false, failure).await;

    write(&file, "3_prices.sql", PRICES);
    let output = apply(&hosts, true, "migrating database books first").await;
    assert!(output.contains("revision 3 is active"), "{output}");
    for name in names {
        Sql::at(&hosts, name).check(&[(query(ALL), PRICED)]).await;
    }

    write(&file, "2_early.sql", "DELETE FROM books");
    apply(&hosts, false, "2_early.sql: the file is new").await;
    remove(&file, "2_early.sql");
    write(&file, "3_prices.sql", "DELETE FROM books");
    apply(&hosts, false, "3_prices.sql: the file was edited").await;
    remove(&file, "3_prices.sql");
    apply(&hosts, false, "3_prices.sql: the file was removed").await;

    check(&hosts, &["rollback", "books"], true, "revision 4").await;
    let insert = script("INSERT INTO books VALUES ('Kim', 9)");
    let cases = [(query(ALL), PRICED), (insert, "ok")];
    Sql::at(&hosts, "beta").check(&cases).await;
    let wasm = crate::support::paths::guest("fixture-sql");
    let swap = ["swap", "books", &wasm.display().to_string()];
    check(&hosts, &swap, false, "books is a database").await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_database_gains_migrations_and_the_limits_that_they_need() {
    let small = "limits.writes = \"1MiB\"";
    let mut hosts = Hosts::prepare(&["alpha"], &with_control(), &sections(1, small));
    let file = hosts.file.clone();
    start(&mut hosts).await;
    let sql = Sql::at(&hosts, "alpha");
    sql.execute(BOOKS).await;

    let covers = "CREATE TABLE covers AS SELECT title, randomblob(2000000) AS image FROM books";
    write(&file, "1_covers.sql", covers);
    edit(&file, small, &format!("{MIGRATIONS}\n{small}"));
    let output = apply(&hosts, false, "1_covers.sql: ").await;
    assert!(output.contains("limits.writes"), "{output}");
    edit(&file, "1MiB", "4MiB");
    apply(&hosts, true, "database books: limits.writes 1MiB → 4MiB").await;
    let size = query("SELECT title, length(image) FROM covers");
    sql.check(&[(size, r#"[["Emma",2000000]]"#)]).await;

    let new = database("authors", 1, MIGRATIONS) + "[database.books]";
    edit(&file, "[database.books]", &new);
    let output = apply(&hosts, false, "its new database authors is not ready").await;
    let failure = "1_covers.sql: line 1: no such table: books";
    assert!(output.contains(failure), "{output}");
    hosts.stop_all().await;
}

#[tokio::test]
async fn dev_applies_a_corrected_file_and_an_added_one() {
    let (file, addresses) =
        write_config_with(&["alpha"], &with_control(), &sections(1, MIGRATIONS));
    write(&file, "1_books.sql", "CREATE TABEL books (title TEXT)");
    let sql = Sql {
        api: addresses[0].api,
        service: "app",
        database: "default",
    };
    let cluster = Cluster::spawn_by("dev", &file, addresses, &[]);
    cluster.until_built().await;
    cluster
        .until_said("1_books.sql: line 1: near \"TABEL\"")
        .await;
    write(&file, "1_books.sql", BOOKS);
    // The launcher's first `apply` may find the correction before the watcher does.
    sql.until_rows(ALL, r#"[["Emma"]]"#).await;
    write(&file, "2_prices.sql", PRICES);
    sql.until_rows(ALL, PRICED).await;
    cluster.terminate().await;
}

#[tokio::test]
async fn a_packed_application_carries_its_migrations() {
    let (file, addresses) = write_config_with(&["alpha"], KEYS, &sections(1, MIGRATIONS));
    write(&file, "1_books.sql", BOOKS);
    write(&file, "2_prices.sql", PRICES);
    let (archive, data) = (file.with_file_name("a.tar"), file.with_file_name("data"));
    let [source, output, data] = [&file, &archive, &data].map(|it| it.display().to_string());
    let (code, _, stderr) = run(&["pack", &source, "--output", &output]).await;
    assert_eq!(code, 0, "{stderr}");
    std::fs::remove_dir_all(file.with_file_name("migrations")).expect("failed to remove them");
    let (code, stdout, stderr) = run(&["check", &source]).await;
    let output = stdout + &stderr;
    assert!(
        code != 0 && output.contains("migrations does not exist"),
        "{output}"
    );

    let sql = Sql {
        api: addresses[0].api,
        service: "app",
        database: "default",
    };
    let cluster = Cluster::spawn(&archive, addresses, &["--data", &data]);
    cluster.until_built().await;
    sql.check(&[(query(ALL), PRICED)]).await;
    cluster.terminate().await;
}
