//! Prepares a file that was made without the host's migrations, for a database that has some.
//!
//! Running the migrations on such a file would fail at their first `CREATE TABLE`, or repeat their
//! changes to rows. So if the file already has the database's columns, it inherits the database's
//! record of applied migrations. The host itself migrates a file that has its own record.

use super::database::Database;
use super::local;
use crate::cli::failure::Failure;
use std::path::Path;

const RECORD: &str = "SELECT sql FROM sqlite_schema WHERE name = '_bookshop_migrations'";
/// Lists `TABLE.COLUMN` for the tables that the application has created.
const COLUMNS: &str = "
    SELECT lower(t.name || '.' || c.name) FROM pragma_table_list t, pragma_table_xinfo(t.name) c
    WHERE t.schema = 'main' AND t.type IN ('table', 'virtual')
      AND t.name NOT GLOB 'sqlite_*' AND t.name != '_bookshop_migrations'
    ORDER BY t.name, c.cid";
/// The number of missing columns that an error names.
const NAMED_MAX: usize = 5;

/// Copies the database's record of migrations into `file`, unless the file has one.
///
/// # Errors
/// The file lacks a column of the database.
pub(super) async fn inherit_migrations(
    database: &Database<'_>,
    file: &Path,
) -> Result<(), Failure> {
    let failed = |error| Failure::failed(local::message(error));
    let file = local::open(file).map_err(failed)?;
    if !local::texts(&file, RECORD, []).map_err(failed)?.is_empty() {
        return Ok(());
    }
    let Some(definition) = database.texts(RECORD, &[]).await?.pop() else {
        return Ok(());
    };
    let present = local::texts(&file, COLUMNS, []).map_err(failed)?;
    let mut missing = database.texts(COLUMNS, &[]).await?;
    missing.retain(|column| !present.contains(column));
    if !missing.is_empty() {
        let more = if missing.len() > NAMED_MAX {
            " and more"
        } else {
            ""
        };
        missing.truncate(NAMED_MAX);
        return Err(Failure::usage(format!(
            "{} has migrations, but the file has no record of them and lacks the columns {}{more}; apply the migrations to the file with sqlite3, then load it again",
            database.name,
            missing.join(", ")
        )));
    }
    let record = "SELECT name, sha256, applied_at FROM _bookshop_migrations";
    let values = database.texts(record, &[]).await?;
    file.execute(&definition, []).map_err(failed)?;
    for row in values.chunks(3) {
        let insert = "INSERT INTO _bookshop_migrations (name, sha256, applied_at) VALUES (?, ?, ?)";
        file.execute(insert, rusqlite::params_from_iter(row))
            .map_err(failed)?;
    }
    bookshop_os::console::line(
        "the file has no record of migrations, so it inherits the database's",
    );
    Ok(())
}
