//! Takes a gigabyte in a million keys, and 100,000 queued orders, through disk loss, restart,
//! backup and restore, within the bounds of docs/performance.md.
//!
//! The full size takes six minutes and only runs with `--all`. Other runs use a hundredth of it.

use crate::durability::hosts::Hosts;
use crate::peers::cluster::resident_bytes;
use crate::replication::group_fixture::{HOSTS, QUEUE, depth, operate, queue, run};
use crate::sandbox::hostile_host::report;
use crate::support::cluster::{is_everything_tried, until, until_within};
use crate::support::paths;
use crate::support::test_host::service;
use bookshop_host::client::{CallOptions, Client};
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, Instant};

const VALUE_BYTES: u64 = 1074;
const KEYS_PER_CALL: u64 = 500;
/// Disk space that a host may use in addition to twice its data size.
const DISK_BASE_BYTES: u64 = 512 << 20;
const MEMORY_BYTES_MAX: u64 = 1 << 30;
const FETCH_PATIENCE: Duration = Duration::from_secs(600);

fn key(number: u64) -> String {
    format!("key-{number:07}")
}

/// Makes `count` idempotent calls from several clients.
async fn fill(
    hosts: &Hosts,
    function: [&'static str; 2],
    count: u64,
    clients: usize,
    arguments: fn(u64) -> Value,
) {
    let mut tasks = tokio::task::JoinSet::new();
    for first in 0..clients as u64 {
        let client = Client::connect(hosts.address("alpha").api, &hosts.os).await;
        let (client, options) = (client.expect("failed to connect"), CallOptions::default());
        tasks.spawn_local(async move {
            for arguments in (first..count).step_by(clients).map(arguments) {
                until("the write succeeds", async || {
                    let called = client.call_json(function[0], function[1], &arguments, &options);
                    called.await.ok()?.get("ok").map(drop)
                })
                .await;
            }
        });
    }
    tasks.join_all().await;
}

fn pairs(call: u64) -> Value {
    let value = "7".repeat(VALUE_BYTES as usize);
    let numbers = call * KEYS_PER_CALL..(call + 1) * KEYS_PER_CALL;
    let pairs: Value = numbers
        .map(|it| json!({ "key": key(it), "value": value }))
        .collect();
    Value::Array(vec![pairs])
}

fn order(number: u64) -> Value {
    let items = json!([{ "name": "Emma", "quantity": 1 }]);
    json!([{ "order-id": key(number), "items": items, "shipping-method": "express" }, key(number)])
}

fn disk_bytes(path: &Path) -> u64 {
    use std::os::unix::fs::MetadataExt;
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|it| disk_bytes(&it.path())).sum(),
        Err(_) => path.metadata().map_or(0, |it| it.blocks() * 512),
    }
}

/// Waits for three complete copies, and checks the disk and memory bounds.
async fn assert_whole(hosts: &Hosts, keys: u64, what: &str, began: Instant) {
    for host in HOSTS {
        hosts.serves(host).await;
    }
    for group in ["database", QUEUE] {
        until_within(FETCH_PATIENCE, "there are three copies", async || {
            let members = operate(hosts, "alpha", &["group", "members", group]).await;
            (members["copies"] == 3).then_some(())
        })
        .await;
    }
    let (mut disk, mut memory) = (0, 0);
    for host in HOSTS {
        let ask = async |function: &str, arguments: Value| {
            until(function, async || {
                hosts.call(host, function, &arguments).await.ok()
            })
            .await
        };
        assert_eq!(ask("database.status", json!([])).await["ok"]["keys"], keys);
        for number in (0..keys).rev().step_by(keys as usize / 20) {
            let found = ask("database.get", json!([key(number)])).await;
            assert_eq!(
                found["ok"]["value"],
                json!(vec![b'7'; VALUE_BYTES as usize])
            );
        }
        assert_eq!(depth(hosts, host).await, keys / 10);
        disk = disk.max(disk_bytes(&hosts.folder(host)));
        memory = memory.max(resident_bytes(hosts.pid(host)));
    }
    let output = format!(
        "{what} in {:.0?}: {} MiB of disk, {} MiB of memory",
        began.elapsed(),
        disk >> 20,
        memory >> 20
    );
    report(&output);
    assert!(
        disk <= 2 * keys * VALUE_BYTES + DISK_BASE_BYTES && memory <= MEMORY_BYTES_MAX,
        "{output}"
    );
}

#[tokio::test]
async fn a_large_state_is_fetched_restarted_backed_up_and_restored() {
    let keys = if is_everything_tried() {
        1_000_000
    } else {
        10_000
    };
    let limits = "limits = { storage = \"2GiB\" }\n";
    let replicated = "replicated = { replicas = 3, queries = [\"bookshop:shop/database.get\", \"bookshop:shop/database.status\"] }\n";
    let sections = service("database", &paths::guest("database"), replicated)
        + limits
        + &queue(&HOSTS)
        + limits;
    let mut hosts = Hosts::prepare(&HOSTS, "", &sections);
    for host in HOSTS {
        hosts.launch(host);
    }
    hosts.serves("alpha").await;
    let began = Instant::now();
    let filled = async {
        fill(&hosts, ["database", "load"], keys / KEYS_PER_CALL, 2, pairs).await;
        fill(&hosts, [QUEUE, "enqueue"], keys / 10, 32, order).await;
    };
    tokio::task::LocalSet::new().run_until(filled).await;
    assert_whole(&hosts, keys, "written", began).await;

    hosts.kill("gamma").await;
    std::fs::remove_dir_all(hosts.folder("gamma")).expect("failed to remove the data directory");
    let began = Instant::now();
    hosts.launch("gamma");
    assert_whole(&hosts, keys, "fetched", began).await;

    hosts.kill("beta").await;
    let began = Instant::now();
    hosts.launch("beta");
    assert_whole(&hosts, keys, "restarted", began).await;

    let backup = hosts
        .file
        .with_file_name("all.backup")
        .display()
        .to_string();
    let (admin, began) = (hosts.address("gamma").admin.to_string(), Instant::now());
    let (code, _, output) = run(&["backup", &backup, "--admin", &admin]).await;
    assert_eq!(code, 0, "{output}");
    assert_whole(&hosts, keys, "backed up", began).await;

    for host in HOSTS {
        hosts.stop(host).await;
        paths::remove_kept(&hosts.folder(host));
    }
    let began = Instant::now();
    let (code, _, output) = run(&["restore", &backup, &hosts.file.to_string_lossy()]).await;
    assert_eq!(code, 0, "{output}");
    for host in HOSTS {
        hosts.launch(host);
    }
    assert_whole(&hosts, keys, "restored", began).await;
    std::fs::remove_file(backup).expect("failed to remove the backup");
    hosts.stop_all().await;
}
