//! Large databases, with the default cluster settings.
//!
//! These tests run with `--all`, or when their environment variable sets a size.

use super::{Sql, application, database, query, summary, with_numbers};
use crate::capabilities::stores::leader;
use crate::durability::hosts::{Hosts, with_key};
use crate::replication::cluster::Trio;
use crate::replication::group_fixture::{HOSTS, operate, run};
use crate::sandbox::hostile_host::report;
use crate::support::cluster::{is_everything_tried, until, until_within};
use crate::support::paths;
use serde_json::{Value, json};
use std::cell::Cell;
use std::ops::Range;
use std::time::{Duration, Instant};

const FETCH_PATIENCE: Duration = Duration::from_secs(600);
const MEMORY_MIB_MAX: u64 = 300;
/// A row of the large database fills one page.
const ROWS_PER_MIB: u64 = 1_024;
const ROWS_PER_INSERT: u64 = 2_048;

/// Returns the size that `variable` sets, or `full` with `--all`.
fn size(variable: &str, full: u64) -> Option<u64> {
    let set = std::env::var(variable).ok();
    let set = set.map(|text| text.parse().expect("the size should be a number"));
    set.or(is_everything_tried().then_some(full))
}

async fn launch_all(hosts: &mut Hosts) {
    HOSTS.into_iter().for_each(|host| hosts.launch(host));
    for host in HOSTS {
        hosts.serves(host).await;
    }
}

/// Runs a statement exactly once, even if the leader changes.
async fn write(sql: Sql<'_>, text: &str) {
    until(text, async || {
        let results = sql.try_run(&[query(text)], &with_key(text)).await.ok()?;
        let found = summary(&results[0]);
        assert!(
            found == "ok" || found.starts_with("unavailable"),
            "{text}: {found}"
        );
        (found == "ok").then_some(())
    })
    .await;
}

/// Inserts `columns` into `items` for each number `i` in `rows`, `step` rows at a time.
async fn fill(sql: Sql<'_>, rows: Range<u64>, step: u64, columns: &str) {
    let insert = format!("INSERT INTO items SELECT {columns} FROM n");
    for first in rows.clone().step_by(step as usize) {
        write(
            sql,
            &with_numbers(first..rows.end.min(first + step), &insert),
        )
        .await;
    }
}

/// Returns the terms of both groups, once their leaders are on different hosts. Until then, the
/// hosts may transfer one to balance them.
async fn terms(hosts: &Hosts) -> Vec<Value> {
    until("the leaders are balanced", async || {
        let one = leader(hosts, "books", &HOSTS).await;
        (one != leader(hosts, "other", &HOSTS).await).then_some(())
    })
    .await;
    let mut terms = Vec::new();
    for group in ["books", "other"] {
        terms.push(operate(hosts, "alpha", &["group", "members", group]).await["term"].take());
    }
    assert!(terms.iter().all(Value::is_u64), "{terms:?}");
    terms
}

#[tokio::test]
async fn an_index_on_a_million_rows_stalls_no_other_group_and_costs_no_election() {
    let Some(rows) = size("BOOKSHOP_SQL_INDEX_ROWS", 1_000_000) else {
        return;
    };
    let sections = database("books", 3, "")
        + &application("app", "books")
        + &database("other", 3, "")
        + &application("neighbour", "other");
    let mut hosts = Hosts::prepare(&HOSTS, "", &sections);
    launch_all(&mut hosts).await;
    let sql = Sql::at(&hosts, "alpha");
    let neighbour = Sql {
        service: "neighbour",
        ..sql
    };
    write(neighbour, "CREATE TABLE visits (at)").await;
    write(
        sql,
        "CREATE TABLE items (id INTEGER PRIMARY KEY, price INTEGER, title TEXT)",
    )
    .await;
    fill(sql, 0..rows, 50_000, "i, i * 7919 % 1000003, 'title ' || i").await;

    let (before, is_done, began) = (terms(&hosts).await, Cell::new(false), Instant::now());
    let index = async {
        sql.execute("CREATE INDEX by_price ON items (price)").await;
        is_done.set(true);
    };
    let visit = async {
        let mut latencies = Vec::new();
        while !is_done.get() {
            let began = Instant::now();
            neighbour.execute("INSERT INTO visits VALUES (1)").await;
            latencies.push(began.elapsed());
        }
        latencies
    };
    let ((), latencies) = tokio::join!(index, visit);
    let output = format!(
        "indexed {rows} rows in {:.1?}, during {} writes of another group; the slowest took {:.0?}",
        began.elapsed(),
        latencies.len(),
        latencies.iter().max().expect("the neighbour has written"),
    );
    report(&output);
    assert!(latencies.len() > 5, "{output}");
    assert_eq!(terms(&hosts).await, before);
    for host in HOSTS {
        let count = "SELECT count(price) FROM items INDEXED BY by_price WHERE price >= 0";
        assert_eq!(Sql::at(&hosts, host).rows(count).await, json!([[rows]]));
    }
    hosts.stop_all().await;
}

/// Returns the peak resident memory of a running host.
fn peak_mib(hosts: &Hosts, host: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", hosts.pid(host)));
    let status = status.expect("process should be running");
    let mut words = status.split_whitespace().skip_while(|it| *it != "VmHWM:");
    let kibibytes = words.nth(1).and_then(|it| it.parse::<u64>().ok());
    kibibytes.expect("process status should include VmHWM") >> 10
}

/// Waits for three copies, and checks rows throughout each. Returns the highest peak of memory.
async fn assert_whole(hosts: &Hosts, rows: u64, what: &str, began: Instant) -> u64 {
    for host in HOSTS {
        hosts.serves(host).await;
    }
    until_within(FETCH_PATIENCE, "there are three copies", async || {
        let members = operate(hosts, "alpha", &["group", "members", "books"]).await;
        (members["copies"] == 3).then_some(())
    })
    .await;
    // `CROSS JOIN` makes SQLite look up each row instead of scanning the table.
    let sample = format!(
        "SELECT count(*), (SELECT max(id) + 1 FROM items) FROM n CROSS JOIN items ON id = i * {rows} / 500 WHERE content = printf('%0900d', id)"
    );
    for host in HOSTS {
        let (sql, expected) = (Sql::at(hosts, host), format!("[[500,{rows}]]"));
        sql.until_rows(&with_numbers(0..500, &sample), &expected)
            .await;
    }
    let peaks = HOSTS.map(|host| peak_mib(hosts, host));
    report(&format!(
        "{what} in {:.0?}; peak memory of {HOSTS:?}: {peaks:?} MiB",
        began.elapsed()
    ));
    peaks.into_iter().fold(0, u64::max)
}

#[tokio::test]
async fn a_gibibyte_survives_leader_kills_a_lost_disk_and_a_restore() {
    let Some(mebibytes) = size("BOOKSHOP_SQL_MIB", 1_024) else {
        return;
    };
    let limits = format!("limits = {{ storage = \"{}MiB\" }}", 2 * mebibytes);
    let sections = database("books", 3, &limits) + &application("app", "books");
    let mut hosts = Hosts::prepare(&HOSTS, "", &sections);
    launch_all(&mut hosts).await;
    let schema = "CREATE TABLE items (id INTEGER PRIMARY KEY, content TEXT)";
    write(Sql::at(&hosts, "alpha"), schema).await;

    // The leader dies in the middle of each third, while an insert of several entries is under way.
    let (total, mut peak) = (mebibytes * ROWS_PER_MIB, 0);
    for third in 0..3 {
        let (rows, began) = (total * third / 3..total * (third + 1) / 3, Instant::now());
        let killed = leader(&hosts, "books", &HOSTS).await;
        let sql = Sql::at(&hosts, Trio::others(killed)[0]);
        let kill = async {
            let middle = rows.start.midpoint(rows.end);
            let reached = format!("SELECT max(id) >= {middle} FROM items");
            until_within(FETCH_PATIENCE, "half of the rows are written", async || {
                (summary(&sql.run(&[query(&reached)]).await[0]) == "[[1]]").then_some(())
            })
            .await;
            peak = peak.max(peak_mib(&hosts, killed));
            hosts.restart(killed).await;
        };
        tokio::join!(
            fill(sql, rows.clone(), ROWS_PER_INSERT, "i, printf('%0900d', i)"),
            kill
        );
        peak = peak.max(assert_whole(&hosts, rows.end, "wrote a third", began).await);
    }

    hosts.kill("gamma").await;
    std::fs::remove_dir_all(hosts.folder("gamma")).expect("failed to remove the data directory");
    let began = Instant::now();
    hosts.launch("gamma");
    peak = peak.max(assert_whole(&hosts, total, "replaced a disk", began).await);

    let (backup, began) = (hosts.file.with_file_name("books.backup"), Instant::now());
    let backup = backup.to_string_lossy();
    operate(&hosts, "gamma", &["backup", &backup]).await;
    peak = peak.max(assert_whole(&hosts, total, "backed up", began).await);
    for host in HOSTS {
        hosts.stop(host).await;
        paths::remove_kept(&hosts.folder(host));
    }
    let began = Instant::now();
    let (code, _, output) = run(&["restore", &backup, &hosts.file.to_string_lossy()]).await;
    assert_eq!(code, 0, "{output}");
    std::fs::remove_file(&*backup).expect("failed to remove the backup");
    launch_all(&mut hosts).await;
    peak = peak.max(assert_whole(&hosts, total, "restored", began).await);

    let began = Instant::now();
    operate(&hosts, "beta", &["sql", "books", "--check"]).await;
    // Counting in parts keeps each statement within the default `limits.cpu`.
    let part = 16 * ROWS_PER_MIB;
    for first in (0..total).step_by(part as usize) {
        let count =
            format!("SELECT count(*) FROM items WHERE id >= {first} AND id < {first} + {part}");
        let found = Sql::at(&hosts, "alpha").rows(&count).await;
        assert_eq!(found, json!([[part.min(total - first)]]));
    }
    peak = peak.max(assert_whole(&hosts, total, "checked", began).await);
    hosts.stop_all().await;
    assert!(peak <= MEMORY_MIB_MAX, "a host used {peak} MiB");
}
