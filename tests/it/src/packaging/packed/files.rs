//! Which of a service's `files` are included in a packed application, and which never are.

use super::{folder, pack};
use crate::durability::hosts::KEYS;
use crate::replication::group_fixture::run;
use crate::sandbox::hostile_host::assert_parts;
use crate::support::cluster::{Cluster, until, write_config_with};
use crate::support::paths;
use std::fs;
use std::os::unix::fs::{FileTypeExt, symlink};
use std::path::{Path, PathBuf};
use tokio::process::Command;

fn section(keys: &str) -> String {
    let program = paths::guest("fixture-program");
    format!("\n[service.program]\nwasm = {program:?}\n{keys}\n")
}

fn write(file: PathBuf, text: &str) {
    fs::create_dir_all(file.parent().expect("file should have a parent directory")).expect("made");
    fs::write(file, text).expect("written");
}

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

#[tokio::test]
async fn keys_tokens_secrets_and_data_reach_no_component_and_no_archive() {
    let secret = "config = { token = { file = \"secrets/token\" } }\n";
    let keys = format!("{secret}files = \".\"");
    let (file, addresses) = write_config_with(&["alpha"], KEYS, &section(&keys));
    let at = |path: &str| file.with_file_name(path);
    write(at("secrets/token"), "a secret of some length\n");
    let cluster = Cluster::spawn(&file, addresses, &[]);
    cluster.until_said("the cluster's data directory").await;
    let token = at("data/alpha/admin-token");
    until("the host has a token", async || {
        token.exists().then_some(())
    })
    .await;
    cluster.terminate().await;

    for name in ["linked/deep", "copied", "moved"] {
        fs::create_dir_all(at(name)).expect("made");
    }
    symlink("data/certs", at("link")).expect("linked");
    fs::hard_link(at("data/certs/alpha-key.pem"), at("linked/deep/a")).expect("linked");
    fs::copy(&token, at("copied/b")).expect("copied");
    write(at("moved/authority-key.pem"), "of another cluster");
    write(at("app/secrets/token"), "of another cluster");
    write(at("tls/client.key"), "of a database user");
    let address = format!(
        "postgres://db/shop?sslcert=c&sslkey={}",
        text(&at("tls/client.key"))
    );
    write(at("secrets/database"), &address);
    fs::copy(&file, at("app/cluster.toml")).expect("copied");
    let (original, archive) = (fs::read_to_string(&file).expect("there"), at("out.tar"));
    for (key, reason) in [
        ("files = \".\"", "data directory"),
        ("files = \"data/alpha\"", "the data of a host"),
        ("files = \"link\"", "the cluster's key directory"),
        ("files = \"secrets\"", "a secret"),
        ("files = \"linked\"", "a copy of a private key"),
        ("files = \"copied\"", "a copy of an admin token"),
        ("files = \"moved\"", "a private key"),
        ("files = \"app\"", "a secret"),
        (
            "files = \"tls\"\npostgres = { db = { file = \"secrets/database\" } }",
            "a secret",
        ),
        ("stdin = \"secrets/token\"", "a secret"),
        ("stdin = \"data/alpha/read-token\"", "the data of a host"),
    ] {
        write(file.clone(), &original.replace("files = \".\"", key));
        for command in [
            &["pack", text(&file), "-o", text(&archive)][..],
            &["check", text(&file)],
        ] {
            let (code, output, errors) = run(command).await;
            assert_eq!(code, 1, "{key}: {output}{errors}");
            assert_parts(&(output + &errors), &["would expose", reason]);
        }
    }
    assert!(!archive.exists());
    for name in ["data/certs", "data/alpha", "app"] {
        let exec = Command::new(paths::program())
            .args(["exec", "--files", text(&at(name))])
            .arg(paths::guest("fixture-program"))
            .env("XDG_CACHE_HOME", paths::data())
            .output();
        let errors = exec.await.expect("failed to run the binary").stderr;
        assert_parts(&String::from_utf8_lossy(&errors), &["would expose"]);
    }
    paths::remove_kept(&at("data/alpha"));
}

#[tokio::test]
async fn a_packed_folder_has_what_the_directory_has() {
    let keys = "files = \"site\"\nstdin = \".env\"\nargs = [\"list\", \"/\"]";
    let (file, addresses) = write_config_with(&["alpha"], KEYS, &section(keys));
    let site = file.with_file_name("site");
    let long = "n".repeat(255);
    for name in [".env", "a/.env.local", ".git/config"] {
        write(site.join(name), "left out");
    }
    symlink(".git/config", site.join("config")).expect("linked");
    write(file.with_file_name(".env"), "named on purpose");
    write(site.join(&long), "long");
    fs::create_dir(site.join("empty")).expect("made");
    (0..300).for_each(|page| write(site.join(format!("pages/{page}")), "page"));
    let archive = folder().join("site.tar");
    pack(&file, &archive).await;
    let bytes = fs::read(&archive).expect("failed to read the archive");
    let has = |part: &str| bytes.windows(part.len()).any(|it| it == part.as_bytes());
    assert!(has("named on purpose") && !has("left out"));
    assert!(!has("pages/0\""), "files should not get one layer each");

    let data = archive.with_file_name("test-data");
    fs::create_dir(&data).expect("made");
    crate::support::cluster::share_compiled(&data);
    let cluster = Cluster::spawn(&archive, addresses, &[]);
    cluster.until_said("/pages 0").await;
    let ended = cluster.terminate().await;
    let listed = ended.lines.iter().filter_map(|line| line.split_once(" /"));
    let listed: Vec<&str> = listed
        .map(|(_, entry)| entry)
        .filter(|it| !it.contains('/'))
        .collect();
    assert_eq!(
        listed,
        ["a 0", "empty 0", &format!("{long} 4"), "pages 0", "tmp 0"]
    );
    paths::remove_kept(&data.join("alpha"));
}

#[tokio::test]
async fn what_hosts_could_not_load_is_not_packed() {
    let keys = "files = \"site\"\nlimits = { files = \"8KiB\" }";
    let (file, _) = write_config_with(&["alpha"], KEYS, &section(keys));
    write(file.with_file_name("site/a"), &"x".repeat(5_000));
    symlink("a", file.with_file_name("site/b")).expect("linked");
    let archive = file.with_file_name("out.tar");
    let (code, _, printed) = run(&["pack", text(&file), "-o", text(&archive)]).await;
    assert_eq!(code, 1, "{printed}");
    assert_parts(
        &printed,
        &["each link in its files with a copy", "raise limits.files"],
    );
}

#[tokio::test]
async fn an_archive_goes_to_standard_output_and_into_pipes() {
    let (file, _) = write_config_with(&["alpha"], KEYS, &section(""));
    let here = folder();
    pack(&file, &here.join("file.tar")).await;
    let expected = fs::read(here.join("file.tar")).expect("failed to read the archive");
    let shell = async |script: &str| {
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).arg(paths::program()).arg(&file);
        shell
            .current_dir(&here)
            .output()
            .await
            .expect("failed to run the binary")
            .stdout
    };
    assert!(shell(r#""$0" pack "$1" -o - --json"#).await == expected);
    assert!(!here.join("-").exists());
    let piped = r#"mkfifo pipe; timeout 60 cat pipe & "$0" pack "$1" -o pipe >&2; wait"#;
    assert!(shell(piped).await == expected);
    let pipe = fs::metadata(here.join("pipe")).expect("pipe should exist");
    assert!(pipe.file_type().is_fifo());
}
