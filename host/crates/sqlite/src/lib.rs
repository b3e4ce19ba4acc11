//! The boundary to SQLite's C interface: connections whose file is a Rust value, and a memory
//! allocator with a limit per connection.
//!
//! This is the only crate that needs `unsafe` for SQL. `bookshop-sql` calls it.
//!
//! # Invariants
//! - A connection reaches no file except the [`File`] that it was opened with.
//! - SQLite uses a connection's memory and clock only on the thread that is running it.

#![allow(
    unsafe_code,
    reason = "SQLite's file system and allocator are tables of C functions"
)]
#![warn(clippy::undocumented_unsafe_blocks, unreachable_pub)]

use rusqlite::{Connection, OpenFlags, ffi};
use std::sync::{Arc, Mutex, OnceLock};

mod changes;
mod memory;
mod vfs;
mod watch;

pub use changes::ForgottenChanges;
pub use memory::{MemoryBudget, without_refusals};
pub use vfs::{File, FileError};
pub use watch::watch_allocations;

/// Installs the allocator and the file system. A process that also opens ordinary connections must
/// call this before it opens the first one.
///
/// # Errors
/// SQLite was already in use.
pub fn initialize() -> rusqlite::Result<()> {
    static CODE: OnceLock<i32> = OnceLock::new();
    let code = *CODE.get_or_init(|| match memory::install() {
        ffi::SQLITE_OK => vfs::register(),
        code => code,
    });
    match code {
        ffi::SQLITE_OK => Ok(()),
        code => Err(rusqlite::Error::SqliteFailure(
            ffi::Error::new(code),
            Some("SQLite was used before the host had configured it".into()),
        )),
    }
}

/// Opens a connection to `file`. The caller must keep the journal and temporary data in memory,
/// because the connection cannot open another file.
///
/// # Errors
/// SQLite's error.
pub fn open(file: Arc<Mutex<dyn File>>) -> rusqlite::Result<Connection> {
    initialize()?;
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE
        | OpenFlags::SQLITE_OPEN_CREATE
        | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    vfs::OPENING.set(Some(file));
    let connection = Connection::open_with_flags_and_vfs("main", flags, vfs::NAME);
    vfs::OPENING.set(None);
    connection
}

/// Runs `work`, during which SQLite allocates from `budget` and reads `time_ms` as the Unix time.
pub fn enter<T>(budget: &mut MemoryBudget, time_ms: u64, work: impl FnOnce() -> T) -> T {
    /// Ends the scope even if `work` panics.
    struct Exit<'a>(&'a mut MemoryBudget);
    impl Drop for Exit<'_> {
        fn drop(&mut self) {
            *self.0 = memory::BUDGET.replace(MemoryBudget::UNLIMITED);
        }
    }
    vfs::TIME_MS.set(time_ms);
    memory::BUDGET.set(*budget);
    let _exit = Exit(budget);
    work()
}

/// Resets `last_insert_rowid()`, so that the next user of a connection does not see it.
pub fn forget_last_insert(connection: &Connection) {
    // SAFETY: the handle is valid while `connection` is borrowed, and no other thread can use it.
    unsafe { ffi::sqlite3_set_last_insert_rowid(connection.handle(), 0) }
}
