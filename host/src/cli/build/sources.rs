//! Finds a component's source files, or the files that a service reads.

use bookshop_config::{ADAPTER_FOLDER, BuildCommand};
use bookshop_os::Disk;
use bookshop_os::disk::Entry;
use std::path::{Path, PathBuf};

/// Maximum number of files scanned per component. `dev` scans five times a second, and a larger
/// tree has only a few real sources.
const FILES_MAX: usize = 10_000;
/// Maximum directory depth. Symlinks can form cycles.
const DEPTH_MAX: usize = 32;
/// Directories that tools generate next to the sources.
const WRITTEN: [&str; 3] = ["node_modules", "target", "__pycache__"];

/// The current sources of a component.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct SourceFiles {
    /// The files.
    pub files: Vec<PathBuf>,
    /// A path listed in the cluster file that does not exist.
    pub missing: Option<PathBuf>,
    /// Whether the scan hit a limit.
    pub is_cut_off: bool,
}

/// Finds the sources of a build. The adapter is not among them, because the build writes it.
pub(super) fn of(disk: &dyn Disk, build: &BuildCommand) -> SourceFiles {
    let adapter = build.language.map(|_| build.folder.join(ADAPTER_FOLDER));
    let wanted = |path: &Path| is_source(path) && Some(path) != adapter.as_deref();
    find(disk, &build.watch, FILES_MAX, wanted)
}

/// Finds the sources in `watch`, recursing into directories.
pub(crate) fn look(disk: &dyn Disk, watch: &[PathBuf]) -> SourceFiles {
    find(disk, watch, FILES_MAX, is_source)
}

/// Finds up to `files_max` files in `watch`. Within directories, only paths that satisfy `wanted`
/// are included.
pub(crate) fn find(
    disk: &dyn Disk,
    watch: &[PathBuf],
    files_max: usize,
    wanted: impl Fn(&Path) -> bool,
) -> SourceFiles {
    let mut watched = SourceFiles::default();
    let mut left: Vec<(PathBuf, usize)> = watch.iter().map(|path| (path.clone(), 0)).collect();
    while let Some((path, depth)) = left.pop() {
        if let Ok(below) = disk.list(&path) {
            watched.is_cut_off |= depth == DEPTH_MAX;
            let sources = below.into_iter().filter(|path| wanted(path));
            left.extend(
                sources
                    .map(|path| (path, depth + 1))
                    .filter(|(_, depth)| *depth <= DEPTH_MAX),
            );
            continue;
        }
        if watched.files.len() == files_max {
            watched.is_cut_off = true;
            break;
        }
        match disk.modified(&path) {
            // Reading a pipe may block forever.
            Ok(_) if matches!(disk.entry(&path), Ok(Entry::Other)) => {}
            Ok(_) => watched.files.push(path),
            // A dangling symlink, or a file that an editor is replacing.
            Err(_) if depth > 0 => {}
            Err(_) => watched.missing = Some(path),
        }
    }
    watched
}

/// Returns whether the name looks like that of a hand-written file.
pub(crate) fn is_source(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_component = path
        .extension()
        .is_some_and(|extension| extension == "wasm");
    !name.starts_with('.')
        && !name.ends_with('~')
        && !is_component
        && !WRITTEN.contains(&name.as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::disk::RealDisk;

    fn folder(name: &str, files: &[&str]) -> PathBuf {
        let folder = crate::cli::build::tests::folder(name);
        for file in files {
            let written = RealDisk.write_atomic(&folder.join(file), b"x");
            written.expect("written");
        }
        folder
    }

    #[test]
    fn what_tools_write_is_no_source() {
        let written = [
            ".git/index",
            "node_modules/a/index.js",
            "__pycache__/app.pyc",
            "core.wasm",
            "app.py~",
            "app.py",
        ];
        let folder = folder("watched-written", &written);
        let found = look(&RealDisk, &[folder.join(".")]).files;
        assert_eq!(found, [folder.join("app.py")]);
    }

    #[test]
    fn what_is_named_has_to_be_there_and_the_rest_is_bounded() {
        let folder = folder("watched-many", &["app.py"]);
        let look = |file: &str| look(&RealDisk, &[folder.join(file)]);
        assert_eq!(look("src").missing, Some(folder.join("src")));
        assert!(!look("app.py").is_cut_off);
        let deep: PathBuf = ["d"; DEPTH_MAX + 2].iter().collect();
        RealDisk
            .write_atomic(&folder.join(deep).join("f"), b"x")
            .expect("written");
        assert!(look("d").is_cut_off);
    }
}
