//! Explicit database transactions.

use super::pool::{self, PooledConnection};
use super::{Error, Outcome, Value, statement};
use crate::service::Service;

/// A transaction. Dropping an open transaction closes its connection, which rolls it back.
#[allow(unreachable_pub, reason = "the generated bindings re-export it")]
pub struct Transaction {
    /// `None` once the transaction has ended.
    connection: Option<PooledConnection>,
}

impl Transaction {
    /// Begins a transaction on `database`.
    pub(super) async fn begin(service: &Service, database: &str) -> Result<Self, Error> {
        Ok(Self {
            connection: Some(pool::begin(service, database, None).await?),
        })
    }

    /// Runs a statement in the transaction.
    pub(super) async fn query(
        &mut self,
        text: &str,
        parameters: &[Value],
    ) -> Result<Outcome, Error> {
        statement::check(text, statement::StatementContext::Transaction)?;
        let connection = self.connection.as_mut().ok_or_else(over)?;
        let ran = connection.run(text, parameters).await;
        if matches!(ran, Err(Error::TooLarge(_))) {
            // The remaining rows are still in flight, so the connection cannot be reused.
            self.connection = None;
        }
        ran
    }

    /// Commits the transaction. The transaction ends even if this fails.
    pub(super) async fn commit(&mut self) -> Result<(), Error> {
        self.connection.take().ok_or_else(over)?.commit().await
    }

    /// Rolls back the transaction if it is still open.
    pub(super) async fn rollback(&mut self) {
        if let Some(mut connection) = self.connection.take() {
            connection.rollback().await;
        }
    }
}

fn over() -> Error {
    Error::Invalid("the transaction has ended; begin a new one".into())
}
