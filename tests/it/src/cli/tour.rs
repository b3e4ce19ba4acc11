//! Runs the manual's commands exactly as written, page by page, against one running bookshop.
//!
//! Each line of a `sh` block is executed, and its output must contain the text after `  # → `. A
//! block marked with a language and a path, such as `rust components/examples/greeter/src/lib.rs`, must
//! match that file. Other blocks are ignored.
//!
//! Uses the ports of config/cluster.toml and config/greeter.toml, so it cannot run while another
//! bookshop is up.

use crate::support::cluster::until;
use crate::support::paths;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::process::Command;

/// The pages with commands, in execution order.
const PAGES: [&str; 9] = [
    "README.md",
    "docs/tour.md",
    "docs/services.md",
    "docs/observe.md",
    "docs/operate.md",
    "docs/packages.md",
    "docs/deploy.md",
    "docs/courses.md",
    "docs/languages.md",
];

/// Commands to skip: the test starts the built binary itself, and is already part of the test run.
const NOT_TYPED: [&str; 2] = [
    "cargo run --release -- run config/cluster.toml",
    "cargo xtask test",
];

/// The slowest commands build components, on a machine that is also running other builds.
const COMMAND_MAX: Duration = Duration::from_secs(300);

/// A fenced code block.
struct Block<'a> {
    /// The info string: a language and an optional path.
    mark: &'a str,
    lines: Vec<&'a str>,
}

fn blocks(page: &str) -> Vec<Block<'_>> {
    let mut blocks = Vec::new();
    let mut open: Option<Block<'_>> = None;
    for line in page.lines() {
        match (line.strip_prefix("```"), &mut open) {
            (Some(mark), None) => {
                let lines = Vec::new();
                open = Some(Block { mark, lines });
            }
            (Some(_), Some(_)) => blocks.extend(open.take()),
            (None, Some(block)) => block.lines.push(line),
            (None, None) => {}
        }
    }
    assert!(open.is_none(), "the last block of a page is not closed");
    blocks
}

fn read(page: &str) -> String {
    std::fs::read_to_string(paths::repository().join(page))
        .unwrap_or_else(|error| panic!("{page}: {error}"))
}

/// Returns the last lines of a file.
fn end_of(path: &Path) -> String {
    let text = std::fs::read_to_string(path).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(30)..].join("\n")
}

/// Moves this working copy's bookshop data aside during the tour, so that the tour starts empty.
struct Aside {
    kept: PathBuf,
    aside: PathBuf,
}

impl Aside {
    fn put(kept: PathBuf) -> Self {
        let aside = kept.with_extension("aside");
        // If the saved copy exists, an earlier tour was interrupted and the current data belongs to
        // that tour.
        let _ = if aside.exists() {
            std::fs::remove_dir_all(&kept)
        } else {
            std::fs::rename(&kept, &aside)
        };
        Self { kept, aside }
    }
}

impl Drop for Aside {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.kept);
        let _ = std::fs::rename(&self.aside, &self.kept);
    }
}

#[test]
fn files_in_the_manual_are_those_of_the_repository() {
    let mut shown = Vec::new();
    for page in PAGES {
        let text = read(page);
        for block in blocks(&text) {
            if let Some((_, path)) = block.mark.split_once(' ') {
                assert_eq!(
                    block.lines.join("\n") + "\n",
                    read(path),
                    "{path} in {page}"
                );
                shown.push(path.to_owned());
            }
        }
    }
    assert!(shown.contains(&"components/examples/greeter/src/lib.rs".to_owned()));
}

#[test]
fn every_page_with_commands_is_typed() {
    let folder = std::fs::read_dir(paths::repository().join("docs")).expect("failed to read docs");
    for page in folder {
        let name = page
            .expect("failed to read the directory entry")
            .file_name();
        let page = format!("docs/{}", name.display());
        let has_commands = blocks(&read(&page)).iter().any(|block| block.mark == "sh");
        assert!(!has_commands || PAGES.contains(&page.as_str()), "{page}");
    }
}

#[tokio::test]
async fn every_command_of_the_manual_does_what_it_says() {
    let root = paths::repository();
    let _aside = Aside::put(root.join("target/bookshop"));
    let path = format!(
        "{}:{}",
        paths::target().join("release").display(),
        std::env::var("PATH").expect("PATH should be set")
    );
    // The end of the hosts' log is shown if a command fails.
    let log = paths::target().join("tour.log");
    let stdout = std::fs::File::create(&log).expect("failed to create the log file");
    let stderr = stdout
        .try_clone()
        .expect("failed to clone the log file handle");
    let mut host = Command::new(paths::program())
        .args(["run", "config/cluster.toml"])
        .current_dir(&root)
        .stdin(Stdio::null())
        .stdout(stdout)
        .stderr(stderr)
        .kill_on_drop(true)
        .spawn()
        .expect("failed to run the binary");
    let shell = async |command: &str| {
        let output = Command::new("bash")
            .args(["-c", command])
            .current_dir(&root)
            .env("PATH", &path)
            .output();
        let output = tokio::time::timeout(COMMAND_MAX, output).await;
        let output = output.unwrap_or_else(|_| panic!("{command}\ntimed out"));
        output.expect("failed to run bash")
    };
    until("the bookshop is up", async || {
        shell("curl -sf localhost:8080/checkout -d @config/order.json localhost:8081/checkout localhost:8082/checkout")
            .await
            .status
            .success()
            .then_some(())
    })
    .await;
    let built = paths::target().join("wasm32-wasip2").display().to_string();
    for page in PAGES {
        let text = read(page);
        let commands = blocks(&text)
            .into_iter()
            .filter(|block| block.mark == "sh")
            .flat_map(|block| block.lines)
            .filter(|line| !line.is_empty() && !NOT_TYPED.contains(line));
        for line in commands {
            let (command, expected) = line.split_once("  # → ").unwrap_or((line, ""));
            let command = command.replace("target/wasm32-wasip2", &built);
            let output = shell(&command).await;
            let said =
                String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
            let shown = || format!("{page}: {command}\n{said}\n{}", end_of(&log));
            assert!(output.status.success(), "{}\n{}", output.status, shown());
            assert!(said.contains(expected), "no {expected:?} in {}", shown());
        }
    }
    crate::support::cluster::kill(host.id().expect("it runs"), "TERM").await;
    assert!(host.wait().await.expect("it ends").success());
}
