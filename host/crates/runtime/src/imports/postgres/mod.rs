//! `bookshop:platform/postgres`: SQL on servers outside the cluster.
//!
//! The host holds the connections and passwords. Components see only the database names from the
//! configuration. [`pool`] lends connections to calls, [`connection`] runs statements, and
//! [`value`] converts parameters and results. [`database`] opens connections, and [`wire`]
//! exchanges protocol messages.

use crate::imports::{CallState, HasCallState, StoreData};
use crate::secrets;
use crate::service::Service;
use bookshop_config::postgres::{Address, Server};
use bookshop_config::{Grant, ServiceConfig};
use bookshop_os::{Disk, Os};
use wasmtime::component::{HasSelf, Linker, Resource};

mod certificate;
mod connection;
mod database;
mod login;
mod pool;
mod statement;
mod tls;
mod transaction;
mod value;
mod wire;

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
        with: { "bookshop:platform/postgres.transaction": crate::imports::postgres::Transaction },
        additional_derives: [PartialEq],
    });
}
use generated::bookshop::platform::postgres::{self, Error, Outage, Outcome, Refusal, Value};

/// Return type of the interface's functions. The outer error is a host bug or a misused handle, and
/// traps the call.
type ImportResult<T> = wasmtime::Result<Result<T, Error>>;

impl postgres::Host for CallState {
    async fn query(
        &mut self,
        database: String,
        statement: String,
        parameters: Vec<Value>,
    ) -> ImportResult<Outcome> {
        Ok(query(&self.service, &database, &statement, &parameters).await)
    }
}

async fn query(
    service: &Service,
    database: &str,
    statement: &str,
    parameters: &[Value],
) -> Result<Outcome, Error> {
    statement::check(statement, statement::StatementContext::Alone)?;
    let mut connection = pool::begin(service, database, Some(statement)).await?;
    connection.run_alone(statement, parameters).await
}

/// Returns the first server of an address that the service has no grant for.
fn not_granted<'a>(address: &'a Address, service: &ServiceConfig) -> Option<&'a Server> {
    address.servers.iter().find(|server| {
        let (host, port) = (server.host.clone(), server.port);
        !service.grants.contains(&Grant::Tcp { host, port })
    })
}

/// Checks the syntax, grants and TLS files of a service's addresses, without connecting. Skips
/// secrets that are missing here, since they may exist on the hosts only.
///
/// # Errors
/// A human-readable description of the first problem. It contains no part of a password.
pub fn check_addresses(service: &ServiceConfig, os: &Os) -> Result<(), String> {
    let mut addresses = service.databases.addresses.clone();
    for (name, secret) in &service.databases.secrets {
        addresses.extend(secrets::read(name, secret, os).map(|text| (name.clone(), text)));
    }
    addresses.iter().try_for_each(|(name, text)| {
        let checked = check_address(text, service, os.disk.as_ref());
        checked.map_err(|problem| format!("the address of the database {name} {problem}"))
    })
}

fn check_address(text: &str, service: &ServiceConfig, disk: &dyn Disk) -> Result<(), String> {
    let address = Address::parse(text)?;
    if let Some(server) = not_granted(&address, service) {
        let name = &service.name;
        return Err(address.ambiguity().unwrap_or_else(|| {
            format!("is not granted; add \"tcp:{server}\" to grants in [service.{name}]")
        }));
    }
    let mut secured = address.servers.iter().filter(|it| address.requires_tls(it));
    secured.try_for_each(|server| tls::Tls::verified(server, &address.options, disk).map(drop))
}

impl postgres::HostTransaction for CallState {
    async fn begin(&mut self, database: String) -> ImportResult<Resource<Transaction>> {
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
    ) -> ImportResult<Outcome> {
        let transaction = self.table.get_mut(&transaction)?;
        Ok(transaction.query(&statement, &parameters).await)
    }

    async fn commit(&mut self, transaction: Resource<Transaction>) -> ImportResult<()> {
        Ok(self.table.get_mut(&transaction)?.commit().await)
    }

    async fn rollback(&mut self, transaction: Resource<Transaction>) -> ImportResult<()> {
        self.table.get_mut(&transaction)?.rollback().await;
        Ok(Ok(()))
    }

    async fn drop(&mut self, transaction: Resource<Transaction>) -> wasmtime::Result<()> {
        self.table.delete(transaction)?.rollback().await;
        Ok(())
    }
}

/// Adds the interface to the linker.
///
/// # Errors
/// Fails only on a host bug: the interface was added twice.
pub fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    postgres::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
}
