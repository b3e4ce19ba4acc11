//! A SQLite virtual file system (VFS) that forwards to a [`File`].
//!
//! Each connection has a private file, so locks and syncs do nothing.

use rusqlite::ffi::{self, SQLITE_OK, sqlite3_file, sqlite3_vfs};
use std::cell::Cell;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::{Arc, Mutex, PoisonError};
use std::{mem, ptr, slice};

pub(crate) const NAME: &CStr = c"bookshop";
/// The Unix epoch, in milliseconds since the start of the Julian calendar.
const UNIX_EPOCH_MS: i64 = 210_866_760_000_000;

/// A refused read or write. The [`File`] keeps the reason, because SQLite can carry only a code.
#[derive(Debug)]
pub struct FileError;

/// The content of a database.
pub trait File: Send {
    /// Returns the size in bytes.
    fn size(&self) -> u64;

    /// Reads part of one page into `bytes`, which is zeroed.
    ///
    /// # Errors
    /// See [`FileError`].
    fn read(&mut self, offset: u64, bytes: &mut [u8]) -> Result<(), FileError>;

    /// Writes one page.
    ///
    /// # Errors
    /// See [`FileError`].
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), FileError>;

    /// Shortens the file to `size` bytes.
    fn truncate(&mut self, size: u64);
}

thread_local! {
    /// Passes the file to `open`, which SQLite calls on the same thread.
    pub(crate) static OPENING: Cell<Option<Arc<Mutex<dyn File>>>> = const { Cell::new(None) };
    pub(crate) static TIME_MS: Cell<u64> = const { Cell::new(0) };
}

/// SQLite allocates this, and passes a pointer to its first field to each method.
#[repr(C)]
struct Handle {
    base: sqlite3_file,
    file: Arc<Mutex<dyn File>>,
}

static METHODS: ffi::sqlite3_io_methods = ffi::sqlite3_io_methods {
    iVersion: 1,
    xClose: Some(close),
    xRead: Some(read),
    xWrite: Some(write),
    xTruncate: Some(truncate),
    xSync: Some(do_nothing),
    xFileSize: Some(size),
    xLock: Some(do_nothing),
    xUnlock: Some(do_nothing),
    xCheckReservedLock: Some(is_reserved),
    xFileControl: Some(control),
    xSectorSize: Some(default_property),
    xDeviceCharacteristics: Some(default_property),
    xShmMap: None,
    xShmLock: None,
    xShmBarrier: None,
    xShmUnmap: None,
    xFetch: None,
    xUnfetch: None,
};

/// Registers the VFS under [`NAME`]. Returns SQLite's result code.
pub(crate) fn register() -> c_int {
    let vfs = sqlite3_vfs {
        iVersion: 2,
        szOsFile: size_of::<Handle>() as c_int,
        mxPathname: 16,
        zName: NAME.as_ptr(),
        xOpen: Some(open),
        xDelete: Some(delete),
        xAccess: Some(exists),
        xFullPathname: Some(full_path),
        xCurrentTimeInt64: Some(now),
        // SAFETY: all fields are integers, raw pointers or optional functions. SQLite calls the
        // omitted ones only to load extensions, to wait for locks, or on the default VFS.
        ..unsafe { mem::zeroed() }
    };
    // SAFETY: the leaked table lives as long as the process.
    unsafe { ffi::sqlite3_vfs_register(Box::into_raw(Box::new(vfs)), 0) }
}

unsafe extern "C" fn open(
    _: *mut sqlite3_vfs,
    _: ffi::sqlite3_filename,
    handle: *mut sqlite3_file,
    flags: c_int,
    granted: *mut c_int,
) -> c_int {
    // SAFETY: `handle` has `szOsFile` bytes with the allocator's alignment, and `granted` is null
    // or writable. SQLite closes the handle only if its methods are set.
    unsafe {
        let Some(file) = OPENING.take() else {
            (*handle).pMethods = ptr::null();
            return ffi::SQLITE_CANTOPEN;
        };
        let base = sqlite3_file { pMethods: &METHODS };
        handle.cast::<Handle>().write(Handle { base, file });
        if !granted.is_null() {
            granted.write(flags);
        }
    }
    SQLITE_OK
}

unsafe extern "C" fn close(handle: *mut sqlite3_file) -> c_int {
    // SAFETY: `open` initialized the handle, and SQLite closes it once.
    unsafe { handle.cast::<Handle>().drop_in_place() };
    SQLITE_OK
}

/// # Safety
/// `handle` is open.
unsafe fn with_file<T>(handle: *mut sqlite3_file, work: impl FnOnce(&mut dyn File) -> T) -> T {
    // SAFETY: an open handle is an initialized `Handle`.
    let file = unsafe { &(*handle.cast::<Handle>()).file };
    work(&mut *file.lock().unwrap_or_else(PoisonError::into_inner))
}

unsafe extern "C" fn read(
    handle: *mut sqlite3_file,
    to: *mut c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    let (length, offset) = (length.unsigned_abs() as usize, offset.unsigned_abs());
    // SAFETY: SQLite passes an open handle and `length` writable bytes, which are initialized here.
    unsafe {
        to.write_bytes(0, length);
        let bytes = slice::from_raw_parts_mut(to.cast(), length);
        with_file(handle, |file| {
            if offset >= file.size() {
                return ffi::SQLITE_IOERR_SHORT_READ;
            }
            let read = file.read(offset, bytes);
            read.map_or(ffi::SQLITE_IOERR_READ, |()| SQLITE_OK)
        })
    }
}

unsafe extern "C" fn write(
    handle: *mut sqlite3_file,
    from: *const c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    // SAFETY: SQLite passes an open handle and `length` readable bytes.
    let written = unsafe {
        let bytes = slice::from_raw_parts(from.cast(), length.unsigned_abs() as usize);
        with_file(handle, |file| file.write(offset.unsigned_abs(), bytes))
    };
    written.map_or(ffi::SQLITE_IOERR_WRITE, |()| SQLITE_OK)
}

unsafe extern "C" fn truncate(handle: *mut sqlite3_file, size: i64) -> c_int {
    // SAFETY: SQLite passes an open handle.
    unsafe { with_file(handle, |file| file.truncate(size.unsigned_abs())) };
    SQLITE_OK
}

unsafe extern "C" fn size(handle: *mut sqlite3_file, size: *mut i64) -> c_int {
    // SAFETY: SQLite passes an open handle and a writable integer.
    unsafe { size.write(with_file(handle, |file| file.size().cast_signed())) };
    SQLITE_OK
}

unsafe extern "C" fn is_reserved(_: *mut sqlite3_file, result: *mut c_int) -> c_int {
    // SAFETY: SQLite passes a writable integer.
    unsafe { result.write(0) };
    SQLITE_OK
}

extern "C" fn do_nothing(_: *mut sqlite3_file, _: c_int) -> c_int {
    SQLITE_OK
}

extern "C" fn control(_: *mut sqlite3_file, _: c_int, _: *mut c_void) -> c_int {
    ffi::SQLITE_NOTFOUND
}

extern "C" fn default_property(_: *mut sqlite3_file) -> c_int {
    0
}

extern "C" fn delete(_: *mut sqlite3_vfs, _: *const c_char, _: c_int) -> c_int {
    SQLITE_OK
}

unsafe extern "C" fn exists(
    _: *mut sqlite3_vfs,
    _: *const c_char,
    _: c_int,
    result: *mut c_int,
) -> c_int {
    // SAFETY: SQLite passes a writable integer.
    unsafe { result.write(0) };
    SQLITE_OK
}

unsafe extern "C" fn full_path(
    _: *mut sqlite3_vfs,
    _: *const c_char,
    _: c_int,
    path: *mut c_char,
) -> c_int {
    let name = c"main";
    // SAFETY: SQLite passes at least `mxPathname` writable bytes.
    unsafe { path.copy_from(name.as_ptr(), name.count_bytes() + 1) };
    SQLITE_OK
}

unsafe extern "C" fn now(_: *mut sqlite3_vfs, time_ms: *mut i64) -> c_int {
    // SAFETY: SQLite passes a writable integer.
    unsafe { time_ms.write(UNIX_EPOCH_MS.saturating_add_unsigned(TIME_MS.get())) };
    SQLITE_OK
}
