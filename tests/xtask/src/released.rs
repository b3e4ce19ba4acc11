//! `cargo xtask test released`: data, commands, components and programs of earlier releases, with the program of this checkout.

use crate::command::{Stream, program, watch};
use crate::shop::Shop;
use crate::totals::Totals;
use crate::workspace::{PROGRAM, Workspace};
use anyhow::Result;
use std::path::Path;
use std::process::Command;

/// The releases, oldest first. The `check.py` in each one's folder opens its data and uses its commands and routes.
const RELEASES: [&str; 2] = ["f895dda", "88d37bd"];

/// The package of the program that is written against the release's client.
pub const CLIENT: &str = "released-program";

/// Whether a path, relative to the repository, is the folder of a release. These folders never change, so no style rule applies to them.
pub fn is_release_folder(path: &str) -> bool {
    path.strip_prefix("tests/released/")
        .is_some_and(|name| RELEASES.contains(&name))
}

/// How many things work as they did, and how many do not. Everything is built.
///
/// # Errors
/// Python 3 or a program is missing.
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

/// Each check ends with `N passed, N failed`.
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
