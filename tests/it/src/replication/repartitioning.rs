//! Adds partitions to a running service. No call fails, and keys, timers and stored results move
//! with their slices.

use crate::durability::hosts::{Hosts, KEYS, with_key};
use crate::replication::group_fixture::run;
use crate::replication::partitions::{account, balances, booking, ledger};
use crate::support::cluster::until;
use crate::support::paths;
use bookshop_host::client::ClientError;
use serde_json::{Value, json};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

/// The last host has no replica, so it can only guess where a slice is.
const HOSTS: [&str; 4] = ["alpha", "beta", "gamma", "delta"];
const ACCOUNTS: usize = 200;
/// The amount that a migration from another version adds to each account.
const BONUS: u64 = 1_000_000;

async fn command(hosts: &Hosts, arguments: &[&str]) -> (bool, String) {
    let admin = hosts.address("alpha").admin.to_string();
    let (code, stdout, stderr) = run(&[arguments, &["--admin", &admin]].concat()).await;
    (code == 0, if code == 0 { stdout } else { stderr })
}

fn write_count(hosts: &Hosts, from: usize, to: usize) {
    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    let [from, to] = [from, to].map(|count| format!("partitions = {count},"));
    std::fs::write(&hosts.file, text.replace(&from, &to))
        .expect("failed to write the cluster file");
}

async fn apply(hosts: &Hosts, from: usize, to: usize) -> (bool, String) {
    write_count(hosts, from, to);
    command(
        hosts,
        &["apply", hosts.file.to_str().expect("text"), "--yes"],
    )
    .await
}

/// Returns the number of slices in each partition, and the total bytes stored.
async fn shares(hosts: &Hosts) -> Option<(Vec<u64>, u64)> {
    let status: Value =
        serde_json::from_str(&command(hosts, &["status", "--json"]).await.1).ok()?;
    let (mut slices, mut bytes) = (Vec::new(), 0);
    for group in status["groups"].as_array()? {
        if let Some(owned) = group["slices"]["owned"].as_u64() {
            slices.push(owned);
            bytes += group["replicas"][0]["data_bytes"].as_u64()?;
        }
    }
    Some((slices, bytes))
}

/// Retries only after a connection failure, such as a host restart. An error from the service fails
/// the test.
async fn call(hosts: &Hosts, at: &str, function: &str, arguments: Value, key: &str) -> Value {
    let answer = async || match hosts
        .try_call(at, function, &arguments, &with_key(key))
        .await
    {
        Err(ClientError::Connect { .. } | ClientError::Lost { .. }) => None,
        Err(error) => panic!("{function}{arguments} at {at}: {error}"),
        Ok(answer) => Some(answer),
    };
    until(&format!("{at} responds"), answer).await
}

#[tokio::test]
async fn partitions_are_added_under_load_without_a_failed_call() {
    let service =
        ledger(1) + "hosts = [\"alpha\", \"beta\", \"gamma\"]\nlimits = { time = \"20s\" }\n";
    let mut hosts = Hosts::prepare(&HOSTS, &format!("{KEYS}control = true\n"), &service);
    HOSTS.into_iter().for_each(|host| hosts.launch(host));
    for host in HOSTS {
        hosts.serves(host).await;
    }
    let expected = RefCell::new(BTreeMap::<String, u64>::new());
    for name in (0..ACCOUNTS).map(account) {
        call(&hosts, "alpha", "ledger.book", booking(&name), &name).await;
        expected.borrow_mut().insert(name, 1);
    }
    // One value that fills a log entry, and one slice that needs many entries. Both move.
    let notes = [(1, 1, 1_000_000), (5, 4_000, 200)];
    for (number, count, bytes) in notes {
        let arguments = json!([account(number), 0, count, bytes]);
        call(&hosts, "alpha", "ledger.note", arguments, "note").await;
    }

    let is_done = Cell::new(false);
    let write = async |writer: usize| {
        let numbers = (writer..).step_by(HOSTS.len());
        for number in numbers.take_while(|_| !is_done.get()) {
            let (name, key) = (account(number % ACCOUNTS), number.to_string());
            let balance = expected.borrow()[&name] + 1;
            let booked = call(&hosts, HOSTS[writer], "ledger.book", booking(&name), &key).await;
            let other = HOSTS[(writer + 1) % HOSTS.len()];
            let read = call(&hosts, other, "ledger.balance", json!([name]), &key).await;
            assert_eq!([booked, read], [balance; 2], "{name}");
            // Set timers throughout, so that some are pending while their slice moves.
            let timed = format!("timed-{number}");
            if number % 25 == 0 {
                call(
                    &hosts,
                    other,
                    "ledger.book-later",
                    json!([timed, 3_000]),
                    &timed,
                )
                .await;
                expected.borrow_mut().insert(timed, 1);
            }
            expected.borrow_mut().insert(name, balance);
        }
    };
    let grow = async {
        for (from, to) in [(1, 2), (2, 8)] {
            let (is_applied, output) = apply(&hosts, from, to).await;
            assert!(is_applied, "{output}");
            let (slices, _) = shares(&hosts).await.expect("status should be available");
            assert_eq!(slices, vec![64 / to as u64; to]);
        }
        is_done.set(true);
    };
    tokio::join!(write(0), write(1), write(2), write(3), grow);

    let mut expected = expected.into_inner();
    for name in (0..ACCOUNTS).map(account) {
        let again = call(&hosts, "delta", "ledger.book", booking(&name), &name).await;
        assert_eq!(again, 1, "retry should return the first result for {name}");
    }
    for (number, count, bytes) in notes {
        let noted = call(
            &hosts,
            "delta",
            "ledger.noted",
            json!([account(number)]),
            "noted",
        )
        .await;
        assert_eq!(noted, count * bytes);
    }
    until(
        "all timers have fired and nothing is stored twice",
        async || {
            let is_small = shares(&hosts).await?.1 < 2_500_000;
            (is_small && balances(&hosts, "delta").await == expected).then_some(())
        },
    )
    .await;

    // A new version migrates each slice once, in whichever partition now owns it.
    let mut component =
        std::fs::read(paths::guest("fixture-ledger")).expect("guest should be built");
    component.extend(b"\x00\x03\x02v2");
    let next = hosts.file.with_file_name("next.wasm");
    std::fs::write(&next, component).expect("failed to write the component");
    let (is_swapped, output) =
        command(&hosts, &["swap", "ledger", next.to_str().expect("text")]).await;
    assert!(is_swapped, "{output}");
    expected.values_mut().for_each(|balance| *balance += BONUS);
    until("all slices are migrated", async || {
        (balances(&hosts, "beta").await == expected).then_some(())
    })
    .await;

    let (is_applied, output) = apply(&hosts, 8, 4).await;
    assert!(
        !is_applied && output.contains("write partitions = 8"),
        "{output}"
    );
    hosts.stop_all().await;
}

#[tokio::test]
async fn hosts_that_restart_one_by_one_with_the_most_partitions_are_ready_meanwhile() {
    let mut hosts = Hosts::start(&HOSTS[..3], &(ledger(1) + "limits = { time = \"20s\" }\n")).await;
    for name in (0..ACCOUNTS).map(account) {
        call(&hosts, "alpha", "ledger.book", booking(&name), &name).await;
    }
    let expected = balances(&hosts, "alpha").await;
    write_count(&hosts, 1, 64);
    hosts.restart("alpha").await;
    until("alpha is ready", async || {
        command(&hosts, &["status", "--ready"])
            .await
            .0
            .then_some(())
    })
    .await;
    let backup = hosts.file.with_file_name("early.backup");
    let (is_written, output) = command(&hosts, &["backup", backup.to_str().expect("text")]).await;
    // No slice can move before the other hosts run the new file, so the backup is complete.
    assert!(
        is_written && output.contains("contains ledger:1 ("),
        "{output}"
    );
    let (_, status) = command(&hosts, &["status"]).await;
    assert!(status.contains("63 of its 64 slices"), "{status}");
    // The last kill may happen while slices are moving.
    for host in ["beta", "gamma", "alpha"] {
        assert_eq!(balances(&hosts, host).await, expected);
        hosts.restart(host).await;
    }
    until("each partition has a slice", async || {
        (shares(&hosts).await?.0 == [1; 64]).then_some(())
    })
    .await;
    assert_eq!(balances(&hosts, "gamma").await, expected);
    hosts.stop_all().await;
}
