//! `bookshop:platform/postgres`: SQL on servers outside the cluster.
//!
//! The host has the connections and the passwords, and components the names that the configuration gives their databases. [`pool`] lends a connection to
//! each call that wants one, [`connection`] runs statements on it, and [`value`] converts what goes there and comes back.

use crate::component::imports::{CallState, HasCallState, StoreData};
use crate::component::service::Service;
use wasmtime::component::{HasSelf, Linker, Resource};

mod address;
mod connection;
mod pool;
mod statement;
mod tls;
mod transaction;
mod value;

pub use pool::Pools;
pub use transaction::Transaction;

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/platform",
        inline: "package host:postgres; world imports { import bookshop:platform/postgres@0.1.0; }",
        world: "host:postgres/imports",
        imports: { default: async | trappable },
        with: { "bookshop:platform/postgres.transaction": crate::component::imports::postgres::Transaction },
        additional_derives: [PartialEq],
    });
}
use generated::bookshop::platform::postgres::{self, Error, Outage, Outcome, Refusal, Value};

/// What a function of the interface returns; the outer error is a bug of the host or a wrong use of a handle, and ends the call.
type Returned<T> = wasmtime::Result<Result<T, Error>>;

impl postgres::Host for CallState {
    async fn query(
        &mut self,
        database: String,
        statement: String,
        parameters: Vec<Value>,
    ) -> Returned<Outcome> {
        Ok(query(&self.service, &database, &statement, &parameters).await)
    }
}

async fn query(
    service: &Service,
    database: &str,
    statement: &str,
    parameters: &[Value],
) -> Result<Outcome, Error> {
    statement::check(statement, statement::Place::Alone)?;
    let mut connection = pool::lend(service, database).await?;
    connection.run(statement, parameters).await
}

impl postgres::HostTransaction for CallState {
    async fn begin(&mut self, database: String) -> Returned<Resource<Transaction>> {
        Ok(match Transaction::begin(&self.service, &database).await {
            Ok(transaction) => Ok(self.table.push(transaction)?),
            Err(error) => Err(error),
        })
    }

    async fn query(
        &mut self,
        transaction: Resource<Transaction>,
        statement: String,
        parameters: Vec<Value>,
    ) -> Returned<Outcome> {
        let transaction = self.table.get_mut(&transaction)?;
        Ok(transaction.query(&statement, &parameters).await)
    }

    async fn commit(&mut self, transaction: Resource<Transaction>) -> Returned<()> {
        Ok(self.table.get_mut(&transaction)?.commit().await)
    }

    async fn rollback(&mut self, transaction: Resource<Transaction>) -> Returned<()> {
        Ok(self.table.get_mut(&transaction)?.rollback().await)
    }

    async fn drop(&mut self, transaction: Resource<Transaction>) -> wasmtime::Result<()> {
        let mut transaction = self.table.delete(transaction)?;
        // Whoever drops it asks for no result; a connection on which this fails is not used again.
        let _ = transaction.rollback().await;
        Ok(())
    }
}

/// Adds the interface.
///
/// # Errors
/// A bug: it was added twice.
pub fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    postgres::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
}
