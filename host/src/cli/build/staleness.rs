//! Decides whether a cargo-built component must be rebuilt, without running cargo.
//!
//! File contents are compared if this tool recorded them. After an external build, modification
//! times are compared instead.

use crate::cli::build::record::{self, Record, Sources};
use crate::cli::build::sources;
use bookshop_os::Disk;
use bookshop_os::disk::resolved;
use std::collections::BTreeSet;
use std::fmt;
use std::path::{Component, Path, PathBuf};
use std::time::SystemTime;

/// The reason why a component must be built.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The component does not exist.
    Missing,
    /// Cargo's dep-info file for it does not exist.
    NoRecord,
    /// A source was removed.
    Removed(PathBuf),
    /// A source was added or changed.
    Changed(PathBuf),
    /// It was built by a different command than the one in the cluster file.
    Command,
    /// It was built with another adapter, or in the other mode.
    Adapter,
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let short = |path: &PathBuf| direct(path).display().to_string();
        match self {
            Self::Missing => formatter.write_str("missing"),
            Self::NoRecord => formatter.write_str("cargo's dep-info file is missing"),
            Self::Removed(path) => write!(formatter, "{} was removed", short(path)),
            Self::Changed(path) => write!(formatter, "{} changed", short(path)),
            Self::Command => formatter.write_str("build.command changed"),
            Self::Adapter => formatter.write_str("the adapter or the build mode changed"),
        }
    }
}

/// Normalizes a path for display: `config/../hello/./app.py` becomes `hello/app.py`.
fn direct(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut direct, part| {
        match (part, direct.components().next_back()) {
            (Component::CurDir, _) => {}
            (Component::ParentDir, Some(Component::Normal(_))) => drop(direct.pop()),
            (part, _) => direct.push(part),
        }
        direct
    })
}

/// A build input of a component.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Input {
    path: PathBuf,
    modified: Option<SystemTime>,
    /// Whether the file must exist.
    is_required: bool,
}

/// Workspace files that can affect the output of any package.
const WORKSPACE_FILES: [&str; 4] = [
    "Cargo.toml",
    "Cargo.lock",
    "rust-toolchain.toml",
    ".cargo/config.toml",
];
/// Package files that can affect the output of that package.
const PACKAGE_FILES: [&str; 2] = ["Cargo.toml", "build.rs"];

/// Returns the reason why the component `wasm`, which cargo builds in `workspace`, must be built.
/// Returns `None` if it is up to date.
pub(super) fn reason(disk: &dyn Disk, wasm: &Path, workspace: &Path) -> Option<Reason> {
    let Ok(made) = disk.modified(wasm) else {
        return Some(Reason::Missing);
    };
    let Some(inputs) = inputs(disk, wasm, workspace) else {
        return Some(Reason::NoRecord);
    };
    match recorded(disk, wasm) {
        Some(before) => sources(disk, wasm, workspace).difference(&before, &resolved(workspace)),
        None => decide(made, inputs),
    }
}

/// Returns the absolute paths of the input files of the component `wasm`, including optional ones.
pub(super) fn files(disk: &dyn Disk, wasm: &Path, workspace: &Path) -> Vec<PathBuf> {
    let inputs = inputs(disk, wasm, &resolved(workspace)).unwrap_or_default();
    let paths: Vec<PathBuf> = inputs.into_iter().map(|input| input.path).collect();
    // Build scripts can also list whole directories.
    sources::look(disk, &paths).files
}

fn sources(disk: &dyn Disk, wasm: &Path, workspace: &Path) -> Sources {
    Sources::read(disk, &resolved(workspace), &files(disk, wasm, workspace))
}

/// Identifies a build by modification time. Cargo rewrites the component whenever it compiles
/// anything.
fn build_of(disk: &dyn Disk, wasm: &Path) -> Option<String> {
    let made = disk
        .modified(wasm)
        .ok()?
        .duration_since(SystemTime::UNIX_EPOCH);
    Some(made.ok()?.as_nanos().to_string())
}

fn recorded(disk: &dyn Disk, wasm: &Path) -> Option<Sources> {
    let record = Record::read(disk, wasm)?;
    (record.output == build_of(disk, wasm)?).then_some(record.sources)
}

/// Records the sources of an up-to-date component that has no record, so that later changes are
/// found by content.
pub(super) fn adopt(disk: &dyn Disk, wasm: &Path, workspace: &Path) {
    if recorded(disk, wasm).is_none() {
        note(disk, wasm, workspace, |_| false);
    }
}

/// Records the current sources of the component, except for those that were edited while it was
/// built.
pub(super) fn note(
    disk: &dyn Disk,
    wasm: &Path,
    workspace: &Path,
    is_edited: impl Fn(&Path) -> bool,
) {
    let (folder, files) = (resolved(workspace), files(disk, wasm, workspace));
    let mut sources = Sources::read(disk, &folder, &files);
    for file in files.iter().filter(|file| is_edited(file)) {
        sources.forget(&folder, file);
    }
    if let Some(output) = build_of(disk, wasm) {
        let command = String::new();
        Record {
            command,
            output,
            sources,
        }
        .write(disk, wasm);
    }
}

/// Makes cargo notice changed sources that are older than the component. Returns warnings.
pub(crate) fn touch(
    disk: &dyn Disk,
    wasm: &Path,
    workspace: &Path,
    now: SystemTime,
) -> Vec<String> {
    let Some(before) = recorded(disk, wasm) else {
        return Vec::new();
    };
    let (folder, sources) = (resolved(workspace), sources(disk, wasm, workspace));
    record::touch(disk, sources.changed(&before, &folder), wasm, now)
}

/// Returns all inputs of a component, or `None` if cargo's dep-info file is missing.
fn inputs(disk: &dyn Disk, wasm: &Path, workspace: &Path) -> Option<Vec<Input>> {
    // Cargo writes a dep-info file next to every artifact, listing all its source files.
    let record = disk.read(&wasm.with_extension("d")).ok()?;
    let sources: Vec<PathBuf> = record_sources(&String::from_utf8_lossy(&record))
        .into_iter()
        .map(|path| workspace.join(path))
        .collect();
    let optional = WORKSPACE_FILES
        .iter()
        .map(|name| workspace.join(name))
        .chain(package_files(disk, &sources));
    let input = |path: PathBuf, is_required| Input {
        modified: disk.modified(&path).ok(),
        path,
        is_required,
    };
    let optional: Vec<Input> = optional.map(|path| input(path, false)).collect();
    let required = sources.into_iter().map(|path| input(path, true));
    Some(required.chain(optional).collect())
}

/// Compares modification times. A file with the same time as the component counts as unchanged.
fn decide(made: SystemTime, inputs: impl IntoIterator<Item = Input>) -> Option<Reason> {
    inputs.into_iter().find_map(|input| match input.modified {
        Some(modified) if modified > made => Some(Reason::Changed(input.path)),
        None if input.is_required => Some(Reason::Removed(input.path)),
        Some(_) | None => None,
    })
}

/// Parses the files after the colon in a line `output: file file`. Spaces in names are escaped as
/// `\ `.
fn record_sources(record: &str) -> Vec<PathBuf> {
    let Some((_, sources)) = record.lines().next().and_then(|line| line.split_once(": ")) else {
        return Vec::new();
    };
    let mut paths = vec![String::new()];
    let mut characters = sources.chars().peekable();
    while let Some(character) = characters.next() {
        let last = paths.last_mut().expect("the list starts non-empty");
        match character {
            '\\' if characters.next_if_eq(&' ').is_some() => last.push(' '),
            ' ' => paths.push(String::new()),
            other => last.push(other),
        }
    }
    paths
        .into_iter()
        .filter(|path| !path.is_empty())
        .map(PathBuf::from)
        .collect()
}

/// Returns the manifests and build scripts of the sources' packages, which cargo's dep-info file
/// omits.
fn package_files(disk: &dyn Disk, sources: &[PathBuf]) -> Vec<PathBuf> {
    let mut seen = BTreeSet::new();
    let mut files = Vec::new();
    for source in sources {
        for folder in source.ancestors().skip(1) {
            if !seen.insert(folder) {
                break;
            }
            if disk.modified(&folder.join("Cargo.toml")).is_ok() {
                files.extend(PACKAGE_FILES.iter().map(|name| folder.join(name)));
                break;
            }
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::disk::RealDisk;
    use expect_test::{Expect, expect};
    use std::time::{Duration, UNIX_EPOCH};

    /// Times are in seconds. `-` is a missing file, and `?` after a name marks an optional one.
    #[track_caller]
    fn check(made: u64, inputs: &str, expected: Expect) {
        let moment = |seconds: u64| UNIX_EPOCH + Duration::from_secs(seconds);
        let inputs = inputs.split_whitespace().map(|input| {
            let (name, time) = input.split_once('=').expect("NAME=TIME");
            Input {
                path: name.trim_end_matches('?').into(),
                modified: time.parse().ok().map(moment),
                is_required: !name.ends_with('?'),
            }
        });
        let reason = decide(moment(made), inputs);
        expected.assert_eq(&reason.map_or("up to date".to_owned(), |reason| reason.to_string()));
    }

    #[test]
    fn a_component_is_stale_if_anything_it_was_made_from_changed_since() {
        check(
            10,
            "lib.rs=9 order.wit=10 Cargo.toml?=3",
            expect!["up to date"],
        );
        check(10, "lib.rs=9 order.wit=11", expect!["order.wit changed"]);
        check(10, "lib.rs=9 Cargo.lock?=11", expect!["Cargo.lock changed"]);
        check(10, "lib.rs=9 card.rs=-", expect!["card.rs was removed"]);
        check(10, "lib.rs=9 build.rs?=-", expect!["up to date"]);
        check(10, "", expect!["up to date"]);
    }

    #[test]
    fn files_are_named_without_detours() {
        let check = |path: &str, expected: &str| {
            let reason = Reason::Changed(path.into()).to_string();
            assert_eq!(reason, format!("{expected} changed"));
        };
        check("config/../hello/./app.py", "hello/app.py");
        check("./src/lib.rs", "src/lib.rs");
        check("../../a", "../../a");
        check("/a/../b", "/b");
    }

    #[test]
    fn the_record_lists_files_with_spaces() {
        let sources =
            record_sources("/t/a.wasm: /w/src/lib.rs /w/my\\ books/a.wit\n\n/w/src/lib.rs:\n");
        assert_eq!(
            sources,
            [
                PathBuf::from("/w/src/lib.rs"),
                PathBuf::from("/w/my books/a.wit")
            ]
        );
        assert_eq!(record_sources("/t/a.wasm:\n"), Vec::<PathBuf>::new());
        assert_eq!(record_sources(""), Vec::<PathBuf>::new());
    }

    #[test]
    #[allow(
        clippy::disallowed_methods,
        reason = "this test creates and removes a real directory"
    )]
    fn files_of_a_real_folder_are_found_and_compared() {
        let folder = std::env::temp_dir().join(format!("bookshop-stale-{}", std::process::id()));
        let (wasm, source, manifest) = (
            folder.join("t/a.wasm"),
            folder.join("a/src/lib.rs"),
            folder.join("a/Cargo.toml"),
        );
        let at = |path: &Path, seconds: u64| {
            RealDisk.write_atomic(path, b"x").expect("written");
            RealDisk
                .set_modified(path, UNIX_EPOCH + Duration::from_secs(seconds))
                .expect("dated");
        };
        assert_eq!(reason(&RealDisk, &wasm, &folder), Some(Reason::Missing));
        at(&wasm, 10);
        assert_eq!(reason(&RealDisk, &wasm, &folder), Some(Reason::NoRecord));
        RealDisk
            .write_atomic(
                &wasm.with_extension("d"),
                format!("{}: {}\n", wasm.display(), source.display()).as_bytes(),
            )
            .expect("written");
        assert_eq!(
            reason(&RealDisk, &wasm, &folder),
            Some(Reason::Removed(source.clone()))
        );
        at(&source, 9);
        at(&manifest, 9);
        assert_eq!(reason(&RealDisk, &wasm, &folder), None);
        at(&manifest, 11);
        assert_eq!(
            reason(&RealDisk, &wasm, &folder),
            Some(Reason::Changed(manifest))
        );
        adopt(&RealDisk, &wasm, &folder);
        at(&source, 12);
        assert_eq!(reason(&RealDisk, &wasm, &folder), None, "same content");
        RealDisk.write_atomic(&source, b"older").expect("written");
        RealDisk.set_modified(&source, UNIX_EPOCH).expect("dated");
        let changed = Some(Reason::Changed(resolved(&source)));
        assert_eq!(reason(&RealDisk, &wasm, &folder), changed);
        let now = UNIX_EPOCH + Duration::from_secs(20);
        assert!(touch(&RealDisk, &wasm, &folder, now).is_empty());
        assert_eq!(RealDisk.modified(&source).expect("there"), now);
        std::fs::remove_dir_all(folder).expect("removed");
    }
}
