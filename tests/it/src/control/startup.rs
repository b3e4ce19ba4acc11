//! Starting under changed conditions: a moved or damaged directory, a replaced binary, and a
//! cluster in which no host can start.

use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::{QUEUE, depth, enqueue, leader, operate, queue};
use crate::support::cluster::{Cluster, PATIENCE, until, write_config};
use crate::support::paths;
use bookshop_admin::client;
use bookshop_node::COMPILED_FOLDER;
use bookshop_os::Os;
use serde_json::{Value, json};
use std::process::Stdio;
use tokio::process::Command;

#[tokio::test]
async fn a_data_folder_is_moved_by_stopping_moving_and_starting() {
    let keys = format!("{KEYS}control = true\n");
    let mut hosts = Hosts::prepare(&["alpha"], &keys, &queue(&["alpha"]));
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    leader(&hosts, &["alpha"]).await;
    enqueue(&hosts, "alpha", "one").await;
    until("the first revision exists", async || {
        let admin = hosts.address("alpha").admin;
        let state = client::request(&hosts.os, admin, "/v1/control", None, PATIENCE).await;
        let (_, state) = state.ok()?;
        (state["current"]["revision"] == 1).then_some(())
    })
    .await;
    hosts.stop("alpha").await;
    let data = hosts.file.with_file_name("data");
    let moved = hosts.file.with_file_name("moved");
    std::fs::rename(&data, &moved).expect("failed to move the directory");
    // Replace the absolute path with one relative to the cluster file.
    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    let text = text.replace(&data.display().to_string(), "moved");
    std::fs::write(&hosts.file, &text).expect("failed to write the cluster file");
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    let file = hosts.file.display().to_string();
    let applied = operate(&hosts, "alpha", &["apply", &file, "--yes"]).await;
    assert_eq!(applied["revision"], 2, "{applied}");
    assert_eq!(depth(&hosts, "alpha").await, 1);
    hosts.stop("alpha").await;
    paths::remove_kept(&moved.join("alpha"));
}

#[tokio::test]
async fn a_host_with_another_name_does_not_begin_beside_what_it_kept() {
    let mut hosts = Hosts::prepare(&["alpha"], KEYS, &queue(&["alpha"]));
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    leader(&hosts, &["alpha"]).await;
    enqueue(&hosts, "alpha", "one").await;
    hosts.stop("alpha").await;
    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    let renamed = text.replace("\"alpha\"", "\"beta\"");
    std::fs::write(&hosts.file, renamed).expect("failed to write the cluster file");
    hosts.launch("beta");
    let output = hosts.ended("beta").await;
    assert!(output.contains("write name = \"alpha\""), "{output}");
    std::fs::write(&hosts.file, text).expect("failed to write the cluster file");
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    assert_eq!(depth(&hosts, "alpha").await, 1);
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_cluster_of_which_no_host_can_start_ends_and_says_why() {
    let (file, addresses) = write_config(&["alpha", "beta"], &queue(&["alpha"]));
    let first = Cluster::spawn(&file, addresses.clone(), &[]);
    for host in ["alpha", "beta"] {
        first.until_state(host, "running").await;
    }
    let second = Cluster::spawn(&file, addresses, &[]).ended().await;
    let output = second.lines.join("\n");
    assert_eq!(second.status.code(), Some(1), "{output}");
    for part in [
        "error: no host could start",
        "alpha: the data directory",
        "beta: ",
    ] {
        assert!(output.contains(part), "{part:?} is not in {output}");
    }
    assert!(first.status_of("alpha").await.is_some());
    first.terminate().await;
}

#[tokio::test]
async fn components_are_compiled_by_the_program_that_runs_whatever_became_of_its_file() {
    let (file, addresses) = write_config(&["alpha"], "");
    let folder = file.parent().expect("file should have a parent directory");
    let (program, wasm) = (folder.join("program"), folder.join("service.wasm"));
    std::fs::copy(paths::program(), &program).expect("failed to copy the binary");
    let component =
        std::fs::read(paths::guest("fixture-neighbour")).expect("guest should be built");
    std::fs::write(&wasm, &component).expect("failed to write the component");
    let text = std::fs::read_to_string(&file).expect("failed to read the cluster file");
    let service = "\n[service.neighbour]\nwasm = \"service.wasm\"\n";
    std::fs::write(&file, text + service).expect("failed to write the cluster file");
    let mut host = Command::new(&program)
        .arg("run")
        .arg(&file)
        .args(["--host", "alpha"])
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .expect("failed to run the binary");
    let (os, admin) = (Os::real(), addresses[0].admin);
    let running = async || {
        let path = "/v1/status?scope=host";
        let (_, status) = client::request(&os, admin, path, None, PATIENCE)
            .await
            .ok()?;
        let service = &status["services"][0];
        let digest = service["version"]["digest"].as_str()?.to_owned();
        (service["state"] == "running").then_some(digest)
    };
    let before = until("the service runs", running).await;
    std::fs::remove_file(&program).expect("failed to remove the binary");
    // The same component with a uniquely named custom section, so that it is not in the cache.
    let name = paths::unique("x");
    let length = u8::try_from(name.len()).expect("name length should fit in u8");
    let section = [&[0, length + 1, length], name.as_bytes()].concat();
    std::fs::write(&wasm, [component, section].concat()).expect("failed to write the component");
    for verb in ["stop", "start"] {
        let path = format!("/v1/services/neighbour/{verb}");
        let answer = client::request(&os, admin, &path, Some(&json!({})), PATIENCE).await;
        let (status, answer) = answer.expect("host should respond");
        assert!(status.is_success(), "{answer}");
    }
    let after = until("the service runs again", running).await;
    assert_ne!(after, before);
    host.kill().await.expect("it runs");
}

#[tokio::test]
async fn compiled_code_that_was_damaged_is_made_again() {
    let mut hosts = Hosts::prepare(&["alpha"], KEYS, &queue(&["alpha"]));
    // Do not use the cache that all tests share.
    let compiled = hosts.folder(COMPILED_FOLDER);
    std::fs::remove_file(&compiled).expect("failed to remove the symlink");
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    hosts.stop("alpha").await;
    let files = std::fs::read_dir(&compiled).expect("cache directory should exist");
    let files = files.map(|file| file.expect("a file").path());
    let files: Vec<_> = files.filter(|path| path.is_file()).collect();
    assert!(
        files.len() >= 2,
        "expected the queue and the Raft component: {files:?}"
    );
    for (number, file) in files.iter().enumerate() {
        let mut bytes = std::fs::read(file).expect("failed to read the file");
        match number % 2 {
            0 => {
                let middle = bytes.len() / 2;
                bytes[middle] ^= 1;
            }
            _ => bytes.truncate(bytes.len() / 2),
        }
        std::fs::write(file, bytes).expect("failed to write the file");
    }
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    enqueue(&hosts, "alpha", "one").await;
    let log = hosts.log("alpha");
    let count = log.matches("is corrupt; recompiling").count();
    assert_eq!(count, files.len(), "{log}");
    let status: Option<Value> = hosts.status("alpha").await;
    assert!(status.is_some_and(|it| it["groups"][0]["service"] == QUEUE));
    hosts.stop_all().await;
}
