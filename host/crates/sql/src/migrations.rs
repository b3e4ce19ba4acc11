//! Applies migration files once and in order.

use crate::connection::Session;
use crate::engine::{Context, Engine};
use crate::file::Write;
use crate::guard::{Author, MIGRATIONS_TABLE};
use crate::lock;
use crate::statement::{Access, Runner};
use crate::types::{Error, Statement};
use rusqlite::{OptionalExtension, ffi};
use sha2::{Digest, Sha256};

/// A migration file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Migration {
    /// The file's name.
    pub name: String,
    /// The SQL.
    pub text: String,
}

impl Engine {
    /// Applies those of `migrations` that the database has not recorded, in the given order and in
    /// one transaction. Returns the writes.
    ///
    /// # Errors
    /// A file failed or was edited. The message names it.
    pub async fn migrate(
        &self,
        context: Context,
        migrations: Vec<Migration>,
    ) -> Result<Vec<Write>, Error> {
        let connection = self.connect(&context);
        let work = move |session: &Session<'_>| migrate(session, &migrations);
        // The connection is not reused, because its foreign keys are off.
        self.on_thread(connection, context, work).await?.1
    }
}

fn migrate(session: &Session<'_>, migrations: &[Migration]) -> Result<Vec<Write>, Error> {
    if migrations.is_empty() {
        return Ok(Vec::new());
    }
    let sqlite = session.sqlite;
    lock(session.guard).author = Author::Host;
    // With foreign keys on, rebuilding a table would delete the rows that refer to it.
    session.control(&format!(
        "PRAGMA foreign_keys = OFF; BEGIN;
         CREATE TABLE IF NOT EXISTS {MIGRATIONS_TABLE} (name TEXT PRIMARY KEY, sha256 TEXT NOT NULL, applied_at TEXT NOT NULL)"
    ))?;
    for Migration { name, text } in migrations {
        let failed = |code, message: &str| Error::refused(code, format!("{name}: {message}"));
        let digest = hex::encode(Sha256::digest(text));
        let find = format!("SELECT sha256 FROM {MIGRATIONS_TABLE} WHERE name = ?");
        let recorded = sqlite.query_row(&find, [name], |row| row.get::<_, String>(0));
        match recorded.optional()? {
            Some(recorded) if recorded == digest => continue,
            Some(_) => {
                let message = "the file was edited after it was applied; restore it, and put the change in a new file";
                return Err(failed(ffi::SQLITE_ERROR, message));
            }
            None => {}
        }
        lock(session.guard).author = Author::Migration;
        let ran = Runner::new(session, Access::Write).run_all(&[Statement::script(text)]);
        lock(session.guard).author = Author::Host;
        ran.map_err(|error| match error {
            Error::Refused { code, message } => failed(code, &message),
            other => other,
        })?;
        let orphan = sqlite.query_row("PRAGMA foreign_key_check", [], |it| it.get::<_, String>(0));
        if let Some(table) = orphan.optional()? {
            let message = format!("it leaves rows in {table} that violate a foreign key");
            return Err(failed(ffi::SQLITE_CONSTRAINT_FOREIGNKEY, &message));
        }
        let record = format!("INSERT INTO {MIGRATIONS_TABLE} VALUES (?, ?, datetime())");
        sqlite.execute(&record, [name, &digest])?;
    }
    session.commit()
}
