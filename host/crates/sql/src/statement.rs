//! Runs statements: binds their parameters and collects their rows.

use crate::connection::Session;
use crate::lock;
use crate::rows::EncodedRows;
use crate::types::{Column, Error, Statement, Value};
use bookshop_sqlite::without_refusals;
use rusqlite::fallible_iterator::FallibleIterator;
use rusqlite::types::ValueRef;
use rusqlite::{Batch, ffi};
use std::collections::HashMap;

/// Maximum size of a request's results, with 32 bytes for each value.
pub(crate) const RESULT_BYTES_MAX: usize = 16 << 20;
/// The same for a request that writes outside an interactive transaction, because its log entry
/// stores the results for retries.
const STORED_RESULT_BYTES_MAX: usize = 512 << 10;
/// Longer statements are usually generated and not repeated.
const CACHED_TEXT_BYTES_MAX: usize = 8 << 10;

type Outcome = crate::types::Outcome<EncodedRows>;

/// What a request may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    Write,
    /// It may write, and its results are stored.
    WriteAndStore,
}

/// Runs the statements of one request.
pub(crate) struct Runner<'a> {
    session: &'a Session<'a>,
    access: Access,
    result_bytes: usize,
}

impl<'a> Runner<'a> {
    pub(crate) fn new(session: &'a Session<'a>, access: Access) -> Self {
        Self {
            session,
            access,
            result_bytes: 0,
        }
    }

    /// Runs statements until one fails.
    pub(crate) fn run_all(&mut self, statements: &[Statement]) -> Result<Vec<Outcome>, Error> {
        statements.iter().map(|it| self.run(it)).collect()
    }

    fn run(&mut self, statement: &Statement) -> Result<Outcome, Error> {
        let (sqlite, text) = (self.session.sqlite, statement.text.as_str());
        if text.contains('\0') {
            let message = "the SQL contains a NUL character; pass such text as a parameter";
            return Err(Error::refused(ffi::SQLITE_MISUSE, message));
        }
        let outcome = if statement.is_script {
            self.script(text)?
        } else if text.len() <= CACHED_TEXT_BYTES_MAX {
            let mut prepared = self.explained(sqlite.prepare_cached(text))?;
            let outcome = self.execute(&mut prepared, statement);
            // Only the authorizer keeps it off the calling thread, and a cached statement skips that.
            if std::mem::take(&mut lock(self.session.guard).is_costly) {
                prepared.discard();
            }
            outcome?
        } else {
            let mut prepared = self.explained(sqlite.prepare(text))?;
            self.execute(&mut prepared, statement)?
        };
        let names = outcome.columns.iter();
        let names = names.map(|it| size_of::<Column>() + it.name.len() + it.declared_type.len());
        self.account(size_of::<Outcome>() + names.sum::<usize>())?;
        Ok(outcome)
    }

    /// Runs each statement of `text`. An error names the line on which its statement starts.
    fn script(&mut self, text: &str) -> Result<Outcome, Error> {
        // SQLite copies the rest of the script for each statement unless it ends with a NUL.
        let terminated = format!("{text}\0");
        let mut batch = Batch::new(self.session.sqlite, &terminated);
        let (mut total, mut start) = (Outcome::default(), 0);
        let discard = Statement::script("");
        loop {
            let at_line = move |error| match error {
                Error::Refused { code, message } => {
                    Error::refused(code, format!("line {}: {message}", line(text, start)))
                }
                other => other,
            };
            let Some(mut prepared) = self.explained(batch.next()).map_err(at_line)? else {
                return Ok(total);
            };
            let outcome = self.execute(&mut prepared, &discard).map_err(at_line)?;
            total.affected += outcome.affected;
            total.last_insert_id = outcome.last_insert_id;
            start += prepared.expanded_sql().map_or(0, |sql| sql.len());
        }
    }

    fn execute(
        &mut self,
        prepared: &mut rusqlite::Statement<'_>,
        statement: &Statement,
    ) -> Result<Outcome, Error> {
        if self.access == Access::Read && !prepared.readonly() {
            return Err(Error::NeedsWrite);
        }
        bind(prepared, statement)?;
        let sqlite = self.session.sqlite;
        let (changes_before, mut outcome) = (sqlite.total_changes(), Outcome::default());
        // Preparing a statement runs no instructions, so the progress handler does not see it.
        self.spend(2)?;
        let mut rows = prepared.raw_query();
        while let Some(row) = self.explained(rows.next())? {
            if !statement.is_script {
                let count = row.as_ref().column_count();
                outcome.rows.start_row(count);
                // Count each value, because a row of `zeroblob`s takes memory only as it is read.
                for column in 0..count {
                    let value = without_refusals(|| row.get_ref_unwrap(column));
                    self.account(outcome.rows.push(value))?;
                }
            }
        }
        drop(rows);
        let column = |it: rusqlite::Column<'_>| Column {
            name: it.name().to_owned(),
            declared_type: it.decl_type().unwrap_or_default().to_owned(),
        };
        outcome.columns = prepared.columns().map(column).collect();
        // `changes` keeps its value during statements that change no rows.
        if sqlite.total_changes() != changes_before {
            outcome.affected = sqlite.changes();
        }
        outcome.last_insert_id = sqlite.last_insert_rowid();
        Ok(outcome)
    }

    /// Counts `bytes` of results towards their limit and the request's time.
    fn account(&mut self, bytes: usize) -> Result<(), Error> {
        const BYTES_PER_FUEL: usize = 1024;
        let fuel = (self.result_bytes % BYTES_PER_FUEL + bytes) / BYTES_PER_FUEL;
        self.result_bytes += bytes;
        let (bytes_max, advice) = match self.access {
            Access::Read | Access::Write => (RESULT_BYTES_MAX, "read fewer rows with LIMIT"),
            Access::WriteAndStore => (
                STORED_RESULT_BYTES_MAX,
                "return fewer rows, or run the statements in an interactive transaction",
            ),
        };
        if self.result_bytes > bytes_max {
            let message = format!("the results take more than {bytes_max} bytes; {advice}");
            return Err(Error::LimitExceeded(message));
        }
        match fuel {
            0 => Ok(()),
            fuel => self.spend(fuel as u64),
        }
    }

    fn spend(&self, fuel: u64) -> Result<(), Error> {
        match lock(self.session.pager).meter.spend(fuel) {
            true => Ok(()),
            // The connection replaces this error with the meter's reason.
            false => Err(Error::refused(ffi::SQLITE_INTERRUPT, "interrupted")),
        }
    }

    /// Converts an error, with the authorizer's reason if it refused the statement.
    fn explained<T>(&self, result: rusqlite::Result<T>) -> Result<T, Error> {
        result.map_err(|error| match lock(self.session.guard).denial.take() {
            Some(denial) => Error::refused(ffi::SQLITE_AUTH, denial),
            None => error.into(),
        })
    }
}

fn bind(prepared: &mut rusqlite::Statement<'_>, statement: &Statement) -> Result<(), Error> {
    let Statement {
        parameters, names, ..
    } = statement;
    let (count, given) = (prepared.parameter_count(), parameters.len());
    let mismatch = |message| Error::refused(ffi::SQLITE_RANGE, message);
    if names.is_empty() && count != given {
        return Err(mismatch(format!(
            "the statement has {count} parameters, but {given} values were given"
        )));
    }
    let named: HashMap<&str, &Value> = names.iter().map(String::as_str).zip(parameters).collect();
    for index in 1..=count {
        let value = if names.is_empty() {
            &parameters[index - 1]
        } else {
            let name = prepared.parameter_name(index).unwrap_or("?");
            let value = name.get(1..).and_then(|name| named.get(name));
            *value
                .ok_or_else(|| mismatch(format!("no value was given for the parameter {name}")))?
        };
        let value = match value {
            Value::Null => ValueRef::Null,
            Value::Integer(number) => ValueRef::Integer(*number),
            Value::Real(number) => ValueRef::Real(*number),
            Value::Text(text) => ValueRef::Text(text.as_bytes()),
            Value::Blob(bytes) => ValueRef::Blob(bytes),
        };
        prepared.raw_bind_parameter(index, value)?;
    }
    Ok(())
}

/// Returns the line of the first word at or after the position `start`, skipping comments.
fn line(text: &str, start: usize) -> usize {
    let mut rest = text.get(start..).unwrap_or_default().trim_start();
    while let Some((_, end)) = [("--", "\n"), ("/*", "*/"), (";", ";")]
        .into_iter()
        .find(|(opening, _)| rest.starts_with(opening))
    {
        rest = rest
            .split_once(end)
            .map_or("", |(_, rest)| rest.trim_start());
    }
    1 + text[..text.len() - rest.len()].matches('\n').count()
}
