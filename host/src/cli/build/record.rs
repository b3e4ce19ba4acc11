//! Records a component's sources by content. Modification times miss sources that were deleted or
//! replaced by older files.

use crate::cli::build::Reason;
use bookshop_os::Disk;
use bookshop_runtime::digest;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Digests of source files, keyed by path relative to the build directory so that the directory can
/// be moved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sources(BTreeMap<String, String>);

impl Sources {
    /// Reads `files`. Those that cannot be read count as absent.
    pub(super) fn read(disk: &dyn Disk, folder: &Path, files: &[PathBuf]) -> Self {
        let read = |file: &PathBuf| Some((key(folder, file), digest(&disk.read(file).ok()?)));
        Self(files.iter().filter_map(read).collect())
    }

    /// Makes `file` count as changed at the next comparison.
    pub(super) fn forget(&mut self, folder: &Path, file: &Path) {
        self.0.remove(&key(folder, file));
    }

    /// Returns the first difference from the sources `before`.
    pub(super) fn difference(&self, before: &Self, folder: &Path) -> Option<Reason> {
        let changed = self.changed(before, folder).next().map(Reason::Changed);
        let removed = before.0.keys().find(|file| !self.0.contains_key(*file));
        changed.or_else(|| removed.map(|file| Reason::Removed(folder.join(file))))
    }

    /// Returns the files that are new or differ from `before`.
    pub(super) fn changed(&self, before: &Self, folder: &Path) -> impl Iterator<Item = PathBuf> {
        let files = self.0.iter();
        let changed = files.filter(move |(file, digest)| before.0.get(*file) != Some(*digest));
        changed.map(move |(file, _)| folder.join(file))
    }
}

fn key(folder: &Path, file: &Path) -> String {
    let relative = file.strip_prefix(folder).unwrap_or(file);
    relative.to_string_lossy().into_owned()
}

/// A hidden file next to a component that records how it was built.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Record {
    /// `build.command`; empty for cargo.
    pub command: String,
    /// Identifies the component that this record describes.
    pub output: String,
    /// The sources that it was built from.
    pub sources: Sources,
}

impl Record {
    /// Returns the path of the record for `wasm`. Released versions store only the command there.
    pub(super) fn path(wasm: &Path) -> PathBuf {
        let name = wasm.file_name().unwrap_or_default().to_string_lossy();
        wasm.with_file_name(format!(".{name}.command"))
    }

    /// Reads the record of `wasm`, if it has one.
    pub(super) fn read(disk: &dyn Disk, wasm: &Path) -> Option<Self> {
        serde_json::from_slice(&disk.read(&Self::path(wasm)).ok()?).ok()
    }

    /// Writes the record. Failures are ignored, because a later build falls back on modification
    /// times.
    pub(super) fn write(&self, disk: &dyn Disk, wasm: &Path) {
        let text = serde_json::to_vec(self).expect("the record contains only strings");
        let _ = disk.write_atomic(&Self::path(wasm), &text);
    }
}

/// Sets the modification time of changed files that are older than `wasm`: cargo and make would
/// skip them. Returns a warning for each failure.
pub(crate) fn touch(
    disk: &dyn Disk,
    changed: impl Iterator<Item = PathBuf>,
    wasm: &Path,
    now: SystemTime,
) -> Vec<String> {
    let made = disk.modified(wasm).ok();
    let older = changed.filter(|file| disk.modified(file).ok() <= made);
    let warning = |file: PathBuf| {
        let error = disk.set_modified(&file, now).err()?;
        Some(format!(
            "warning: {} changed but is older than the last build, so a compiler may skip it; cannot update its modification time: {error}",
            file.display()
        ))
    };
    older.filter_map(warning).collect()
}
