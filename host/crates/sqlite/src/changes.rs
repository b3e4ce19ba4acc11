//! Makes `changes()` and `total_changes()` count from the start of a request. SQLite counts from the
//! opening of the connection, which would show a request what earlier ones did.

use rusqlite::functions::FunctionFlags;
use rusqlite::{Connection, ffi};
use std::sync::Arc;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};

/// The count of one connection's changes that its SQL no longer sees.
#[derive(Debug, Default)]
pub struct ForgottenChanges(Arc<AtomicU64>);

impl ForgottenChanges {
    /// Replaces the two SQL functions of `connection`.
    ///
    /// # Errors
    /// SQLite's error.
    pub fn register(&self, connection: &Connection) -> rusqlite::Result<()> {
        for (name, is_total) in [("changes", false), ("total_changes", true)] {
            // SAFETY: only the function below uses the handle. `AtomicPtr` makes it `Send`.
            let handle = AtomicPtr::new(unsafe { connection.handle() });
            let forgotten = Arc::clone(&self.0);
            let flags = FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_INNOCUOUS;
            connection.create_scalar_function(name, 0, flags, move |_| {
                let handle = handle.load(Ordering::Relaxed);
                // SAFETY: SQLite calls a connection's function only on the thread that is running
                // that connection, so the handle is open and not shared.
                let (last, total) = unsafe {
                    (
                        ffi::sqlite3_changes64(handle),
                        ffi::sqlite3_total_changes64(handle),
                    )
                };
                let total = total - forgotten.load(Ordering::Relaxed).cast_signed();
                Ok(if is_total || total == 0 { total } else { last })
            })?;
        }
        Ok(())
    }

    /// Resets both functions to 0.
    pub fn forget(&self, connection: &Connection) {
        self.0.store(connection.total_changes(), Ordering::Relaxed);
    }
}
