//! Encodes a call's envelope as HTTP headers.
//!
//! | header | value |
//! |---|---|
//! | `traceparent` | W3C Trace Context 00; parent-id is this call's span; the flag means sampled |
//! | `tracestate` | optional: vendor trace data, passed through |
//! | `bookshop-timeout-us` | the remaining time; relative, so hosts never compare clocks |
//! | `bookshop-caller` | the calling service, or the entry point |
//! | `bookshop-hops-left` | the remaining depth for nested calls |
//! | `bookshop-consistency` | optional: `stale` if a query may read slightly outdated state |
//! | `idempotency-key` | optional: calls with the same key take effect once |

use bookshop_call::envelope::trace::{self, TraceParent};
use bookshop_call::envelope::{
    CONSISTENCY_HEADER, Envelope, IDEMPOTENCY_KEY_BYTES_MAX, Recording, STALE, mix,
};
use bookshop_call::scope::Scope;
use http::{HeaderMap, HeaderName, HeaderValue};
use std::time::Duration;

const TRACEPARENT: HeaderName = HeaderName::from_static(trace::HEADER);
const TRACESTATE: HeaderName = HeaderName::from_static(trace::STATE_HEADER);
const TIMEOUT: HeaderName = HeaderName::from_static("bookshop-timeout-us");
const CALLER: HeaderName = HeaderName::from_static("bookshop-caller");
const HOPS_LEFT: HeaderName = HeaderName::from_static("bookshop-hops-left");
const CONSISTENCY: HeaderName = HeaderName::from_static(CONSISTENCY_HEADER);
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// Subtracted from the time sent to the callee's host, so that its timeout error still reaches the
/// caller in time. Capped at a tenth of the remaining time.
const NETWORK_MARGIN: Duration = Duration::from_millis(2);
/// Maximum length of a caller name. Service names have at most 63 characters, and external clients
/// add a role prefix, as in `client:reports`.
const CALLER_MAX: usize = 80;

/// An envelope header is missing or invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the header {header} is {problem}")]
pub(crate) struct EnvelopeHeaderError {
    /// The header's name.
    pub header: &'static str,
    /// A description of the problem.
    pub problem: &'static str,
}

/// Writes `envelope` as headers. `now` is on this host's monotonic clock.
pub(crate) fn write(envelope: &Envelope, now: Duration, headers: &mut HeaderMap) {
    let left = envelope.deadline.saturating_sub(now);
    let left = left - NETWORK_MARGIN.min(left / 10);
    if let Ok(trace) = HeaderValue::try_from(envelope.trace_parent().to_string()) {
        headers.insert(TRACEPARENT, different(trace));
    }
    if let Some(state) = &envelope.trace_state
        && let Ok(state) = HeaderValue::from_str(state)
    {
        headers.insert(TRACESTATE, different(state));
    }
    let left_us = u64::try_from(left.as_micros()).unwrap_or(u64::MAX);
    headers.insert(TIMEOUT, different(left_us.into()));
    headers.insert(HOPS_LEFT, u64::from(envelope.hops_left).into());
    if let Ok(caller) = HeaderValue::from_str(&envelope.caller) {
        headers.insert(CALLER, caller);
    }
    if envelope.is_stale_ok {
        headers.insert(CONSISTENCY, HeaderValue::from_static(STALE));
    }
    // Keys originate from headers, so every key is a valid header value.
    if let Some(key) = &envelope.idempotency_key
        && let Ok(key) = HeaderValue::from_str(key)
    {
        headers.insert(IDEMPOTENCY_KEY, different(key));
    }
}

/// Marks a per-call value as never indexed, so that it does not evict recurring values from the
/// HPACK table (RFC 7541, section 7.1.3).
fn different(mut value: HeaderValue) -> HeaderValue {
    value.set_sensitive(true);
    value
}

/// Reads an envelope that arrived at `now`.
///
/// # Errors
/// [`EnvelopeHeaderError`]: a required header is missing, or a header is invalid.
pub(crate) fn read(headers: &HeaderMap, now: Duration) -> Result<Envelope, EnvelopeHeaderError> {
    let text = |header: &HeaderName, name: &'static str| {
        let value = headers.get(header).ok_or(EnvelopeHeaderError {
            header: name,
            problem: "missing",
        })?;
        value.to_str().map_err(|_| EnvelopeHeaderError {
            header: name,
            problem: "not visible ASCII",
        })
    };
    let invalid = |header: &'static str| {
        move |_| EnvelopeHeaderError {
            header,
            problem: "not a number",
        }
    };
    let parent: TraceParent =
        text(&TRACEPARENT, trace::HEADER)?
            .parse()
            .map_err(|_| EnvelopeHeaderError {
                header: trace::HEADER,
                problem: "not of the form 00-TRACE-SPAN-FLAGS",
            })?;
    let timeout: u64 = text(&TIMEOUT, "bookshop-timeout-us")?
        .parse()
        .map_err(invalid("bookshop-timeout-us"))?;
    let hops_left = text(&HOPS_LEFT, "bookshop-hops-left")?
        .parse()
        .map_err(invalid("bookshop-hops-left"))?;
    let caller = text(&CALLER, "bookshop-caller")?;
    let key = headers
        .get(IDEMPOTENCY_KEY)
        .map(|_| text(&IDEMPOTENCY_KEY, "idempotency-key"))
        .transpose()?;
    let too_long = |header, length: usize, max| {
        (length <= max).then_some(()).ok_or(EnvelopeHeaderError {
            header,
            problem: "too long",
        })
    };
    too_long("bookshop-caller", caller.len(), CALLER_MAX)?;
    too_long(
        "idempotency-key",
        key.map_or(0, str::len),
        IDEMPOTENCY_KEY_BYTES_MAX,
    )?;
    Ok(Envelope {
        trace_id: parent.trace_id,
        // The local execution gets a new span, because the same call may also reach another host,
        // or this host again.
        span_id: mix(parent.span_id, now.subsec_nanos()),
        parent_id: parent.span_id,
        is_first: false,
        recording: match parent.is_sampled {
            true => Recording::All,
            false => Recording::Nothing,
        },
        trace_state: trace::state(headers),
        notes: None,
        deadline: now.saturating_add(Duration::from_micros(timeout)),
        idempotency_key: key.map(Into::into),
        caller: caller.into(),
        hops_left,
        is_stale_ok: headers.get(CONSISTENCY).is_some_and(|value| value == STALE),
        scope: Scope::begin(),
    })
}

/// Removes the headers that only hosts may set.
pub(crate) fn strip(headers: &mut HeaderMap) {
    for name in [
        TRACEPARENT,
        TIMEOUT,
        CALLER,
        HOPS_LEFT,
        CONSISTENCY,
        IDEMPOTENCY_KEY,
    ] {
        headers.remove(name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn envelope() -> Envelope {
        Envelope {
            trace_id: 7,
            span_id: 9,
            parent_id: 8,
            is_first: false,
            recording: Recording::All,
            trace_state: Some("vendor=1".into()),
            notes: None,
            deadline: Duration::from_secs(10),
            idempotency_key: Some("order-1".into()),
            caller: "orchestrator".into(),
            hops_left: 3,
            is_stale_ok: true,
            scope: Scope::default(),
        }
    }

    #[test]
    fn an_envelope_arrives_with_a_little_less_time() {
        let mut headers = HeaderMap::new();
        write(&envelope(), Duration::from_secs(9), &mut headers);
        // The receiver's clock is unrelated to the sender's.
        let read = read(&headers, Duration::from_secs(500)).expect("the headers are valid");
        assert_eq!(read.deadline, Duration::from_millis(500_998));
        assert_eq!((read.trace_id, read.parent_id, read.hops_left), (7, 9, 3));
        assert_ne!(
            read.span_id, 9,
            "the remote execution should get a new span"
        );
        assert_eq!(read.trace_state.as_deref(), Some("vendor=1"));
        assert_eq!(read.idempotency_key.as_deref(), Some("order-1"));
        assert_eq!(&*read.caller, "orchestrator");
        assert!(read.is_stale_ok);
        assert_eq!(read.recording, Recording::All);
    }

    #[test]
    fn the_longest_name_of_a_program_outside_arrives() {
        let caller = format!("client:{}", "c".repeat(63));
        let envelope = Envelope {
            caller: caller.as_str().into(),
            ..envelope()
        };
        let mut headers = HeaderMap::new();
        write(&envelope, Duration::ZERO, &mut headers);
        let read = read(&headers, Duration::ZERO).expect("the headers are valid");
        assert_eq!(*read.caller, *caller);
    }

    #[test]
    fn a_short_time_loses_a_tenth() {
        let mut headers = HeaderMap::new();
        write(&envelope(), Duration::from_millis(9_990), &mut headers);
        let read = read(&headers, Duration::ZERO).expect("the headers are valid");
        assert_eq!(read.deadline, Duration::from_millis(9));
    }

    #[test]
    fn what_is_missing_or_wrong_is_named() {
        let check = |change: fn(&mut HeaderMap), expected: &str| {
            let mut headers = HeaderMap::new();
            write(&envelope(), Duration::ZERO, &mut headers);
            change(&mut headers);
            let error = read(&headers, Duration::ZERO).expect_err("the headers should be rejected");
            assert_eq!(error.to_string(), expected);
        };
        check(
            |headers| drop(headers.remove(TIMEOUT)),
            "the header bookshop-timeout-us is missing",
        );
        check(
            |headers| drop(headers.insert(HOPS_LEFT, HeaderValue::from_static("300"))),
            "the header bookshop-hops-left is not a number",
        );
        check(
            |headers| drop(headers.insert(TRACEPARENT, HeaderValue::from_static("00-1-2-01"))),
            "the header traceparent is not of the form 00-TRACE-SPAN-FLAGS",
        );
        check(
            |headers| {
                let long = HeaderValue::try_from("k".repeat(257)).expect("letters");
                headers.insert(IDEMPOTENCY_KEY, long);
            },
            "the header idempotency-key is too long",
        );
    }
}
