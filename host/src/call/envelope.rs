//! What travels with each call: identity, deadline, trace, idempotency key, hop budget.

pub mod trace;

use crate::call::scope::Scope;
use crate::os::{Clock, Entropy};
use crate::telemetry::traces::{Notes, Parts};
use http::HeaderMap;
use sha2::{Digest, Sha256};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use trace::TraceParent;

/// Longest idempotency key that is taken from anybody (the draft standard for the header suggests UUIDs, 36 characters).
pub const IDEMPOTENCY_KEY_BYTES_MAX: usize = 256;
/// The header by which a caller says how new the state has to be that a query is answered from.
pub const CONSISTENCY_HEADER: &str = "bookshop-consistency";
/// Its value where a state that is a little older than the call will do.
pub const STALE: &str = "stale";
/// A caller leaves its callee this much less time than it has itself, at most, so that it can still
/// handle the callee's lateness as an answer instead of being ended together with it.
const HOP_MARGIN: Duration = Duration::from_millis(10);

/// Whether the calls of a trace are recorded: decided once, where it enters the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recording {
    /// Nobody has decided yet.
    Undecided,
    /// All of them are.
    All,
    /// This one is if it fails, and none that it causes.
    Failure,
    /// None is.
    Nothing,
}

/// Identity and bounds of one call.
#[derive(Debug, Clone)]
pub struct Envelope {
    /// The trace this call belongs to (W3C Trace Context, trace-id).
    pub trace_id: u128,
    /// This call within its trace (W3C Trace Context, parent-id of what it causes).
    pub span_id: u64,
    /// The call that caused this one, here or outside; 0 if none did.
    pub parent_id: u64,
    /// Whether the trace begins with it in this cluster.
    pub is_first: bool,
    /// Whether the trace is recorded.
    pub recording: Recording,
    /// What others that the trace passed through want to find again (W3C Trace Context, tracestate).
    pub trace_state: Option<Arc<str>>,
    /// What is learnt of this call while it is under way, if it is recorded.
    pub notes: Option<Arc<Notes>>,
    /// Moment of the host's monotonic clock after which the answer is of no use.
    pub deadline: Duration,
    /// Calls with equal keys have one effect.
    pub idempotency_key: Option<Arc<str>>,
    /// Who calls: a service's name, or where the call entered (`http`, `admin`).
    pub caller: Arc<str>,
    /// Calls that may still be made below this one.
    pub hops_left: u8,
    /// Whether a query may be answered from a state that is a little older than the call.
    pub is_stale_ok: bool,
    /// What its request keeps on this host.
    pub scope: Scope,
}

impl Envelope {
    /// The envelope of a call that enters this host from outside.
    #[must_use]
    pub fn enter(
        entropy: &dyn Entropy,
        caller: &Arc<str>,
        deadline: Duration,
        hops_max: u8,
    ) -> Self {
        let mut random = [0; 24];
        entropy.fill(&mut random);
        let (trace, span) = random.split_at(16);
        Self {
            trace_id: u128::from_le_bytes(trace.try_into().expect("16 of 24 bytes")),
            span_id: u64::from_le_bytes(span.try_into().expect("8 of 24 bytes")),
            parent_id: 0,
            is_first: true,
            recording: Recording::Undecided,
            trace_state: None,
            notes: None,
            deadline,
            idempotency_key: None,
            caller: Arc::clone(caller),
            hops_left: hops_max,
            is_stale_ok: false,
            scope: Scope::begin(),
        }
    }

    /// The envelope of call number `ordinal` that `service` makes while it serves this one.
    ///
    /// `function` names what is called. The key derives from this call's, so a repeated parent repeats its children's keys.
    #[must_use]
    pub fn child(&self, service: &Arc<str>, function: &str, ordinal: u32, now: Duration) -> Self {
        let margin = HOP_MARGIN.min(self.deadline.saturating_sub(now) / 10);
        Self {
            trace_id: self.trace_id,
            span_id: mix(self.span_id, ordinal),
            parent_id: self.cause(),
            is_first: false,
            recording: match self.recording {
                Recording::Failure => Recording::Nothing,
                inherited => inherited,
            },
            trace_state: self.trace_state.clone(),
            notes: None,
            deadline: self.deadline.saturating_sub(margin),
            idempotency_key: self
                .idempotency_key
                .as_deref()
                .map(|key| derive_key(key, function, ordinal)),
            caller: Arc::clone(service),
            hops_left: self.hops_left.saturating_sub(1),
            // Whoever asked for it knows this call, and not what it causes.
            is_stale_ok: false,
            scope: self.scope.clone(),
        }
    }

    /// What causes a call that is made now: a part of this one that its service tells apart, or all of it.
    fn cause(&self) -> u64 {
        let parts = self.notes.as_ref().map(|notes| &notes.parts);
        let part = parts.and_then(Parts::innermost);
        part.map_or(self.span_id, |place| part_id(self.span_id, place))
    }

    /// The name of this call for what it causes outside, as the header [`trace::HEADER`].
    #[must_use]
    pub fn trace_parent(&self) -> TraceParent {
        TraceParent {
            trace_id: self.trace_id,
            span_id: self.span_id,
            is_sampled: self.recording == Recording::All,
        }
    }

    /// Goes on with the trace of a client, if its request names one. It is recorded if the client records it too, as far as there is room.
    pub fn follow(&mut self, headers: &HeaderMap) {
        let Some(parent) = TraceParent::of(headers) else {
            return;
        };
        self.trace_id = parent.trace_id;
        self.parent_id = parent.span_id;
        if !parent.is_sampled {
            self.recording = Recording::Failure;
        }
        self.trace_state = trace::state(headers);
    }

    /// It is sent to the host at this place of the configuration.
    pub fn sent(&self, host: usize) {
        if let Some(notes) = &self.notes {
            notes.sent(host);
        }
    }

    /// It has its turn, on the version with this ordinal.
    pub fn runs(&self, version: impl FnOnce() -> u32, clock: &dyn Clock) {
        if let Some(notes) = &self.notes {
            notes.runs(version(), clock.monotonic());
        }
    }

    /// `TRACE-SPAN` in hexadecimal: unique for each call, the first part shared by all calls of one request.
    #[must_use]
    pub fn call_id(&self) -> CallId {
        CallId {
            trace_id: self.trace_id,
            span_id: self.span_id,
        }
    }
}

/// Prints as `TRACE-SPAN`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallId {
    trace_id: u128,
    span_id: u64,
}

impl fmt::Display for CallId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:032x}-{:016x}", self.trace_id, self.span_id)
    }
}

/// The identity of a part of a call in its trace. Calls that it makes are numbered from the other end.
#[must_use]
pub fn part_id(span_id: u64, place: u32) -> u64 {
    mix(span_id, u32::MAX - place)
}

/// Output number `ordinal` of SplitMix64 from `seed`: a bijection of the seed, and for one seed different numbers give different outputs.
#[must_use]
pub fn mix(seed: u64, ordinal: u32) -> u64 {
    let mut mixed = seed.wrapping_add(
        u64::from(ordinal)
            .wrapping_add(1)
            .wrapping_mul(0x9e37_79b9_7f4a_7c15),
    );
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

fn derive_key(parent: &str, function: &str, ordinal: u32) -> Arc<str> {
    let mut hash = Sha256::new();
    // Lengths first: no two different triples hash the same bytes.
    hash.update((parent.len() as u64).to_le_bytes());
    hash.update(parent);
    hash.update((function.len() as u64).to_le_bytes());
    hash.update(function);
    hash.update(ordinal.to_le_bytes());
    hex::encode(&hash.finalize()[..16]).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parent() -> Envelope {
        Envelope {
            trace_id: 7,
            span_id: 9,
            parent_id: 8,
            is_first: true,
            recording: Recording::All,
            trace_state: Some("vendor=1".into()),
            notes: None,
            deadline: Duration::from_secs(10),
            idempotency_key: Some("order-1".into()),
            caller: "http".into(),
            hops_left: 2,
            is_stale_ok: true,
            scope: Scope::default(),
        }
    }

    #[test]
    fn a_child_keeps_the_trace_and_gets_a_span_key_and_hop_of_its_own() {
        let (parent, service) = (parent(), Arc::from("orchestrator"));
        let first = parent.child(&service, "f", 0, Duration::from_secs(9));
        let second = parent.child(&service, "f", 1, Duration::from_secs(9));
        assert_eq!(first.trace_id, parent.trace_id);
        assert_eq!((first.parent_id, first.is_first), (parent.span_id, false));
        assert_eq!(first.recording, Recording::All, "all of it or nothing");
        assert_eq!(first.trace_state, parent.trace_state);
        assert_ne!(first.span_id, second.span_id);
        assert_ne!(first.idempotency_key, second.idempotency_key);
        assert_eq!(
            first.idempotency_key,
            parent
                .child(&service, "f", 0, Duration::ZERO)
                .idempotency_key
        );
        assert_eq!(
            (first.hops_left, first.deadline),
            (1, Duration::from_millis(9_990))
        );
        assert!(!first.is_stale_ok, "only the call itself was meant");
    }

    #[test]
    fn a_childs_margin_shrinks_with_the_time_that_is_left() {
        let child = parent().child(&Arc::from("a"), "f", 0, Duration::from_millis(9_990));
        assert_eq!(child.deadline, Duration::from_millis(9_999));
    }
}
