//! Statements that take effect together.

use super::pool::{self, Lent};
use super::{Error, Outcome, Value, statement};
use crate::component::service::Service;

/// A transaction. One that is dropped while it is open was rolled back: its connection is closed.
pub struct Transaction {
    /// Its connection; none once it is over.
    connection: Option<Lent>,
}

impl Transaction {
    /// Begins one.
    pub async fn begin(service: &Service, database: &str) -> Result<Self, Error> {
        Ok(Self {
            connection: Some(pool::begin(service, database, None).await?),
        })
    }

    /// Runs a statement in it.
    pub async fn query(&mut self, text: &str, parameters: &[Value]) -> Result<Outcome, Error> {
        statement::check(text, statement::Place::Transaction)?;
        let connection = self.connection.as_mut().ok_or_else(over)?;
        let ran = connection.run(text, parameters).await;
        if matches!(ran, Err(Error::TooLarge(_))) {
            // The rest of the rows is still on its way.
            self.connection = None;
        }
        ran
    }

    /// Makes its statements take effect. It is over then, whatever this returns.
    pub async fn commit(&mut self) -> Result<(), Error> {
        self.connection.take().ok_or_else(over)?.commit().await
    }

    /// Undoes its statements, if it is not over.
    pub async fn rollback(&mut self) {
        if let Some(mut connection) = self.connection.take() {
            connection.rollback().await;
        }
    }
}

fn over() -> Error {
    Error::Invalid("the transaction is over; begin another one".into())
}
