//! Finds the files that a component is made from, or that a service reads.

use crate::os::Disk;
use crate::os::disk::Entry;
use std::path::{Path, PathBuf};

/// Files looked at for one component. `dev` looks five times a second, and whoever has more means a few of them.
const FILES_MAX: usize = 10_000;
/// Folders within folders. Links can lead in circles.
const DEPTH_MAX: usize = 32;
/// What tools write beside the sources that they read.
const WRITTEN: [&str; 3] = ["node_modules", "target", "__pycache__"];

/// What a component is made from, as it is now.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Watched {
    /// The files.
    pub files: Vec<PathBuf>,
    /// Something that the cluster file names and that is not there.
    pub missing: Option<PathBuf>,
    /// Whether there is more than is looked at.
    pub is_cut_off: bool,
}

/// Finds the sources in `watch`, and in the folders there.
pub fn look(disk: &dyn Disk, watch: &[PathBuf]) -> Watched {
    find(disk, watch, FILES_MAX, is_source)
}

/// Finds up to `files_max` files in `watch`. Inside its folders only what is `wanted` counts.
pub fn find(
    disk: &dyn Disk,
    watch: &[PathBuf],
    files_max: usize,
    wanted: impl Fn(&Path) -> bool,
) -> Watched {
    let mut watched = Watched::default();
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
            // Reading a pipe may never end.
            Ok(_) if matches!(disk.entry(&path), Ok(Entry::Other)) => {}
            Ok(_) => watched.files.push(path),
            // A link that leads nowhere, or a file that an editor just replaces.
            Err(_) if depth > 0 => {}
            Err(_) => watched.missing = Some(path),
        }
    }
    watched
}

/// Whether somebody writes this by hand, as far as its name says.
fn is_source(path: &Path) -> bool {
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
    use crate::os::disk::RealDisk;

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
