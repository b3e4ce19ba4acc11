//! Connection pools shared by the calls of a service on one host.

use super::connection::Connection;
use super::database::Database;
use super::{Error, Outage, not_granted};
use crate::imports::sockets::refused;
use crate::service::Service;
use bookshop_config::capabilities::postgres::{Address, KEY};
use bookshop_os::clock::{Elapsed, timeout};
use deadpool::managed::{Manager, Metrics, Object, Pool, PoolError, RecycleError, RecycleResult};
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// How long a call waits for a connection. Shorter than most call timeouts, so that the component
/// receives the error.
const WAIT_MAX: Duration = Duration::from_secs(4);
/// Added to the connect timeout, so that a connection attempt fails with its specific error first.
const CONNECT_MARGIN: Duration = Duration::from_secs(1);

/// The pools of one service, by database name.
#[derive(Default)]
pub(super) struct Pools(Mutex<BTreeMap<String, PoolEntry>>);

#[derive(Clone)]
struct PoolEntry {
    /// The currently configured address. A changed address gets a new pool.
    address: String,
    database: Arc<Database>,
    pool: Pool<Connector>,
}

/// Opens connections and checks whether used ones can be reused.
struct Connector(Arc<Database>);

impl Manager for Connector {
    type Type = Connection;
    type Error = String;

    async fn create(&self) -> Result<Connection, String> {
        Connection::open(&self.0).await
    }

    async fn recycle(&self, connection: &mut Connection, _: &Metrics) -> RecycleResult<String> {
        match connection.is_free() {
            true => Ok(()),
            false => Err(RecycleError::message("the session has ended")),
        }
    }
}

/// A borrowed connection. On drop it returns to the pool if it is idle and reset, and is closed
/// otherwise.
pub(super) struct PooledConnection(Option<Object<Connector>>);

impl Deref for PooledConnection {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.0
            .as_ref()
            .expect("the connection is present until drop")
    }
}

impl DerefMut for PooledConnection {
    fn deref_mut(&mut self) -> &mut Connection {
        self.0
            .as_mut()
            .expect("the connection is present until drop")
    }
}

impl Drop for PooledConnection {
    fn drop(&mut self) {
        if let Some(connection) = self.0.take_if(|connection| !connection.is_free()) {
            // The idle connections probably lead to the same server.
            if let Some(pool) = Object::pool(&connection).filter(|_| connection.is_demoted()) {
                drop(pool.retain(|_, _| false));
            }
            drop(Object::take(connection));
        }
    }
}

/// Borrows a connection to the database configured as `name`, and begins a transaction. For
/// `first`, see [`Connection::begin`].
///
/// # Errors
/// The database is not configured, its server is not granted or does not respond, or all
/// connections are in use.
pub(super) async fn begin(
    service: &Service,
    name: &str,
    first: Option<&str>,
) -> Result<PooledConnection, Error> {
    let PoolEntry { database, pool, .. } = known(service, name)?;
    check_grants(service, name, &database.address)?;
    let wait = WAIT_MAX.max(database.connect_max().saturating_add(CONNECT_MARGIN));
    let message = loop {
        let connection = match timeout(service.os.clock.as_ref(), wait, pool.get()).await {
            Ok(Ok(connection)) => connection,
            Ok(Err(PoolError::Backend(message))) => break message,
            Ok(Err(error)) => break error.to_string(),
            Err(Elapsed) => {
                let (most, seconds) = (pool.status().max_size, wait.as_secs());
                break format!(
                    "all {most} connections (limits.postgres-connections) were in use for {seconds} s"
                );
            }
        };
        let is_new = Object::metrics(&connection).recycle_count == 0;
        let mut connection = PooledConnection(Some(connection));
        match connection.begin(first).await {
            Ok(()) => return Ok(connection),
            Err(fault) if is_new => break fault.to_string(),
            // The connection broke while idle. Dropping it frees a slot for a new one.
            Err(_) => {}
        }
    };
    let line = format!("the database {name} cannot be used: {message}");
    service.log.warn(&line);
    Err(Error::Unavailable(Outage {
        message: line,
        maybe_executed: false,
    }))
}

fn check_grants(service: &Service, name: &str, address: &Address) -> Result<(), Error> {
    let Some(server) = not_granted(address, &service.config) else {
        return Ok(());
    };
    if let Some(ambiguity) = address.ambiguity() {
        return Err(unusable(service, name, &ambiguity));
    }
    refused(
        service,
        &format!("a connection to the database {name} at {server}"),
        Some(&format!("tcp:{server}")),
    );
    Err(Error::NotConfigured(format!(
        "the address of the database {name} is not granted"
    )))
}

/// Logs a problem with an address, and returns it as an error.
fn unusable(service: &Service, name: &str, problem: &str) -> Error {
    let line = format!("the address of the database {name} {problem}");
    service.log.warn(&line);
    Error::NotConfigured(line)
}

fn known(service: &Service, name: &str) -> Result<PoolEntry, Error> {
    let secrets = service.secrets.table(KEY);
    let config = &service.config.capabilities.postgres;
    let Some(address) = config.addresses.get(name).or_else(|| secrets.get(name)) else {
        let line = format!("the service has no database {name}");
        let own = &service.name;
        service.log.warn(&format!(
            "{line}; add postgres = {{ {name} = {{ env = \"DATABASE_URL\" }} }} to [service.{own}]"
        ));
        return Err(Error::NotConfigured(line));
    };
    let mut pools = service.capabilities.get::<Pools>().lock();
    if let Some(known) = pools.get(name).filter(|known| known.address == *address) {
        return Ok(known.clone());
    }
    let parsed = Address::parse(address).map_err(|error| unusable(service, name, &error))?;
    let closed = Arc::clone(&service.closed);
    let database = Arc::new(Database::new(parsed, closed, service.os.clone()));
    let most = config.connections as usize;
    let pool = Pool::builder(Connector(Arc::clone(&database))).max_size(most);
    let known = PoolEntry {
        address: address.clone(),
        database,
        pool: pool.build().expect("the pool has no timeouts configured"),
    };
    pools.insert(name.to_owned(), known.clone());
    Ok(known)
}

impl Pools {
    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<String, PoolEntry>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
