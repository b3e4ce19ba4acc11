//! The package for Debian and its derivatives: the binary, the manual, and a service with a
//! dedicated user that starts once it has an application.

use super::program::Program;
use super::tarball::DOCUMENTS;
use super::{copy, empty};
use crate::command::{output, program, succeeds};
use anyhow::{Context, Result, bail};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

const UNITS: [&str; 2] = ["bookshop-host.service", "bookshop-host.socket"];

/// The `postinst` script.
const INSTALLED: &str = r#"#!/bin/sh
set -e
if [ "$1" = configure ] && ! getent passwd bookshop-host > /dev/null; then
    useradd --system --user-group --home-dir /var/lib/bookshop-host --shell /usr/sbin/nologin bookshop-host
fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
fi
# A running host keeps its current binary. The operator restarts the hosts one at a time.
"#;

/// The `prerm` script.
const REMOVING: &str = r#"#!/bin/sh
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
    systemctl disable --now bookshop-host.service bookshop-host.socket
fi
"#;

/// Builds the package.
///
/// # Errors
/// A file cannot be written, or `dpkg-deb` cannot be run.
pub fn make(built: &Program) -> Result<Vec<PathBuf>> {
    let architecture = output(program(&built.root, "dpkg", &["--print-architecture"]));
    let architecture = architecture.context("cannot run dpkg; build this package on Debian")?;
    let architecture = architecture.trim();
    let folder = empty(built.folder.join("deb"))?;
    copy(&built.file, &folder.join("usr/bin/bookshop-host"))?;
    for unit in UNITS {
        let from = built.root.join("config/systemd").join(unit);
        copy(&from, &folder.join("usr/lib/systemd/system").join(unit))?;
    }
    let documents = folder.join("usr/share/doc/bookshop-host");
    for document in DOCUMENTS {
        copy(&built.root.join(document), &documents.join(document))?;
    }
    copy(
        &built.root.join("LICENSE-MIT"),
        &documents.join("copyright"),
    )?;
    std::fs::create_dir_all(folder.join("etc/bookshop-host"))?;
    let control = format!(
        "Package: bookshop-host\nVersion: {}\nArchitecture: {architecture}\nMaintainer: The Bookshop Host authors <bookshop-host@localhost>\nDepends: libc6 (>= {}), libgcc-s1, passwd\nSection: net\nPriority: optional\nDescription: Runs distributed applications made of WebAssembly components\n A single binary that links services, routes calls between hosts, replicates\n their state, and restarts them after failures. Try it: bookshop-host demo\n",
        built.version,
        libc(built)?
    );
    write(&folder.join("DEBIAN/control"), &control, 0o644)?;
    write(&folder.join("DEBIAN/postinst"), INSTALLED, 0o755)?;
    write(&folder.join("DEBIAN/prerm"), REMOVING, 0o755)?;
    let file = format!("bookshop-host_{}_{architecture}.deb", built.version);
    let file = built.folder.join(file);
    let (from, to) = (folder.display().to_string(), file.display().to_string());
    let arguments = ["--root-owner-group", "--build", &from, &to];
    let mut command = program(&built.root, "dpkg-deb", &arguments);
    command.env("SOURCE_DATE_EPOCH", "0");
    if !succeeds(command)? {
        bail!("dpkg-deb failed");
    }
    std::fs::remove_dir_all(folder)?;
    Ok(vec![file])
}

fn write(path: &Path, text: &str, mode: u32) -> Result<()> {
    let folder = path.parent().context("the file has no parent directory")?;
    std::fs::create_dir_all(folder)?;
    std::fs::write(path, text)?;
    Ok(std::fs::set_permissions(
        path,
        std::fs::Permissions::from_mode(mode),
    )?)
}

/// Returns the oldest glibc version that has all the symbols the binary needs.
fn libc(built: &Program) -> Result<String> {
    let file = built.file.display().to_string();
    let symbols = output(program(&built.root, "objdump", &["-T", &file]));
    let symbols = symbols.context("cannot run objdump; install binutils")?;
    newest(&symbols).context("the binary imports no glibc symbols")
}

fn newest(symbols: &str) -> Option<String> {
    let versions = symbols.split("GLIBC_").skip(1).filter_map(|text| {
        let end = text.find(|c: char| c != '.' && !c.is_ascii_digit());
        let numbers = text[..end.unwrap_or(text.len())].split('.');
        numbers
            .map(|number| number.parse().ok())
            .collect::<Option<Vec<u32>>>()
    });
    let version = versions.max()?;
    let numbers: Vec<String> = version.iter().map(ToString::to_string).collect();
    Some(numbers.join("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_version_counts() {
        let symbols = "0 DF *UND* 0 (GLIBC_2.2.5) free\n0 DF *UND* 0 (GLIBC_2.34) dlsym\n0 DF *UND* 0 (GLIBC_2.9) x\n";
        assert_eq!(newest(symbols).as_deref(), Some("2.34"));
        assert_eq!(newest("nothing"), None);
    }
}
