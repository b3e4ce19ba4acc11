//! SQL on the replicated databases under `databases` in the service's section of the cluster file.

mod parameters;
mod rows;

use crate::{ErrorKind, Result, platform};
use serde::de::DeserializeOwned;
use std::ops::Deref;

pub use crate::bindings::bookshop::platform::sql::{
    Column, Error, Mode, Outage, Outcome, Refusal, Statement, Value,
};
pub use parameters::{Named, Parameter, Parameters};

/// Runs statements. A function that takes `&Connection` accepts a [`Database`] or a [`Transaction`].
#[derive(Debug)]
pub struct Connection {
    database: String,
    transaction: Option<platform::sql::Transaction>,
}

impl Connection {
    /// Returns the rows of a statement, converted as by [`Outcome::decode`].
    #[track_caller]
    pub fn query<T: DeserializeOwned>(
        &self,
        text: &str,
        parameters: impl Parameters,
    ) -> Result<Vec<T>> {
        self.execute(text, parameters)?.decode()
    }

    /// Returns the first row, if there is one.
    #[track_caller]
    pub fn query_optional<T: DeserializeOwned>(
        &self,
        text: &str,
        parameters: impl Parameters,
    ) -> Result<Option<T>> {
        let mut outcome = self.execute(text, parameters)?;
        outcome.rows.truncate(1);
        Ok(outcome.decode()?.pop())
    }

    /// Returns the first row, and fails if there is none.
    #[track_caller]
    pub fn query_one<T: DeserializeOwned>(
        &self,
        text: &str,
        parameters: impl Parameters,
    ) -> Result<T> {
        let row = self.query_optional(text, parameters)?;
        let missing = "the statement returned no row; use query_optional if that can happen";
        Ok(row.ok_or_else(|| ErrorKind::Row(missing.to_owned()))?)
    }

    /// Runs a statement. The outcome has `affected`, `last_insert_id` and any rows.
    #[track_caller]
    pub fn execute(&self, text: &str, parameters: impl Parameters) -> Result<Outcome> {
        let statement = Statement::new(text, parameters);
        Ok(match &self.transaction {
            Some(transaction) => transaction.query(&statement),
            None => platform::sql::query(&self.database, &statement),
        }?)
    }

    /// Runs statements in one request. If one fails, none has an effect.
    #[track_caller]
    pub fn batch(&self, statements: &[Statement]) -> Result<Vec<Outcome>> {
        Ok(match &self.transaction {
            Some(transaction) => transaction.batch(statements),
            None => platform::sql::batch(&self.database, statements),
        }?)
    }

    /// Like `batch`, for statements without parameters that are separated by semicolons. Returns
    /// how many rows they changed.
    #[track_caller]
    pub fn script(&self, text: &str) -> Result<u64> {
        Ok(match &self.transaction {
            Some(transaction) => transaction.script(text),
            None => platform::sql::script(&self.database, text),
        }?)
    }
}

/// A database, on which each statement commits by itself. It costs nothing to create.
#[derive(Debug)]
pub struct Database(Connection);

impl Database {
    /// Refers to a database by its name under `databases`, usually `"default"`.
    pub fn new(name: &str) -> Self {
        Self(Connection {
            database: name.to_owned(),
            transaction: None,
        })
    }

    /// Begins a transaction that holds the write lock, so it never conflicts with another.
    #[track_caller]
    pub fn begin(&self) -> Result<Transaction> {
        self.begin_with(Mode::Immediate)
    }

    /// Begins a transaction in the given mode.
    #[track_caller]
    pub fn begin_with(&self, mode: Mode) -> Result<Transaction> {
        Ok(Transaction(Connection {
            database: self.database.clone(),
            transaction: Some(platform::sql::Transaction::begin(&self.database, mode)?),
        }))
    }
}

impl Clone for Database {
    fn clone(&self) -> Self {
        Self::new(&self.database)
    }
}

impl Deref for Database {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.0
    }
}

/// Statements that take effect together. Dropping it before `commit` rolls them back.
#[derive(Debug)]
pub struct Transaction(Connection);

impl Transaction {
    /// Commits the transaction.
    #[track_caller]
    pub fn commit(self) -> Result<()> {
        Ok(self.transaction.iter().try_for_each(|it| it.commit())?)
    }

    /// Rolls the transaction back.
    pub fn rollback(self) {
        self.transaction.iter().for_each(|it| it.rollback());
    }
}

impl Deref for Transaction {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.0
    }
}

impl Error {
    /// Returns what went wrong, for people to read.
    pub fn message(&self) -> &str {
        match self {
            Self::NotConfigured(message)
            | Self::Refused(Refusal { message, .. })
            | Self::Busy(message)
            | Self::Aborted(message)
            | Self::LimitExceeded(message)
            | Self::Unavailable(Outage { message, .. }) => message,
        }
    }

    /// Returns whether the transaction had no effect, and may succeed if it runs again.
    pub fn can_retry(&self) -> bool {
        match self {
            Self::Busy(_) | Self::Aborted(_) => true,
            Self::Unavailable(outage) => !outage.maybe_executed,
            _ => false,
        }
    }
}
