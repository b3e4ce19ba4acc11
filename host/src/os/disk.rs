//! Files: whole reads, atomic writes, and a lock on a folder.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

pub mod bulk;

/// Files of one host.
pub trait Disk: Send + Sync {
    /// The whole content of a file.
    ///
    /// # Errors
    /// As the operating system says; no content is lost.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>>;

    /// Replaces a file by `content` so that a reader, or a restart after a crash, sees the old or the new content and nothing else.
    /// Missing parent folders are made. In a folder that only this user may enter, only this user may read it.
    ///
    /// # Errors
    /// As the operating system says; the old content is still there.
    fn write_atomic(&self, path: &Path, content: &[u8]) -> io::Result<()>;

    /// The same, for a file that only this user may read from its first moment on.
    ///
    /// # Errors
    /// As the operating system says; the old content is still there.
    fn write_private(&self, path: &Path, content: &[u8]) -> io::Result<()>;

    /// Makes a folder and its parents, for this user alone; one that exists is fine, and stays as it is.
    ///
    /// # Errors
    /// As the operating system says.
    fn create_folder(&self, path: &Path) -> io::Result<()>;

    /// Takes from other users what they may do with a folder beyond `others`. One that is missing is made, for this user alone.
    ///
    /// # Errors
    /// As the operating system says, `PermissionDenied` if it belongs to another user.
    fn restrict(&self, folder: &Path, others: Others) -> io::Result<()>;

    /// The number of the user to whom a file belongs.
    ///
    /// # Errors
    /// As the operating system says.
    fn owner(&self, path: &Path) -> io::Result<u32>;

    /// When the file was last changed.
    ///
    /// # Errors
    /// As the operating system says, `NotFound` for a missing file.
    fn modified(&self, path: &Path) -> io::Result<SystemTime>;

    /// Makes a file look as if it was last changed at `moment`.
    ///
    /// # Errors
    /// As the operating system says.
    fn set_modified(&self, path: &Path, moment: SystemTime) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// As the operating system says, `NotFound` for a missing file.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Files and folders directly below `path`, sorted.
    ///
    /// # Errors
    /// As the operating system says.
    fn list(&self, path: &Path) -> io::Result<Vec<PathBuf>>;

    /// What is at `path` itself: links are not followed.
    ///
    /// # Errors
    /// As the operating system says, `NotFound` if nothing is there.
    fn entry(&self, path: &Path) -> io::Result<Entry>;

    /// Takes a folder for this process until the lock is dropped or the process ends, however it ends.
    /// The folder is made if it is missing.
    ///
    /// # Errors
    /// `WouldBlock`: another process holds it. Others as the operating system says.
    fn lock(&self, folder: &Path) -> io::Result<FolderLock>;

    /// The same, but waits, and blocks this thread, while another process holds the folder. Only for folders that nobody
    /// holds for longer than it takes to write a few files.
    ///
    /// # Errors
    /// As the operating system says.
    fn lock_waiting(&self, folder: &Path) -> io::Result<FolderLock>;
}

/// The same file or folder by the one name that all its names lead to; by its whole name if it is not there.
#[must_use]
pub fn resolved(path: &Path) -> PathBuf {
    let whole = || std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    fs::canonicalize(path).unwrap_or_else(|_| whole())
}

/// What users other than this one may do with a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Others {
    /// Not even look into it.
    Nothing,
    /// What they could do before, but change nothing in it.
    Read,
}

/// What a path can be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// A file with so many bytes.
    File {
        /// Now; it may grow.
        bytes: u64,
    },
    /// A folder.
    Folder,
    /// A symbolic link, wherever it leads.
    Link,
    /// A pipe, a socket or a device: what may never end, or never begin.
    Other,
}

/// Holds a folder; dropping it lets go.
pub struct FolderLock {
    _file: fs::File,
}

/// The file system of the machine.
pub struct RealDisk;

/// Name of the file inside a folder that carries its lock.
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

    fn restrict(&self, folder: &Path, others: Others) -> io::Result<()> {
        /// Read, write and enter, of the group and of all others.
        const ALL: u32 = 0o077;
        const WRITE: u32 = 0o022;
        /// Whoever may write to such a folder, as to `/tmp`, cannot replace what others have in it.
        const STICKY: u32 = 0o1000;
        create_private(folder)?;
        let mode = fs::metadata(folder)?.mode();
        let taken = match others {
            Others::Nothing => ALL,
            Others::Read if mode & STICKY != 0 => 0,
            Others::Read => WRITE,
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

    fn lock(&self, folder: &Path) -> io::Result<FolderLock> {
        let file = lock_file(folder)?;
        match file.try_lock() {
            Ok(()) => Ok(FolderLock { _file: file }),
            Err(fs::TryLockError::WouldBlock) => Err(io::ErrorKind::WouldBlock.into()),
            Err(fs::TryLockError::Error(source)) => Err(source),
        }
    }

    fn lock_waiting(&self, folder: &Path) -> io::Result<FolderLock> {
        let file = lock_file(folder)?;
        file.lock()?;
        Ok(FolderLock { _file: file })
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
    /// Whoever may enter its folder.
    Everybody,
    ThisUser,
}

/// A name alone is in the folder in which this process works; its parent is an empty path, which nothing can be opened by.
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
                // What another process with this number left behind may have been readable for more.
                let _ = fs::remove_file(&temporary);
                options.create_new(true).mode(0o600)
            }
        };
        let mut file = options.write(true).open(&temporary)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(&temporary, path)?;
        // The rename itself is only durable once the folder is.
        fs::File::open(folder)?.sync_all()
    })();
    if written.is_err() {
        // The error that matters is the first one; a left-over temporary file harms nobody.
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
        RealDisk.restrict(&old, Others::Nothing).expect("ours");
        RealDisk.write_atomic(&file, b"secret").expect("written");
        assert_eq!((mode(&old), mode(&file)), (0o700, 0o600));
        let new = root.join("new/below");
        RealDisk.restrict(&new, Others::Nothing).expect("made");
        assert_eq!((mode(&root.join("new")), mode(&new)), (0o700, 0o700));
        // What is shared with others stays so, but they may not put something else into it.
        for (before, after) in [(0o777, 0o755), (0o750, 0o750), (0o1777, 0o1777)] {
            set(&old, before);
            RealDisk.restrict(&old, Others::Read).expect("ours");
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
