//! Applies migration files once and in order.
//!
//! A database may have applied more migrations than it is given, which happens after a rollback.
//! Every other difference between the files and the recorded ones is refused.

use crate::connection::Session;
use crate::engine::{Context, Engine};
use crate::file::Write;
use crate::guard::{Author, MIGRATIONS_TABLE};
use crate::lock;
use crate::statement::{Access, Runner};
use crate::types::{Error, Statement};
use rusqlite::{OptionalExtension, ffi};
use sha2::{Digest, Sha256};
use std::sync::{Arc, Mutex};

/// A migration file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Migration {
    /// The file's name, which starts with its [`number`].
    pub name: String,
    /// The SQL.
    pub text: String,
}

impl Migration {
    fn sha256(&self) -> String {
        hex::encode(Sha256::digest(&self.text))
    }
}

/// Returns the number with which the name of a migration starts.
#[must_use]
pub fn number(name: &str) -> Option<u64> {
    let mut parts = name.split(|c: char| !c.is_ascii_digit());
    parts.next()?.parse().ok()
}

impl Engine {
    /// Applies those of `migrations` that the database has not recorded, in numeric order and in
    /// one transaction. Returns the writes.
    ///
    /// # Errors
    /// A file fails or reaches a limit, or the files differ from the recorded ones. The message
    /// starts with the file's name.
    pub async fn migrate(
        &self,
        context: Context,
        mut migrations: Vec<Migration>,
    ) -> Result<Vec<Write>, Error> {
        if migrations.is_empty() {
            return Ok(Vec::new());
        }
        migrations.sort_by_key(|it| number(&it.name));
        // The connection replaces the error of work that reaches a limit, so the name of the file
        // cannot travel in that error.
        let running = Arc::new(Mutex::new(None));
        let started = Arc::clone(&running);
        let work = move |session: &Session<'_>| {
            for migration in begin(session, &migrations)? {
                *lock(&started) = Some(migration.name.clone());
                apply(session, migration)?;
            }
            session.commit()
        };
        // The connection is not reused, because its foreign keys are off.
        let (_, result) = self
            .on_thread(self.connect(&context), context, work)
            .await?;
        result.map_err(|error| match (lock(&running).take(), error) {
            (Some(name), Error::Refused { code, message }) => {
                Error::refused(code, format!("{name}: {message}"))
            }
            (Some(name), Error::LimitExceeded(message)) => {
                Error::LimitExceeded(format!("{name}: {message}"))
            }
            (_, error) => error,
        })
    }
}

/// Begins the transaction, and returns the migrations that are not applied yet.
fn begin<'a>(session: &Session<'_>, migrations: &'a [Migration]) -> Result<&'a [Migration], Error> {
    lock(session.guard).author = Author::Host;
    // With foreign keys on, rebuilding a table would delete the rows that refer to it.
    session.control(&format!(
        "PRAGMA foreign_keys = OFF; BEGIN;
         CREATE TABLE IF NOT EXISTS {MIGRATIONS_TABLE} (name TEXT PRIMARY KEY, sha256 TEXT NOT NULL, applied_at TEXT NOT NULL)"
    ))?;
    let select = format!("SELECT name, sha256 FROM main.{MIGRATIONS_TABLE}");
    let mut select = session.sqlite.prepare(&select)?;
    let rows = select.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let mut applied: Vec<(String, String)> = rows.collect::<Result<_, _>>()?;
    applied.sort_by_key(|(name, _)| number(name));
    for ((name, sha256), file) in applied.iter().zip(migrations) {
        let message = if *name == file.name && *sha256 == file.sha256() {
            continue;
        } else if *name == file.name {
            format!(
                "{name}: the file was edited after it was applied; restore it, and put the change in a new file"
            )
        } else if migrations.iter().any(|it| it.name == *name) {
            format!(
                "{}: the file is new, but comes before {name}, which is already applied; give it the highest number",
                file.name
            )
        } else {
            format!("{name}: the file was removed or renamed after it was applied; restore it")
        };
        return Err(Error::refused(ffi::SQLITE_ERROR, message));
    }
    Ok(migrations.get(applied.len()..).unwrap_or_default())
}

/// Runs and records one migration.
fn apply(session: &Session<'_>, migration: &Migration) -> Result<(), Error> {
    let sqlite = session.sqlite;
    lock(session.guard).author = Author::Migration;
    let ran = Runner::new(session, Access::Write).run_all(&[Statement::script(&migration.text)]);
    lock(session.guard).author = Author::Host;
    ran?;
    // Check after each file, so that its outcome does not depend on the files applied with it.
    let orphan = sqlite.query_row("PRAGMA foreign_key_check", [], |it| it.get::<_, String>(0));
    if let Some(table) = orphan.optional()? {
        let message = format!(
            "it leaves rows in {table} that violate a foreign key; update or delete them too, because ON DELETE and ON UPDATE do not run in a migration"
        );
        return Err(Error::refused(ffi::SQLITE_CONSTRAINT_FOREIGNKEY, message));
    }
    let record = format!("INSERT INTO main.{MIGRATIONS_TABLE} VALUES (?, ?, datetime())");
    sqlite.execute(&record, [&migration.name, &migration.sha256()])?;
    Ok(())
}
