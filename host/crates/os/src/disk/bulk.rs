//! Bulk file operations: unpacking an application, and detecting edits without reading contents.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Up to this many files are synced one by one. For more, one sync of the whole file system is
/// faster.
const SYNCED_SINGLY_MAX: usize = 256;

/// Whether written files must survive a crash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durability {
    /// The files are on disk when the call returns.
    Synced,
    /// The files are temporary and are not synced.
    Unsynced,
}

/// Writes files under the existing directory `root`, in order, and replaces each one atomically. A
/// name that ends with `/` is a directory.
///
/// # Errors
/// Returns the path that could not be written, with the cause.
pub fn write_files(
    root: &Path,
    files: &[(&str, &[u8])],
    durability: Durability,
) -> Result<(), (PathBuf, io::Error)> {
    let is_synced = durability == Durability::Synced;
    let sync_each = is_synced && files.len() <= SYNCED_SINGLY_MAX;
    // Staged in `root`, so that a service never sees a partial file and names may have the full
    // length.
    let staged = root.join(format!(".unpacking.{}", std::process::id()));
    for (name, content) in files {
        let path = root.join(name);
        let written = match name.ends_with('/') {
            true => fs::create_dir_all(&path),
            false => replace(&path, &staged, content, sync_each),
        };
        if let Err(error) = written {
            let _ = fs::remove_file(&staged);
            return Err((path, error));
        }
    }
    if is_synced && !sync_each {
        sync_file_system(root).map_err(|error| (root.to_owned(), error))?;
    }
    Ok(())
}

fn replace(path: &Path, staged: &Path, content: &[u8], sync: bool) -> io::Result<()> {
    let folder = super::folder_of(path);
    fs::create_dir_all(folder)?;
    let is_private = fs::metadata(folder)?.mode() & 0o077 == 0;
    let mut file = fs::File::options()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(if is_private { 0o600 } else { 0o666 })
        .open(staged)?;
    file.write_all(content)?;
    if sync {
        file.sync_all()?;
    }
    fs::rename(staged, path)?;
    if sync {
        fs::File::open(folder)?.sync_all()?;
    }
    Ok(())
}

#[cfg(target_os = "linux")]
fn sync_file_system(folder: &Path) -> io::Result<()> {
    rustix::fs::syncfs(fs::File::open(folder)?).map_err(io::Error::from)
}

#[cfg(not(target_os = "linux"))]
fn sync_file_system(_folder: &Path) -> io::Result<()> {
    rustix::fs::sync();
    Ok(())
}

/// Metadata that changes whenever a file is written or replaced, even if its modification time is
/// restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Stamp {
    inode: u64,
    bytes: u64,
    modified: (i64, i64),
    status_changed: (i64, i64),
}

/// Returns the stamp of the file at `path`, following symlinks, or `None` if the file does not
/// exist.
#[must_use]
pub fn stamp(path: &Path) -> Option<Stamp> {
    let metadata = fs::metadata(path).ok()?;
    Some(Stamp {
        inode: metadata.ino(),
        bytes: metadata.len(),
        modified: (metadata.mtime(), metadata.mtime_nsec()),
        status_changed: (metadata.ctime(), metadata.ctime_nsec()),
    })
}
