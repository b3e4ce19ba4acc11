//! Typed client of a `[database.NAME]`, for guests and operators. Its calls are dispatched like any
//! other, so they reach a replica or the leader on any host.

use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation, ServiceId};
use bookshop_call::envelope::Envelope;
use bookshop_call::store::{Caller, random_key};
use bookshop_config::builtin::DATABASE_INTERFACE;
use bookshop_os::{Os, clock, task};
use bookshop_sql::protocol::Encoded;
use bookshop_sql::{Error, Mode, Request, Response, Statement};
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::Payload;
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use wasmtime::component::Val;

/// Maximum size of an encoded request.
const REQUEST_BYTES_MAX: usize = 16 << 20;
/// The first and the longest pause between attempts to get the write lock.
const PAUSES: [Duration; 2] = [Duration::from_millis(1), Duration::from_millis(16)];
/// A waiting writer gives up this long before its deadline, so that its caller can still respond.
const WAIT_MARGIN: Duration = Duration::from_millis(50);
/// The time for a rollback that nobody waits for. If it fails, the transaction expires.
const ROLLBACK_TIME: Duration = Duration::from_secs(5);

static READ: LazyLock<Arc<FunctionName>> = LazyLock::new(|| function("read"));
static WRITE: LazyLock<Arc<FunctionName>> = LazyLock::new(|| function("write"));

fn function(name: &str) -> Arc<FunctionName> {
    Arc::new(FunctionName {
        interface: DATABASE_INTERFACE.into(),
        function: name.into(),
    })
}

/// The client's side of an interactive transaction.
#[derive(Debug, Clone)]
pub struct Transaction {
    /// The random ID by which the leader finds it.
    pub id: u64,
    /// The number of completed steps. The leader knows the transaction only after the first.
    pub sequence: u64,
    mode: Mode,
    may_have_written: bool,
}

impl Transaction {
    /// Prepares a transaction. Its first step begins it.
    #[must_use]
    pub fn new(os: &Os, mode: Mode) -> Self {
        Self {
            id: os.entropy.next(),
            sequence: 0,
            mode,
            may_have_written: false,
        }
    }

    /// Returns the request for the next step.
    pub(super) fn request(&mut self, statements: Vec<Statement>) -> Request {
        self.may_have_written |= match self.mode {
            Mode::Deferred => !statements.iter().all(Statement::may_be_read),
            Mode::Immediate => true,
            Mode::ReadOnly => false,
        };
        Request::Step {
            id: self.id,
            sequence: self.sequence,
            mode: self.mode,
            statements,
        }
    }

    /// Returns the request that commits the transaction.
    pub(super) fn commit_request(&self, has_key: bool) -> Request {
        Request::Commit {
            id: self.id,
            sequence: self.sequence,
            has_key,
        }
    }
}

/// One operation on a database. All its calls share one envelope, so the number of attempts does
/// not change the idempotency keys of the caller's later calls.
#[derive(Clone)]
pub struct Database {
    id: ServiceId,
    envelope: Envelope,
    dispatch: Arc<dyn Dispatch>,
    os: Os,
}

impl Database {
    /// Starts an operation of `caller` on the database with the service ID `id`.
    pub fn new(caller: &mut impl Caller, id: ServiceId, os: &Os) -> Self {
        Self {
            id,
            envelope: caller.envelope(DATABASE_INTERFACE),
            dispatch: caller.dispatch(),
            os: os.clone(),
        }
    }

    /// Runs statements that only read, on any replica.
    ///
    /// # Errors
    /// [`Error::NeedsWrite`] if one writes. For the others, see [`Error`].
    pub async fn read(&self, statements: Vec<Statement>) -> Response {
        self.send(&READ, &Request::Run(statements), None).await
    }

    /// Runs statements in one transaction, on the leader if they write.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn run(&self, statements: Vec<Statement>) -> Response {
        let may_be_read = statements.iter().all(Statement::may_be_read);
        let request = Request::Run(statements);
        if may_be_read {
            match self.send(&READ, &request, None).await {
                Err(Error::NeedsWrite) => {}
                response => return response,
            }
        }
        self.write(&request).await
    }

    /// Sends a request that takes effect at most once, and waits for the write lock if necessary.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn write(&self, request: &Request) -> Response {
        let mut attempt = 0_u32;
        loop {
            // The database stores `Locked` like any response, so each attempt has its own key.
            let given = self.envelope.idempotency_key.as_ref();
            let key = given.map_or_else(|| self.new_key(), |key| format!("{key}.{attempt}").into());
            match self.send(&WRITE, request, Some(key)).await {
                Err(Error::Locked) => attempt += 1,
                response => return response,
            }
            let ticket = self.os.entropy.next();
            self.send_when_unlocked(&Request::Turn { ticket }).await?;
        }
    }

    /// Runs statements as the next step of `transaction`.
    ///
    /// # Errors
    /// See [`Error`] and [`Error::keeps_transaction`].
    pub async fn step(
        &self,
        transaction: &mut Transaction,
        statements: Vec<Statement>,
    ) -> Response {
        let mut request = transaction.request(statements);
        let mut response = self.send_when_unlocked(&request).await;
        if let (
            Err(Error::Unavailable { .. }),
            Request::Step {
                id, sequence: 0, ..
            },
        ) = (&response, &mut request)
        {
            // The caller has seen nothing yet, so the transaction can begin on the next leader.
            // A new ID keeps a late copy of the first attempt apart from it.
            *id = self.os.entropy.next();
            transaction.id = *id;
            response = self.send_when_unlocked(&request).await;
        }
        transaction.sequence += 1;
        response.map_err(aborted)
    }

    /// Commits `transaction`, which must have had a step. It ends in any case.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn commit(&self, transaction: &Transaction) -> Response {
        if !transaction.may_have_written {
            // Without a key, the commit needs no log entry.
            let request = transaction.commit_request(false);
            match self.send(&WRITE, &request, None).await {
                Err(Error::NeedsWrite) => {}
                response => return response.map_err(aborted),
            }
        }
        let request = transaction.commit_request(true);
        self.send(&WRITE, &request, Some(self.new_key())).await
    }

    /// Rolls back the transaction `id`. If the leader is unreachable, the transaction expires.
    pub async fn rollback(&self, id: u64) {
        let _ = self.send(&WRITE, &Request::Rollback { id }, None).await;
    }

    /// Like [`rollback`](Self::rollback), for a caller that has ended.
    pub fn rollback_later(mut self, id: u64) {
        if task::has_runtime() {
            self.envelope.deadline = self.os.clock.monotonic() + ROLLBACK_TIME;
            task::spawn(async move { self.rollback(id).await }).release();
        }
    }

    async fn send_when_unlocked(&self, request: &Request) -> Response {
        let (clock, [mut pause, pause_max]) = (self.os.clock.as_ref(), PAUSES);
        loop {
            match self.send(&WRITE, request, None).await {
                Err(Error::Locked) => {}
                response => return response,
            }
            if clock.monotonic() + pause + WAIT_MARGIN >= self.envelope.deadline {
                return Err(Error::Busy(
                    "other transactions held the database until the call's deadline; keep transactions short, and use an open transaction for all statements".into(),
                ));
            }
            clock::sleep(clock, pause).await;
            pause = pause_max.min(pause * 2);
        }
    }

    async fn send(
        &self,
        function: &Arc<FunctionName>,
        request: &Request,
        key: Option<Arc<str>>,
    ) -> Response {
        let can_have_effect = key.is_some();
        let mut result = self.call(function, request, key)?.await;
        if matches!(result, Err(CallError::KeyReused { .. })) {
            // The caller's repeated request runs different SQL this time.
            result = self.call(function, request, Some(self.new_key()))?.await;
        }
        let unavailable = |message, maybe_executed| Error::Unavailable {
            message,
            maybe_executed: maybe_executed && can_have_effect,
        };
        let payload =
            result.map_err(|error| unavailable(error.to_string(), may_have_run(&error)))?;
        let response = match &payload {
            Payload::Values(values) => match values.as_slice() {
                [Val::String(response)] => Response::decode(response),
                _ => None,
            },
            Payload::Request(_) | Payload::Response(_) => None,
        };
        let message = "the database's response is from a newer version of the host";
        response.unwrap_or_else(|| Err(unavailable(message.into(), true)))
    }

    fn call(
        &self,
        function: &Arc<FunctionName>,
        request: &Request,
        idempotency_key: Option<Arc<str>>,
    ) -> Result<bookshop_call::dispatch::CallFuture, Error> {
        let request = request.encode();
        if request.len() > REQUEST_BYTES_MAX {
            return Err(Error::LimitExceeded(format!(
                "the statements and their parameters take more than {REQUEST_BYTES_MAX} bytes; send fewer at once, in a transaction"
            )));
        }
        Ok(Arc::clone(&self.dispatch).dispatch(Invocation {
            service: self.id,
            function: Arc::clone(function),
            // The database's interface ships with this host.
            types: None,
            arguments: Payload::Values(vec![Val::String(request)]),
            envelope: Envelope {
                idempotency_key,
                ..self.envelope.clone()
            },
            reach: CallLocality::Cluster,
        }))
    }

    fn new_key(&self) -> Arc<str> {
        random_key(self.os.entropy.as_ref())
    }
}

fn may_have_run(error: &CallError) -> bool {
    match error {
        CallError::Unavailable { maybe_executed, .. } => *maybe_executed,
        CallError::DeadlineExceeded { .. }
        | CallError::Cancelled
        | CallError::KeyExpired { .. } => true,
        CallError::NotFound { .. }
        | CallError::NotGranted { .. }
        | CallError::Incompatible { .. }
        | CallError::Overloaded { .. }
        | CallError::Trapped { .. }
        | CallError::Redirected { .. }
        | CallError::HopLimit { .. }
        | CallError::KeyReused { .. } => false,
    }
}

/// A transaction that has lost contact with the leader is never committed.
fn aborted(error: Error) -> Error {
    match error {
        Error::Unavailable { message, .. } => Error::Aborted(format!(
            "the transaction was rolled back, so run it again: {message}"
        )),
        other => other,
    }
}
