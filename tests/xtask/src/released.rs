//! `cargo xtask test released`: checks the current binary against the data, commands, components
//! and clients of earlier releases.

use crate::command::{Stream, program, watch};
use crate::shop::Shop;
use crate::totals::Totals;
use crate::workspace::{PROGRAM, Workspace};
use anyhow::Result;
use std::path::Path;
use std::process::Command;

/// The releases, oldest first. The `check.py` in each release's directory opens its data and
/// exercises its commands and routes.
const RELEASES: [&str; 2] = ["f895dda", "88d37bd"];

/// The package of the client program that is written against the released client library.
pub const CLIENT: &str = "released-program";

/// Returns whether a repository-relative path is a release's directory. These directories never
/// change, so no style rule applies to them.
pub fn is_release_folder(path: &str) -> bool {
    path.strip_prefix("tests/released/")
        .is_some_and(|name| RELEASES.contains(&name))
}

/// Runs the compatibility checks and returns their totals. Everything must already be built.
///
/// # Errors
/// Python 3 or a binary is missing.
pub fn run(root: &Path) -> Result<Totals> {
    let release = Workspace::read(root)?.target().join("release");
    let host = release.join(PROGRAM);
    let mut totals = Totals::default();
    for name in RELEASES {
        let check = format!("tests/released/{name}/check.py");
        totals += count(program(root, "python3", &[&check, &host.to_string_lossy()]))?;
    }
    let shop = Shop::start(root, "released")?;
    let client = release.join(CLIENT);
    totals += count(program(
        root,
        &client.to_string_lossy(),
        &[&shop.api().to_string()],
    ))?;
    Ok(totals)
}

/// Runs a check and parses its final `N passed, N failed` line.
fn count(command: Command) -> Result<Totals> {
    let mut last = None;
    let ok = watch(command, Stream::Output, |line| {
        last = Totals::of_suite(line).or(last)
    })?;
    let mut totals = last.unwrap_or_default();
    if !ok && totals.failed == 0 {
        totals.failed = 1;
    }
    Ok(totals)
}
