//! The metadata sent with each call: identity, deadline, trace, idempotency key and hop budget.

pub mod trace;

use crate::scope::Scope;
use bookshop_os::{Clock, Entropy};
use bookshop_telemetry::traces::{Notes, Parts};
use http::HeaderMap;
use sha2::{Digest, Sha256};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use trace::TraceParent;

/// Maximum length of an idempotency key from any source. The draft standard for the header suggests
/// UUIDs, which have 36 characters.
pub const IDEMPOTENCY_KEY_BYTES_MAX: usize = 256;
/// The header that specifies how fresh the state behind a query must be.
pub const CONSISTENCY_HEADER: &str = "bookshop-consistency";
/// The header value that permits slightly stale state.
pub const STALE: &str = "stale";
/// Maximum amount by which a callee's deadline precedes its caller's. The margin lets the caller
/// handle the callee's timeout instead of timing out with it.
const HOP_MARGIN: Duration = Duration::from_millis(10);

/// Whether the calls of a trace are recorded. Decided once, where the trace enters the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recording {
    /// Not decided yet.
    Undecided,
    /// All calls are recorded.
    All,
    /// Only this call is recorded, and only if it fails.
    Failure,
    /// No calls are recorded.
    Nothing,
}

/// Identity and limits of one call.
#[derive(Debug, Clone)]
pub struct Envelope {
    /// The trace this call belongs to (W3C Trace Context, trace-id).
    pub trace_id: u128,
    /// This call's span ID (W3C Trace Context, parent-id of its children).
    pub span_id: u64,
    /// Span ID of the parent call, inside or outside the cluster. 0 if there is no parent.
    pub parent_id: u64,
    /// Whether this is the trace's first call in this cluster.
    pub is_first: bool,
    /// Whether the trace is recorded.
    pub recording: Recording,
    /// Vendor data from upstream systems (W3C Trace Context, tracestate).
    pub trace_state: Option<Arc<str>>,
    /// Details collected while the call is in flight, if it is recorded.
    pub notes: Option<Arc<Notes>>,
    /// Time on the host's monotonic clock after which the result is useless.
    pub deadline: Duration,
    /// Calls with the same key take effect once.
    pub idempotency_key: Option<Arc<str>>,
    /// The calling service's name, or the entry point (`http`, `admin`).
    pub caller: Arc<str>,
    /// Remaining depth for nested calls.
    pub hops_left: u8,
    /// Whether a query may read slightly stale state.
    pub is_stale_ok: bool,
    /// Request-scoped storage on this host.
    pub scope: Scope,
}

impl Envelope {
    /// Creates the envelope for a call that enters this host from outside.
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

    /// Creates the envelope for nested call number `ordinal`, which `service` makes while handling
    /// this call.
    ///
    /// `function` names the callee. The child's key is derived from this call's key, so a retried
    /// parent generates the same child keys.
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
            // The caller allowed stale reads for this call only, not for nested calls.
            is_stale_ok: false,
            scope: self.scope.clone(),
        }
    }

    /// Returns the parent span ID for a call made now: the service's innermost open part, or else
    /// this call.
    fn cause(&self) -> u64 {
        let parts = self.notes.as_ref().map(|notes| &notes.parts);
        let part = parts.and_then(Parts::innermost);
        part.map_or(self.span_id, |place| part_id(self.span_id, place))
    }

    /// Returns the [`trace::HEADER`] value for outgoing requests made by this call.
    #[must_use]
    pub fn trace_parent(&self) -> TraceParent {
        TraceParent {
            trace_id: self.trace_id,
            span_id: self.span_id,
            is_sampled: self.recording == Recording::All,
        }
    }

    /// Continues the client's trace, if the request has one. The trace is recorded if the client
    /// sampled it and capacity allows.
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

    /// Records that the call was sent to the host at this configuration index.
    pub fn sent(&self, host: usize) {
        if let Some(notes) = &self.notes {
            notes.sent(host);
        }
    }

    /// Records that the call was admitted and runs on the version with this number.
    pub fn runs(&self, version: impl FnOnce() -> u32, clock: &dyn Clock) {
        if let Some(notes) = &self.notes {
            notes.runs(version(), clock.monotonic());
        }
    }

    /// Returns the call's unique ID, `TRACE-SPAN` in hexadecimal. All calls of one request share
    /// the first part.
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

/// Returns the span ID of a part of a call. Parts count down from `u32::MAX`, while nested calls
/// count up from 0.
#[must_use]
pub fn part_id(span_id: u64, place: u32) -> u64 {
    mix(span_id, u32::MAX - place)
}

/// Returns output number `ordinal` of SplitMix64 for `seed`. It is a bijection of the seed, and for
/// a fixed seed distinct ordinals give distinct outputs.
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
    // Length prefixes ensure that different triples never hash the same bytes.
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
        assert_eq!(
            first.recording,
            Recording::All,
            "a child inherits recording"
        );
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
        assert!(!first.is_stale_ok, "a child does not inherit stale reads");
    }

    #[test]
    fn a_childs_margin_shrinks_with_the_time_that_is_left() {
        let child = parent().child(&Arc::from("a"), "f", 0, Duration::from_millis(9_990));
        assert_eq!(child.deadline, Duration::from_millis(9_999));
    }
}
