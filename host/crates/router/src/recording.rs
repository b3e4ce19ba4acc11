//! Counts calls per caller and records trace spans. A sampled trace records every call. Any other
//! trace records only its first call, and only if that fails.

use super::Router;
use super::route::is_command;
use crate::identities::identities;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Invocation, ServiceId};
use bookshop_call::envelope::{Envelope, Recording, part_id};
use bookshop_services::Slot;
use bookshop_telemetry::traces::{
    Entry, Identities, Name, Notes, Span, SpanId, TimedPart, TraceId, microseconds, request_name,
};
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::Payload;
use http::{Method, Uri};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

/// The error of a call that was dropped before it had a result.
const CANCELLED: &str = "cancelled";

/// An in-flight call that is recorded however it ends.
pub(super) struct RecordedCall {
    router: Arc<Router>,
    service: ServiceId,
    function: Arc<FunctionName>,
    /// Set for HTTP requests.
    target: Option<(Method, Uri)>,
    trace_id: u128,
    span_id: u64,
    parent_id: u64,
    caller: Arc<str>,
    began: Duration,
    enters: Entry,
    about: Identities,
    /// `None` if the call is recorded only on failure.
    notes: Option<Arc<Notes>>,
    error: Option<Cow<'static, str>>,
    status: Option<u16>,
}

impl Router {
    /// Makes the sampling decision for a trace that starts with a call to this service, unless it
    /// was already made.
    pub(super) fn decide(&self, service: ServiceId, envelope: &mut Envelope) {
        if envelope.recording == Recording::Undecided {
            let now = self.os.clock.monotonic();
            envelope.recording = match self.recorder.chooses(service.0, now) {
                true => Recording::All,
                false => Recording::Failure,
            };
        }
    }

    /// Starts recording a call. Returns `None` for most calls in an unsampled trace.
    pub(super) fn begin_record(
        self: &Arc<Self>,
        invocation: &mut Invocation,
    ) -> Option<RecordedCall> {
        let envelope = &mut invocation.envelope;
        if envelope.recording == Recording::Nothing {
            return None;
        }
        self.decide(invocation.service, envelope);
        let began = self.os.clock.monotonic();
        let is_chosen = envelope.recording == Recording::All;
        envelope.notes = is_chosen.then(|| Arc::new(Notes::new(began)));
        let envelope = &invocation.envelope;
        let target = match &invocation.arguments {
            Payload::Request(request) => Some((request.method().clone(), request.uri().clone())),
            Payload::Values(_) | Payload::Response(_) => None,
        };
        Some(RecordedCall {
            router: Arc::clone(self),
            service: invocation.service,
            function: Arc::clone(&invocation.function),
            trace_id: envelope.trace_id,
            span_id: envelope.span_id,
            parent_id: envelope.parent_id,
            caller: Arc::clone(&envelope.caller),
            began,
            enters: match (invocation.reach, envelope.is_first) {
                (CallLocality::Here, _) => Entry::Host,
                (CallLocality::Cluster, true) => Entry::Cluster,
                (CallLocality::Cluster, false) => Entry::Within,
            },
            about: match is_chosen {
                true => self.about(invocation),
                false => Identities::default(),
            },
            target,
            notes: envelope.notes.clone(),
            error: Some(CANCELLED.into()),
            status: None,
        })
    }

    /// Makes a call, and counts it for its caller if it originates on this host.
    pub(super) async fn counted(
        self: Arc<Self>,
        invocation: Invocation,
    ) -> Result<Payload, CallError> {
        if invocation.reach != CallLocality::Cluster {
            return self.call(invocation).await;
        }
        let (id, caller) = (invocation.service, Arc::clone(&invocation.envelope.caller));
        let started = self.os.clock.monotonic();
        let called = Arc::clone(&self).call(invocation).await;
        if let Some(slot) = self.services.get(id) {
            slot.service
                .callers
                .count(&caller, |figures| match &called {
                    Ok(_) => figures.completed(self.os.clock.monotonic().saturating_sub(started)),
                    Err(CallError::Cancelled) => figures.abandoned(),
                    Err(_) => figures.refused_or_failed(),
                });
        }
        called
    }

    /// Makes a call and records its outcome.
    pub(super) async fn recorded(
        self: Arc<Self>,
        mut recorded: RecordedCall,
        invocation: Invocation,
    ) -> Result<Payload, CallError> {
        let called = self.counted(invocation).await;
        if let Ok(Payload::Response(response)) = &called {
            recorded.status = Some(response.status().as_u16());
        }
        recorded.error = match &called {
            Ok(Payload::Response(response)) if response.status().is_server_error() => {
                Some(response.status().as_str().to_owned().into())
            }
            Ok(_) => None,
            Err(error) => Some(error.code().into()),
        };
        called
    }

    /// Returns the identities in a call's arguments. Queries are skipped: they change nothing, and
    /// lookups such as viewing an order are very frequent.
    fn about(&self, invocation: &Invocation) -> Identities {
        let Payload::Values(arguments) = &invocation.arguments else {
            return Identities::default();
        };
        let slot = self.services.get(invocation.service);
        let types = slot.and_then(Slot::types);
        let known = types.and_then(|types| types.get(&invocation.function).cloned());
        let (Some(slot), Some(known)) = (slot, known) else {
            return Identities::default();
        };
        if slot.service.config.replicated.is_some()
            && !is_command(slot, slot.running().as_deref(), invocation)
        {
            return Identities::default();
        }
        // Use the caller's signature, since it may have been built with different parameters.
        let signature = invocation.types.as_ref().unwrap_or(&known.signature);
        let names = signature.types.arguments.parts().iter();
        identities(names.map(|(name, _)| name.as_str()).zip(arguments))
    }
}

impl RecordedCall {
    fn parts(&self) -> Vec<TimedPart> {
        let notes = self.notes.as_ref();
        notes.map(|notes| notes.parts.take()).unwrap_or_default()
    }

    /// Converts a part of the call to a child span of the call or of its enclosing part. An
    /// unfinished part ends with the call.
    fn part(&self, place: u32, part: TimedPart, service: &Arc<str>, now: Duration) -> Span {
        let recorder = &self.router.recorder;
        let ended = part.ended.unwrap_or(now);
        let parent = part
            .within
            .map_or(self.span_id, |place| part_id(self.span_id, place));
        Span {
            trace: TraceId(self.trace_id),
            span: SpanId(part_id(self.span_id, place)),
            parent: Some(SpanId(parent)),
            host: Arc::clone(recorder.host()),
            service: Arc::clone(service),
            name: Name::Part(part.name),
            caller: Arc::clone(service),
            began_us: recorder.began_us(now.saturating_sub(part.began)),
            took_us: microseconds(ended.saturating_sub(part.began)),
            waited_us: 0,
            version: self.notes.as_deref().map_or(0, Notes::version),
            attempts: 0,
            to: None,
            error: None,
            status: None,
            enters: Entry::Within,
            about: Identities::default(),
        }
    }
}

impl Drop for RecordedCall {
    fn drop(&mut self) {
        let router = Arc::clone(&self.router);
        let (recorder, now) = (&router.recorder, router.os.clock.monotonic());
        let error = self.error.take();
        let is_wanted = self.notes.is_some()
            || (error.as_deref().is_some_and(|it| it != CANCELLED)
                && recorder.takes_failure(self.service.0, now));
        let Some(slot) = router.services.get(self.service).filter(|_| is_wanted) else {
            return;
        };
        for (place, part) in (0..).zip(self.parts()) {
            recorder.record(self.part(place, part, &slot.service.name, now));
        }
        let took = now.saturating_sub(self.began);
        let asked = self.notes.as_ref().and_then(|notes| notes.asked());
        let of = |number: fn(&Notes) -> u32| self.notes.as_deref().map_or(0, number);
        recorder.record(Span {
            trace: TraceId(self.trace_id),
            span: SpanId(self.span_id),
            parent: (self.parent_id != 0).then_some(SpanId(self.parent_id)),
            host: Arc::clone(recorder.host()),
            service: Arc::clone(&slot.service.name),
            name: match &self.target {
                Some((method, uri)) => Name::Request(request_name(method.as_str(), uri.path())),
                None => Name::Function(Arc::clone(&self.function)),
            },
            caller: Arc::clone(&self.caller),
            began_us: recorder.began_us(took),
            took_us: microseconds(took),
            waited_us: of(Notes::waited_us),
            version: of(Notes::version),
            attempts: of(Notes::attempts),
            to: asked.and_then(|place| recorder.host_at(place)),
            error,
            status: self.status,
            enters: self.enters,
            about: self.about,
        });
    }
}
