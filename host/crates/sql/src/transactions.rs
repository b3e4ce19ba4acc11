//! The open interactive transactions of a service on one host, and their write locks.
//!
//! A transaction leaves the table while one of its steps runs. Commands run one at a time, so no
//! other writer can miss its lock, and a cancelled step releases the lock.

use crate::connection::Connection;
use crate::engine::Context;
use crate::lock;
use crate::types::{Error, Mode, Statement};
use bookshop_os::task::{self, Task};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Maximum open transactions per caller. More wait like writers.
const OPEN_MAX: usize = 128;
/// After waiting this long, one waiter gets the lock before any new transaction. Always taking
/// turns would leave the lock idle until that waiter's next poll.
const PRIORITY_AFTER: Duration = Duration::from_millis(50);
/// A waiter loses its priority if it does not poll for this long.
const POLL_GAP_MAX: Duration = Duration::from_millis(100);

/// The state of a transaction, apart from its connection.
pub(crate) struct Progress {
    pub id: u64,
    /// The number of the next step.
    pub sequence: u64,
    pub mode: Mode,
    pub has_lock: bool,
    /// The steps before the first write, each with a hash of its response.
    pub reads: Vec<(Arc<[Statement]>, u64)>,
    /// The size of those steps, including any that were too large to keep.
    pub reads_bytes: usize,
    /// The key of the database.
    database: Bytes,
    caller: Arc<str>,
    expires_at: Duration,
    _expiry: Option<Task<()>>,
}

struct Waiter {
    ticket: u64,
    since: Duration,
    until: Duration,
}

type Table = BTreeMap<u64, (Progress, Connection)>;

#[derive(Default)]
pub(crate) struct Transactions {
    open: Arc<Mutex<Table>>,
    first_waiter: Mutex<Option<Waiter>>,
}

impl Transactions {
    /// Starts the state of a transaction, which is not in the table until it is [put](Self::put).
    pub(crate) fn begin(&self, context: &Context, id: u64, mode: Mode) -> Result<Progress, Error> {
        if !task::has_runtime() {
            // No task removes expired transactions.
            lock(&self.open).retain(|_, (it, _)| context.os.clock.monotonic() < it.expires_at);
        }
        let is_same_caller = |(it, _): &&(Progress, _)| it.caller == context.caller;
        if lock(&self.open).values().filter(is_same_caller).count() >= OPEN_MAX {
            return Err(Error::Locked);
        }
        let expires_at = context.os.clock.monotonic() + context.limits.transaction;
        // Frees the memory and the snapshot of an abandoned transaction.
        let expiry = task::has_runtime().then(|| {
            let sleep = context.os.clock.sleep_until(expires_at);
            let open = Arc::downgrade(&self.open);
            task::spawn(async move {
                sleep.await;
                let expired = open.upgrade().and_then(|open| lock(&open).remove(&id));
                drop(expired);
            })
        });
        Ok(Progress {
            id,
            sequence: 0,
            mode,
            has_lock: false,
            reads: Vec::new(),
            reads_bytes: 0,
            database: context.snapshot.key.clone(),
            caller: Arc::clone(&context.caller),
            expires_at,
            _expiry: expiry,
        })
    }

    pub(crate) fn clear(&self) {
        lock(&self.open).clear();
        *lock(&self.first_waiter) = None;
    }

    pub(crate) fn remove(&self, id: u64) -> Option<(Progress, Connection)> {
        lock(&self.open).remove(&id)
    }

    /// Removes a transaction for its next step, unless it has expired.
    pub(crate) fn take(&self, context: &Context, id: u64) -> Option<(Progress, Connection)> {
        self.remove(id).filter(|(it, _)| it.is_open_on(context))
    }

    /// Returns a transaction to the table after a step, unless it has expired.
    pub(crate) fn put(&self, context: &Context, progress: Progress, connection: Connection) {
        if progress.is_open_on(context) {
            lock(&self.open).insert(progress.id, (progress, connection));
        }
    }

    /// Whether a transaction holds the write lock of the context's database.
    pub(crate) fn is_locked(&self, context: &Context) -> bool {
        let open = lock(&self.open);
        open.values().any(|(it, connection)| {
            // A lock from before another leader's writes protects nothing.
            it.has_lock
                && it.is_open_on(context)
                && connection.header().stamp == context.snapshot.header.stamp
        })
    }

    /// Decides whether the writer with `ticket` may go next.
    pub(crate) fn take_turn(&self, context: &Context, ticket: u64) -> Result<(), Error> {
        let (now, is_locked) = (context.os.clock.monotonic(), self.is_locked(context));
        let mut first = lock(&self.first_waiter);
        first.take_if(|it| it.until <= now || (it.ticket == ticket && !is_locked));
        let has_priority = |it: &Waiter| now >= it.since + PRIORITY_AFTER;
        if !is_locked && !first.as_ref().is_some_and(has_priority) {
            return Ok(());
        }
        let (since, until) = (now, now + POLL_GAP_MAX);
        let first = first.get_or_insert(Waiter {
            ticket,
            since,
            until,
        });
        if first.ticket == ticket {
            first.until = until;
        }
        Err(Error::Locked)
    }
}

impl Progress {
    fn is_open_on(&self, context: &Context) -> bool {
        self.database == context.snapshot.key && context.os.clock.monotonic() < self.expires_at
    }
}
