//! The `bookshop` directory of a service with `build.language`: the adapter between the language's
//! HTTP standard and WASI, the service's library, and the build program.
//!
//! `new` writes the directory and every build refreshes it, so it always matches this binary.

use crate::cli::build::sources;
use crate::cli::templates::{self, Files};
use crate::cli::wit::go_module;
use bookshop_config::{ADAPTER_FOLDER, Language, ServiceConfig};
use bookshop_os::Disk;
use bookshop_os::disk::Entry;
use bookshop_os::disk::bulk::{Durability, write_files};
use bookshop_runtime::digest;
use std::path::{Path, PathBuf};

mod world;

#[cfg(test)]
mod tests;

pub(super) use world::provides;

/// Marks the directory as ours. A refresh deletes files, so it refuses a directory without it.
const MARKER: (&str, &str) = (
    "README.md",
    "bookshop-host writes this directory on every build. Do not edit it or add files to it.\n",
);
/// The subdirectory that belongs to the build program.
const GENERATED: &str = "generated";

/// The current contents of one service's adapter directory.
pub(super) struct Adapter {
    folder: PathBuf,
    files: Files,
}

impl Adapter {
    /// Generates the adapter for `service`, whose sources are in `folder`.
    ///
    /// # Errors
    /// Returns a message if the service's WIT is invalid or its Go module is missing.
    pub(super) fn new(
        service: &ServiceConfig,
        language: Language,
        folder: &Path,
        disk: &dyn Disk,
    ) -> Result<Self, String> {
        let mut files = templates::files(&format!("{language}/{ADAPTER_FOLDER}"), disk);
        if language == Language::Go {
            let module = go_module(disk, folder)?;
            for text in files.values_mut() {
                *text = text.replace("{{module}}", &module);
            }
        }
        files.extend(world::files(service, language, folder, disk)?);
        files.insert(MARKER.0.to_owned(), MARKER.1.to_owned());
        let folder = folder.join(ADAPTER_FOLDER);
        Ok(Self { folder, files })
    }

    /// Returns a digest of the contents.
    pub(super) fn digest(&self) -> String {
        digest(&serde_json::to_vec(&self.files).expect("the files are strings"))
    }

    /// Makes the directory match. Unchanged files keep their modification times.
    ///
    /// # Errors
    /// Returns a message if the directory holds the user's files, or cannot be written.
    pub(super) fn write(&self, disk: &dyn Disk) -> Result<(), String> {
        let generated = self.folder.join(GENERATED);
        let is_ours = |path: &Path| {
            let is_link = matches!(disk.entry(path), Ok(Entry::Link));
            sources::is_source(path) && path != generated && !is_link
        };
        let root = std::slice::from_ref(&self.folder);
        let existing = sources::find(disk, root, usize::MAX, is_ours).files;
        let marker = disk.read(&self.folder.join(MARKER.0)).unwrap_or_default();
        // Git may have changed the line ending.
        if !existing.is_empty() && marker.trim_ascii_end() != MARKER.1.trim_end().as_bytes() {
            return Err(format!(
                "build.language writes the adapter to {}, but that directory has other files; rename or delete it",
                self.folder.display()
            ));
        }
        let is_outdated = |file: &&PathBuf| {
            let name = file.strip_prefix(&self.folder).unwrap_or(file);
            !self.files.contains_key(name.to_string_lossy().as_ref())
        };
        for file in existing.iter().filter(is_outdated) {
            let removed = disk.remove(file);
            removed.map_err(|error| format!("cannot remove {}: {error}", file.display()))?;
        }
        let differs = |(name, text): &(&str, &[u8])| {
            !disk
                .read(&self.folder.join(name))
                .is_ok_and(|old| old == *text)
        };
        let files = self.files.iter();
        let files = files.map(|(name, text)| (name.as_str(), text.as_bytes()));
        let mut changed: Vec<_> = files.filter(differs).collect();
        // An interrupted first write must leave the marker.
        changed.sort_by_key(|(name, _)| *name != MARKER.0);
        write_files(&self.folder, &changed, Durability::Unsynced)
            .map_err(|(path, error)| format!("cannot write {}: {error}", path.display()))
    }
}
