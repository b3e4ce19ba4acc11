//! Files: whole-file reads, atomic writes and directory locks.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

pub mod bulk;

/// Files of one host.
pub trait Disk: Send + Sync {
    /// Reads an entire file.
    ///
    /// # Errors
    /// Any OS error. No content is lost.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>>;

    /// Atomically replaces a file, so that a reader or a restart after a crash sees either the old
    /// or the new content.
    ///
    /// Creates missing parent directories. In a directory that only this user may enter, the file
    /// is readable only by this user.
    ///
    /// # Errors
    /// Any OS error. The old content remains.
    fn write_atomic(&self, path: &Path, content: &[u8]) -> io::Result<()>;

    /// Like [`write_atomic`](Self::write_atomic), but the file is readable only by this user from
    /// its creation.
    ///
    /// # Errors
    /// Any OS error. The old content remains.
    fn write_private(&self, path: &Path, content: &[u8]) -> io::Result<()>;

    /// Creates a directory and its parents, accessible only to this user. An existing directory is
    /// left unchanged.
    ///
    /// # Errors
    /// Any OS error.
    fn create_folder(&self, path: &Path) -> io::Result<()>;

    /// Reduces other users' permissions on a directory to `others`. Creates a missing directory,
    /// accessible only to this user.
    ///
    /// # Errors
    /// `PermissionDenied` if another user owns the directory, or any other OS error.
    fn restrict(&self, folder: &Path, others: OtherUserAccess) -> io::Result<()>;

    /// Returns the user ID of a file's owner.
    ///
    /// # Errors
    /// Any OS error.
    fn owner(&self, path: &Path) -> io::Result<u32>;

    /// Returns a file's modification time.
    ///
    /// # Errors
    /// `NotFound` if the file does not exist, or any other OS error.
    fn modified(&self, path: &Path) -> io::Result<SystemTime>;

    /// Sets a file's modification time.
    ///
    /// # Errors
    /// Any OS error.
    fn set_modified(&self, path: &Path, moment: SystemTime) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// `NotFound` if the file does not exist, or any other OS error.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Lists the files and directories directly in `path`, sorted.
    ///
    /// # Errors
    /// Any OS error.
    fn list(&self, path: &Path) -> io::Result<Vec<PathBuf>>;

    /// Returns the type of `path`, without following symlinks.
    ///
    /// # Errors
    /// `NotFound` if the path does not exist, or any other OS error.
    fn entry(&self, path: &Path) -> io::Result<Entry>;

    /// Locks a directory until the lock is dropped or the process exits for any reason. Creates the
    /// directory if it is missing.
    ///
    /// # Errors
    /// `WouldBlock` if another process holds the lock, or any other OS error.
    fn lock(&self, folder: &Path) -> io::Result<DirectoryLock>;

    /// Like [`lock`](Self::lock), but blocks the thread while another process holds the lock. Use
    /// it only for locks that are held just long enough to write a few files.
    ///
    /// # Errors
    /// Any OS error.
    fn lock_waiting(&self, folder: &Path) -> io::Result<DirectoryLock>;
}

/// Returns the canonical path, or the absolute path if `path` does not exist.
#[must_use]
pub fn resolved(path: &Path) -> PathBuf {
    let whole = || std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    fs::canonicalize(path).unwrap_or_else(|_| whole())
}

/// The access that other users may have to a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OtherUserAccess {
    /// No access.
    Nothing,
    /// Their existing access, except for writing.
    Read,
}

/// The type of a directory entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// A regular file.
    File {
        /// The current size. The file may grow.
        bytes: u64,
    },
    /// A directory.
    Folder,
    /// A symbolic link, whatever its target.
    Link,
    /// A pipe, socket or device. Reading it may block forever or never end.
    Other,
}

/// A lock on a directory, released on drop.
pub struct DirectoryLock {
    _file: fs::File,
}

/// The file system of the machine.
pub struct RealDisk;

/// Name of the lock file inside a directory.
const LOCK_FILE: &str = "lock";

impl Disk for RealDisk {
    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        fs::read(path)
    }

    fn write_atomic(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        replace(path, content, Readers::Everybody)
    }

    fn write_private(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        replace(path, content, Readers::ThisUser)
    }

    fn create_folder(&self, path: &Path) -> io::Result<()> {
        create_private(path)
    }

    fn restrict(&self, folder: &Path, others: OtherUserAccess) -> io::Result<()> {
        /// Read, write and execute bits for the group and for others.
        const ALL: u32 = 0o077;
        const WRITE: u32 = 0o022;
        /// In a sticky directory such as `/tmp`, users with write access cannot replace each
        /// other's entries.
        const STICKY: u32 = 0o1000;
        create_private(folder)?;
        let mode = fs::metadata(folder)?.mode();
        let taken = match others {
            OtherUserAccess::Nothing => ALL,
            OtherUserAccess::Read if mode & STICKY != 0 => 0,
            OtherUserAccess::Read => WRITE,
        };
        if mode & taken == 0 {
            return Ok(());
        }
        fs::set_permissions(folder, fs::Permissions::from_mode(mode & !taken))
    }

    fn owner(&self, path: &Path) -> io::Result<u32> {
        Ok(fs::metadata(path)?.uid())
    }

    fn modified(&self, path: &Path) -> io::Result<SystemTime> {
        fs::metadata(path)?.modified()
    }

    fn set_modified(&self, path: &Path, moment: SystemTime) -> io::Result<()> {
        fs::File::options()
            .append(true)
            .open(path)?
            .set_modified(moment)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<PathBuf>> {
        let mut entries = fs::read_dir(path)?
            .map(|entry| entry.map(|entry| entry.path()))
            .collect::<io::Result<Vec<_>>>()?;
        entries.sort();
        Ok(entries)
    }

    fn entry(&self, path: &Path) -> io::Result<Entry> {
        let metadata = fs::symlink_metadata(path)?;
        let kind = metadata.file_type();
        Ok(match () {
            () if kind.is_file() => Entry::File {
                bytes: metadata.len(),
            },
            () if kind.is_dir() => Entry::Folder,
            () if kind.is_symlink() => Entry::Link,
            () => Entry::Other,
        })
    }

    fn lock(&self, folder: &Path) -> io::Result<DirectoryLock> {
        let file = lock_file(folder)?;
        match file.try_lock() {
            Ok(()) => Ok(DirectoryLock { _file: file }),
            Err(fs::TryLockError::WouldBlock) => Err(io::ErrorKind::WouldBlock.into()),
            Err(fs::TryLockError::Error(source)) => Err(source),
        }
    }

    fn lock_waiting(&self, folder: &Path) -> io::Result<DirectoryLock> {
        let file = lock_file(folder)?;
        file.lock()?;
        Ok(DirectoryLock { _file: file })
    }
}

fn create_private(folder: &Path) -> io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true).mode(0o700).create(folder)
}

fn lock_file(folder: &Path) -> io::Result<fs::File> {
    create_private(folder)?;
    fs::File::options()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(folder.join(LOCK_FILE))
}

/// Who may read a file.
enum Readers {
    /// Every user who may enter the file's directory.
    Everybody,
    ThisUser,
}

/// Returns the directory of `path`. A bare file name has an empty parent, which cannot be opened,
/// so this returns `.` instead.
fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

fn replace(path: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    let folder = folder_of(path);
    fs::create_dir_all(folder)?;
    let mut name = path.file_name().unwrap_or_default().to_os_string();
    name.push(format!(".{}.new", std::process::id()));
    let temporary = folder.join(name);
    let written = (|| {
        let mut options = fs::File::options();
        match readers {
            Readers::Everybody => {
                let is_private = fs::metadata(folder)?.mode() & 0o077 == 0;
                let mode = if is_private { 0o600 } else { 0o666 };
                options.create(true).truncate(true).mode(mode)
            }
            Readers::ThisUser => {
                // A leftover file from an earlier process with the same PID may have wider
                // permissions.
                let _ = fs::remove_file(&temporary);
                options.create_new(true).mode(0o600)
            }
        };
        let mut file = options.write(true).open(&temporary)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(&temporary, path)?;
        // The rename is durable only once the directory is synced.
        fs::File::open(folder)?.sync_all()
    })();
    if written.is_err() {
        // Report the original error. A leftover temporary file is harmless.
        let _ = fs::remove_file(&temporary);
    }
    written
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_locked_folder_is_refused_to_a_second_holder_until_it_is_let_go() {
        let folder = std::env::temp_dir().join(format!("bookshop-lock-{}", std::process::id()));
        let held = RealDisk.lock(&folder).expect("free");
        assert_eq!(
            RealDisk.lock(&folder).err().map(|error| error.kind()),
            Some(io::ErrorKind::WouldBlock)
        );
        drop(held);
        assert!(RealDisk.lock(&folder).is_ok());
        fs::remove_dir_all(folder).expect("removed");
    }

    #[test]
    fn who_waits_for_a_folder_gets_it_when_it_is_let_go() {
        let folder = std::env::temp_dir().join(format!("bookshop-wait-{}", std::process::id()));
        let held = RealDisk.lock(&folder).expect("free");
        let waiting = {
            let folder = folder.clone();
            std::thread::spawn(move || RealDisk.lock_waiting(&folder).map(drop))
        };
        drop(held);
        waiting.join().expect("no panic").expect("taken");
        fs::remove_dir_all(folder).expect("removed");
    }

    #[test]
    fn a_file_that_is_named_without_a_folder_is_written_here() {
        let name = format!("bookshop-here-{}", std::process::id());
        RealDisk
            .write_atomic(Path::new(&name), b"here")
            .expect("written");
        assert_eq!(fs::read(&name).expect("there"), b"here");
        fs::remove_file(name).expect("removed");
    }

    #[test]
    fn a_folder_is_closed_to_others_and_so_is_what_is_written_into_it() {
        let root = std::env::temp_dir().join(format!("bookshop-closed-{}", std::process::id()));
        let mode = |path: &Path| fs::metadata(path).expect("there").mode() & 0o1777;
        let set = |path: &Path, mode| {
            fs::set_permissions(path, fs::Permissions::from_mode(mode)).expect("ours");
        };
        let (old, file) = (root.join("old"), root.join("old/taken.json"));
        fs::create_dir_all(&old).expect("made");
        set(&old, 0o775);
        RealDisk
            .restrict(&old, OtherUserAccess::Nothing)
            .expect("ours");
        RealDisk.write_atomic(&file, b"secret").expect("written");
        assert_eq!((mode(&old), mode(&file)), (0o700, 0o600));
        let new = root.join("new/below");
        RealDisk
            .restrict(&new, OtherUserAccess::Nothing)
            .expect("made");
        assert_eq!((mode(&root.join("new")), mode(&new)), (0o700, 0o700));
        // A shared directory stays readable, but other users lose write access.
        for (before, after) in [(0o777, 0o755), (0o750, 0o750), (0o1777, 0o1777)] {
            set(&old, before);
            RealDisk
                .restrict(&old, OtherUserAccess::Read)
                .expect("ours");
            assert_eq!(mode(&old), after);
        }
        fs::remove_dir_all(root).expect("removed");
    }

    #[test]
    fn a_private_file_is_for_its_owner_alone_whatever_was_there_before() {
        let folder = std::env::temp_dir().join(format!("bookshop-private-{}", std::process::id()));
        let path = folder.join("key.pem");
        RealDisk.write_atomic(&path, b"old").expect("written");
        let left_over = folder.join(format!("key.pem.{}.new", std::process::id()));
        RealDisk
            .write_atomic(&left_over, b"rubbish")
            .expect("written");
        RealDisk.write_private(&path, b"new").expect("written");
        assert_eq!(RealDisk.read(&path).expect("read"), b"new");
        let mode = fs::metadata(&path).expect("there").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        assert!(!left_over.exists());
        fs::remove_dir_all(folder).expect("removed");
    }
}
