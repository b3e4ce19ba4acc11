//! A tarball to unpack anywhere: the binary, its manual, and the systemd units.

use super::program::Program;
use super::{copy, empty};
use crate::command::{program, succeeds};
use anyhow::{Result, bail};
use std::path::{Path, PathBuf};

/// Documents that ship with the binary.
pub const DOCUMENTS: [&str; 5] = [
    "README.md",
    "CHANGELOG.md",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "docs",
];

/// Builds the tarball.
///
/// # Errors
/// A file cannot be written, or `tar` cannot be run.
pub fn make(built: &Program) -> Result<Vec<PathBuf>> {
    let name = format!(
        "bookshop-host-{}-{}-linux",
        built.version,
        std::env::consts::ARCH
    );
    let folder = empty(built.folder.join(&name))?;
    copy(&built.file, &folder.join("bookshop-host"))?;
    for document in DOCUMENTS.into_iter().chain(["config/systemd"]) {
        copy(&built.root.join(document), &folder.join(document))?;
    }
    let archive = built.folder.join(format!("{name}.tar.gz"));
    // Omit the timestamp from the gzip header.
    let gzip = "--use-compress-program=gzip -n";
    tar(&built.folder, &archive, &[gzip], &[&name])?;
    std::fs::remove_dir_all(folder)?;
    Ok(vec![archive])
}

/// Archives `names` from `folder` reproducibly.
///
/// # Errors
/// `tar` cannot be run, or fails.
pub fn tar(folder: &Path, archive: &Path, options: &[&str], names: &[&str]) -> Result<()> {
    let (from, to) = (folder.display().to_string(), archive.display().to_string());
    let mut arguments = vec![
        "--file",
        &to,
        "--directory",
        &from,
        "--format=ustar",
        "--sort=name",
        "--mtime=@0",
        "--mode=u+rw,go+r-w,a+X",
        "--numeric-owner",
    ];
    if !options.contains(&"--append") {
        arguments.push("--create");
    }
    if !options.iter().any(|option| option.starts_with("--owner")) {
        arguments.extend(["--owner=0", "--group=0"]);
    }
    arguments.extend(options);
    arguments.extend(names);
    match succeeds(program(folder, "tar", &arguments))? {
        true => Ok(()),
        false => bail!("tar failed"),
    }
}
