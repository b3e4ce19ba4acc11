//! The compiler settings of a test run.
//!
//! The host's crates are compiled twice: as libraries and with their unit tests. Both use one low
//! optimisation level, because a second level would compile every library a third time.
//! Dependencies keep their release settings, so `cargo run --release` shares them.

use super::Extent;
use crate::command::cargo;
use crate::workspace::{PROGRAM, Workspace};
use anyhow::{Context, Result};
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Runs cargo with the settings of a test run.
pub struct Profile {
    root: PathBuf,
    /// The cargo option that names the settings file.
    option: String,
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
            for name in workspace.host_crates() {
                let table = format!("profile.release.package.{name}");
                // The CLI is the largest crate, and no call passes through it.
                let level = u8::from(name != PROGRAM);
                writeln!(settings, "{table}.opt-level = {level}")?;
                writeln!(settings, "{table}.incremental = {}", !is_ci)?;
            }
        }
        let file = workspace.target().join("test-profile.toml");
        let cannot = || format!("cannot write {}", file.display());
        std::fs::create_dir_all(workspace.target()).with_context(cannot)?;
        // A parallel step may be reading the file.
        if !std::fs::read_to_string(&file).is_ok_and(|old| old == settings) {
            std::fs::write(&file, settings).with_context(cannot)?;
        }
        Ok(Self {
            root: root.to_owned(),
            option: format!("--config={}", file.display()),
        })
    }

    /// Returns a cargo command for `packages`. `command` may have options, but no `--`.
    pub fn cargo(&self, command: &[&str], packages: &[&str]) -> Command {
        let mut command = cargo(&self.root, command);
        command.arg(&self.option);
        command.args(packages.iter().flat_map(|name| ["--package", name]));
        command
    }
}
