//! Files that are written in place and fsynced, used by the log and the state store.
//!
//! Unlike the files of [`Disk`](super::Disk), which are replaced atomically, these guarantee
//! nothing until they are synced. After a crash, data written since the last [`BlockFile::sync`]
//! may be present, missing or partial.

use rustix::io::Errno;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

/// Returns whether an error is transient and does not indicate a faulty disk: the disk is full, or
/// the system is out of memory or file descriptors.
///
/// Do not use this for a failed sync. Whatever the error, the unsynced data may be lost.
#[must_use]
pub fn is_passing(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    ) || is_shortage(error)
}

/// Returns whether the error is a temporary resource shortage.
fn is_shortage(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::OutOfMemory | io::ErrorKind::Interrupted | io::ErrorKind::WouldBlock
    ) || matches!(
        Errno::from_io_error(error),
        Some(Errno::MFILE | Errno::NFILE)
    )
}

/// A file system whose files are written in place.
pub trait BlockDisk: Send + Sync {
    /// Opens a file for reading and writing.
    ///
    /// # Errors
    /// `NotFound` if the file does not exist, or any other OS error.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>>;

    /// Opens a file read-only, which needs no write permission.
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    fn open_to_read(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>> {
        self.open(path)
    }

    /// Creates an empty file and opens it. Its directory entry is durable only after
    /// [`sync_folder`](Self::sync_folder).
    ///
    /// # Errors
    /// `AlreadyExists`, `StorageFull`, or any other OS error.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>>;

    /// Renames a file within its directory, replacing any existing target. Durable only after
    /// [`sync_folder`](Self::sync_folder).
    ///
    /// # Errors
    /// Any OS error.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file. Durable only after [`sync_folder`](Self::sync_folder).
    ///
    /// # Errors
    /// `NotFound` if the file does not exist, or any other OS error.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Lists the files directly in `folder`, sorted. A missing directory counts as empty.
    ///
    /// # Errors
    /// Any OS error.
    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>>;

    /// Durably creates a directory and its parents, accessible only to this user. Succeeds if it
    /// already exists.
    ///
    /// # Errors
    /// Any OS error.
    fn create_folder(&self, folder: &Path) -> io::Result<()>;

    /// Makes the creations, renames and removals in `folder` durable.
    ///
    /// # Errors
    /// Any OS error. It is then unknown which changes are durable.
    fn sync_folder(&self, folder: &Path) -> io::Result<()>;
}

/// A file that is written in place. Several threads may share its handle.
pub trait BlockFile: Send + Sync {
    /// Returns the length in bytes.
    ///
    /// # Errors
    /// Any OS error.
    fn len(&self) -> io::Result<u64>;

    /// Returns whether the file is empty.
    ///
    /// # Errors
    /// Any OS error.
    fn is_empty(&self) -> io::Result<bool> {
        self.len().map(|length| length == 0)
    }

    /// Truncates the file or extends it with zeros. Disk space for an extension is allocated only
    /// when it is written.
    ///
    /// # Errors
    /// Any OS error.
    fn set_len(&self, length: u64) -> io::Result<()>;

    /// Allocates disk space for the first `length` bytes, so that later writes to them cannot fail
    /// for lack of space. Extends the file with zeros if necessary.
    ///
    /// # Errors
    /// `StorageFull`, in which case no data was lost, or any other OS error.
    fn allocate(&self, length: u64) -> io::Result<()>;

    /// Fills `bytes` from `offset`.
    ///
    /// # Errors
    /// `UnexpectedEof` if the file is too short, or any other OS error.
    fn read_at(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()>;

    /// Writes `bytes` at `offset`, extending the file if necessary.
    ///
    /// # Errors
    /// `StorageFull`, possibly after a partial write, or any other OS error.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Returns once all writes so far and the file's length are on disk.
    ///
    /// # Errors
    /// Any OS error. Data written since the last sync may be lost even if a later sync succeeds, so
    /// never retry. This includes `StorageFull`, which network file systems and thin volumes can
    /// return.
    fn sync(&self) -> io::Result<()>;
}

/// The file system of the machine.
pub struct RealBlockDisk;

/// Chunk size for writing zeros.
const ZEROS_BYTES: usize = 1 << 20;

/// Retry count and delay after a resource shortage. They total one second, during which the log is
/// blocked.
const TRIES_MAX: u32 = 50;
const TRY_PAUSE: Duration = Duration::from_millis(20);

/// A spare file descriptor, released when the process runs out. Clients that use up all descriptors
/// must not crash the host by keeping its log from opening a file.
static RESERVE: Mutex<Option<fs::File>> = Mutex::new(None);

fn patiently<T>(mut work: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    for _ in 0..TRIES_MAX {
        match work() {
            Err(error) if is_shortage(&error) => {
                drop(reserve().take());
                thread::sleep(TRY_PAUSE);
            }
            done => return done,
        }
    }
    work()
}

/// Like `patiently`, for operations that open a descriptor. Restores the spare afterwards.
fn opening<T>(work: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    let opened = patiently(work);
    let mut reserve = reserve();
    if reserve.is_none() {
        // If no descriptor is free, try again next time.
        *reserve = fs::File::open("/dev/null").ok();
    }
    opened
}

fn reserve() -> std::sync::MutexGuard<'static, Option<fs::File>> {
    RESERVE.lock().unwrap_or_else(PoisonError::into_inner)
}

impl BlockDisk for RealBlockDisk {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>> {
        let file = opening(|| fs::File::options().read(true).write(true).open(path))?;
        Ok(Arc::new(RealBlockFile(file)))
    }

    fn open_to_read(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>> {
        Ok(Arc::new(RealBlockFile(fs::File::open(path)?)))
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>> {
        // Service data is readable only by the user who runs the host.
        let mut options = fs::File::options();
        options.read(true).write(true).create_new(true).mode(0o600);
        Ok(Arc::new(RealBlockFile(opening(|| options.open(path))?)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        let entries = match fs::read_dir(folder) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(error),
        };
        let mut files = Vec::new();
        for entry in entries {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                files.push(entry.path());
            }
        }
        files.sort();
        Ok(files)
    }

    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        if folder.is_dir() {
            return Ok(());
        }
        if let Some(parent) = folder
            .parent()
            .filter(|parent| !parent.as_os_str().is_empty())
        {
            self.create_folder(parent)?;
        }
        match fs::DirBuilder::new().mode(0o700).create(folder) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            Ok(()) | Err(_) => {}
        }
        self.sync_folder(folder.parent().unwrap_or(Path::new(".")))
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        let folder = if folder.as_os_str().is_empty() {
            Path::new(".")
        } else {
            folder
        };
        opening(|| fs::File::open(folder))?.sync_all()
    }
}

struct RealBlockFile(fs::File);

impl BlockFile for RealBlockFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }

    /// Writes zeros instead of only reserving space. Syncing the first write to reserved space
    /// takes twice as long, because the file system must also update its metadata.
    fn allocate(&self, length: u64) -> io::Result<()> {
        let zeros = vec![0; ZEROS_BYTES];
        let mut offset = self.len()?;
        while offset < length {
            let bytes = usize::try_from(length - offset)
                .unwrap_or(ZEROS_BYTES)
                .min(ZEROS_BYTES);
            self.0.write_all_at(&zeros[..bytes], offset)?;
            offset += bytes as u64;
        }
        Ok(())
    }

    fn read_at(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        patiently(|| self.0.read_exact_at(bytes, offset))
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        patiently(|| self.0.write_all_at(bytes, offset))
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync_data()
    }
}
