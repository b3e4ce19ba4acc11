//! SQL in a simulation: the hosts' engines, and the production client of a `[database.NAME]` as a
//! simulated client.

use super::host::SimHost;
use super::plan::AnyMutant;
use super::sim_os;
use super::workload::{CALLER, ClientOutcome, Request};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallFuture, Dispatch, Invocation, ServiceId};
use bookshop_call::envelope::Envelope;
use bookshop_call::store::Caller;
use bookshop_os::fake::ManualClock;
use bookshop_os::fake::disk::SimDisk;
use bookshop_os::{Os, clock};
use bookshop_runtime::imports::sql::client::{Database, Transaction};
use bookshop_sql::{Engine, Mode};
use bookshop_types::interface::without_version;
use bookshop_values::payload::Payload;
use serde_json::{Value, json};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use wasmtime::component::Val;

/// A client's own clock advances by this much in each of its turns. An idle client gets a turn
/// about every 25 ms, so waiting for a lock takes few of a run's calls.
const TURN: Duration = Duration::from_millis(1);
/// The time for one operation, on the client's clock.
const OPERATION_TIME: Duration = Duration::from_millis(150);

type Reply = oneshot::Sender<Result<Payload, CallError>>;
type Task = Pin<Box<dyn Future<Output = Result<(), String>>>>;

impl SimHost {
    fn sql_engines(&self) -> impl Iterator<Item = &Engine> {
        let slots = self.services.iter();
        slots.map(|slot| slot.service.capabilities.get::<Engine>())
    }

    /// Enables `mutant`, if it is a bug of the SQL engine.
    pub(crate) fn mutate_sql(&self, mutant: Option<AnyMutant>) {
        if let Some(AnyMutant::Sql(mutant)) = mutant {
            for engine in self.sql_engines() {
                engine.mutant.get_or_init(|| mutant);
            }
        }
    }

    /// Drops the open transactions and cached pages, as the end of a process does.
    pub(crate) fn forget_sql(&self) {
        self.sql_engines().for_each(Engine::clear);
    }
}

/// Hands a task's calls to its [`SqlClient`].
struct Calls(mpsc::UnboundedSender<(Invocation, Reply)>);

impl Dispatch for Calls {
    fn dispatch(self: Arc<Self>, invocation: Invocation) -> CallFuture {
        let (reply, replied) = oneshot::channel();
        // If the client is gone, the reply is dropped too.
        let _ = self.0.send((invocation, reply));
        Box::pin(async { replied.await.unwrap_or(Err(CallError::Cancelled)) })
    }
}

/// A task's access to the database.
#[derive(Clone)]
pub struct SqlCaller {
    os: Os,
    calls: Arc<Calls>,
}

impl SqlCaller {
    /// Starts an operation on the database.
    #[must_use]
    pub fn database(&self) -> Database {
        Database::new(&mut self.clone(), ServiceId(0), &self.os)
    }

    /// Prepares an interactive transaction.
    #[must_use]
    pub fn begin(&self, mode: Mode) -> Transaction {
        Transaction::new(&self.os, mode)
    }

    /// Lets some of the client's turns pass.
    pub async fn pause(&self, turns: u32) {
        clock::sleep(self.os.clock.as_ref(), TURN * turns).await;
    }
}

impl Caller for SqlCaller {
    fn envelope(&mut self, _function: &str) -> Envelope {
        let deadline = self.os.clock.monotonic() + OPERATION_TIME;
        Envelope::enter(self.os.entropy.as_ref(), &CALLER.into(), deadline, 8)
    }

    fn new_key(&self) -> Arc<str> {
        self.os.entropy.next().to_string().into()
    }

    fn dispatch(&self) -> Arc<dyn Dispatch> {
        Arc::clone(&self.calls) as Arc<dyn Dispatch>
    }
}

/// Runs one task at a time, and turns its operations on a database into a workload's requests. A
/// task makes one call at a time, and returns the expectation that it found violated, if any.
pub struct SqlClient {
    service: &'static str,
    clock: Arc<ManualClock>,
    caller: SqlCaller,
    calls: mpsc::UnboundedReceiver<(Invocation, Reply)>,
    reply: Option<Reply>,
    task: Option<Task>,
    result: Result<(), String>,
}

impl SqlClient {
    /// Creates an idle client of the database `service`. Its IDs and keys depend on `seed`.
    #[must_use]
    pub fn new(service: &'static str, seed: u64) -> Self {
        let clock = Arc::new(ManualClock::default());
        let (sender, calls) = mpsc::unbounded_channel();
        let caller = SqlCaller {
            os: sim_os::os(&clock, seed, Arc::new(SimDisk::new(seed))),
            calls: Arc::new(Calls(sender)),
        };
        Self {
            service,
            clock,
            caller,
            calls,
            reply: None,
            task: None,
            result: Ok(()),
        }
    }

    /// Takes a turn, and returns the next call. Calls `start` for a new task if the last has ended.
    pub fn turn<F>(&mut self, start: impl FnOnce(SqlCaller) -> F) -> Option<Request>
    where
        F: Future<Output = Result<(), String>> + 'static,
    {
        if self.task.is_none() {
            self.task = Some(Box::pin(start(self.caller.clone())));
        }
        self.clock.advance(TURN);
        self.poll();
        let (invocation, reply) = self.calls.try_recv().ok()?;
        self.reply = Some(reply);
        let Payload::Values(values) = &invocation.arguments else {
            return None;
        };
        let [Val::String(request)] = values.as_slice() else {
            return None;
        };
        Some(Request {
            service: self.service.into(),
            interface: without_version(&invocation.function.interface).into(),
            function: invocation.function.function.clone(),
            arguments: json!([request]),
            key: invocation
                .envelope
                .idempotency_key
                .as_deref()
                .map(Into::into),
        })
    }

    /// Gives the task the outcome of its call.
    ///
    /// # Errors
    /// A task found an expectation violated, or the database trapped.
    pub fn heard(&mut self, heard: &ClientOutcome) -> Result<(), String> {
        let result = match heard {
            ClientOutcome::Result(Value::String(response)) => {
                Ok(Payload::Values(vec![Val::String(response.clone())]))
            }
            ClientOutcome::Result(_) | ClientOutcome::Error(CallError::Trapped { .. }) => {
                return Err(format!("a client of {} receives {heard}", self.service));
            }
            ClientOutcome::Error(error) => Err(error.clone()),
            ClientOutcome::Nothing => Err(CallError::Unavailable {
                service: self.service.into(),
                message: "the response was lost".into(),
                maybe_executed: true,
            }),
        };
        if let Some(reply) = self.reply.take() {
            let _ = reply.send(result);
        }
        self.poll();
        self.result.clone()
    }

    fn poll(&mut self) {
        let mut context = Context::from_waker(Waker::noop());
        if let Some(task) = &mut self.task
            && let Poll::Ready(result) = task.as_mut().poll(&mut context)
        {
            self.task = None;
            self.result = self.result.clone().and(result);
        }
    }
}
