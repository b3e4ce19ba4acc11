//! Reads WIT packages, both built-in ones and those in an application's directories.
//!
//! This module is independent of the packages' purpose. It writes a world's dependencies as files
//! that any toolchain can read.

use crate::cli::wit_sync::sync_view;
use bookshop_os::Disk;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use wit_component::WitPrinter;
use wit_parser::{PackageId, PackageName, Resolve, SourceMap, UnresolvedPackageGroup};

macro_rules! files {
    ($($path:literal)*) => {
        &[$(($path, include_str!(concat!("../../../wit/", $path)))),*]
    };
}

/// The WASI packages that the host provides, one per file.
const WASI: &[(&str, &str)] = files![
    "deps/cli-0.3.wit" "deps/cli.wit" "deps/clocks-0.3.wit" "deps/clocks.wit" "deps/config.wit" "deps/filesystem.wit" "deps/http.wit"
    "deps/io.wit" "deps/keyvalue-draft2.wit" "deps/keyvalue.wit" "deps/logging.wit" "deps/random.wit" "deps/sockets.wit"
];

/// The platform package: the host's interfaces beyond WASI.
const PLATFORM: &[(&str, &str)] = files![
    "platform/call-error.wit" "platform/changes.wit" "platform/context.wit" "platform/lifecycle.wit" "platform/migration.wit"
    "platform/outbox.wit" "platform/passwords.wit" "platform/postgres.wit" "platform/scratch.wit" "platform/sql.wit" "platform/storage.wit"
    "platform/telemetry.wit" "platform/timers.wit"
];

/// Whether functions that may block are marked `async`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// Keep `async`.
    Async,
    /// Remove `async`, for toolchains that do not support it and for components that export
    /// synchronous functions.
    Sync,
}

/// Whether to include a package's worlds. Worlds can depend on packages that the interfaces do not
/// need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Worlds {
    /// Include the worlds.
    Kept,
    /// Interfaces only.
    Dropped,
}

/// Returns all built-in packages.
#[must_use]
pub(crate) fn built_in() -> Resolve {
    let wasi = WASI.iter().map(|file| group(&[*file]));
    let groups = wasi.collect::<Result<Vec<_>, String>>();
    let packages = groups.and_then(|wasi| resolved(group(PLATFORM)?, wasi));
    packages.expect("built-in packages are valid and tested").0
}

/// Reads the package in `folder` and those in its `deps` directory. Built-in packages need not be
/// in `deps`.
///
/// # Errors
/// Returns a message if a file is unreadable or is not valid WIT.
pub(crate) fn read(disk: &dyn Disk, folder: &Path) -> Result<(Resolve, PackageId), String> {
    read_except(disk, folder, None)
}

/// Like [`read`], but ignores a copy of the platform package, which an earlier release may have
/// written.
///
/// # Errors
/// See [`read`].
pub(crate) fn read_with_current_platform(
    disk: &dyn Disk,
    folder: &Path,
) -> Result<(Resolve, PackageId), String> {
    read_except(disk, folder, Some(&group(PLATFORM)?.main.name))
}

fn read_except(
    disk: &dyn Disk,
    folder: &Path,
    ignored: Option<&PackageName>,
) -> Result<(Resolve, PackageId), String> {
    let text = |path: &Path| -> io::Result<(String, String)> {
        let text = String::from_utf8_lossy(&disk.read(path)?).into_owned();
        Ok((path.display().to_string(), text))
    };
    let package = |folder: &Path| -> Result<UnresolvedPackageGroup, String> {
        let files = disk.list(folder).and_then(|paths| {
            let paths = paths.iter().filter(|path| is_wit(path));
            paths.map(|path| text(path)).collect::<io::Result<Vec<_>>>()
        });
        let files = files.map_err(|error| format!("cannot read {}: {error}", folder.display()))?;
        group(&files)
    };
    let main = package(folder)?;
    let mut others = Vec::new();
    for path in disk.list(&folder.join("deps")).unwrap_or_default() {
        others.push(match is_wit(&path) {
            true => {
                let file = text(&path);
                group(&[file.map_err(|error| format!("cannot read {}: {error}", path.display()))?])?
            }
            false => match disk.list(&path) {
                Ok(_) => package(&path)?,
                Err(_) => continue,
            },
        });
    }
    others.retain(|it| Some(&it.main.name) != ignored);
    for files in WASI.chunks(1).chain([PLATFORM]) {
        let known = group(files)?;
        if others
            .iter()
            .chain([&main])
            .all(|it| it.main.name != known.main.name)
        {
            others.push(known);
        }
    }
    resolved(main, others)
}

fn is_wit(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "wit")
}

fn group<P: AsRef<str>, T: AsRef<str>>(files: &[(P, T)]) -> Result<UnresolvedPackageGroup, String> {
    let mut sources = SourceMap::new();
    for (path, text) in files {
        // Some editors start a file with a byte-order mark.
        sources.push_str(path.as_ref(), text.as_ref().trim_start_matches('\u{feff}'));
    }
    sources.parse().map_err(|(_, error)| format!("{error:#}"))
}

fn resolved(
    main: UnresolvedPackageGroup,
    others: Vec<UnresolvedPackageGroup>,
) -> Result<(Resolve, PackageId), String> {
    let mut resolve = Resolve {
        all_features: true,
        ..Resolve::default()
    };
    let package = resolve
        .push_groups(main, others)
        .map_err(|error| format!("{error:#}"))?;
    Ok((resolve, package))
}

/// Returns `wanted` and all their dependencies as one file per package, with names such as
/// `wasi-io-0.2.12.wit`.
///
/// # Errors
/// Returns a message if a package cannot be printed.
pub(crate) fn files(
    mut resolve: Resolve,
    wanted: &[PackageId],
    form: Form,
    worlds: Worlds,
) -> Result<BTreeMap<String, String>, String> {
    if worlds == Worlds::Dropped {
        for (_, package) in resolve.packages.iter_mut() {
            package.worlds.clear();
        }
    }
    let (mut left, mut files) = (wanted.to_vec(), BTreeMap::new());
    while let Some(id) = left.pop() {
        let name = &resolve.packages[id].name;
        let version = name.version.iter().map(|version| format!("-{version}"));
        let file = format!(
            "{}-{}{}.wit",
            name.namespace,
            name.name,
            version.collect::<String>()
        );
        if files.contains_key(&file) {
            continue;
        }
        let mut printer = WitPrinter::default();
        let printed = printer.print(&resolve, id, &[]);
        printed.map_err(|error| format!("{error:#}"))?;
        let text = printer.output.to_string();
        let text = match form {
            Form::Sync if text.contains("async func") => sync_view(&text),
            Form::Sync | Form::Async => text,
        };
        files.insert(file, text);
        left.extend(resolve.package_direct_deps(id));
    }
    Ok(files)
}

/// Escapes a name or `namespace:package/interface@version` for WIT source, putting `%` before each
/// keyword.
pub(crate) fn in_wit(id: &str) -> String {
    let (path, version) = id.split_at(id.find('@').unwrap_or(id.len()));
    let separators = [':', '/'];
    let escape = |part: &str| {
        let mark = if is_identifier(part.trim_end_matches(separators)) {
            ""
        } else {
            "%"
        };
        format!("{mark}{part}")
    };
    let parts = path.split_inclusive(separators).map(escape);
    parts.collect::<String>() + version
}

/// Uses the WIT parser, because new versions add keywords.
pub(crate) fn is_identifier(name: &str) -> bool {
    let text = format!("package a:b; interface {name} {{}}");
    Resolve::default().push_str("name.wit", &text).is_ok()
}
