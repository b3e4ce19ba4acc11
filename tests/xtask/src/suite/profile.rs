//! The compiler settings of a test run.
//!
//! The host's crates are compiled twice: as libraries and with their unit tests. Both use one low
//! optimisation level, because a second level would compile every library a third time.
//! Outside CI, dependencies keep their release settings, so `cargo run --release` shares them.

use super::Extent;
use crate::command::cargo;
use crate::workspace::{PROGRAM, Workspace};
use anyhow::{Context, Result};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Packages beside the host's crates that the tests keep busy.
const TOOLS: [&str; 3] = ["fuzz", "shop-load", "simulation"];

/// Large packages of the workspace in which the tests spend little time.
const UNOPTIMISED: [&str; 5] = [
    PROGRAM,
    "bench",
    "bookshop-admin",
    "bookshop-wasi",
    "released-program",
];

/// Dependencies that take longer to optimise than one test run spends in them.
const UNOPTIMISED_IN_CI: [&str; 5] = [
    "criterion",
    "libsqlite3-sys",
    "wasmtime-wasi",
    "wasmtime-wasi-http",
    "wit-component",
];

/// The cargo option that makes clippy compile the workspace's packages.
const CLIPPY: &str = "--config=build.rustc-workspace-wrapper='clippy-driver'";

/// Runs cargo with the settings of a test run.
pub struct Profile {
    root: PathBuf,
    /// The cargo option that names the settings file.
    option: String,
    /// The packages that clippy compiles, instead of checking them in a separate pass.
    linted: Vec<String>,
}

impl Profile {
    /// Writes the settings to the target directory.
    ///
    /// # Errors
    /// The target directory is not writable.
    pub fn write(root: &Path, workspace: &Workspace, extent: Extent) -> Result<Self> {
        // CI compiles everything once, and never reuses the result for a release build.
        let is_ci = std::env::var_os("CI").is_some();
        let mut settings = String::new();
        if is_ci {
            settings.push_str("profile.release.lto = \"off\"\n");
        }
        // `--all` runs for hours, which repays full optimisation.
        if extent != Extent::All {
            let own = [&workspace.host_crates()[..], &TOOLS, &UNOPTIMISED].concat();
            for name in BTreeSet::from_iter(own) {
                let table = format!("profile.release.package.{name}");
                let level = u8::from(!UNOPTIMISED.contains(&name));
                writeln!(settings, "{table}.opt-level = {level}")?;
                writeln!(settings, "{table}.incremental = {}", !is_ci)?;
            }
            if is_ci {
                for name in UNOPTIMISED_IN_CI {
                    writeln!(settings, "profile.release.package.{name}.opt-level = 0")?;
                }
            }
        }
        let file = workspace.target().join("test-profile.toml");
        let cannot = || format!("cannot write {}", file.display());
        std::fs::create_dir_all(workspace.target()).with_context(cannot)?;
        // A parallel step may be reading the file.
        if !std::fs::read_to_string(&file).is_ok_and(|old| old == settings) {
            std::fs::write(&file, settings).with_context(cannot)?;
        }
        // Clippy's code is slightly slower, and one of its errors would stop a contributor's tests.
        let [engine, _] = workspace.groups();
        let linted = engine
            .into_iter()
            .filter(|_| is_ci && extent != Extent::All);
        Ok(Self {
            linted: linted.map(str::to_owned).collect(),
            root: root.to_owned(),
            option: format!("--config={}", file.display()),
        })
    }

    /// Returns whether building `packages` also lints them.
    pub fn compiles_with_clippy(&self, packages: &[&str]) -> bool {
        self.linted.iter().any(|it| packages.contains(&it.as_str()))
    }

    /// Returns a cargo command for `packages`. `command` may have options, but no `--`.
    pub fn cargo(&self, command: &[&str], packages: &[&str]) -> Command {
        let mut command = cargo(&self.root, command);
        command.arg(&self.option);
        command.args(self.compiles_with_clippy(packages).then_some(CLIPPY));
        command.args(packages.iter().flat_map(|name| ["--package", name]));
        command
    }
}
