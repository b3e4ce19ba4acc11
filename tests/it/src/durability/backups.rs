//! Backups through pipes, and restores into a different cluster.

use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::{
    HOSTS, QUEUE, depth, enqueue, leader, operate, queue, run,
};
use crate::support::cluster::{PATIENCE, until};
use crate::support::paths;
use serde_json::Value;
use std::process::Stdio;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

/// Prepares hosts that replicate the cluster's control state, with a queue on the first host.
fn prepare(hosts: &[&'static str]) -> Hosts {
    let keys = format!("{KEYS}control = true\n");
    Hosts::prepare(hosts, &keys, &queue(&hosts[..1]))
}

/// Runs `backup -` and returns the backup from stdout, and stderr.
async fn backup(hosts: &Hosts, services: &[&str]) -> (Vec<u8>, String) {
    let admin = hosts.address(HOSTS[0]).admin.to_string();
    let output = Command::new(paths::program())
        .args(["backup", "-", "--admin", &admin])
        .args(services)
        .output();
    let output = output.await.expect("failed to run the binary");
    let printed = String::from_utf8(output.stderr).expect("text");
    assert!(output.status.success(), "{printed}");
    (output.stdout, printed)
}

/// Restores a backup from stdin.
async fn restore(hosts: &Hosts, backup: &[u8]) -> (Option<i32>, String) {
    let mut restoring = Command::new(paths::program())
        .args(["restore", "-"])
        .arg(&hosts.file)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("failed to run the binary");
    let mut input = restoring.stdin.take().expect("a pipe");
    input
        .write_all(backup)
        .await
        .expect("failed to write to stdin");
    drop(input);
    let output = restoring.wait_with_output().await.expect("it ends");
    let printed = [output.stderr, output.stdout].concat();
    (
        output.status.code(),
        String::from_utf8(printed).expect("text"),
    )
}

#[tokio::test]
async fn a_backup_goes_through_a_pipe_into_another_cluster_and_brings_no_cluster_file_with_it() {
    let mut old = prepare(&HOSTS[..1]);
    old.launch("alpha");
    old.serves("alpha").await;
    leader(&old, &["alpha"]).await;
    enqueue(&old, "alpha", "one").await;
    let (own, printed) = backup(&old, &[]).await;
    assert!(
        printed.contains(QUEUE) && !printed.contains("control"),
        "{printed}"
    );
    // Backups from earlier versions always include the control state.
    let (all, printed) = backup(&old, &["control", QUEUE]).await;
    assert!(
        printed.contains("control") && all.len() > own.len(),
        "{printed}"
    );
    old.stop("alpha").await;

    // A different cluster name, more hosts and different addresses.
    let mut new = prepare(&["beta", "gamma"]);
    let text = std::fs::read_to_string(&new.file).expect("failed to read the cluster file");
    let text = text.replace("name = \"test\"", "name = \"other\"");
    std::fs::write(&new.file, &text).expect("failed to write the cluster file");
    let certificates = new.folder("certs");
    std::fs::remove_dir_all(certificates).expect("certificates should exist");
    let (code, printed) = restore(&new, &all[..all.len() - 1]).await;
    assert!(
        code == Some(1) && printed.contains("is corrupt"),
        "{printed}"
    );
    let (code, printed) = restore(&new, &all).await;
    assert_eq!(code, Some(0), "{printed}");
    assert!(
        printed.contains("the backup is from cluster test"),
        "{printed}"
    );
    for host in ["beta", "gamma"] {
        new.launch(host);
    }
    for host in ["beta", "gamma"] {
        new.serves(host).await;
    }
    assert_eq!(depth(&new, "gamma").await, 1);
    let edited = new.file.with_file_name("edited.toml");
    std::fs::write(&edited, text.replace("workers = 1", "workers = 2"))
        .expect("failed to write the cluster file");
    let first = until("the new cluster file is the first revision", async || {
        let admin = new.address("gamma").admin.to_string();
        let (code, shown, _) = run(&["control", "--json", "--admin", &admin]).await;
        let shown: Value = (code == 0).then(|| serde_json::from_str(&shown).expect("JSON"))?;
        shown["current"]["config"].as_str().map(str::to_owned)
    });
    assert_eq!(first.await, text);
    let edited = edited.display().to_string();
    let applied = operate(&new, "beta", &["apply", &edited, "--yes"]).await;
    assert_eq!(applied["revision"], 2, "{applied}");
    assert_eq!(depth(&new, "beta").await, 1);
    new.stop_all().await;
    old.stop_all().await;
}

#[tokio::test]
async fn a_backup_that_nobody_reads_to_its_end_has_failed() {
    let mut hosts = prepare(&HOSTS[..1]);
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    leader(&hosts, &["alpha"]).await;
    let admin = hosts.address("alpha").admin.to_string();
    let mut writing = Command::new(paths::program())
        .args(["backup", "-", "--admin", &admin])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("failed to run the binary");
    drop(writing.stdout.take());
    let output = tokio::time::timeout(PATIENCE, writing.wait_with_output()).await;
    let output = output
        .expect("it ends")
        .expect("failed to wait for the process");
    let printed = String::from_utf8(output.stderr).expect("text");
    assert_eq!(output.status.code(), Some(1), "{printed}");
    assert!(printed.contains("standard output"), "{printed}");
    hosts.stop_all().await;
}
