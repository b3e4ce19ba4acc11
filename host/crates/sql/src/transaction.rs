//! The steps and the commit of an interactive transaction.
//!
//! The transaction is an ordinary SQLite transaction on a connection in the leader's memory. Only
//! its commit writes to the log, so a new leader has either all of it or nothing.

use crate::connection::{Connection, Session};
use crate::engine::{Context, Done, Engine};
use crate::lock;
use crate::mutant::Mutant;
use crate::protocol::Encoded;
use crate::rows::EncodedRows;
use crate::statement::{Access, Runner};
use crate::transactions::Progress;
use crate::types::{Error, Mode, Statement};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// Maximum size of the reads that a deferred transaction keeps for validation. Beyond it, any
/// concurrent write is a conflict.
const READS_BYTES_MAX: usize = 1 << 20;

/// A transaction's ID, and the number of a step.
type StepId = (u64, u64);

type Response = crate::protocol::Response<EncodedRows>;

impl Engine {
    pub(crate) async fn step(
        &self,
        context: Context,
        step @ (id, sequence): StepId,
        mode: Mode,
        statements: Vec<Statement>,
    ) -> Result<Done, Error> {
        let (mut progress, mut connection) = if sequence == 0 {
            // The group repeats a command whose state was dropped.
            self.rollback(id);
            let progress = self.transactions.begin(&context, id, mode)?;
            (progress, self.connect(&context))
        } else {
            self.resume(&context, step)?
        };
        let statements: Arc<[Statement]> = statements.into();
        let may_write = progress.mode != Mode::ReadOnly && context.limits.writes_bytes.is_some();
        let mut response = Err(Error::NeedsWrite);
        if !(may_write && (progress.has_lock || progress.mode == Mode::Immediate)) {
            let read = self.execute(connection, &context, &statements, Access::Read);
            (connection, response) = read.await?;
        }
        if may_write && response == Err(Error::NeedsWrite) {
            if !progress.has_lock {
                if let Err(locked) = self.transactions.take_turn(&context, id) {
                    match sequence {
                        0 => self.recycle(connection),
                        _ => self.transactions.put(&context, progress, connection),
                    }
                    return Err(locked);
                }
                connection = self.catch_up(&mut progress, connection, &context).await?;
                progress.has_lock = true;
            }
            let write = self.execute(connection, &context, &statements, Access::Write);
            (connection, response) = write.await?;
        } else if may_write && !progress.has_lock {
            progress.reads_bytes += statements.iter().map(Statement::bytes).sum::<usize>();
            if progress.reads_bytes <= READS_BYTES_MAX {
                progress.reads.push((statements, hash(&response)));
            }
        }
        let survives = response.as_ref().err().is_none_or(Error::keeps_transaction);
        if survives && connection.is_in_transaction() {
            progress.sequence += 1;
            self.transactions.put(&context, progress, connection);
        }
        response.map(|outcomes| Done {
            outcomes,
            writes: Vec::new(),
        })
    }

    pub(crate) async fn commit(
        &self,
        context: Context,
        step: StepId,
        has_key: bool,
    ) -> Result<Done, Error> {
        let (progress, connection) = self.resume(&context, step)?;
        if !progress.has_lock {
            self.recycle(connection);
            return Ok(Done::default());
        }
        if !has_key {
            self.transactions.put(&context, progress, connection);
            return Err(Error::NeedsWrite);
        }
        let commit = |session: &Session<'_>| session.commit();
        let (connection, writes) = self.on_thread(connection, context, commit).await?;
        self.recycle(connection);
        Ok(Done {
            outcomes: Vec::new(),
            writes: writes?,
        })
    }

    /// Rolls back a transaction, if it is open.
    pub fn rollback(&self, id: u64) {
        if let Some((_, connection)) = self.transactions.remove(id) {
            self.recycle(connection);
        }
    }

    /// Takes a transaction out of the table, if `step` is its next step and it is still valid.
    fn resume(&self, context: &Context, step: StepId) -> Result<(Progress, Connection), Error> {
        let (id, sequence) = step;
        let is_valid = |(progress, connection): &(Progress, Connection)| {
            let is_next = progress.sequence == sequence || self.has(Mutant::RepeatStep);
            let is_current = connection.header().stamp == context.snapshot.header.stamp;
            let is_trusted = self.has(Mutant::TrustLock) || self.has(Mutant::IgnoreLock);
            is_next && (is_current || !progress.has_lock || is_trusted)
        };
        let found = self.transactions.take(context, id).filter(is_valid);
        found.ok_or_else(|| {
            Error::Aborted(format!(
                "the transaction was rolled back: the database's leader changed, the transaction exceeded limits.transaction ({} ms), or a statement ended it; run it again",
                context.limits.transaction.as_millis()
            ))
        })
    }

    async fn execute(
        &self,
        connection: Connection,
        context: &Context,
        statements: &Arc<[Statement]>,
        access: Access,
    ) -> Result<(Connection, Response), Error> {
        let statements = Arc::clone(statements);
        let work = move |session: &Session<'_>| execute(session, &statements, access);
        // Interrupting a write would end the transaction, so no step starts on the calling thread.
        self.on_thread(connection, context.clone(), work).await
    }

    /// Moves a transaction that has only read to the newest state. If its reads return the same
    /// rows there, it is equivalent to a transaction that starts now.
    async fn catch_up(
        &self,
        progress: &mut Progress,
        connection: Connection,
        context: &Context,
    ) -> Result<Connection, Error> {
        let reads = std::mem::take(&mut progress.reads);
        // Trying a step as a read may have ended SQLite's transaction, with its savepoints.
        let is_intact = reads.is_empty() || connection.is_in_transaction();
        if is_intact && connection.header().stamp == context.snapshot.header.stamp {
            return Ok(connection);
        }
        self.recycle(connection);
        let is_complete = progress.reads_bytes <= READS_BYTES_MAX;
        let is_trusted = self.has(Mutant::SkipValidation);
        let validate = move |session: &Session<'_>| {
            let is_same = |(statements, before): &(Arc<[Statement]>, u64)| {
                hash(&execute(session, statements, Access::Read)) == *before || is_trusted
            };
            match is_complete && reads.iter().all(is_same) {
                true => Ok(()),
                false => Err(Error::Busy(
                    "another transaction changed rows that this one had read; run it again, or begin it as immediate".into(),
                )),
            }
        };
        let connection = self.connect(context);
        let (connection, result) = self
            .on_thread(connection, context.clone(), validate)
            .await?;
        result.map(|()| connection)
    }
}

/// Runs one step. If a statement fails, the step has no effect.
fn execute(session: &Session<'_>, statements: &[Statement], access: Access) -> Response {
    if session.sqlite.is_autocommit() {
        session.control("BEGIN")?;
    }
    let mut runner = Runner::new(session, access);
    // A single statement is atomic by itself, and may be a `SAVEPOINT` that must outlive the step.
    if matches!(
        statements,
        [] | [Statement {
            is_script: false,
            ..
        }]
    ) {
        return runner.run_all(statements);
    }
    // The name is unique, because the savepoints of earlier steps may remain.
    let name = format!("_bookshop_{}", session.context.os.entropy.next());
    session.control(&format!("SAVEPOINT {name}"))?;
    let response = runner.run_all(statements);
    let keeps = lock(session.pager).mutant == Some(Mutant::KeepFailedStep);
    let ending = match response.is_ok() || keeps {
        // Releasing it would also release the savepoints that the statements created.
        true if statements.iter().any(mentions_savepoint) => return response,
        true => format!("RELEASE {name}"),
        false => format!("ROLLBACK TO {name}; RELEASE {name}"),
    };
    // The savepoint is gone if the statements released an outer one. A failure then ends everything.
    if session.control(&ending).is_err() && response.is_err() && !session.sqlite.is_autocommit() {
        session.control("ROLLBACK")?;
    }
    response
}

fn mentions_savepoint(statement: &Statement) -> bool {
    const WORD: &[u8] = b"savepoint";
    let mut parts = statement.text.as_bytes().windows(WORD.len());
    parts.any(|part| part.eq_ignore_ascii_case(WORD))
}

fn hash(response: &Response) -> u64 {
    let mut hasher = DefaultHasher::new();
    response.encode().hash(&mut hasher);
    hasher.finish()
}
