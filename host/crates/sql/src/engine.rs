//! Runs requests: chooses a connection and a thread for each.

use crate::connection::{Connection, Session};
use crate::file::{Snapshot, Write};
use crate::lock;
use crate::meter::{INLINE_FUEL, Stop, Timer};
use crate::mutant::Mutant;
use crate::protocol::Request;
use crate::rows::EncodedRows;
use crate::statement::{Access, Runner};
use crate::transactions::Transactions;
use crate::types::{Error, Outcome, Statement};
use bookshop_os::{Os, task};
use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use tokio::sync::Semaphore;

/// Maximum idle connections. Each caches up to 2 MiB of pages.
const IDLE_MAX: usize = 8;
/// Maximum statements that are remembered as slow.
const SLOW_MAX: usize = 1024;
/// Larger requests go straight to a blocking thread.
const INLINE_REQUEST_BYTES_MAX: usize = 16 << 10;
/// Maximum blocking threads for the queries of one service. Commands do not wait for these.
const QUERY_THREADS_MAX: usize = 4;

/// The limits of a request.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// CPU time.
    pub cpu: Duration,
    /// The monotonic time at which SQLite is stopped.
    pub deadline: Duration,
    /// SQLite's memory for one connection.
    pub memory_bytes: usize,
    /// The size of the writes, or `None` in a query.
    pub writes_bytes: Option<usize>,
    /// The lifetime of an interactive transaction.
    pub transaction: Duration,
    /// Whether the results of [`Request::Run`] are stored in a log entry.
    pub stores_results: bool,
}

/// Everything that a request runs on.
#[derive(Clone)]
pub struct Context {
    /// The database.
    pub snapshot: Snapshot,
    /// The group's time.
    pub time_ms: u64,
    /// The caller's name. Each caller has a separate limit of open transactions.
    pub caller: Arc<str>,
    /// The limits.
    pub limits: Limits,
    /// The clock and entropy.
    pub os: Os,
}

/// A successful request.
#[derive(Debug, Default)]
pub struct Done {
    /// The outcome of each statement.
    pub outcomes: Vec<Outcome<EncodedRows>>,
    /// The writes that the caller must add to its command.
    pub writes: Vec<Write>,
}

/// The connections and open transactions of one service on one host.
pub struct Engine {
    /// The most recently used connection is last.
    idle: Mutex<Vec<Connection>>,
    /// Hashes of requests that were too long for the calling thread last time.
    slow: Mutex<HashSet<u64>>,
    query_threads: Arc<Semaphore>,
    pub(crate) transactions: Transactions,
    /// A deliberate bug, for the simulator to find.
    pub mutant: OnceLock<Mutant>,
}

impl Default for Engine {
    fn default() -> Self {
        Self {
            idle: Mutex::default(),
            slow: Mutex::default(),
            query_threads: Arc::new(Semaphore::new(QUERY_THREADS_MAX)),
            transactions: Transactions::default(),
            mutant: OnceLock::new(),
        }
    }
}

impl Engine {
    /// Runs a request. Dropping the future stops SQLite, and ends the request's transaction.
    ///
    /// # Errors
    /// See [`Error`]. A failed request writes nothing.
    pub async fn handle(&self, context: Context, request: Request) -> Result<Done, Error> {
        match request {
            Request::Run(statements) => self.run(context, statements).await,
            Request::Turn { ticket } => {
                self.transactions.take_turn(&context, ticket)?;
                Ok(Done::default())
            }
            Request::Step {
                id,
                sequence,
                mode,
                statements,
            } => self.step(context, (id, sequence), mode, statements).await,
            Request::Commit {
                id,
                sequence,
                has_key,
            } => self.commit(context, (id, sequence), has_key).await,
            // The host passes an operator's steps to `load` instead.
            Request::Load(_) => Err(Error::refused(
                rusqlite::ffi::SQLITE_AUTH,
                "only an operator can load a database",
            )),
            Request::Rollback { id } => {
                self.rollback(id);
                Ok(Done::default())
            }
        }
    }

    async fn run(&self, context: Context, statements: Vec<Statement>) -> Result<Done, Error> {
        let access = match context.limits.writes_bytes {
            None => Access::Read,
            Some(_) if self.has(Mutant::IgnoreLock) => Access::Write,
            Some(_) if self.transactions.is_locked(&context) => Access::Read,
            Some(_) if context.limits.stores_results => Access::WriteAndStore,
            Some(_) => Access::Write,
        };
        let is_locked = access == Access::Read && context.limits.writes_bytes.is_some();
        if is_locked && context.limits.stores_results {
            return Err(Error::Locked);
        }
        let mut hasher = DefaultHasher::new();
        statements.iter().for_each(|it| it.text.hash(&mut hasher));
        let hash = hasher.finish();
        let bytes: usize = statements.iter().map(Statement::bytes).sum();
        let work = move |session: &Session<'_>| {
            // A query's snapshot cannot change, so it needs no transaction.
            if session.context.limits.writes_bytes.is_none() {
                let outcomes = Runner::new(session, access).run_all(&statements)?;
                let writes = Vec::new();
                return Ok(Done { outcomes, writes });
            }
            session.control("BEGIN")?;
            let outcomes = match Runner::new(session, access).run_all(&statements) {
                Err(Error::NeedsWrite) if is_locked => Err(Error::Locked),
                result => result,
            }?;
            let writes = session.commit()?;
            Ok(Done { outcomes, writes })
        };
        // Nothing has an effect until the caller applies the writes, so an attempt can be repeated.
        if bytes <= INLINE_REQUEST_BYTES_MAX && !lock(&self.slow).contains(&hash) {
            let mut connection = self.connect(&context);
            let result = connection.metered(&context, None, &work);
            self.recycle(connection);
            match result {
                Ok(done) => return Ok(done),
                Err(Stop::Failed(error)) => return Err(error),
                Err(Stop::Slow) => {}
            }
        }
        let connection = self.connect(&context);
        let (connection, result) = self.on_thread(connection, context, work).await?;
        self.note_speed(hash, connection.fuel > INLINE_FUEL);
        self.recycle(connection);
        result
    }

    fn note_speed(&self, hash: u64, is_slow: bool) {
        let mut slow = lock(&self.slow);
        if slow.len() >= SLOW_MAX {
            slow.clear();
        }
        match is_slow {
            true => slow.insert(hash),
            false => slow.remove(&hash),
        };
    }

    /// Runs `work` on a blocking thread.
    pub(crate) async fn on_thread<T: Send + 'static>(
        &self,
        mut connection: Connection,
        context: Context,
        work: impl FnOnce(&Session<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Result<(Connection, Result<T, Error>), Error> {
        struct CancelOnDrop(Arc<AtomicBool>);
        impl Drop for CancelOnDrop {
            fn drop(&mut self) {
                self.0.store(true, Ordering::Relaxed);
            }
        }
        let permit = match context.limits.writes_bytes {
            None => Arc::clone(&self.query_threads).acquire_owned().await.ok(),
            Some(_) => None,
        };
        let cancel = CancelOnDrop(Arc::default());
        let timer = Timer {
            clock: Arc::clone(&context.os.clock),
            cpu: context.limits.cpu,
            deadline: context.limits.deadline,
            is_cancelled: Arc::clone(&cancel.0),
        };
        let work = move || {
            let _permit = permit;
            let result = connection.metered(&context, Some(timer), work);
            let result = result.map_err(|stop| match stop {
                Stop::Failed(error) => error,
                Stop::Slow => unreachable!("work with a timer is never too slow"),
            });
            (connection, result)
        };
        if !task::has_runtime() {
            return Ok(work());
        }
        let done = task::blocking(work).await;
        done.map_err(|error| Error::unavailable(&error))
    }

    /// Returns a connection to the context's snapshot. An idle one is reused if it has parsed the
    /// same schema.
    pub(crate) fn connect(&self, context: &Context) -> Connection {
        let schema = context.snapshot.header.schema_stamp;
        let mut idle = lock(&self.idle);
        let fits = |it: &Connection| it.header().schema_stamp == schema;
        let found = idle.iter().rposition(fits).map(|at| idle.remove(at));
        drop(idle);
        let connection = found.unwrap_or_else(Connection::new);
        lock(&connection.pager).show(context.snapshot.clone(), self.mutant.get().copied());
        connection
    }

    pub(crate) fn recycle(&self, mut connection: Connection) {
        if connection.reset() {
            let mut idle = lock(&self.idle);
            idle.push(connection);
            let oldest = (idle.len() > IDLE_MAX).then(|| idle.remove(0));
            drop((idle, oldest));
        }
    }

    /// Drops all connections and open transactions, as a crash would. For the simulator.
    pub fn clear(&self) {
        lock(&self.idle).clear();
        lock(&self.slow).clear();
        self.transactions.clear();
    }

    pub(crate) fn has(&self, mutant: Mutant) -> bool {
        self.mutant.get() == Some(&mutant)
    }
}
