//! WIT packages: those that are part of this program, and those in folders of an application.
//!
//! Nothing here knows what they are for; what a world needs of them is written out as files that any toolchain reads.

use crate::cli::wit_sync::sync_view;
use crate::os::Disk;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use wit_component::WitPrinter;
use wit_parser::{PackageId, Resolve, SourceMap, UnresolvedPackageGroup};

macro_rules! files {
    ($($path:literal)*) => {
        &[$(($path, include_str!(concat!("../../../wit/", $path)))),*]
    };
}

/// WASI as the host offers it: a package in each file.
const WASI: &[(&str, &str)] = files![
    "deps/cli-0.3.wit" "deps/cli.wit" "deps/clocks-0.3.wit" "deps/clocks.wit" "deps/config.wit" "deps/filesystem.wit" "deps/http.wit"
    "deps/io.wit" "deps/keyvalue-draft2.wit" "deps/keyvalue.wit" "deps/logging.wit" "deps/random.wit" "deps/sockets.wit"
];

/// The package of what the host offers beyond that.
const PLATFORM: &[(&str, &str)] = files![
    "platform/call-error.wit" "platform/changes.wit" "platform/context.wit" "platform/lifecycle.wit" "platform/migration.wit"
    "platform/outbox.wit" "platform/postgres.wit" "platform/scratch.wit" "platform/storage.wit" "platform/telemetry.wit"
    "platform/timers.wit"
];

/// Whether functions that may wait say so by `async`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// They do.
    Async,
    /// They do not: for toolchains that know no `async`, and for components that export functions without it.
    Sync,
}

/// Whether a package is written with its worlds. They name packages that interfaces alone do not need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Worlds {
    /// With them.
    Kept,
    /// Interfaces only.
    Dropped,
}

/// All packages that are part of this program.
#[must_use]
pub fn built_in() -> Resolve {
    let wasi = WASI.iter().map(|file| group(&[*file]));
    let groups = wasi.collect::<Result<Vec<_>, String>>();
    let packages = groups.and_then(|wasi| resolved(group(PLATFORM)?, wasi));
    packages
        .expect("they are part of this program, and a test reads them")
        .0
}

/// The package in `folder`, among those in its folder `deps`. What it uses of this program's packages it need not have there.
///
/// # Errors
/// A file cannot be read, or is no WIT; in words.
pub fn read(disk: &dyn Disk, folder: &Path) -> Result<(Resolve, PackageId), String> {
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
        // Editors of other systems begin a file with a mark of its encoding.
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

/// `wanted` and all packages that they use, a file each: `wasi-io-0.2.12.wit` with its text.
///
/// # Errors
/// A package cannot be written, in words.
pub fn files(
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
