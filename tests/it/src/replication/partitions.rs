//! A partitioned service on three host processes. Calls reach the right partition, and no data is
//! lost when a host dies.

use crate::durability::hosts::{Hosts, KEYS, with_key};
use crate::replication::group_fixture::{HOSTS, run};
use crate::support::cluster::until;
use crate::support::paths;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

mod spreading;
mod swapping;

const PARTITIONS: usize = 8;
/// The advice that is printed when the file has a different partition count.
const REMEDY: &str = "write partitions = 8";
const ACCOUNTS: usize = 40;
/// Number of writers that keep running while a host is killed.
const WRITERS: usize = 4;
/// Bookings per writer in each round, before and after the kill.
const BOOKINGS: usize = 25;

/// Returns the ledger's config with this many partitions. 0 means unpartitioned.
pub fn ledger(partitions: usize) -> String {
    let wasm = paths::guest("fixture-ledger");
    let divided = match partitions {
        0 => String::new(),
        count => format!(
            ", partitions = {count}, by = \"account\", across = [\"fixture:partitions/ledger.balances\"]"
        ),
    };
    format!(
        "\n[service.ledger]\nwasm = \"{}\"\nreplicated = {{ replicas = 3, queries = [\"fixture:partitions/ledger.balance\", \"fixture:partitions/ledger.balances\"]{divided} }}\n",
        wasm.display()
    )
}

pub fn account(number: usize) -> String {
    format!("account-{number}")
}

pub fn booking(account: &str) -> Value {
    json!([{ "text": "a test", "account": account, "amount": 1 }])
}

/// Waits until all of the ledger's groups have leaders, on more than one host. Returns the leader
/// of each group, as reported by `at`.
async fn leaders(hosts: &Hosts, at: &str) -> BTreeMap<String, String> {
    let admin = hosts.address(at).admin.to_string();
    until(
        "all partitions have leaders, on several hosts",
        async || {
            let (code, stdout, _) = run(&["status", "--json", "--admin", &admin]).await;
            let status: Value = serde_json::from_str(&stdout).ok().filter(|_| code == 0)?;
            let groups = status["groups"].as_array()?.iter();
            let leader = |group: &Value| {
                let name = group["service"].as_str()?.to_owned();
                Some((name, group["leader"].as_str()?.to_owned()))
            };
            let led: BTreeMap<_, _> = groups.filter_map(leader).collect();
            let is_spread = led.values().min() != led.values().max();
            (led.len() == PARTITIONS && is_spread).then_some(led)
        },
    )
    .await
}

/// Retries a booking until it succeeds. The idempotency key ensures that it takes effect once.
async fn book(hosts: &Hosts, at: &[&str], account: &str, key: &str) {
    let mut turn = 0;
    until(&format!("{account} accepts a booking"), async || {
        let host = at[turn % at.len()];
        turn += 1;
        let booked = hosts
            .try_call(host, "ledger.book", &booking(account), &with_key(key))
            .await;
        booked.ok().map(drop)
    })
    .await;
}

pub async fn balances(hosts: &Hosts, at: &str) -> BTreeMap<String, u64> {
    let all = until("all partitions respond", async || {
        hosts.call(at, "ledger.balances", &json!([])).await.ok()
    })
    .await;
    let pairs: Vec<(String, u64)> = serde_json::from_value(all).expect("pairs");
    let found: BTreeMap<_, _> = pairs.iter().cloned().collect();
    assert_eq!(
        found.len(),
        pairs.len(),
        "each account should be in exactly one partition"
    );
    found
}

#[tokio::test]
async fn nothing_of_a_divided_service_is_lost_or_doubled_when_a_host_dies() {
    // Use several threads regardless of the core count.
    let keys = format!("{KEYS}state-threads = 3\n");
    let mut hosts = Hosts::prepare(&HOSTS, &keys, &ledger(PARTITIONS));
    for host in HOSTS {
        hosts.launch(host);
    }
    for host in HOSTS {
        hosts.serves(host).await;
    }
    let led = leaders(&hosts, "alpha").await;
    let status = hosts.status("alpha").await.expect("host should respond");
    let groups = status["groups"].as_array().expect("a list").iter();
    let threads: BTreeSet<u64> = groups.filter_map(|it| it["thread"].as_u64()).collect();
    assert_eq!(threads, BTreeSet::from([0, 1, 2]));

    // Two rounds of bookings by several writers. A host dies during the first.
    let dies = *HOSTS
        .iter()
        .find(|host| led.values().any(|it| it == *host))
        .expect("some host should be a leader");
    let stay: Vec<&str> = HOSTS.into_iter().filter(|host| *host != dies).collect();
    let mut expected: BTreeMap<String, u64> = BTreeMap::new();
    let mut booked = 0;
    for round in 0..2 {
        let asked: &[&str] = if round == 0 { &HOSTS } else { &stay };
        let write = async |hosts: &Hosts, writer: usize| {
            for number in 0..BOOKINGS {
                let account = account((writer * BOOKINGS + number) % ACCOUNTS);
                let key = format!("{round}-{writer}-{number}");
                book(hosts, asked, &account, &key).await;
            }
        };
        let kill = async |hosts: &Hosts| {
            if round == 0 {
                until("some bookings have been applied", async || {
                    let some = hosts
                        .call(stay[0], "ledger.balances", &json!([]))
                        .await
                        .ok()?;
                    (some.as_array()?.len() > ACCOUNTS / 4).then_some(())
                })
                .await;
                crate::support::cluster::kill(hosts.pid(dies), "KILL").await;
            }
        };
        tokio::join!(
            write(&hosts, 0),
            write(&hosts, 1),
            write(&hosts, 2),
            write(&hosts, 3),
            kill(&hosts),
        );
        for number in 0..WRITERS * BOOKINGS {
            *expected.entry(account(number % ACCOUNTS)).or_default() += 1;
            booked += 1;
        }
        assert_eq!(balances(&hosts, stay[0]).await, expected);
    }
    assert_eq!(expected.values().sum::<u64>(), booked);

    // The host restarts and has all the data.
    hosts.kill(dies).await;
    hosts.launch(dies);
    hosts.serves(dies).await;
    assert_eq!(balances(&hosts, dies).await, expected);

    // Timers and messages belong to a partition, and messages can reach another partition.
    let (from, to) = (account(1), account(2));
    let later = json!([from, 10]);
    hosts
        .call(dies, "ledger.book-later", &later)
        .await
        .expect("a timer");
    let passed = hosts.call(dies, "ledger.pass-on", &json!([from, to])).await;
    assert_eq!(
        passed.expect("pass-on should succeed"),
        json!({ "ok": null })
    );
    *expected.get_mut(&from).expect("account should exist") += 2;
    *expected.get_mut(&to).expect("account should exist") += 1;
    until("the timer and the message have taken effect", async || {
        (balances(&hosts, stay[0]).await == expected).then_some(())
    })
    .await;

    // A call with the same key takes effect once, whichever host receives it.
    let key = with_key("once");
    for host in HOSTS {
        let booked = hosts
            .call_with(host, "ledger.book", &booking("once"), &key)
            .await;
        assert_eq!(booked, Ok(json!(1)), "{host}");
    }
    expected.insert("once".into(), 1);
    backed_up(hosts, &expected).await;
}

/// Checks that a backup includes all partitions and that they can be restored.
async fn backed_up(mut hosts: Hosts, expected: &BTreeMap<String, u64>) {
    let admin = hosts.address("beta").admin.to_string();
    let backup = hosts.file.with_file_name("ledger.backup");
    let path = backup.to_str().expect("text");
    let (code, _, output) = run(&["backup", path, "ledger", "--admin", &admin]).await;
    assert_eq!(code, 0, "{output}");
    let (code, members, output) = run(&["group", "members", "ledger", "--admin", &admin]).await;
    assert_eq!(code, 0, "{output}");
    assert!(members.contains("ledger:8, term"), "{members}");
    let one = ["group", "members", "ledger:2", "--json", "--admin", &admin];
    let (code, one, output) = run(&one).await;
    assert_eq!(code, 0, "{output}");
    let one: Value = serde_json::from_str(&one).expect("JSON");
    assert_eq!((&one["partition"], &one["copies"]), (&json!(2), &json!(3)));
    for host in HOSTS {
        hosts.stop(host).await;
    }

    // A lower partition count is refused, because the stored keys would not be found.
    write(&hosts.file, 4);
    let (code, output, _) = run(&["check", hosts.file.to_str().expect("text")]).await;
    assert_eq!(code, 1, "{output}");
    assert!(output.contains(REMEDY), "{output}");
    for partitions in [4, 0] {
        write(&hosts.file, partitions);
        hosts.launch("alpha");
        let last = hosts.ended("alpha").await;
        assert!(last.contains(REMEDY), "{last}");
    }
    // A backup can be restored into more partitions.
    write(&hosts.file, PARTITIONS + 1);

    for host in HOSTS {
        paths::remove_kept(&hosts.folder(host));
    }
    let file = hosts.file.to_str().expect("text").to_owned();
    let (code, _, output) = run(&["restore", path, &file]).await;
    assert_eq!(code, 0, "{output}");
    for host in HOSTS {
        hosts.launch(host);
    }
    for host in HOSTS {
        hosts.serves(host).await;
    }
    assert_eq!(balances(&hosts, "gamma").await, *expected);
    book(&hosts, &["gamma"], "after", "after").await;
    hosts.stop_all().await;
}

fn write(file: &Path, partitions: usize) {
    let text = std::fs::read_to_string(file).expect("failed to read the cluster file");
    let services = text.find("\n[service.").expect("file should have services");
    let changed = text[..services].to_owned() + &ledger(partitions);
    std::fs::write(file, changed).expect("failed to write the cluster file");
}

#[tokio::test]
async fn a_transfer_succeeds_where_its_host_leads_already() {
    let hosts = Hosts::start(&HOSTS, &ledger(PARTITIONS)).await;
    let led = leaders(&hosts, "alpha").await;
    let to = led.values().next().expect("ledger should have partitions");
    let admin = hosts.address("alpha").admin.to_string();
    // The transfer is refused while a partition is moving back to its preferred leader.
    let output = until("every partition's leadership is transferred", async || {
        let transfer = ["group", "transfer", "ledger", "--to", to, "--admin", &admin];
        let (code, output, reason) = run(&transfer).await;
        for success in [format!("{to} leads"), format!("{to} already leads")] {
            assert!(!reason.contains(&success), "{reason}");
        }
        (code == 0).then_some(output)
    })
    .await;
    assert_eq!(output.lines().count(), PARTITIONS, "{output}");
    for (line, group) in output.lines().zip(led.keys()) {
        let line = line.replace(" already leads ", " leads ");
        assert!(line.starts_with(&format!("{to} leads {group}")), "{output}");
    }
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_call_without_its_argument_is_refused_before_anything_runs() {
    let hosts = Hosts::prepare(&HOSTS, KEYS, &ledger(PARTITIONS));
    let file = hosts.file.to_str().expect("text").to_owned();
    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    let check = async |from: &str, to: &str, expected: &str| {
        std::fs::write(&hosts.file, text.replace(from, to))
            .expect("failed to write the cluster file");
        let (code, stdout, stderr) = run(&["check", &file]).await;
        assert_ne!(code, 0, "{to}");
        let output = stdout + &stderr;
        assert!(output.contains(expected), "{expected}: {output}");
    };
    check(
        "by = \"account\"",
        "by = \"text\"",
        "calls to it cannot be routed to a partition",
    )
    .await;
    check(
        ", across = [\"fixture:partitions/ledger.balances\"]",
        "",
        "add it to across",
    )
    .await;
    check(
        "ledger.balances\"] }",
        "ledger.balance\"] }",
        "can only be merged if they are lists",
    )
    .await;
    check(
        "partitions = 8",
        "partitions = 65",
        "write a value from 1 to 64",
    )
    .await;
    check(", by = \"account\"", "", "by is missing").await;
}
