//! One SQLite connection, and the limits under which it works.

use crate::engine::Context;
use crate::file::{Header, PAGE_BYTES, Write};
use crate::guard::{self, Author, Guard};
use crate::meter::{
    ALLOCATED_BYTES_PER_FUEL, FUEL_PER_CALL, INLINE_FUEL, INSTRUCTIONS_PER_CALL, Meter, Stop, Timer,
};
use crate::pager::Pager;
use crate::types::Error;
use crate::{functions, lock, math};
use bookshop_sqlite::{ForgottenChanges, MemoryBudget};
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};
use std::sync::{Arc, Mutex};

/// Work on the calling thread may allocate this much, in blocks of this size. Larger values take
/// time that no fuel accounts for.
const INLINE_MEMORY_BYTES: usize = 2 << 20;
const INLINE_BLOCK_BYTES: usize = 64 << 10;
/// A connection that holds more memory than this is closed instead of reused.
const IDLE_MEMORY_BYTES_MAX: usize = 8 << 20;
const STATEMENTS_CACHED: usize = 64;

/// A connection. SQLite opens it on first use.
pub(crate) struct Connection {
    sqlite: Option<rusqlite::Connection>,
    pub pager: Arc<Mutex<Pager>>,
    guard: Arc<Mutex<Guard>>,
    changes: ForgottenChanges,
    memory_bytes: usize,
    /// The fuel that the last work used.
    pub fuel: u64,
}

/// An open connection during metered work.
pub(crate) struct Session<'a> {
    pub sqlite: &'a rusqlite::Connection,
    pub pager: &'a Mutex<Pager>,
    pub guard: &'a Mutex<Guard>,
    pub context: &'a Context,
}

impl Connection {
    pub(crate) fn new() -> Self {
        Self {
            sqlite: None,
            pager: Arc::default(),
            guard: Arc::default(),
            changes: ForgottenChanges::default(),
            memory_bytes: 0,
            fuel: 0,
        }
    }

    /// Returns the state that the connection has seen or written last.
    pub(crate) fn header(&self) -> Header {
        lock(&self.pager).header
    }

    pub(crate) fn is_in_transaction(&self) -> bool {
        self.sqlite.as_ref().is_some_and(|it| !it.is_autocommit())
    }

    /// Runs `work` within the limits of `context`. Without a `timer`, it must be short enough for
    /// the calling thread.
    pub(crate) fn metered<T>(
        &mut self,
        context: &Context,
        timer: Option<Timer>,
        work: impl FnOnce(&Session<'_>) -> Result<T, Error>,
    ) -> Result<T, Stop> {
        let is_inline = timer.is_none();
        let mut budget = MemoryBudget {
            used_bytes: self.memory_bytes,
            bytes_max: context.limits.memory_bytes,
            ..MemoryBudget::UNLIMITED
        };
        if is_inline {
            budget.bytes_max = budget
                .bytes_max
                .min(self.memory_bytes + INLINE_MEMORY_BYTES);
            budget.block_bytes_max = INLINE_BLOCK_BYTES;
        }
        {
            let mut pager = lock(&self.pager);
            pager.meter = Meter::new(timer, &context.os.clock);
            pager.writes_bytes_max = context.limits.writes_bytes.unwrap_or(0);
        }
        lock(&self.guard).has_snippet = false;
        let (pager, guard) = (Arc::clone(&self.pager), Arc::clone(&self.guard));
        let may_allocate = move |bytes, growth| {
            if growth == functions::TOO_MANY_MATCHES && lock(&guard).has_snippet {
                lock(&pager).meter.stop(functions::too_many_matches());
            }
            lock(&pager)
                .meter
                .spend(bytes as u64 / ALLOCATED_BYTES_PER_FUEL)
        };
        let run = || {
            let sqlite = match &mut self.sqlite {
                Some(sqlite) => sqlite,
                closed => closed.insert(open(&self.pager, &self.guard, &self.changes)?),
            };
            work(&Session {
                sqlite,
                pager: &self.pager,
                guard: &self.guard,
                context,
            })
        };
        let result = bookshop_sqlite::enter(&mut budget, context.time_ms, || {
            bookshop_sqlite::watch_allocations(may_allocate, run)
        });
        let meter = std::mem::take(&mut lock(&self.pager).meter);
        (self.memory_bytes, self.fuel) = (budget.used_bytes, meter.fuel);
        // SQLite hides some failures of reads and allocations, so they take priority over a result.
        match meter.stopped {
            Some(stop) => Err(stop),
            None if budget.is_exhausted && is_inline => Err(Stop::Slow),
            None if budget.is_exhausted => Err(Stop::Failed(Error::LimitExceeded(format!(
                "the SQL needs more than {} bytes of memory; sort or change fewer rows at once, or raise limits.memory",
                budget.bytes_max
            )))),
            None => result.map_err(Stop::Failed),
        }
    }

    /// Ends any transaction. Returns whether another request can use the connection.
    pub(crate) fn reset(&mut self) -> bool {
        let Some(sqlite) = &self.sqlite else {
            return false;
        };
        // Closing is cheaper than rolling back a large transaction.
        if self.memory_bytes > IDLE_MEMORY_BYTES_MAX || lock(&self.guard).is_private {
            return false;
        }
        let mut budget = MemoryBudget {
            used_bytes: self.memory_bytes,
            ..MemoryBudget::UNLIMITED
        };
        let is_ended = bookshop_sqlite::enter(&mut budget, 0, || {
            sqlite.is_autocommit() || run_as_host(sqlite, &self.guard, "ROLLBACK").is_ok()
        });
        self.memory_bytes = budget.used_bytes;
        bookshop_sqlite::forget_last_insert(sqlite);
        self.changes.forget(sqlite);
        is_ended && lock(&self.pager).release()
    }
}

impl Session<'_> {
    /// Runs the host's own SQL, which the authorizer does not restrict. It is never cached, so a
    /// guest cannot reuse the prepared statement.
    pub(crate) fn control(&self, sql: &str) -> Result<(), Error> {
        Ok(run_as_host(self.sqlite, self.guard, sql)?)
    }

    /// Commits the open transaction, and returns its writes.
    pub(crate) fn commit(&self) -> Result<Vec<Write>, Error> {
        self.control("COMMIT")?;
        lock(self.pager).take_writes(|| self.context.os.entropy.next())
    }
}

fn run_as_host(
    sqlite: &rusqlite::Connection,
    guard: &Mutex<Guard>,
    sql: &str,
) -> rusqlite::Result<()> {
    let author = std::mem::replace(&mut lock(guard).author, Author::Host);
    let result = sqlite.execute_batch(sql);
    lock(guard).author = author;
    result
}

fn open(
    pager: &Arc<Mutex<Pager>>,
    guard: &Arc<Mutex<Guard>>,
    changes: &ForgottenChanges,
) -> rusqlite::Result<rusqlite::Connection> {
    let mut sqlite = bookshop_sqlite::open(Arc::clone(pager) as _)?;
    let (pager, guard) = (Arc::clone(pager), Arc::clone(guard));
    let metered = Arc::clone(&pager);
    let is_stopped = move || !lock(&metered).meter.spend(FUEL_PER_CALL);
    sqlite.progress_handler(INSTRUCTIONS_PER_CALL, Some(is_stopped))?;
    guard::restrict(&sqlite)?;
    math::register(&sqlite)?;
    functions::register(&sqlite, &pager)?;
    changes.register(&sqlite)?;
    sqlite.set_prepared_statement_cache_capacity(STATEMENTS_CACHED);
    sqlite.execute_batch(&format!(
        "PRAGMA page_size = {PAGE_BYTES}; PRAGMA temp_store = MEMORY; PRAGMA journal_mode = MEMORY;
         PRAGMA synchronous = OFF; PRAGMA foreign_keys = ON"
    ))?;
    sqlite.authorizer(Some(move |context: AuthContext<'_>| {
        if let AuthAction::Function { function_name } = context.action
            && functions::is_costly(function_name)
        {
            lock(&guard).is_costly = true;
            lock(&guard).has_snippet |= function_name.eq_ignore_ascii_case("snippet");
            if !lock(&pager).meter.spend(INLINE_FUEL + 1) {
                return Authorization::Deny;
            }
        }
        lock(&guard).authorize(&context)
    }))?;
    Ok(sqlite)
}
