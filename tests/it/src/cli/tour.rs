//! Runs the manual's commands exactly as written, page by page, against one running bookshop.
//!
//! Each line of a `sh` block is executed. It must succeed, and its output must contain the text
//! after `  # → `. With `  # eventually → ` it is repeated until it does, and with `  # fails → `
//! it must fail. `bookshop-host run` runs in the background until the end of the page.
//!
//! A block marked with a language and a path, such as `toml config/greeter.toml`, must match that
//! file. Other blocks are ignored.
//!
//! Uses the ports of config/cluster.toml and config/greeter.toml, so it cannot run while another
//! bookshop is up.

mod tutorial;

use crate::support::cluster::{PATIENCE, is_everything_tried, kill, until, until_within};
use crate::support::paths;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::{Duration, Instant};
use tokio::process::{Child, Command};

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
    LANGUAGES,
];

/// This page builds a Go service, so its commands run only with `cargo xtask test --all`.
const LANGUAGES: &str = "docs/languages.md";

/// Commands to skip: the test starts the built binary itself, and is already part of the test run.
const NOT_TYPED: [&str; 2] = ["cargo run -- run config/cluster.toml", "cargo xtask test"];

/// The slowest commands build components, on a machine that is also running other builds.
const COMMAND_MAX: Duration = Duration::from_secs(300);

/// A first `run` may also install build tools.
const START_MAX: Duration = Duration::from_secs(600);

/// The pause between attempts of a command that succeeds eventually.
const RETRY_EVERY: Duration = Duration::from_millis(250);

/// The start of a command that runs until the reader presses Ctrl-C.
const RUN: &str = "bookshop-host run ";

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

/// The outcome that a page promises for a command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Succeeds,
    SucceedsEventually,
    Fails,
}

/// Splits a line into its command, its outcome and the text that its output must contain.
fn parse(line: &str) -> (&str, Outcome, &str) {
    for (separator, outcome) in [
        ("  # → ", Outcome::Succeeds),
        ("  # eventually → ", Outcome::SucceedsEventually),
        ("  # fails → ", Outcome::Fails),
    ] {
        if let Some((command, expected)) = line.split_once(separator) {
            return (command, outcome, expected);
        }
    }
    (line, Outcome::Succeeds, "")
}

/// The reader's terminal, with the built binary on its `PATH`.
struct Shell {
    directory: PathBuf,
    /// Replaces the CLI's default admin address.
    admin: Option<String>,
    /// The hosts' log. Its end is shown if a command fails.
    log: PathBuf,
}

impl Shell {
    fn command(&self, line: &str) -> Command {
        let program = paths::program();
        let programs = program.parent().expect("the binary is in a directory");
        let path = std::env::var("PATH").expect("PATH should be set");
        let mut command = Command::new("bash");
        command
            .args(["-c", line])
            .current_dir(&self.directory)
            .env("PATH", format!("{}:{path}", programs.display()))
            .stdin(Stdio::null())
            .kill_on_drop(true);
        if let Some(admin) = &self.admin {
            command.env("BOOKSHOP_ADMIN", admin);
        }
        command
    }

    async fn output(&self, line: &str) -> Output {
        let mut command = self.command(line);
        let output = tokio::time::timeout(COMMAND_MAX, command.output()).await;
        let output = output.unwrap_or_else(|_| panic!("{line}\ntimed out"));
        output.expect("failed to run bash")
    }

    /// Runs a line of `page`, and asserts that it has the outcome in its comment.
    async fn check(&self, page: &str, line: &str) {
        let (command, outcome, expected) = parse(line);
        let started = Instant::now();
        loop {
            let output = self.output(command).await;
            let printed =
                String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
            let should_succeed = outcome != Outcome::Fails;
            if output.status.success() == should_succeed && printed.contains(expected) {
                return;
            }
            assert!(
                outcome == Outcome::SucceedsEventually && started.elapsed() < PATIENCE,
                "{page}: {line}\n{}\n{printed}\n{}",
                output.status,
                end_of(&self.log)
            );
            tokio::time::sleep(RETRY_EVERY).await;
        }
    }

    /// Starts a [`RUN`] command in the background, and waits until its cluster is up.
    async fn start(&self, line: &str, log: &Path) -> Child {
        let stdout = std::fs::File::create(log).expect("failed to create the log file");
        let stderr = stdout
            .try_clone()
            .expect("failed to clone the log file handle");
        let mut process = self
            .command(&format!("exec {line}"))
            .stdout(stdout)
            .stderr(stderr)
            .spawn()
            .expect("failed to run bash");
        until_within(START_MAX, &format!("`{line}` is up"), async || {
            let status = process.try_wait().expect("failed to poll the process");
            assert!(status.is_none(), "{line} exited\n{}", end_of(log));
            let printed = std::fs::read_to_string(log).unwrap_or_default();
            printed.contains(" is up: ").then_some(())
        })
        .await;
        process
    }
}

/// Stops a [`RUN`] command as Ctrl-C does, and asserts that it exits cleanly.
async fn stop(mut process: Child) {
    kill(process.id().expect("the process should be running"), "TERM").await;
    let status = process
        .wait()
        .await
        .expect("failed to wait for the process");
    assert!(status.success(), "{status}");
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
        if !page.ends_with(".md") || page == tutorial::PAGE {
            continue;
        }
        let has_commands = blocks(&read(&page)).iter().any(|block| block.mark == "sh");
        assert!(!has_commands || PAGES.contains(&page.as_str()), "{page}");
    }
}

#[tokio::test]
async fn every_command_of_the_manual_does_what_it_says() {
    let root = paths::repository();
    let _aside = Aside::put(root.join("target/bookshop"));
    let shell = Shell {
        directory: root,
        admin: None,
        log: paths::target().join("tour.log"),
    };
    let bookshop = shell
        .start("bookshop-host run config/cluster.toml", &shell.log)
        .await;
    until("the bookshop is up", async || {
        shell.output("curl -sf localhost:8080/checkout -d @config/order.json localhost:8081/checkout localhost:8082/checkout")
            .await
            .status
            .success()
            .then_some(())
    })
    .await;
    let built = paths::target().join("wasm32-wasip2").display().to_string();
    for page in PAGES {
        if page == LANGUAGES && !is_everything_tried() {
            continue;
        }
        let text = read(page);
        let commands = blocks(&text)
            .into_iter()
            .filter(|block| block.mark == "sh")
            .flat_map(|block| block.lines)
            .filter(|line| !line.is_empty() && !NOT_TYPED.contains(line));
        let mut applications = Vec::new();
        for line in commands {
            let line = line.replace("target/wasm32-wasip2", &built);
            if line.starts_with(RUN) {
                let log = paths::target().join(format!("tour-{}.log", applications.len()));
                applications.push(shell.start(&line, &log).await);
            } else {
                shell.check(page, &line).await;
            }
        }
        for application in applications {
            stop(application).await;
        }
    }
    stop(bookshop).await;
}
