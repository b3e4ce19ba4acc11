//! `bookshop:platform/postgres`: SQL on servers outside the cluster.
//!
//! The host holds the connections and passwords. Components see only the database names from the
//! configuration. [`pool`] lends connections to calls, [`connection`] runs statements, and
//! [`value`] converts parameters and results. [`database`] opens connections, and [`wire`]
//! exchanges protocol messages.

use crate::imports::capability::{Capability, Link, Requirement, State};
use crate::imports::{CallState, HasCallState, StoreData};
use crate::secrets;
use crate::service::Service;
use bookshop_config::capabilities::postgres::{Address, Server};
use bookshop_config::{Grant, Secret, ServiceConfig};
use bookshop_os::{Disk, Os, process};
use std::path::PathBuf;
use wasmtime::component::{HasSelf, Resource};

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

use transaction::Transaction;

pub(super) const GRANT_LINE: &str = r#"postgres = { default = { env = "DATABASE_URL" } }  # and grants = ["tcp:HOST:PORT"] for the server"#;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/postgres"],
    requirement: Requirement::Grant(GRANT_LINE),
    link: Link::Shared(|linker| {
        postgres::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    state: Some(|_| State::new(pool::Pools::default())),
    check: check_addresses,
    private_files: client_keys,
    ..Capability::DEFAULT
};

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
        with: { "bookshop:platform/postgres.transaction": crate::imports::postgres::transaction::Transaction },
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
fn check_addresses(service: &ServiceConfig, os: &Os) -> Result<(), String> {
    let databases = &service.capabilities.postgres;
    let mut addresses = databases.addresses.clone();
    for (name, secret) in &databases.secrets {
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

/// Returns the `sslkey` files of the database addresses that are readable on this machine.
fn client_keys(service: &ServiceConfig, disk: &dyn Disk) -> Vec<PathBuf> {
    let databases = &service.capabilities.postgres;
    let secret = databases
        .secrets
        .values()
        .filter_map(|secret| match secret {
            Secret::File(path) => String::from_utf8(disk.read(path).ok()?).ok(),
            Secret::Env(name) => process::variable(name),
        });
    let addresses = databases.addresses.values().cloned().chain(secret);
    let key = |address: String| Address::parse(address.trim()).ok()?.options.key_file;
    addresses.filter_map(key).collect()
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
