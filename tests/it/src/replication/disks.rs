//! Three hosts, one of which has a slow, full, corrupt or empty disk.

use crate::replication::cluster::{HOSTS, Trio, set_large};
use crate::replication::load::Load;
use crate::sandbox::hostile_host::report;
use crate::support::cluster::until;
use crate::support::faulty_disk::FaultyDisk;
use crate::support::paths;
use bookshop_admin::parent::Parent;
use bookshop_config::Config;
use bookshop_node::{self as host, Host};
use bookshop_os::Os;
use serde_json::json;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// The host that runs in this process, on the test's faulty disk.
const OURS: &str = "alpha";
/// Ten times the sync latency of a good disk, and longer than a heartbeat interval.
const SLOW: Duration = Duration::from_millis(30);
/// Size of a value. A few hundred fill the log's current and spare segments.
const LARGE_BYTES: usize = 400_000;
const LARGE_MAX: u32 = 400;

/// A disk's atomic write size.
const SECTOR_BYTES: usize = 512;

/// Starts three hosts, one of them in this process.
async fn start(disk: &FaultyDisk) -> (Trio, Host) {
    let mut trio = Trio::prepare();
    for name in Trio::others(OURS) {
        trio.launch(name);
    }
    let file = std::fs::read_to_string(&trio.file).expect("failed to read the cluster file");
    let config = Config::parse(&trio.file, &file).expect("config should be valid");
    let os = Os {
        blocks: Arc::new(disk.clone()),
        ..Os::real()
    };
    let options = host::Options {
        config: Arc::new(config),
        name: OURS.to_owned(),
        program: paths::program(),
        parent: Parent::none(),
        restart: host::Restart::refused(),
        os,
    };
    let host = host::start(options).await.expect("host should start");
    trio.until_settled().await;
    (trio, host)
}

/// Makes `host` the leader of the database.
async fn lead(trio: &Trio, host: &str) {
    until(&format!("{host} is the leader"), async || {
        let leader = trio.until_led(&HOSTS).await;
        if leader == host {
            return Some(());
        }
        let admin = trio.address(leader).admin;
        let body = json!({ "to": host });
        let path = "/v1/groups/database/transfer";
        let wait = Duration::from_secs(10);
        let asked = bookshop_admin::client::request(&trio.os, admin, path, Some(&body), wait);
        let _ = asked.await;
        None
    })
    .await;
}

#[tokio::test]
async fn a_slow_disk_of_a_follower_slows_nobody_and_one_of_the_leader_loses_nothing() {
    let disk = FaultyDisk::default();
    let (trio, host) = start(&disk).await;
    let mut load = Load::start(&trio);
    disk.slow_down(SLOW);
    lead(&trio, "beta").await;
    load.slowest();
    load.until_answers(300).await;
    let of_follower = load.slowest();
    lead(&trio, OURS).await;
    load.until_answers(300).await;
    let of_leader = load.slowest();
    disk.slow_down(Duration::ZERO);
    load.until_answers(50).await;
    report(&format!(
        "slowest write with a follower whose syncs take {SLOW:?} longer: {of_follower:?}; with such a leader: {of_leader:?}"
    ));
    report(&load.compare(&trio).await);
    assert_eq!(host.stop().await, 0);
    trio.0.stop_all().await;
}

async fn fill(trio: &Trio, at: &str, number: u32) {
    set_large(trio, at, &format!("large-{number}"), LARGE_BYTES).await;
}

#[tokio::test]
async fn a_full_disk_of_one_host_keeps_nobody_from_writing() {
    for leads in ["beta", OURS] {
        let disk = FaultyDisk::default();
        let (trio, host) = start(&disk).await;
        lead(&trio, leads).await;
        let mut load = Load::start(&trio);
        load.until_answers(20).await;
        disk.fill();
        let mut number = 0;
        until("the host reports that its disk is full", async || {
            assert!(number < LARGE_MAX, "the disk never filled up");
            number += 1;
            fill(&trio, HOSTS[number as usize % HOSTS.len()], number).await;
            let ours = trio.replica(OURS, "database").await?;
            ours.is_disk_full.then_some(())
        })
        .await;
        assert_ne!(trio.until_led(&Trio::others(OURS)).await, OURS);
        load.until_answers(100).await;
        disk.make_room();
        let summary = load.compare(&trio).await;
        report(&format!(
            "{number} large writes until the disk of {OURS} was full, with {leads} as leader; {summary}"
        ));
        assert_eq!(host.stop().await, 0);
        trio.0.stop_all().await;
    }
}

/// Returns the log segment that a host wrote last, and the offset of its last non-zero byte.
fn written(trio: &Trio, host: &str) -> (PathBuf, usize) {
    let folder = trio.folder(host).join("log");
    let files = std::fs::read_dir(folder).expect("log should exist");
    let mut paths: Vec<PathBuf> = files.map(|file| file.expect("a file").path()).collect();
    paths.sort();
    let mut ends = paths.into_iter().map(|path| {
        let bytes = std::fs::read(&path).expect("failed to read the segment");
        let end = bytes
            .iter()
            .rposition(|byte| *byte != 0)
            .unwrap_or_default();
        (path, end)
    });
    // A spare segment has only a header.
    ends.rfind(|(_, end)| *end > SECTOR_BYTES)
        .expect("a segment should contain entries")
}

fn flip(path: &PathBuf, offset: usize) {
    let mut bytes = std::fs::read(path).expect("failed to read the file");
    bytes[offset] ^= 1;
    std::fs::write(path, bytes).expect("failed to write the file");
}

/// Deletes a host's data directory, starts the host, and waits until it has rejoined as a voter.
async fn rejoins(trio: &mut Trio, host: &'static str) {
    std::fs::remove_dir_all(trio.folder(host)).expect("failed to remove the data directory");
    trio.launch(host);
    trio.until_settled().await;
    // Wait for every group. One in which it is not yet a voter would be lost with the next disk
    // failure.
    for service in ["database", "order-queue"] {
        until(
            &format!("the host is a voter in {service} again"),
            async || {
                let replica = trio.replica(host, service).await?;
                matches!(replica.role.as_str(), "follower" | "leader").then_some(())
            },
        )
        .await;
    }
    let log = trio.log(host);
    assert!(log.contains("joins its group as replica"), "{log}");
}

/// Corrupts a stopped host's log at the offset that `place` picks. Checks that the host refuses to
/// start while the others continue, and that it rejoins with an empty disk.
async fn refuses_and_rejoins(place: impl Fn(usize) -> usize) {
    let mut trio = Trio::start().await;
    let mut load = Load::start(&trio);
    load.until_answers(100).await;
    let victim = Trio::others(trio.until_led(&HOSTS).await)[0];
    trio.kill(victim).await;
    let (file, end) = written(&trio, victim);
    flip(&file, place(end));
    trio.launch(victim);
    let output = trio.ended(victim).await;
    let name = file.display().to_string();
    for part in [name.as_str(), "damaged", "storage check"] {
        assert!(output.contains(part), "{part:?} is not in {output:?}");
    }
    load.until_answers(50).await;
    rejoins(&mut trio, victim).await;
    load.until_answers(50).await;
    // The rejoined host counts towards the quorum, so the group survives losing another one.
    let other = Trio::others(victim)[0];
    trio.kill(other).await;
    load.until_answers(50).await;
    trio.launch(other);
    trio.until_settled().await;
    report(&load.compare(&trio).await);
    trio.0.stop_all().await;
}

#[tokio::test]
async fn a_log_damaged_in_the_middle_is_refused_and_its_host_joins_anew() {
    refuses_and_rejoins(|end| end / 2).await;
}

#[tokio::test]
async fn a_log_damaged_at_its_end_is_refused_and_its_host_joins_anew() {
    // Inside the last batch, which was written completely.
    refuses_and_rejoins(|end| end - 100).await;
}

#[tokio::test]
async fn a_host_that_lost_its_disk_joins_under_a_new_number_and_gets_a_vote() {
    let mut trio = Trio::start().await;
    let mut load = Load::start(&trio);
    // A follower first, then the leader.
    for round in 0..2 {
        load.until_answers(100).await;
        let leader = trio.until_settled().await;
        let victim = if round == 0 {
            Trio::others(leader)[1]
        } else {
            leader
        };
        trio.kill(victim).await;
        load.until_answers(50).await;
        rejoins(&mut trio, victim).await;
        // The leader reports the new voter once the change is committed. The other replicas learn
        // of it with the next entries.
        load.until_answers(50).await;
        // Losing another host is only survivable if the rejoined one is a voter.
        let other = Trio::others(victim)[0];
        trio.kill(other).await;
        load.until_answers(50).await;
        trio.launch(other);
        trio.until_settled().await;
    }
    report(&load.compare(&trio).await);
    trio.0.stop_all().await;
}
