//! SQLite files on the operator's machine. Work on them is free of the limits of a host.

use crate::cli::failure::Failure;
use bookshop_os::task;
use bookshop_os::temp_dir::TemporaryDirectory;
use rusqlite::{Connection, OpenFlags, Params};
use std::path::Path;
use tokio::sync::oneshot;

/// Maximum findings per check.
const FINDINGS_MAX: usize = 100;

/// Opens or creates a file, with the SQL functions that a host adds. A schema may use them.
///
/// # Errors
/// The file cannot be opened.
pub(super) fn open(path: &Path) -> rusqlite::Result<Connection> {
    open_with(
        path,
        OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE,
    )
}

/// Like [`open`], with other flags.
pub(super) fn open_with(path: &Path, flags: OpenFlags) -> rusqlite::Result<Connection> {
    let database = Connection::open_with_flags(path, flags)?;
    bookshop_sql::register_math(&database)?;
    Ok(database)
}

/// Returns what `integrity_check` and `foreign_key_check` find. A check that cannot finish is a
/// finding too.
pub(super) fn findings(database: &Connection) -> Vec<String> {
    let checks = [
        format!("SELECT * FROM pragma_integrity_check({FINDINGS_MAX}) WHERE integrity_check != 'ok'"),
        format!(
            "SELECT format('%s of %s refers to a missing row of %s', ifnull('row ' || rowid, 'a row'), \"table\", parent)
             FROM pragma_foreign_key_check LIMIT {FINDINGS_MAX}"
        ),
    ];
    let run =
        |check: &String| texts(database, check, []).unwrap_or_else(|error| vec![message(error)]);
    checks.iter().flat_map(run).collect()
}

/// Returns the first column of a query's rows.
///
/// # Errors
/// The query fails.
pub(super) fn texts(
    database: &Connection,
    query: &str,
    parameters: impl Params,
) -> rusqlite::Result<Vec<String>> {
    database
        .prepare(query)?
        .query_map(parameters, |row| row.get(0))?
        .collect()
}

/// Quotes the name of a table or a column.
pub(super) fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Returns SQLite's message, without the statement, which may be very long.
pub(super) fn message(error: rusqlite::Error) -> String {
    match error {
        rusqlite::Error::SqlInputError { msg, .. } => msg,
        error => error.to_string(),
    }
}

/// Creates a directory for copies of a database.
///
/// # Errors
/// The system's temporary directory is not writable.
pub(super) fn scratch() -> Result<TemporaryDirectory, Failure> {
    TemporaryDirectory::new().map_err(|error| {
        Failure::failed(format!(
            "cannot create a temporary directory: {error}; set TMPDIR to a writable directory"
        ))
    })
}

/// Runs blocking work on its own thread. Unlike [`task::blocking`], it does not delay the exit
/// after Ctrl-C.
///
/// # Errors
/// The thread cannot start, or it panics.
pub(super) async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Failure> {
    let (sender, receiver) = oneshot::channel();
    let started = task::thread("sqlite", move || drop(sender.send(work())));
    started.map_err(|error| Failure::operation(&error))?;
    receiver.await.map_err(|error| Failure::operation(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_checks_report_their_findings() {
        let database = Connection::open_in_memory().unwrap();
        let schema = "CREATE TABLE a(id INTEGER PRIMARY KEY); CREATE TABLE b(a REFERENCES a, n CHECK (n > 0))";
        database.execute_batch(schema).unwrap();
        assert_eq!(findings(&database), [""; 0]);
        let damage = "PRAGMA foreign_keys=OFF; PRAGMA ignore_check_constraints=ON;
            INSERT INTO b VALUES (7, 0); PRAGMA ignore_check_constraints=OFF";
        database.execute_batch(damage).unwrap();
        let expected = [
            "CHECK constraint failed in b",
            "row 1 of b refers to a missing row of a",
        ];
        assert_eq!(findings(&database), expected);
    }
}
