//! Single-file applications: packed on a development machine, then run without any of the original
//! files.

use crate::control::processes::good_order;
use crate::durability::hosts::KEYS;
use crate::replication::group_fixture::{HOSTS, run};
use crate::support::cluster::{
    Addresses, Cluster, free_ports, kill, share_compiled, write_config_with,
};
use crate::support::paths;
use serde_json::Value;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

mod deployed;
mod files;

/// Creates an empty directory for one test.
fn folder() -> PathBuf {
    let folder = paths::data().join("packed").join(paths::unique("here"));
    // An earlier run may have had the same process ID.
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("failed to create the directory");
    folder
}

async fn pack(file: &Path, archive: &Path) -> Value {
    let (file, archive) = (file.display().to_string(), archive.display().to_string());
    let (code, printed, errors) = run(&["pack", &file, "--output", &archive, "--json"]).await;
    assert_eq!(code, 0, "{errors}");
    serde_json::from_str(&printed).expect("JSON")
}

#[tokio::test]
async fn an_application_in_one_file_runs_where_nothing_else_of_it_is() {
    let greeter = paths::guest("greeter");
    let program = paths::guest("fixture-program");
    let sections = format!(
        "\n[service.greeter]\nwasm = {greeter:?}\nstorage = \"volatile\"\n\n[service.program]\nwasm = {program:?}\nargs = [\"shout\"]\nstdin = \"input\"\n"
    );
    let keys = format!("{KEYS}control = true\n");
    let (file, addresses) = write_config_with(&["alpha"], &keys, &sections);
    std::fs::write(file.with_file_name("input"), "first\n").expect("written");
    let folder = folder();
    let [first, again, second] = ["one.tar", "again.tar", "two.tar"].map(|name| folder.join(name));
    let packed = pack(&file, &first).await;
    assert_eq!(pack(&file, &again).await["digest"], packed["digest"]);
    let bytes = |file: &Path| std::fs::read(file).expect("failed to read the archive");
    assert_eq!(bytes(&first), bytes(&again));
    let text = std::fs::read_to_string(&file).expect("failed to read the cluster file");
    let edited = text.replace(
        "\n[service.program]",
        "limits = { queue = 7 }\n\n[service.program]",
    );
    std::fs::write(&file, edited).expect("written");
    pack(&file, &second).await;
    std::fs::remove_dir_all(file.parent().expect("file should have a parent directory"))
        .expect("removed");

    let data = folder.join("test-data");
    std::fs::create_dir(&data).expect("made");
    share_compiled(&data);
    let cluster = Cluster::spawn(&first, addresses, &[]);
    cluster.until_state("alpha", "running").await;
    let [api, admin] = [cluster.host("alpha").api, cluster.host("alpha").admin];
    let [api, admin] = [api, admin].map(|address| address.to_string());
    let (code, _, errors) = run(&["call", "greeter.greet", "\"Ann\"", "--api", &api]).await;
    assert_eq!(code, 0, "{errors}");
    crate::support::cluster::until("the guest has read its input", async || {
        let (_, printed, _) = run(&["logs", "program", "--admin", &admin]).await;
        printed.contains("FIRST").then_some(())
    })
    .await;

    let second = second.display().to_string();
    let apply = ["apply", &second, "--yes", "--json", "--admin", &admin];
    let (code, printed, errors) = run(&apply).await;
    assert_eq!(code, 0, "{errors}");
    let applied: Value = serde_json::from_str(&printed).expect("JSON");
    assert_eq!(applied["revision"], 2, "{printed}");
    assert!(printed.contains("queue"), "{printed}");
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
    paths::remove_kept(&data.join("alpha"));
}

#[tokio::test]
async fn a_damaged_application_is_refused_before_anything_is_written() {
    let wasm = paths::guest("greeter");
    let sections = format!("\n[service.greeter]\nwasm = {wasm:?}\nstorage = \"volatile\"\n");
    let (file, _) = write_config_with(&["alpha"], KEYS, &sections);
    let folder = folder();
    let (archive, data) = (folder.join("shop.tar"), folder.join("data"));
    pack(&file, &archive).await;
    let mut bytes = std::fs::read(&archive).expect("failed to read the archive");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&archive, bytes).expect("written");
    let (archive, to) = (archive.display().to_string(), data.display().to_string());
    for command in [
        ["run", &archive, "--data", &to].as_slice(),
        &["check", &archive],
        &["apply", &archive, "--yes"],
        &["inspect", &archive],
    ] {
        let (code, _, printed) = run(command).await;
        assert!(code == 1 || code == 2, "{command:?}: {code}");
        assert!(printed.contains("is corrupt"), "{command:?}: {printed}");
    }
    assert!(!data.exists());
    let left = std::fs::read_dir(&folder)
        .expect("failed to read the directory")
        .count();
    assert_eq!(left, 1, "only the archive should exist");
}

#[tokio::test]
async fn the_demonstration_sells_a_book_and_goes_on_where_it_ended() {
    let folder = folder();
    let (archive, data) = (folder.join("shop.tar"), folder.join("data"));
    pack(&paths::repository().join("config/cluster.toml"), &archive).await;
    std::fs::create_dir(&data).expect("made");
    share_compiled(&data);
    let ports = loop {
        let ports = free_ports(12);
        if ports[11] - ports[0] == 11 {
            break ports;
        }
    };
    let at = |kind: usize, host: usize| SocketAddr::from(([127, 0, 0, 1], ports[3 * kind + host]));
    let addresses = [0, 1, 2].map(|host| Addresses {
        name: HOSTS[host],
        http: at(0, host),
        peer: at(1, host),
        api: at(2, host),
        admin: at(3, host),
    });
    let (port, to) = (ports[0].to_string(), data.display().to_string());
    let flags = ["--port", &port, "--data", &to];
    for _ in 0..2 {
        let cluster = Cluster::spawn_by("demo", &archive, addresses.to_vec(), &flags);
        cluster.until_said("Buy a book").await;
        let (status, answer) = cluster
            .checkout("beta", &good_order())
            .await
            .expect("host should respond");
        assert_eq!(status, 200, "{answer}");
        assert_eq!(answer["status"], "Order Approved", "{answer}");
        kill(cluster.process.id().expect("it runs"), "INT").await;
        let ended = cluster.ended().await;
        assert!(ended.status.success(), "{}", ended.lines.join("\n"));
    }
    HOSTS
        .iter()
        .for_each(|host| paths::remove_kept(&data.join(host)));
}
