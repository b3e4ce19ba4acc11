//! The packages for cargo: the program with its components already built, since their sources are packages of their own, and its libraries.

use super::program::Program;
use super::{copy, empty};
use crate::command::{cargo, succeeds};
use crate::workspace::PROGRAM;
use anyhow::{Result, bail};
use std::path::PathBuf;

/// The libraries that the program needs and that no registry has, and the program.
const PACKAGES: [&str; 3] = ["bookshop-wasi", "shop-load", PROGRAM];

/// Makes them.
///
/// # Errors
/// Cargo cannot be run, or refuses them.
pub fn make(built: &Program) -> Result<Vec<PathBuf>> {
    let folder = empty(built.root.join("host/built"))?;
    for entry in std::fs::read_dir(&built.components)? {
        let path = entry?.path();
        let is_wanted = path
            .extension()
            .is_some_and(|it| it == "wasm" || it == "rs");
        if let Some(name) = path.file_name().filter(|_| is_wanted) {
            copy(&path, &folder.join(name))?;
        }
    }
    // Not verified: that compiles the engine again. Those who install it do so.
    let mut arguments = vec!["package", "--allow-dirty", "--no-verify"];
    arguments.extend(PACKAGES.iter().flat_map(|name| ["--package", name]));
    let is_packed = succeeds(cargo(&built.root, &arguments));
    // In a clone they would only be old.
    std::fs::remove_dir_all(folder)?;
    if !is_packed? {
        bail!("cargo does not pack them");
    }
    let packed = built.folder.with_file_name("package");
    let file = |name: &str| packed.join(format!("{name}-{}.crate", built.version));
    Ok(PACKAGES.map(file).into())
}
