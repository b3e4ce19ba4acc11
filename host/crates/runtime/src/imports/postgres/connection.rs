//! Runs statements and transactions on one connection.
//!
//! Behind a pooler, a connection keeps its server session only while a transaction is open or a
//! reply is outstanding. Three rules follow:
//! - Every statement runs in a transaction, unnamed, and is parsed again each time.
//! - `COMMIT` is only sent once the result has been read, so an abandoned statement cannot commit.
//! - The session reset goes out in the same write as the end of the transaction, so it reaches the
//!   same server session.

use super::database::{self, Database, Session};
use super::value::{self, Description};
use super::wire::{Fault, ROWS_BYTES_MAX, Status, Wire};
use super::{Error, Outage, Outcome, Refusal, Value, login};
use bookshop_config::capabilities::postgres::Target;
use bookshop_os::task::Spawner;
use postgres_protocol::escape::escape_literal;
use postgres_protocol::message::backend::Message;
use postgres_protocol::message::frontend;
use std::sync::Arc;
use std::time::Duration;

/// SQLSTATE of a statement that cannot run in a transaction block, such as `VACUUM`.
const NEEDS_NO_BLOCK: &str = "25001";
/// SQLSTATE of a procedure that tried to commit inside a transaction block.
const COMMITS_ITSELF: &str = "2D000";
/// SQLSTATE of a write in a read-only transaction.
const READ_ONLY: &str = "25006";
/// SQLSTATE of a statement in a transaction that has failed.
const IN_FAILED_TRANSACTION: &str = "25P02";

/// How long an abandoned commit or rollback may keep running. Cancelling immediately would often
/// hit the session reset queued behind it.
const ENDING_GRACE: Duration = Duration::from_millis(100);

/// A connection. Dropping it rolls back its transaction and cancels its running statement.
pub(super) struct Connection {
    /// `None` only during the drop.
    session: Option<Session>,
    database: Arc<Database>,
    /// The thread that cancels after a drop.
    lane: Spawner,
    /// [`begin`](Self::begin) has already sent the next statement to be described.
    is_describing: bool,
    /// The session has been reset since its last statement.
    is_clean: bool,
    is_ending: bool,
    is_demoted: bool,
}

impl Connection {
    /// Opens a connection.
    ///
    /// # Errors
    /// A human-readable description of the failure.
    pub(super) async fn open(database: &Arc<Database>) -> Result<Self, String> {
        Ok(Self {
            session: Some(database.connect().await?),
            database: Arc::clone(database),
            lane: Spawner::current(),
            is_describing: false,
            is_clean: true,
            is_ending: false,
            is_demoted: false,
        })
    }

    /// Returns whether another call may reuse the connection.
    pub(super) fn is_free(&self) -> bool {
        self.is_clean && !self.is_demoted && self.status() == Some(Status::Idle)
    }

    /// Returns whether the server rejected a write as read-only. After a failover, new connections
    /// may reach the new primary.
    pub(crate) fn is_demoted(&self) -> bool {
        self.is_demoted
    }

    /// Begins a transaction. To save a round trip, pass the caller's next statement as `first`.
    ///
    /// # Errors
    /// The connection is unusable. Nothing was executed.
    pub(super) async fn begin(&mut self, first: Option<&str>) -> Result<(), Fault> {
        let target = self.database.address.options.target;
        // A server can become read-only while its sessions stay open. `SHOW` takes no snapshot, so
        // `SET TRANSACTION` may still follow.
        let (command, wanted) = match target {
            Target::ReadWrite => ("BEGIN; SHOW transaction_read_only", "off"),
            Target::ReadOnly => ("BEGIN; SHOW transaction_read_only", "on"),
            _ => ("BEGIN", ""),
        };
        (self.is_clean, self.is_describing) = (false, first.is_some());
        let wire = self.wire();
        wire.query(command)?;
        if let Some(text) = first {
            queue_describe(wire, text)?;
        }
        wire.flush().await?;
        if wire.finish().await? == wanted.as_bytes() {
            return Ok(());
        }
        wire.drain().await;
        let misfit = database::misfit(target);
        Err(Fault::Lost(format!("the server {misfit}")))
    }

    /// Runs a statement in the open transaction.
    pub(super) async fn run(&mut self, text: &str, parameters: &[Value]) -> Result<Outcome, Error> {
        let description = self.describe(text, parameters).await?;
        self.execute(&description, parameters).await
    }

    /// Runs the only statement of the open transaction, and ends the transaction.
    pub(crate) async fn run_alone(
        &mut self,
        text: &str,
        parameters: &[Value],
    ) -> Result<Outcome, Error> {
        let description = match self.describe(text, parameters).await {
            Ok(description) => description,
            Err(error) => {
                self.rollback().await;
                return Err(error);
            }
        };
        let error = match self.execute(&description, parameters).await {
            Ok(outcome) => return self.commit().await.map(|()| outcome),
            Err(error) => error,
        };
        self.rollback().await;
        let commits_itself = has_code(&error, COMMITS_ITSELF);
        if !commits_itself && !has_code(&error, NEEDS_NO_BLOCK) {
            return Err(error);
        }
        if !self.is_free() {
            return Err(lost("the connection was lost", false));
        }
        match self.run_bare(text, &description, parameters).await {
            // `refused` promises that the statement had no effect.
            Err(Fault::Refused(Refusal { code, message, .. })) if commits_itself => Err(lost(
                &format!(
                    "the procedure failed and may have committed part of its work: {message} (SQLSTATE {code})"
                ),
                true,
            )),
            ran => ran.map_err(|fault| fault.into_error(true)),
        }
    }

    /// Commits the open transaction. The transaction ends even if this fails.
    pub(super) async fn commit(&mut self) -> Result<(), Error> {
        if self.open_status()? == Status::Failed {
            // The server would roll back and report success.
            self.rollback().await;
            return Err(Error::Refused(Refusal {
                code: IN_FAILED_TRANSACTION.into(),
                message: "a statement of the transaction failed, so it was rolled back".into(),
                constraint: None,
            }));
        }
        let ended = self.end("COMMIT").await;
        ended.map_err(|fault| fault.into_error(true))
    }

    /// Rolls back the open transaction. If that fails, the connection is not reused, and closing it
    /// also rolls back.
    pub(super) async fn rollback(&mut self) {
        // Closing a demoted connection inside its transaction makes a pooler give up the server
        // session as well.
        if self.open_status().is_ok() && !self.is_demoted {
            let _ = self.end("ROLLBACK").await;
        }
    }

    /// Parses a statement, and checks that the parameters fit it.
    async fn describe(&mut self, text: &str, parameters: &[Value]) -> Result<Description, Error> {
        let is_sent = std::mem::take(&mut self.is_describing);
        if !is_sent {
            self.open_status()?;
        }
        let wire = self.wire();
        let described = async {
            if !is_sent {
                queue_describe(wire, text)?;
                wire.flush().await?;
            }
            let mut description = Description::default();
            while let Some(message) = wire.next().await? {
                description.read(&message)?;
            }
            description.check(parameters).map_err(Fault::Invalid)?;
            Ok(description)
        };
        let described: Result<Description, Fault> = described.await;
        described.map_err(|fault| fault.into_error(false))
    }

    /// Executes the statement that was described last.
    async fn execute(
        &mut self,
        description: &Description,
        parameters: &[Value],
    ) -> Result<Outcome, Error> {
        let wire = self.wire();
        let ran = async {
            queue_execute(wire, description, parameters)?;
            wire.flush().await?;
            read_outcome(wire).await
        };
        let ran = ran.await.map_err(|fault| fault.into_error(true));
        self.is_demoted |= ran.as_ref().is_err_and(|error| has_code(error, READ_ONLY));
        match self.status() {
            Some(Status::Idle) => Err(lost("the statement ended its transaction", true)),
            _ => ran,
        }
    }

    /// Runs a statement outside any transaction block, so it commits by itself.
    async fn run_bare(
        &mut self,
        text: &str,
        description: &Description,
        parameters: &[Value],
    ) -> Result<Outcome, Fault> {
        self.is_clean = false;
        frontend::parse("", text, [], &mut self.wire().output)?;
        queue_execute(self.wire(), description, parameters)?;
        self.send_with_reset().await?;
        let outcome = read_outcome(self.wire()).await;
        if matches!(outcome, Ok(_) | Err(Fault::Refused(_))) {
            self.finish_reset().await;
        }
        outcome
    }

    async fn end(&mut self, command: &str) -> Result<(), Fault> {
        self.is_ending = true;
        self.wire().query(command)?;
        self.send_with_reset().await?;
        let ended = self.wire().finish().await;
        self.finish_reset().await;
        self.is_ending = false;
        ended.map(drop)
    }

    /// Sends the queued request, followed by the two requests that reset the session.
    async fn send_with_reset(&mut self) -> std::io::Result<()> {
        // Behind a pooler, `DISCARD ALL` restores the pooler's startup settings and not ours.
        let settings = login::settings(&self.database.address.options);
        let restore =
            settings.map(|(name, value)| format!("SET {name} = {}", escape_literal(value)));
        let wire = self.wire();
        wire.query("DISCARD ALL")?;
        wire.query(&restore.join(";"))?;
        wire.flush().await
    }

    async fn finish_reset(&mut self) {
        let wire = self.wire();
        let is_discarded = wire.finish().await.is_ok();
        self.is_clean = wire.finish().await.is_ok() && is_discarded;
    }

    /// The status of the open transaction, or the error for a transaction that was lost with its
    /// connection.
    fn open_status(&self) -> Result<Status, Error> {
        let status = self.status().filter(|status| *status != Status::Idle);
        status.ok_or_else(|| lost("the transaction was lost with its connection", false))
    }

    fn status(&self) -> Option<Status> {
        self.session.as_ref()?.wire.status()
    }

    fn wire(&mut self) -> &mut Wire {
        let session = self.session.as_mut();
        &mut session.expect("the session is present until drop").wire
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let Some(session) = self.session.take_if(|session| session.wire.is_busy()) {
            let grace = match self.is_ending {
                true => ENDING_GRACE,
                false => Duration::ZERO,
            };
            let cancel = Arc::clone(&self.database).cancel(session, grace);
            self.lane.spawn(cancel).release();
        }
    }
}

fn queue_describe(wire: &mut Wire, text: &str) -> std::io::Result<()> {
    frontend::parse("", text, [], &mut wire.output)?;
    frontend::describe(b'S', "", &mut wire.output)?;
    wire.sync();
    Ok(())
}

fn queue_execute(
    wire: &mut Wire,
    description: &Description,
    parameters: &[Value],
) -> std::io::Result<()> {
    value::bind(description, parameters, &mut wire.output)?;
    frontend::describe(b'P', "", &mut wire.output)?;
    frontend::execute("", 0, &mut wire.output)?;
    wire.sync();
    Ok(())
}

async fn read_outcome(wire: &mut Wire) -> Result<Outcome, Fault> {
    let mut description = Description::default();
    let (mut rows, mut bytes, mut affected) = (Vec::new(), 0, 0);
    while let Some(message) = wire.next().await? {
        match message {
            Message::DataRow(row) => {
                let values = description.row(&row)?;
                bytes += row.buffer().len() + size_of::<Value>() * values.len().max(1);
                if bytes > ROWS_BYTES_MAX {
                    return Err(Fault::TooLarge);
                }
                rows.push(values);
            }
            Message::CommandComplete(done) => {
                let count = done.tag()?.rsplit(' ').next();
                affected = count.and_then(|count| count.parse().ok()).unwrap_or(0);
            }
            Message::CopyInResponse(_) | Message::CopyOutResponse(_) => {
                return Err(Fault::Lost("COPY is not supported".into()));
            }
            other => description.read(&other)?,
        }
    }
    Ok(Outcome {
        columns: description.into_names(),
        rows,
        affected,
    })
}

fn has_code(error: &Error, code: &str) -> bool {
    matches!(error, Error::Refused(refusal) if refusal.code == code)
}

fn lost(message: &str, maybe_executed: bool) -> Error {
    Error::Unavailable(Outage {
        message: message.to_owned(),
        maybe_executed,
    })
}
