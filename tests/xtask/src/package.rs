//! `cargo xtask package`: builds the installable packages. The build is reproducible and only uses
//! tools that every Debian system has.
//!
//! All packages share one stripped binary with the shop embedded.

mod crates;
mod debian;
mod image;
mod program;
mod tarball;

use anyhow::{Context, Result, bail};
use program::Program;
use std::path::{Path, PathBuf};

/// The available package kinds.
const KINDS: [&str; 4] = ["tarball", "deb", "image", "crate"];

/// Builds the named package kinds, or all of them.
///
/// # Errors
/// A kind is unknown, something does not compile, or a tool is missing.
pub fn run(root: &Path, kinds: &[&str]) -> Result<bool> {
    if let Some(kind) = kinds.iter().find(|kind| !KINDS.contains(*kind)) {
        bail!(
            "unknown package kind {kind}; expected one of {}",
            KINDS.join(", ")
        );
    }
    let Some(program) = Program::build(root)? else {
        return Ok(false);
    };
    let kinds = if kinds.is_empty() { &KINDS } else { kinds };
    for kind in kinds {
        let made = match *kind {
            "tarball" => tarball::make(&program)?,
            "deb" => debian::make(&program)?,
            "image" => image::make(&program)?,
            _ => crates::make(&program)?,
        };
        for file in made {
            println!("{}", file.display());
        }
    }
    Ok(true)
}

/// Creates or clears a directory.
fn empty(folder: PathBuf) -> Result<PathBuf> {
    if folder.exists() {
        std::fs::remove_dir_all(&folder)?;
    }
    std::fs::create_dir_all(&folder)?;
    Ok(folder)
}

/// Copies a file, or a directory recursively.
fn copy(from: &Path, to: &Path) -> Result<()> {
    let context = || format!("cannot copy {}", from.display());
    if from.is_dir() {
        std::fs::create_dir_all(to).with_context(context)?;
        for entry in std::fs::read_dir(from).with_context(context)? {
            let entry = entry.with_context(context)?;
            copy(&entry.path(), &to.join(entry.file_name()))?;
        }
        return Ok(());
    }
    let folder = to.parent().context("the file has no parent directory")?;
    std::fs::create_dir_all(folder).with_context(context)?;
    std::fs::copy(from, to).map(drop).with_context(context)
}
