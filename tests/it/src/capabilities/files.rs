//! The files that a component embeds, and the temporary directory of each instance.

use crate::durability::hosts::KEYS;
use crate::peers::cluster::call_with;
use crate::sandbox::hostile_host::{assert_parts, assert_refused, neighbour};
use crate::support::cluster::{Cluster, until, write_config_with};
use crate::support::paths::{self, guest};
use crate::support::test_host::{TestHost, service, written};
use bookshop_host::client::CallOptions;
use serde_json::json;
use std::path::{Path, PathBuf};
use tokio::process::Command;

/// Returns a fixture with a file section for each path and content.
pub fn embedding(fixture: &str, files: &[(&str, &str)]) -> Vec<u8> {
    let with_length = |bytes: &[u8]| {
        // LEB128 may be padded to five bytes.
        let digit = |at: usize| (bytes.len() >> (7 * at)).to_le_bytes()[0] & 0x7f;
        let digits = (0..4).map(|at| digit(at) | 0x80).chain([digit(4)]);
        digits.chain(bytes.iter().copied()).collect::<Vec<u8>>()
    };
    let mut component = std::fs::read(guest(fixture)).expect("the guest should be built");
    for (path, content) in files {
        let name = with_length(format!("bookshop:file:{path}").as_bytes());
        component.push(0);
        component.extend(with_length(&[&name, content.as_bytes()].concat()));
    }
    component
}

fn hostile_with(files: &[(&str, &str)]) -> PathBuf {
    written("embedding.wasm", &embedding("fixture-hostile", files))
}

async fn start(hostile: &Path, keys: &str) -> TestHost {
    TestHost::start(&(service("hostile", hostile, keys) + &neighbour())).await
}

/// Runs the binary, and returns whether it succeeded and everything that it printed.
async fn cli(before: &[&str], file: &Path, after: &[&str]) -> (bool, String) {
    let mut command = Command::new(paths::program());
    command.args(before).arg(file).args(after);
    let output = command.env("XDG_CACHE_HOME", paths::data()).output().await;
    let output = output.expect("failed to run the binary");
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8(printed).expect("text");
    (output.status.success(), printed)
}

#[tokio::test]
async fn embedded_files_lie_under_the_files_folder_and_share_its_limit() {
    let site = paths::data().join("files").join(paths::unique("site"));
    std::fs::create_dir_all(site.join("app")).expect("made");
    std::fs::write(site.join("app/both"), "given").expect("written");
    std::fs::write(site.join("large"), [b'x'; 3000]).expect("written");
    let large = "x".repeat(4000);
    let files = [("/app/both", "lost"), ("/app/own", "own"), ("/b", &large)];
    let (wasm, keys) = (hostile_with(&files), format!("files = {site:?}\n"));
    let host = start(&wasm, &keys).await;
    for (path, text) in [("/app/both", "given"), ("/tmp/../app/own", "own")] {
        let read = host
            .call("hostile.read-file", &[&format!("{path:?}")])
            .await;
        assert_eq!(read, Ok(vec![format!("ok({text:?})")]));
    }
    host.stop().await;

    let keys = keys + "limits = { files = \"8KiB\" }";
    let host = start(&wasm, &keys).await;
    let parts = ["embedded files take 5031 bytes", "raise limits.files"];
    assert_refused(&host, "hostile", &parts).await;
    host.stop().await;

    let wasm = hostile_with(&[("/a", ""), ("/a", "")]);
    let host = start(&wasm, "").await;
    assert_refused(&host, "hostile", &["\"/a\" appears twice"]).await;
    host.stop().await;
}

#[tokio::test]
async fn exec_and_inspect_see_embedded_files() {
    let files = [("/app/a.txt", "first"), ("/app/b.txt", "second")];
    let wasm = written("embedding.wasm", &embedding("fixture-program", &files));
    for (arguments, printed) in [
        (["read", "/app/b.txt"], "second"),
        (["list", "/"], "/app 0\n/tmp 0\n"),
        (["list", "/app"], "/app/a.txt 5\n/app/b.txt 6\n"),
    ] {
        let ran = cli(&["exec"], &wasm, &arguments).await;
        assert_eq!(ran, (true, printed.to_owned()));
    }
    let (_, printed) = cli(&["exec"], &wasm, &["write", "/app/a.txt"]).await;
    assert_parts(&printed, &["ReadOnlyFilesystem"]);
    let (_, printed) = cli(&["inspect"], &wasm, &[]).await;
    assert_parts(&printed, &["files   2 embedded, 11 B"]);
}

#[tokio::test]
async fn a_secret_is_neither_embedded_nor_packed() {
    const SECRET: &str = "correct horse battery staple";
    let keys = "config = { token = { file = \"app/token\" } }";
    let application = |section: &str| {
        let (file, _) = write_config_with(&["alpha"], KEYS, section);
        std::fs::create_dir(file.with_file_name("app")).expect("made");
        std::fs::write(file.with_file_name("app/token"), SECRET).expect("written");
        file
    };
    let file = application(&service(
        "hostile",
        &hostile_with(&[("/a/copy", SECRET)]),
        keys,
    ));
    let archive = file.with_file_name("out.tar").display().to_string();
    let (is_packed, printed) = cli(&["pack"], &file, &["-o", &archive]).await;
    assert!(!is_packed);
    assert_parts(
        &printed,
        &["embeds /a/copy, which is a secret of a service"],
    );

    let build = "build = { folder = \"app\", language = \"python\" }";
    let file = application(&format!("[service.page]\n{keys}\n{build}\n"));
    let (is_built, printed) = cli(&["build"], &file, &[]).await;
    assert!(!is_built);
    assert_parts(
        &printed,
        &["app/token is a secret of a service; move it out"],
    );
}

#[tokio::test]
async fn dev_swaps_in_edited_files_without_compiling_and_forgets_old_components() {
    const REVISIONS_WITH_FILES: usize = 16;
    let wasm = hostile_with(&[("/page", "0")]);
    let section = service("hostile", &wasm, "swap = { watch = \"1ms\" }");
    let keys = format!("{KEYS}control = true\n");
    let (file, addresses) = write_config_with(&["alpha"], &keys, &section);
    let cluster = Cluster::spawn_by("dev", &file, addresses, &[]);
    let count = |folder: &str| {
        let entries = std::fs::read_dir(file.with_file_name("data").join(folder));
        entries.map_or(0, Iterator::count)
    };
    cluster.until_state("alpha", "running").await;
    until("the cluster has its first revision", async || {
        let state = cluster.admin("alpha", "/v1/control", None).await?;
        (!state["standings"].as_array()?.is_empty()).then_some(())
    })
    .await;
    for edit in 1..=REVISIONS_WITH_FILES + 2 {
        let page = edit.to_string();
        std::fs::rename(hostile_with(&[("/page", &page)]), &wasm).expect("replaced");
        until("the service reads the edited file", async || {
            let (path, options) = (json!(["/page"]), CallOptions::default());
            let read = call_with(&cluster, "alpha", "hostile.read-file", &path, &options);
            (read.await.ok()?["ok"] == page).then_some(())
        })
        .await;
    }
    until("only components for a rollback remain", async || {
        (count("alpha/components") == REVISIONS_WITH_FILES).then_some(())
    })
    .await;
    let lines = cluster.terminate().await.lines.join("\n");
    let (_, edits) = lines.split_once("sending").expect("dev uploads each edit");
    assert!(!edits.contains("compiled "), "{lines}");
}

#[tokio::test]
async fn the_standard_library_works_in_tmp_up_to_its_limit() {
    let program = guest("fixture-program");
    let ran = cli(&["exec"], &program, &["temporary", "100000"]).await;
    assert_eq!(ran, (true, "done\n".to_owned()));
    let limited = ["exec", "--tmp-limit", "64KiB"];
    let (is_ok, printed) = cli(&limited, &program, &["temporary", "100000"]).await;
    assert!(!is_ok);
    assert_parts(&printed, &["/tmp is full at 64KiB", "raise --tmp-limit"]);
}

#[tokio::test]
async fn tmp_lives_as_long_as_its_instance_which_ends_once_it_is_full() {
    let start = async |instance: &str| {
        let keys = format!(
            "storage = \"volatile\"\ninstance = {instance:?}\nlimits = {{ tmp = \"8KiB\", concurrency = 1 }}"
        );
        TestHost::start(&service("bounds", &guest("fixture-bounds"), &keys)).await
    };
    let appended = async |host: &TestHost| {
        let mut lengths = Vec::new();
        for _ in 0..4 {
            let length = host.call("bounds.append", &["3000"]).await;
            lengths.extend(length.expect("call should succeed"));
        }
        lengths.join(" ")
    };
    let host = start("per-call").await;
    assert_eq!(appended(&host).await, ["ok(3000)"; 4].join(" "));
    host.stop().await;

    let host = start("pooled").await;
    let expected = r#"ok(3000) ok(6000) err("insufficient-space") ok(3000)"#;
    assert_eq!(appended(&host).await, expected);
    let log = host.log("bounds").await;
    let reports = log.iter().filter(|line| line.contains("raise limits.tmp"));
    assert_eq!(reports.count(), 1, "{log:?}");
    host.stop().await;
}
