//! The binary that all packages contain.

use super::empty;
use crate::command::{cargo, program, succeeds};
use crate::workspace::{PROGRAM, Workspace};
use anyhow::{Context, Result, bail};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Stdio;

/// The binary and its build outputs.
pub struct Program {
    /// The repository root.
    pub root: PathBuf,
    /// The output directory for packages.
    pub folder: PathBuf,
    /// The stripped binary.
    pub file: PathBuf,
    /// The build output directory with the embedded components.
    pub components: PathBuf,
    /// The binary's version.
    pub version: String,
}

impl Program {
    /// Builds the binary. Returns `None` if it does not compile.
    ///
    /// # Errors
    /// Cargo or `strip` cannot be run.
    pub fn build(root: &Path) -> Result<Option<Self>> {
        let workspace = Workspace::read(root)?;
        let folder = std::path::absolute(workspace.target())?.join("dist");
        let arguments = [
            "build",
            "--profile",
            "packaged",
            "--package",
            PROGRAM,
            "--features",
            "demo",
            "--message-format",
            "json-render-diagnostics",
        ];
        let mut command = cargo(root, &arguments);
        println!("$ cargo {}", arguments.join(" "));
        let built = command.stderr(Stdio::inherit()).output();
        let built = built.context("cannot run cargo")?;
        if !built.status.success() {
            return Ok(None);
        }
        let text = String::from_utf8(built.stdout).context("cargo's output is not UTF-8")?;
        let messages = text
            .lines()
            .filter_map(|line| serde_json::from_str(line).ok());
        let messages: Vec<Value> = messages.collect();
        let value = |package: &str, reason: &str, key: &str| {
            let mut values = messages.iter().filter(|it| it["reason"] == reason);
            let of_program = |it: &&Value| {
                let id = it["package_id"].as_str().unwrap_or_default();
                id.contains(package) && it[key].is_string()
            };
            let found = values.find(of_program);
            let text = found.and_then(|it| it[key].as_str());
            text.map(PathBuf::from)
                .with_context(|| format!("cargo did not report the {key}"))
        };
        let file = empty(folder.clone())?.join(PROGRAM);
        let executable = value("/host#", "compiler-artifact", "executable")?
            .display()
            .to_string();
        let stripped = file.display().to_string();
        if !succeeds(program(root, "strip", &["-o", &stripped, &executable]))? {
            bail!("cannot strip {executable}; install binutils");
        }
        Ok(Some(Self {
            components: value("/host/crates/embedded#", "build-script-executed", "out_dir")?,
            version: workspace.version(PROGRAM)?.to_owned(),
            root: root.to_owned(),
            folder,
            file,
        }))
    }
}
