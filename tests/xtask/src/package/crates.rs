//! The crates: the binary and its libraries. The binary's crate includes prebuilt components,
//! because their sources are separate packages.

use super::program::Program;
use super::{copy, empty};
use crate::command::{cargo, succeeds};
use crate::workspace::Workspace;
use anyhow::{Result, bail};
use std::path::PathBuf;

/// Builds the crates.
///
/// # Errors
/// Cargo cannot be run, or rejects the packages.
pub fn make(built: &Program) -> Result<Vec<PathBuf>> {
    let workspace = Workspace::read(&built.root)?;
    let packages = workspace.published();
    let folder = empty(built.root.join("host/crates/embedded/built"))?;
    for entry in std::fs::read_dir(&built.components)? {
        let path = entry?.path();
        let is_wanted = path
            .extension()
            .is_some_and(|it| it == "wasm" || it == "rs");
        if let Some(name) = path.file_name().filter(|_| is_wanted) {
            copy(&path, &folder.join(name))?;
        }
    }
    // Skip verification, which would compile wasmtime again. Installing the crate compiles it.
    let mut arguments = vec!["package", "--allow-dirty", "--no-verify"];
    arguments.extend(packages.iter().flat_map(|name| ["--package", name]));
    let is_packed = succeeds(cargo(&built.root, &arguments));
    // In a clone, the copies would only go stale.
    std::fs::remove_dir_all(folder)?;
    if !is_packed? {
        bail!("cargo package failed");
    }
    let packed = built.folder.with_file_name("package");
    let file = |name: &str| packed.join(format!("{name}-{}.crate", built.version));
    Ok(packages.into_iter().map(file).collect())
}
