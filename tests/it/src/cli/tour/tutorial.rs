//! Follows docs/tutorial.md in an empty directory, on free ports.
//!
//! `sh` blocks run as in the tour, and each `bookshop-host run` first stops the previous one. A
//! block marked `diff PATH` is applied to that file, and one marked `toml PATH` is appended to it.

use super::{RUN, Shell, blocks, read, stop};
use crate::support::cluster::free_ports;
use crate::support::paths;
use std::path::Path;

pub(super) const PAGE: &str = "docs/tutorial.md";

/// Every port in the page and in the cluster file that `new` generates.
const PORTS: [u16; 12] = [
    8080, 8081, 8082, 7101, 7102, 7103, 7201, 7202, 7203, 9101, 9102, 9103,
];

/// Replaces each of [`PORTS`] with the corresponding free port.
fn with_ports(text: &str, free: &[u16]) -> String {
    let mut text = text.to_owned();
    // Free ports start with 1 or 2, so no replacement is replaced again.
    for (from, to) in PORTS.iter().zip(free) {
        text = text.replace(&format!(":{from}"), &format!(":{to}"));
    }
    text
}

fn edit(file: &Path, change: impl FnOnce(&str) -> String) {
    let text = std::fs::read_to_string(file);
    let text = text.unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    std::fs::write(file, change(&text)).expect("failed to write the file");
}

/// Applies one hunk, whose context and removed lines must occur exactly once in `text`.
fn patched(text: &str, hunk: &[&str]) -> String {
    let without = |sign: char| {
        let mut side = String::new();
        for line in hunk.iter().filter(|line| !line.starts_with(sign)) {
            side.push_str(line.get(1..).unwrap_or_default());
            side.push('\n');
        }
        side
    };
    let (old, new) = (without('+'), without('-'));
    let count = text.matches(old.as_str()).count();
    assert_eq!(count, 1, "occurrences of\n{old}in\n{text}");
    text.replace(old.as_str(), &new)
}

#[tokio::test]
async fn the_tutorial_works_as_written() {
    let directory = paths::data().join(paths::unique("tutorial"));
    // An earlier run may have had the same process ID.
    let _ = std::fs::remove_dir_all(&directory);
    std::fs::create_dir_all(&directory).expect("failed to create the directory");
    let ports = free_ports(PORTS.len());
    let mut shell = Shell {
        directory: directory.clone(),
        admin: Some(with_ports("127.0.0.1:9101", &ports)),
        log: directory.join("run.log"),
    };
    let page = with_ports(&read(PAGE), &ports);
    let mut cluster = None;
    for block in blocks(&page) {
        match block.mark.split_once(' ') {
            Some(("diff", file)) => edit(&shell.directory.join(file), |text| {
                patched(text, &block.lines)
            }),
            Some(("toml", file)) => edit(&shell.directory.join(file), |text| {
                format!("{text}\n{}\n", block.lines.join("\n"))
            }),
            _ => {
                assert_eq!(block.mark, "sh", "{PAGE} has a block that is not tested");
                for &line in &block.lines {
                    if let Some(application) = line.strip_prefix("cd ") {
                        shell.directory.push(application);
                        let file = shell.directory.join("config/cluster.toml");
                        edit(&file, |text| with_ports(text, &ports));
                    } else if line.starts_with(RUN) {
                        if let Some(previous) = cluster.take() {
                            stop(previous).await;
                        }
                        cluster = Some(shell.start(line, &shell.log).await);
                    } else {
                        shell.check(PAGE, line).await;
                    }
                }
            }
        }
    }
    stop(cluster.expect("the tutorial should start a cluster")).await;
    // After a failure, the directory stays for inspection.
    std::fs::remove_dir_all(&directory).expect("failed to remove the directory");
}
