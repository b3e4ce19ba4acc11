//! SQL dumps of local SQLite files: writes them, and runs them to rebuild a file.

use super::local::{self, identifier, message};
use super::statements::{self, Kind};
use rusqlite::Connection;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};
use rusqlite::types::ValueRef;
use std::error::Error;
use std::io::{BufRead, Write};
use std::path::Path;

type Outcome = Result<(), Box<dyn Error>>;

/// The pragmas that a dump may set. Others concern the file's format or the process.
const PRAGMAS: [&str; 5] = [
    "application_id",
    "defer_foreign_keys",
    "foreign_keys",
    "user_version",
    "writable_schema",
];

/// Writes SQL that recreates the database.
///
/// # Errors
/// The database is unreadable, or the output cannot be written.
pub(super) fn write(database: &Connection, output: &mut impl Write) -> Outcome {
    // The sqlite3 shell recognizes a dump by these two lines, and then permits `writable_schema`.
    writeln!(output, "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;")?;
    for pragma in ["application_id", "user_version"] {
        let value: i64 = database.pragma_query_value(None, pragma, |row| row.get(0))?;
        if value != 0 {
            writeln!(output, "PRAGMA {pragma}={value};")?;
        }
    }
    // Triggers follow the rows, so that they do not fire. So do the AUTOINCREMENT counters, which
    // inserting the rows changes.
    let mut objects = database.prepare(
        "SELECT name, sql, type = 'table', ifnull(rootpage, 0) = 0 FROM sqlite_schema WHERE sql NOT NULL
         ORDER BY type = 'trigger', type != 'table', name = 'sqlite_sequence', rowid",
    )?;
    let mut objects = objects.query([])?;
    while let Some(object) = objects.next()? {
        let (name, definition, is_table, is_virtual): (String, String, bool, bool) =
            object.try_into()?;
        match name.as_str() {
            _ if !is_table => writeln!(output, "{}", statements::terminated(&definition))?,
            _ if is_virtual => write_virtual_table(&name, &definition, output)?,
            "sqlite_sequence" => {
                // Without rows, no table may be left that creates this one.
                if database
                    .prepare("SELECT 1 FROM sqlite_sequence")?
                    .exists([])?
                {
                    writeln!(output, "DELETE FROM sqlite_sequence;")?;
                    write_rows(database, &name, output)?;
                }
            }
            "sqlite_stat1" => {
                writeln!(output, "ANALYZE sqlite_schema;")?;
                write_rows(database, &name, output)?;
            }
            // The other statistics exist only in some builds of SQLite.
            _ if name.starts_with("sqlite_") => {}
            _ => {
                writeln!(output, "{}", statements::terminated(&definition))?;
                write_rows(database, &name, output)?;
            }
        }
    }
    writeln!(output, "COMMIT;\nPRAGMA writable_schema=RESET;")?;
    Ok(output.flush()?)
}

/// Registers a virtual table without creating it. Its content is in ordinary tables, which the dump
/// recreates. A contentless FTS5 index could not be rebuilt from its rows.
fn write_virtual_table(name: &str, definition: &str, output: &mut impl Write) -> Outcome {
    let [name, definition] = [name, definition].map(|text| literal(text.into()));
    writeln!(output, "PRAGMA writable_schema=ON;")?;
    writeln!(
        output,
        "INSERT INTO sqlite_schema VALUES('table',{name},{name},0,{definition});"
    )?;
    Ok(writeln!(output, "PRAGMA writable_schema=OFF;")?)
}

fn write_rows(database: &Connection, table: &str, output: &mut impl Write) -> Outcome {
    let stored = "SELECT name FROM pragma_table_xinfo(?1) WHERE hidden = 0";
    let mut columns = local::texts(database, stored, [table])?;
    // An FTS5 index may refer to rows by a rowid that is not a declared column. A primary key
    // without an index is the rowid.
    let hidden_rowid = "SELECT column1 FROM (VALUES ('rowid'), ('_rowid_'), ('oid'))
        WHERE column1 NOT IN (SELECT lower(name) FROM pragma_table_xinfo(?1))
          AND NOT (SELECT wr FROM pragma_table_list(?1))
          AND (SELECT max(pk) > 0 FROM pragma_table_xinfo(?1))
            = EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk')
        LIMIT 1";
    columns.extend(local::texts(database, hidden_rowid, [table])?);
    let columns: Vec<String> = columns.iter().map(|name| identifier(name)).collect();
    let (table, list) = (identifier(table), columns.join(","));
    let mut rows = database.prepare(&format!("SELECT {list} FROM {table}"))?;
    let mut rows = rows.query([])?;
    while let Some(row) = rows.next()? {
        let values = (0..columns.len()).map(|column| row.get_ref(column).map(literal));
        let values = values.collect::<Result<Vec<_>, _>>()?.join(",");
        writeln!(output, "INSERT INTO {table}({list}) VALUES({values});")?;
    }
    Ok(())
}

/// Returns an SQL expression for a value.
pub(super) fn literal(value: ValueRef<'_>) -> String {
    let is_unsafe = |character: char| character.is_control() && !matches!(character, '\n' | '\t');
    match value {
        ValueRef::Null => "NULL".to_owned(),
        ValueRef::Integer(number) => number.to_string(),
        ValueRef::Real(f64::INFINITY) => "9e999".to_owned(),
        ValueRef::Real(f64::NEG_INFINITY) => "-9e999".to_owned(),
        ValueRef::Real(number) => format!("{number:?}"),
        ValueRef::Blob(bytes) => format!("X'{}'", hex::encode(bytes)),
        ValueRef::Text(bytes) => match str::from_utf8(bytes) {
            Ok(text) if !text.contains(is_unsafe) => format!("'{}'", text.replace('\'', "''")),
            _ => format!("CAST(X'{}' AS TEXT)", hex::encode(bytes)),
        },
    }
}

/// Runs a dump in the new database `target`. The dump can reach no other file.
///
/// # Errors
/// A statement fails, or the dump is empty or incomplete.
pub(super) fn restore(dump: impl BufRead, target: &Path) -> Result<(), String> {
    let mut database = local::open(target).map_err(message)?;
    let settings = "PRAGMA foreign_keys=OFF; PRAGMA synchronous=OFF; PRAGMA journal_mode=MEMORY";
    database.execute_batch(settings).map_err(message)?;
    database.authorizer(Some(authorize)).map_err(message)?;
    let mut is_empty = true;
    statements::for_each(dump, |statement| {
        is_empty = false;
        if statement.kind == Kind::Rollback {
            return Err("the dump rolls back, which means that writing it failed".to_owned());
        }
        database
            .execute_batch(&statement.text)
            .map_err(|error| match error.sqlite_error_code() {
                Some(rusqlite::ErrorCode::AuthorizationForStatementDenied) => {
                    "a dump cannot use ATTACH or VACUUM; remove this statement".to_owned()
                }
                _ => message(error),
            })
    })?;
    if is_empty {
        return Err("it contains no statements".to_owned());
    }
    match database.is_autocommit() {
        true => Ok(()),
        false => Err("it ends without COMMIT, so it is probably truncated".to_owned()),
    }
}

fn authorize(context: AuthContext<'_>) -> Authorization {
    match context.action {
        // VACUUM attaches its output, so this also stops VACUUM INTO.
        AuthAction::Attach { .. } => Authorization::Deny,
        // The file name of an ATTACH is unknown if it is an expression.
        AuthAction::Unknown { .. } => Authorization::Deny,
        AuthAction::Pragma {
            pragma_name,
            pragma_value: Some(_),
        } if !PRAGMAS
            .iter()
            .any(|name| name.eq_ignore_ascii_case(pragma_name)) =>
        {
            Authorization::Ignore
        }
        _ => Authorization::Allow,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use rusqlite::types::Value;

    proptest! {
        #[test]
        fn sqlite_reads_a_literal_as_its_value(value in prop_oneof![
            prop_oneof![Just(i64::MIN), any::<i64>()].prop_map(Value::Integer),
            (any::<f64>() | prop::num::f64::INFINITE).prop_map(Value::Real),
            "['\\x00\r\n;aé]{0,6}".prop_map(Value::Text),
            any::<Vec<u8>>().prop_map(Value::Blob),
        ]) {
            let query = format!("SELECT {}", literal((&value).into()));
            let database = Connection::open_in_memory().unwrap();
            let read: Value = database.query_row(&query, [], |row| row.get(0)).unwrap();
            prop_assert_eq!(read, value);
        }
    }
}
