//! Services as `bookshop-host new` writes them: built by the tools of their languages, run, called, and edited while they run.
//!
//! Tools come from the usual registries and stay below the target folder.

use crate::between_cluster::call_with;
use crate::cluster::{Addresses, Cluster, free_ports, is_everything_tried, share_compiled, until};
use crate::paths;
use bookshop_host::client::CallOptions;
use serde_json::json;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Folders in which tools are installed: they know their own path, so they stay where they are.
const TOOLS: [&str; 3] = [".venv", "node_modules", "target"];
const LANGUAGES: [&str; 6] = ["python", "javascript", "typescript", "rust", "go", "c"];

fn new(folder: &Path, arguments: &[&str]) {
    let made = Command::new(paths::program())
        .arg("new")
        .arg(folder)
        .args(arguments)
        .output();
    let made = made.expect("the program starts");
    assert!(
        made.status.success(),
        "{}",
        String::from_utf8_lossy(&made.stderr)
    );
}

/// Removes what an earlier run left, but for tools.
fn clear(folder: &Path) {
    for entry in std::fs::read_dir(folder).into_iter().flatten() {
        let entry = entry.expect("it can be read");
        let is_tool = TOOLS.iter().any(|tool| entry.file_name() == *tool);
        if entry.file_type().expect("it has one").is_dir() {
            if !is_tool {
                clear(&entry.path());
            }
        } else {
            std::fs::remove_file(entry.path()).expect("it can be removed");
        }
    }
}

/// Runs the unit test of a new service, by the command in the table of the manual.
fn assert_tested(service: &Path, language: &str) {
    let page = include_str!("../../../docs/languages.md");
    let row = page
        .lines()
        .find(|line| line.starts_with(&format!("| `{language}` |")));
    let command = row.and_then(|row| row.split('|').nth(5)?.split('`').nth(1));
    let command = command.expect("the manual has the language");
    let tested = Command::new("sh")
        .args(["-c", command])
        .current_dir(service)
        .output();
    let tested = tested.expect("there is a shell");
    assert!(tested.status.success(), "{command}: {tested:?}");
}

/// Copies the wish list of the bookshop, in plain Python; returns its section of the cluster file, with one copy of its state.
fn copy_wish_list(to: &Path) -> String {
    let repository = paths::repository();
    let from = repository.join("components/languages/wish-list");
    std::fs::create_dir_all(to.join("wit")).expect("the folder can be made");
    for file in [
        "app.py",
        "kept.py",
        "wishes.py",
        "requirements.txt",
        "wit/world.wit",
    ] {
        std::fs::copy(from.join(file), to.join(file)).expect("it can be copied");
    }
    let text = std::fs::read_to_string(repository.join("config/languages.toml"));
    let text = text.expect("it is there");
    let (_, section) = text.split_once("[service.wish-list]").expect("it has it");
    let (section, _) = section.split_once("\n\n#").expect("others follow");
    let section = section.replace("../components/languages/", "../");
    let section = section.replace("replicas = 3", "replicas = 1");
    format!("\n[service.wish-list]{section}\n")
}

/// An application with a service in each language, on ports of its own.
fn application() -> (PathBuf, Addresses) {
    let shop = paths::data().join("languages/shop");
    clear(&shop);
    let _ = std::fs::remove_dir_all(shop.join("data"));
    new(&shop, &["--lang", "javascript", "--export", "greeter"]);
    for language in LANGUAGES {
        new(&shop.join(language), &["--lang", language, "--http"]);
    }
    std::fs::create_dir_all(shop.join("data")).expect("the folder can be made");
    share_compiled(&shop.join("data"));
    let file = shop.join("config/cluster.toml");
    let ports = free_ports(4);
    let at = |index: usize| SocketAddr::from(([127, 0, 0, 1], ports[index]));
    let text = std::fs::read_to_string(&file).expect("it was written");
    let text = text + &copy_wish_list(&shop.join("wish-list"));
    let text =
        ["8080", "7101", "7201", "9101"]
            .iter()
            .zip(&ports)
            .fold(text, |text, (from, to)| {
                assert!(text.contains(&format!(":{from}")), "{text}");
                text.replace(&format!(":{from}"), &format!(":{to}"))
            });
    std::fs::write(&file, text).expect("it can be written");
    let addresses = Addresses {
        name: "alpha",
        http: at(0),
        peer: at(1),
        api: at(2),
        admin: at(3),
    };
    (file, addresses)
}

/// What a GET of `path` is answered with; nothing while nobody answers.
async fn get(address: SocketAddr, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    let answer = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(request.as_bytes()).await?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await?;
        std::io::Result::Ok(answer)
    };
    answer.await.unwrap_or_default()
}

#[tokio::test]
async fn services_in_every_language_are_built_run_and_edited() {
    let (file, addresses) = application();
    let http = addresses.http;
    let cluster = Cluster::spawn_by("dev", &file, vec![addresses], &[]);
    cluster.until_built().await;
    let until_said = async |language: &str, text: &str| {
        // The first that answers HTTP has all paths that no other has.
        let path = match language == LANGUAGES[0] {
            true => "/Ann".to_owned(),
            false => format!("/{language}/Ann"),
        };
        until(&format!("{language} says {text}"), async || {
            get(http, &path).await.contains(text).then_some(())
        })
        .await;
    };
    for language in LANGUAGES {
        until_said(language, "Hello, Ann!").await;
    }
    let options = CallOptions::default();
    let greeted = call_with(
        &cluster,
        "alpha",
        "greeter.greet",
        &json!(["Ann"]),
        &options,
    )
    .await;
    assert_eq!(greeted.expect("it answers"), json!("Hello, Ann!"));

    let call = async |function: &str, arguments: serde_json::Value| {
        let called = call_with(&cluster, "alpha", function, &arguments, &options).await;
        called.expect("it answers")
    };
    for customer in ["Ann", "Bob", "Ann"] {
        let books = call("wish-list.add", json!([customer, "Emma"])).await;
        assert_eq!(books, json!(["Emma"]));
    }
    assert_eq!(
        call("wish-list.popular", json!([5])).await,
        json!([["Emma", 2]])
    );

    // That of Rust compiles its dependencies once more.
    let is_all = is_everything_tried();
    for language in LANGUAGES.into_iter().filter(|it| is_all || *it != "rust") {
        assert_tested(&file.with_file_name("..").join(language), language);
    }

    until("the cluster has its first value", async || {
        let state = cluster.admin("alpha", "/v1/control", None).await?;
        (state["standings"].as_array()?.len() == 1).then_some(())
    })
    .await;
    for (language, source) in [("javascript", "service.js"), ("python", "service.py")] {
        let folder = file.parent().expect("it is in a folder").join("..");
        let source = folder.join(language).join(source);
        let text = std::fs::read_to_string(&source).expect("it was written");
        std::fs::write(&source, text.replace("Hello", "Tere")).expect("it can be written");
        until_said(language, "Tere, Ann!").await;
    }
    let ended = cluster.terminate().await;
    assert!(ended.status.success(), "{}", ended.lines.join("\n"));
}
