//! Calls from this host to services on other hosts.
//!
//! The router calls this module when a service does not run locally. It picks a host, and retries
//! on another if the first cannot have executed the call, or if an idempotency key makes a repeat
//! safe. Every error names the host.

use crate::lane::Lane;
use crate::message::{self, TYPE, TYPES_PATH, UNKNOWN_TYPES, VALUES};
use crate::peers::Peers;
use crate::peers::leaders::LeaderReport;
use crate::wire::{ExchangeError, PeerConnections};
use bookshop_call::call_error::{CallError, wire as error_wire};
use bookshop_call::envelope::Envelope;
use bookshop_call::signature::{CALL_PATH, Signature};
use bookshop_config::Limits;
use bookshop_os::Os;
use bookshop_os::clock::{Elapsed, sleep, timeout_at};
use bookshop_services::remote_types::SentTypes;
use bookshop_services::{Slot, State};
use bookshop_types::interface::FunctionName;
use bytes::Bytes;
use http::{HeaderValue, Request, Response, header};
use hyper::body::Incoming;
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;
use wasmtime::component::Val;

mod forwarding;
pub mod leader_calls;
mod wait;

/// The retry delay suggested when too many calls are in flight: about one round of calls.
const BUSY_RETRY_AFTER: Duration = Duration::from_millis(50);
/// How often a call checks whether a restarting host is back.
const LOOK_EVERY: Duration = Duration::from_millis(10);
/// Maximum size of a peer's error response.
const ERROR_BYTES_MAX: usize = 64 << 10;

/// One thread's client for services on other hosts.
pub struct Outgoing {
    peers: Arc<Peers>,
    wire: Arc<PeerConnections>,
    /// Number of waits for changes in flight.
    waits: AtomicU32,
    os: Os,
}

/// A failed attempt on one host.
struct FailedAttempt {
    error: CallError,
    /// Whether the host certainly did not execute the call, so that another host may be tried.
    did_nothing: bool,
    /// The service's leader, if the host reported it.
    led: Option<LeaderReport>,
}

impl FailedAttempt {
    /// Returns whether the call may be retried on another host: it was not executed, or an
    /// idempotency key (`has_key`) prevents a second effect.
    fn may_be_repeated(&self, has_key: bool) -> bool {
        !self.error.is_final_for_key() && (self.did_nothing || has_key)
    }
}

impl Outgoing {
    /// Creates a client that calls `peers` over `wire`.
    #[must_use]
    pub fn new(peers: Arc<Peers>, wire: Arc<PeerConnections>, os: Os) -> Self {
        Self {
            peers,
            wire,
            waits: AtomicU32::new(0),
            os,
        }
    }

    /// Returns whether the configuration places this service on other hosts.
    #[must_use]
    pub fn has_places(&self, slot: &Slot) -> bool {
        self.peers.has_places(slot.service.id)
    }

    /// Calls a function for `partition` on another host. The envelope's deadline covers all
    /// attempts. `started` is the time of the original call.
    ///
    /// # Errors
    /// Same as a local call. [`CallError::Unavailable`] and [`CallError::DeadlineExceeded`] name
    /// the host and state whether it may have executed the call.
    pub async fn call(
        &self,
        (slot, partition): (&Slot, u32),
        function: &Signature,
        envelope: &Envelope,
        arguments: &[Val],
        started: Duration,
    ) -> Result<Vec<Val>, CallError> {
        let encoded = function.types.arguments.encode(arguments);
        let body = Bytes::from(encoded.map_err(|error| CallError::Incompatible {
            service: slot.service.name.to_string(),
            message: error.to_string(),
        })?);
        let has_key = envelope.idempotency_key.is_some();
        let (mut tried, mut last, mut has_acted) = (Vec::new(), None, false);
        while let Some(index) = self.host((slot, partition), envelope, &mut tried).await {
            let attempted = timeout_at(
                self.os.clock.as_ref(),
                envelope.deadline,
                self.attempt(index, (slot, partition), function, envelope, body.clone()),
            )
            .await;
            match attempted {
                Ok(Ok(values)) => return Ok(values),
                Ok(Err(failed)) if failed.may_be_repeated(has_key) => {
                    last = Some(failed.error.after_attempt(has_acted));
                    has_acted |= !failed.did_nothing;
                }
                Ok(Err(failed)) => return Err(failed.error.after_attempt(has_acted)),
                Err(Elapsed) => return Err(self.late(index, slot, envelope, started)),
            }
        }
        Err(last.unwrap_or_else(|| self.nowhere(slot)))
    }

    /// Returns the best untried host and marks it as tried. If no host is left, waits for a
    /// restarting one, which may be the only host of the service.
    async fn host(
        &self,
        place: (&Slot, u32),
        envelope: &Envelope,
        tried: &mut Vec<usize>,
    ) -> Option<usize> {
        let (clock, mut is_waiting) = (self.os.clock.as_ref(), true);
        loop {
            if let Some(index) = self.next(place, envelope, tried) {
                tried.push(index);
                return Some(index);
            }
            if !is_waiting {
                return None;
            }
            // A host that has just come back is no longer awaited, so one more check follows.
            let is_in_time = clock.monotonic() + LOOK_EVERY < envelope.deadline;
            is_waiting = is_in_time && self.peers.has_awaited(place.0.service.id);
            if is_waiting {
                tried.retain(|index| !self.peers.is_awaited(*index));
                sleep(clock, LOOK_EVERY).await;
            }
        }
    }

    /// Returns the best untried host. Recomputed on each attempt, because a failed host is
    /// immediately excluded for all callers.
    fn next(
        &self,
        (slot, partition): (&Slot, u32),
        envelope: &Envelope,
        tried: &[usize],
    ) -> Option<usize> {
        let is_new = |index: &usize| !tried.contains(index);
        // Prefer the leader, which serves queries without requesting a read index from another
        // replica.
        if slot.service.config.has_several_replicas() && !envelope.is_stale_ok {
            let leader = self.peers.lead(slot.service.id, partition).borrow().leader;
            let may_serve = |index: &usize| self.peers.get(*index).may_serve(slot.service.id);
            if let Some(leader) = leader.filter(is_new)
                && leader != self.peers.own()
                && may_serve(&leader)
            {
                return Some(leader);
            }
        }
        let candidates = self.peers.candidates(slot.service.id, envelope.trace_id);
        candidates.into_iter().find(is_new)
    }

    async fn attempt(
        &self,
        index: usize,
        (slot, partition): (&Slot, u32),
        function: &Signature,
        envelope: &Envelope,
        body: Bytes,
    ) -> Result<Vec<Val>, FailedAttempt> {
        envelope.sent(index);
        let mut sent = self.send(index, function, envelope, body.clone()).await;
        match &sent {
            // The peer closed the connection deliberately, for example after a certificate change,
            // but is still up.
            Err(ExchangeError::Refused { .. }) => {
                sent = self.send(index, function, envelope, body.clone()).await;
            }
            // One connection was lost, but the peer is not known to be down. The key prevents
            // duplicate effects.
            Err(ExchangeError::Lost { .. })
                if envelope.idempotency_key.is_some() && !self.peers.get(index).is_down() =>
            {
                let again = self.send(index, function, envelope, body.clone()).await;
                // An unsent retry does not prove that the first attempt had no effect, so keep the
                // first error.
                if !matches!(again, Err(ExchangeError::NotSent { .. })) {
                    sent = again;
                }
            }
            Ok(_) | Err(_) => {}
        }
        if matches!(&sent, Ok(response) if response.headers().contains_key(UNKNOWN_TYPES)) {
            // The peer runs another version and did not execute the call. If it rejects the types,
            // the retry returns the same error.
            let _ = self.tell(index, function).await;
            sent = self.send(index, function, envelope, body).await;
        }
        let response = sent.map_err(|error| self.failed(index, slot, error))?;
        if !response.status().is_success() {
            return Err(self.refusal(index, (slot, partition), response).await);
        }
        self.results(index, slot, function, response).await
    }

    /// Sends a peer the types with which this host calls a function.
    async fn tell(&self, index: usize, function: &Signature) -> Result<(), ExchangeError> {
        let told = json!(SentTypes::of(&function.types)).to_string();
        let path = function.uri.path().trim_start_matches(CALL_PATH);
        let mut request = Request::new(message::full(told.into()));
        *request.method_mut() = http::Method::POST;
        if let Ok(uri) = format!("https://peer{TYPES_PATH}{path}").parse() {
            *request.uri_mut() = uri;
        }
        let response = self.wire.exchange(index, Lane::Bulk, request).await?;
        // The response is only an acknowledgement.
        let _ = message::read(response.into_body(), ERROR_BYTES_MAX as u64).await;
        Ok(())
    }

    async fn send(
        &self,
        index: usize,
        function: &Signature,
        envelope: &Envelope,
        body: Bytes,
    ) -> Result<Response<Incoming>, ExchangeError> {
        let lane = Lane::of_call(body.len());
        let mut request = Request::new(message::full(body));
        *request.method_mut() = http::Method::POST;
        *request.uri_mut() = function.uri.clone();
        let headers = request.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(VALUES));
        headers.insert(TYPE, function.hash.clone());
        crate::envelope_headers::write(envelope, self.os.clock.monotonic(), headers);
        self.wire
            .exchange_before(index, lane, request, envelope.deadline)
            .await
    }

    /// Reads a function's results.
    async fn results(
        &self,
        index: usize,
        slot: &Slot,
        function: &Signature,
        response: Response<Incoming>,
    ) -> Result<Vec<Val>, FailedAttempt> {
        let limits: &Limits = &slot.service.config.limits;
        let results = &function.types.results;
        // The call was executed, so a bad response must not be treated as a call that had no
        // effect.
        let unreadable = |message: String| FailedAttempt {
            error: CallError::Incompatible {
                service: slot.service.name.to_string(),
                message: format!("on {}: {message}", self.peers.get(index).name),
            },
            did_nothing: false,
            led: None,
        };
        if response.headers().get(TYPE) != Some(&function.hash) {
            return Err(unreadable(format!(
                "its {} returns a different type than this host expects; run the same version on all hosts",
                function.name
            )));
        }
        let bytes = message::read(response.into_body(), limits.result_bytes)
            .await
            .map_err(|error| match error {
                message::ReadError::TooLarge(_) => unreadable(format!(
                    "its result is larger than limits.result, {} bytes",
                    limits.result_bytes
                )),
                message::ReadError::BrokenOff(reason) => {
                    let reason = format!("aborted its response: {reason}");
                    FailedAttempt {
                        error: self.unavailable(index, slot, &reason, true),
                        did_nothing: false,
                        led: None,
                    }
                }
            })?;
        let bytes_max = usize::try_from(limits.result_bytes).unwrap_or(usize::MAX);
        results
            .decode(&bytes, bytes_max)
            .map_err(|error| unreadable(format!("cannot decode its result: {error}")))
    }

    /// Parses a peer's error response.
    async fn refusal(
        &self,
        index: usize,
        (slot, partition): (&Slot, u32),
        response: Response<Incoming>,
    ) -> FailedAttempt {
        let status = response.status();
        let read = message::read(response.into_body(), ERROR_BYTES_MAX as u64).await;
        let said = read.ok().and_then(|bytes| {
            let mut value: serde_json::Value = serde_json::from_slice(&bytes).ok()?;
            let error = error_wire::from_json(&value["error"]).ok()?;
            // Older hosts omit this field.
            let led = serde_json::from_value(value["led"].take()).unwrap_or_default();
            // While slices move, the partition may differ from the one that this host expected.
            let partition = serde_json::from_value(value["partition"].take()).unwrap_or(partition);
            Some((error, led, partition))
        });
        let Some((error, led, partition)): Option<(CallError, Option<LeaderReport>, u32)> = said
        else {
            return FailedAttempt {
                error: self.unavailable(
                    index,
                    slot,
                    &format!("responded with {status} and no reason"),
                    true,
                ),
                did_nothing: false,
                led: None,
            };
        };
        // If these errors name another service, they come from a nested call, so this call was
        // executed.
        let did_nothing = error.service() == Some(&*slot.service.name)
            && matches!(
                error,
                CallError::Overloaded { .. }
                    | CallError::Unavailable {
                        maybe_executed: false,
                        ..
                    }
            );
        if let Some(led) = &led {
            let leader = led.leader.as_deref();
            self.peers
                .learn(slot.service.id, partition, led.term, leader);
        }
        FailedAttempt {
            error: error.on_host(self.peers.get(index).name.as_str()),
            did_nothing,
            led,
        }
    }

    /// Converts a failed exchange into a call error.
    ///
    /// One lost or failed connection proves nothing about the others, so this triggers an immediate
    /// probe. Only the probe decides whether to exclude the peer and abort everything in flight to
    /// it.
    fn failed(&self, index: usize, slot: &Slot, error: ExchangeError) -> FailedAttempt {
        match error {
            ExchangeError::NotSent { reason, .. } => {
                self.peers.get(index).probe_now();
                FailedAttempt {
                    error: self.unavailable(index, slot, &reason, false),
                    did_nothing: true,
                    led: None,
                }
            }
            ExchangeError::Lost { reason } | ExchangeError::Reset { reason } => {
                self.peers.get(index).probe_now();
                FailedAttempt {
                    error: self.unavailable(index, slot, &reason, true),
                    did_nothing: false,
                    led: None,
                }
            }
            ExchangeError::Refused { reason } => FailedAttempt {
                error: self.unavailable(index, slot, &reason, false),
                did_nothing: true,
                led: None,
            },
            ExchangeError::Busy => FailedAttempt {
                error: CallError::Overloaded {
                    service: slot.service.name.to_string(),
                    retry_after: BUSY_RETRY_AFTER,
                },
                did_nothing: true,
                led: None,
            },
        }
    }

    fn unavailable(
        &self,
        index: usize,
        slot: &Slot,
        reason: &str,
        maybe_executed: bool,
    ) -> CallError {
        let name = &self.peers.get(index).name;
        let executed = if maybe_executed {
            "; the call may have been executed"
        } else {
            ""
        };
        CallError::Unavailable {
            service: slot.service.name.to_string(),
            message: format!("host {name} {reason}{executed}"),
            maybe_executed,
        }
    }

    fn late(&self, index: usize, slot: &Slot, envelope: &Envelope, started: Duration) -> CallError {
        let time = envelope.deadline.saturating_sub(started);
        CallError::DeadlineExceeded {
            service: slot.service.name.to_string(),
            message: format!(
                "host {} did not respond within {} ms; the call may have been executed",
                self.peers.get(index).name,
                time.as_micros().div_ceil(1_000)
            ),
        }
    }

    fn nowhere(&self, slot: &Slot) -> CallError {
        let name = &slot.service.name;
        let state = slot.state();
        let here = match &*state {
            State::Elsewhere => String::new(),
            State::Starting
            | State::Running(_)
            | State::Stopped
            | State::Failed { .. }
            | State::Stopping => format!("on this host it is {}; ", state.name()),
        };
        let why = format!("{here}{}", self.peers.why_not(slot.service.id));
        let is_stopped = matches!(*state, State::Stopped)
            || self
                .peers
                .is_in_state(slot.service.id, State::Stopped.name());
        let remedy = if is_stopped {
            format!("; start it with `bookshop-host start {name}`")
        } else {
            String::new()
        };
        CallError::Unavailable {
            service: name.to_string(),
            message: format!("it is not running on any reachable host: {why}{remedy}"),
            maybe_executed: false,
        }
    }
}

/// Returns this host's signature for a service's function.
///
/// # Errors
/// [`CallError::NotFound`], or [`CallError::Unavailable`] if the service's types are not known
/// here.
pub fn find(slot: &Slot, function: &FunctionName) -> Result<Arc<Signature>, CallError> {
    let Some(types) = slot.types() else {
        return Err(CallError::Unavailable {
            service: slot.service.name.to_string(),
            message:
                "its component could not be loaded on this host, so its types are not known here"
                    .into(),
            maybe_executed: false,
        });
    };
    let found = types
        .get(function)
        .map(|found| Arc::clone(&found.signature));
    found.ok_or_else(|| CallError::NotFound {
        service: slot.service.name.to_string(),
        message: format!("it has no function {function}"),
    })
}

#[cfg(test)]
mod tests;
