//! Builds everything that runs inside the host: `components/*`, `tests/fixtures/*` and
//! `tests/python/*`.

use crate::command::{cargo, output, program, succeeds};
use crate::python_guests;
use crate::workspace::Workspace;
use anyhow::{Result, bail};
use std::path::Path;

/// The compilation target of guests.
const TARGET: &str = "wasm32-wasip2";
/// The compilation target of the Raft component, which is built as part of the host.
const ENGINE_TARGET: &str = "wasm32-unknown-unknown";

/// The cargo profile of guests.
const PROFILE: &str = "component";

/// Builds every guest and returns whether all compiled.
///
/// # Errors
/// The target is missing and cannot be added, cargo cannot be run, or Python 3 is missing.
pub fn build(root: &Path) -> Result<bool> {
    ensure_targets(root)?;
    let workspace = Workspace::read(root)?;
    for guest in workspace.guests() {
        if !build_one(root, guest)? {
            return Ok(false);
        }
    }
    let target = std::path::absolute(workspace.target())?;
    python_guests::build(root, &target, &target.join(TARGET).join(PROFILE))
}

/// Builds one Rust guest and returns whether it compiled.
///
/// # Errors
/// Cargo cannot be run.
pub fn build_one(root: &Path, guest: &str) -> Result<bool> {
    // Build one at a time. Cargo unifies the features of packages built together, so a component's
    // bytes and digest would depend on what else is built.
    let arguments = [
        "build",
        "--target",
        TARGET,
        "--profile",
        PROFILE,
        "--package",
        guest,
    ];
    succeeds(cargo(root, &arguments))
}

/// Adds the WebAssembly targets to the toolchain if they are missing.
///
/// # Errors
/// A target is missing, and rustup is unavailable or fails.
pub fn ensure_targets(root: &Path) -> Result<()> {
    [TARGET, ENGINE_TARGET]
        .into_iter()
        .try_for_each(|target| ensure_target(root, target))
}

fn ensure_target(root: &Path, target: &str) -> Result<()> {
    let folder = output(program(
        root,
        "rustc",
        &["--print", "target-libdir", "--target", target],
    ));
    if folder.is_some_and(|folder| Path::new(folder.trim()).is_dir()) {
        return Ok(());
    }
    match succeeds(program(root, "rustup", &["target", "add", target])) {
        Ok(true) => Ok(()),
        Ok(false) => bail!("the target {target} is missing; run `rustup target add {target}`"),
        Err(error) => Err(error.context(format!(
            "the target {target} is missing and rustup cannot add it; install it manually"
        ))),
    }
}
