//! `bookshop-host dev` builds saved changes and hot swaps them while the hosts serve. A failed
//! build changes nothing.

use crate::durability::hosts::KEYS;
use crate::peers::cluster::call_with;
use crate::sandbox::hostile_host::neighbour;
use crate::support::cluster::{Cluster, until, until_within, write_config_with};
use crate::support::paths;
use crate::support::test_host::service;
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

const HOSTS: [&str; 2] = ["alpha", "beta"];
/// A first build compiles all of a component's dependencies while other tests run.
const BUILD_PATIENCE: Duration = Duration::from_secs(300);

/// Creates a workspace with a cluster file and one component: a shelf that numbers rows from 1.
fn workspace(text: &str, file: &Path) -> (PathBuf, PathBuf) {
    let folder = file.with_file_name("workspace");
    let (source, repository) = (folder.join("shelf"), paths::repository());
    for new in ["config", "shelf/src", "shelf/wit", "target"] {
        std::fs::create_dir_all(folder.join(new)).expect("failed to create the directory");
    }
    // Reuse the guests' native build dependencies, which take most of a minute to compile.
    let native = paths::target().join("component");
    std::os::unix::fs::symlink(native, folder.join("target/component"))
        .expect("failed to create the symlink");
    for copied in ["Cargo.toml", "src/lib.rs", "wit/shelf.wit"] {
        let from = repository.join("tests/fixtures/shelf").join(copied);
        std::fs::copy(from, source.join(copied)).expect("failed to copy the fixture");
    }
    // Use the repository's locked versions, so that nothing is fetched.
    std::fs::copy(repository.join("Cargo.lock"), folder.join("Cargo.lock"))
        .expect("failed to copy Cargo.lock");
    std::fs::copy(
        repository.join("rust-toolchain.toml"),
        folder.join("rust-toolchain.toml"),
    )
    .expect("failed to copy rust-toolchain.toml");
    let manifest =
        std::fs::read_to_string(repository.join("Cargo.toml")).expect("failed to read Cargo.toml");
    let members = manifest
        .lines()
        .map(|line| match line.split(" = ").next() {
            Some("members") => "members = [\"shelf\"]",
            Some("default-members") => "",
            _ => line,
        })
        .collect::<Vec<_>>();
    std::fs::write(folder.join("Cargo.toml"), members.join("\n"))
        .expect("failed to write Cargo.toml");
    let file = folder.join("config/cluster.toml");
    std::fs::write(&file, text).expect("failed to write the cluster file");
    (file, source.join("src/lib.rs"))
}

/// Returns the contents of the file `page`, as read by the service `hostile`.
async fn page(cluster: &Cluster) -> Option<Value> {
    let (path, options) = (json!(["page"]), CallOptions::default());
    let read = call_with(cluster, "alpha", "hostile.read-file", &path, &options);
    Some(read.await.ok()?["ok"].clone())
}

async fn row(cluster: &Cluster, host: &str) -> Option<Value> {
    let books = json!([[{ "title": "Emma", "pages": 474 }]]);
    let options = CallOptions::default();
    let put = call_with(cluster, host, "shelf.put", &books, &options).await;
    Some(put.ok()?["ok"][0]["row"].clone())
}

async fn until_row(cluster: &Cluster, number: u64) {
    for host in HOSTS {
        until(
            &format!("{host} puts books into row {number}"),
            async || (row(cluster, host).await? == number).then_some(()),
        )
        .await;
    }
}

fn edit(source: &Path, from: &str, to: &str) {
    let text = std::fs::read_to_string(source).expect("failed to read the file");
    assert!(text.contains(from), "{text}");
    std::fs::write(source, text.replace(from, to)).expect("failed to write the file");
}

#[tokio::test]
async fn what_is_saved_takes_its_place_and_what_does_not_build_changes_nothing() {
    let keys = format!("{KEYS}control = true\n");
    let section = format!(
        "\n[service.shelf]\nwasm = \"fixture_shelf.wasm\"\nbuild = {{ cargo = \"fixture-shelf\" }}\nhosts = {HOSTS:?}\nswap = {{ watch = \"50ms\" }}\n"
    );
    let (written, addresses) = write_config_with(&HOSTS, &keys, &section);
    let site = written.with_file_name("site");
    std::fs::create_dir_all(&site).expect("failed to create the directory");
    std::fs::write(site.join("page"), "first").expect("failed to write the page");
    let files = format!("files = {:?}", site.display().to_string());
    let text = std::fs::read_to_string(&written).expect("failed to read the cluster file")
        + &service("hostile", &paths::guest("fixture-hostile"), &files)
        + &neighbour();
    let (file, source) = workspace(&text, &written);
    let cluster = Cluster::spawn_by("dev", &file, addresses, &[]);
    until_within(BUILD_PATIENCE, "everything is built", async || {
        cluster.status_of("alpha").await
    })
    .await;
    for host in HOSTS {
        cluster.until_state(host, "running").await;
    }
    until_row(&cluster, 1).await;
    until("the cluster has its first revision", async || {
        let state = cluster.admin("beta", "/v1/control", None).await?;
        (state["standings"].as_array()?.len() == HOSTS.len()).then_some(())
    })
    .await;
    let pid = cluster.until_state("alpha", "running").await["pid"].clone();

    edit(&source, "row: 1", "row: 5");
    until_row(&cluster, 5).await;
    cluster.until_said("all hosts run the change").await;

    edit(&source, "row: 5", "row: five");
    cluster.until_said("shelf cannot be built").await;
    assert_eq!(row(&cluster, "alpha").await, Some(json!(5)));

    edit(&source, "row: five", "row: 6");
    until_row(&cluster, 6).await;

    assert_eq!(page(&cluster).await, Some(json!("first")));
    edit(&site.join("page"), "first", "second");
    until("the service reads the edited file", async || {
        (page(&cluster).await? == "second").then_some(())
    })
    .await;
    // The host never restarted.
    assert_eq!(cluster.until_state("alpha", "running").await["pid"], pid);
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}
