//! Prepares one job of a group, runs it on its service's component and returns the outcome. Shared
//! by production and the simulator.

use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::Dispatch;
use bookshop_call::envelope::Envelope;
use bookshop_call::signature::Signature;
use bookshop_replica::event::{CommandId, Job, Outcome};
use bookshop_replica::keyspace::{KeyHash, MessageId, Meta};
use bookshop_replica::sessions::{SessionKey, StoredResult};
use bookshop_replica::transaction::{CallTransaction, Effects};
use bookshop_services::pool;
use bookshop_services::version::Version;
use bookshop_types::interface::FunctionName;
use sha2::{Digest, Sha256};
use std::sync::Arc;
use wasmtime::component::Val;

/// The interface that the host calls when a timer fires.
const TIMER_HANDLER: &str = "bookshop:platform/timer-handler@0.1";
const ON_TIMER: &str = "on-timer";
/// The interface that the host calls with the result of an outbox message.
const OUTBOX_HANDLER: &str = "bookshop:platform/outbox-handler@0.1";
const ON_REPLY: &str = "on-reply";

/// A function call with all its inputs.
pub struct Call {
    /// The function to call.
    pub function: Arc<FunctionName>,
    /// The arguments.
    pub arguments: Vec<Val>,
    /// Identity and limits of the call.
    pub envelope: Envelope,
    /// The signature that the caller uses, or `None` for handlers.
    pub types: Option<Arc<Signature>>,
    /// Whether to store the result for retries. It is encoded with the caller's types, so it stays
    /// readable whichever version runs later.
    pub keeps_answer: bool,
}

impl Call {
    /// Builds the call to a timer handler.
    fn timer(key: String, payload: &[u8], envelope: Envelope) -> Self {
        let payload = payload.iter().copied().map(Val::U8).collect();
        Self::handler(
            TIMER_HANDLER,
            ON_TIMER,
            vec![Val::String(key), Val::List(payload)],
            envelope,
        )
    }

    /// Builds the call that passes a message's result to the outbox handler.
    fn reply(tag: String, reply: &Result<String, CallError>, envelope: Envelope) -> Self {
        let reply = match reply {
            Ok(json) => Ok(Some(Box::new(Val::String(json.clone())))),
            Err(error) => Err(Some(Box::new(error.to_value()))),
        };
        Self::handler(
            OUTBOX_HANDLER,
            ON_REPLY,
            vec![Val::String(tag), Val::Result(reply)],
            envelope,
        )
    }

    fn handler(interface: &str, function: &str, arguments: Vec<Val>, envelope: Envelope) -> Self {
        Self {
            function: Arc::new(FunctionName {
                interface: interface.to_owned(),
                function: function.to_owned(),
            }),
            arguments,
            envelope,
            types: None,
            keeps_answer: false,
        }
    }
}

/// The reason that a job makes no call.
pub enum NoCall {
    /// The component has no outbox handler. The job's outcome is [`unchanged`].
    Unhandled,
    /// The job's command or reply is no longer available.
    InputMissing,
}

/// Builds the call that a job makes on `version`.
///
/// `command` builds a waiting command's call from its ID and [`Call::keeps_answer`]. `reply`
/// fetches a message's result, even if no handler exists, so that the caller can release it.
/// `envelope` draws entropy, so it is called only if a handler runs.
///
/// # Errors
/// The job makes no call.
pub fn prepare(
    job: Job,
    version: &Version,
    command: impl FnOnce(CommandId, bool) -> Option<Call>,
    reply: impl FnOnce(MessageId) -> Option<Result<String, CallError>>,
    envelope: impl FnOnce() -> Envelope,
) -> Result<Call, NoCall> {
    match job {
        Job::Command { id, keeps_answer } => command(id, keeps_answer).ok_or(NoCall::InputMissing),
        Job::Timer { key, payload } => Ok(Call::timer(key, &payload, envelope())),
        Job::Reply { id, tag } => {
            let reply = reply(id);
            if !version.handles(OUTBOX_HANDLER) {
                return Err(NoCall::Unhandled);
            }
            Ok(Call::reply(
                tag,
                &reply.ok_or(NoCall::InputMissing)?,
                envelope(),
            ))
        }
    }
}

/// Runs a call against a state. Returns its results and its changes.
///
/// # Errors
/// Any call error. A failed call has no effect.
pub async fn run(
    version: &Arc<Version>,
    call: &Call,
    work: CallTransaction,
    dispatch: Arc<dyn Dispatch>,
) -> Result<(Vec<Val>, Outcome), CallError> {
    let Call {
        function,
        arguments,
        envelope,
        types,
        keeps_answer,
    } = call;
    let fit = version.fit(function, types.as_deref())?;
    let fitting = fit.as_ref().map(|fit| fit.arguments(arguments.clone()));
    let (results, effects) = pool::command(
        version,
        function,
        envelope.clone(),
        fitting.as_ref().unwrap_or(arguments),
        work,
        dispatch,
    )
    .await?;
    let results = match &fit {
        Some(fit) => fit.results(results),
        None => results,
    };
    let answer =
        match types.as_ref().filter(|_| *keeps_answer) {
            None => None,
            Some(types) => {
                let service = || version.service.name.to_string();
                let reply = types.types.results.encode(&results).map_err(|error| {
                    CallError::Incompatible {
                        service: service(),
                        message: format!("its result cannot be stored: {error}"),
                    }
                })?;
                Some(StoredResult {
                    type_hash: types.types.results.hash().to_bytes(),
                    reply: reply.into(),
                })
            }
        };
    let outcome = Outcome::Done {
        effects,
        answer,
        version: version.short_digest(),
    };
    Ok((results, outcome))
}

/// Returns the outcome of a job that has nothing to run and leaves the service's data unchanged.
#[must_use]
pub fn unchanged(meta: Meta) -> Outcome {
    Outcome::Done {
        effects: Effects {
            data_bytes: meta.data_bytes,
            ..Effects::default()
        },
        answer: None,
        version: [0; 8],
    }
}

/// Derives the deduplication key of a call from its idempotency key, function and arguments.
///
/// # Errors
/// The arguments do not match the function's types.
pub fn session_key(key: &str, types: &Signature, arguments: &[Val]) -> Result<SessionKey, String> {
    let encoded = types
        .types
        .arguments
        .encode(arguments)
        .map_err(|error| error.to_string())?;
    let mut call = Sha256::new();
    let name = types.name.to_string();
    // The length prefix keeps different name and argument pairs from hashing the same bytes.
    call.update((name.len() as u64).to_be_bytes());
    call.update(name);
    call.update(encoded);
    Ok(SessionKey {
        hash: half(Sha256::digest(key)),
        call: half(call.finalize()),
    })
}

fn half(digest: impl AsRef<[u8]>) -> KeyHash {
    let mut hash = KeyHash::default();
    for (to, from) in hash.iter_mut().zip(digest.as_ref()) {
        *to = *from;
    }
    hash
}
