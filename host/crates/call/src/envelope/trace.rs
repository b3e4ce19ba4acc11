//! The W3C Trace Context headers: `traceparent` identifies a trace across systems, and `tracestate`
//! carries vendor data.

use http::HeaderMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// Name of the header that identifies the trace.
pub const HEADER: &str = "traceparent";
/// Name of the header that carries vendor data.
pub const STATE_HEADER: &str = "tracestate";
/// Longer values are dropped. The standard requires propagating at least this many bytes.
const STATE_BYTES_MAX: usize = 512;

/// A trace ID and a parent span ID. Neither is ever zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceParent {
    /// Trace ID.
    pub trace_id: u128,
    /// Parent span ID.
    pub span_id: u64,
    /// Whether the trace's originator records it.
    pub is_sampled: bool,
}

/// The `sampled` flag. Version 0 defines no others.
const SAMPLED: u8 = 1;

/// The string is not a valid `traceparent`. The standard requires the receiver to start a new
/// trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a valid W3C Trace Context traceparent")]
pub struct InvalidTraceParent;

/// `VERSION-TRACE-SPAN-FLAGS`: 2, 32, 16 and 2 digits. Later versions may append fields after
/// another dash.
const LENGTH: usize = 55;

impl TraceParent {
    /// Reads a request's `traceparent`. Returns `None` if it is missing or invalid, since the
    /// standard requires ignoring invalid values.
    #[must_use]
    pub fn of(headers: &HeaderMap) -> Option<Self> {
        headers.get(HEADER)?.to_str().ok()?.parse().ok()
    }
}

/// Joins a request's `tracestate` headers into one line. Returns `None` if the value is empty, not
/// ASCII, or too long.
#[must_use]
pub fn state(headers: &HeaderMap) -> Option<Arc<str>> {
    let mut lines = headers.get_all(STATE_HEADER).iter();
    let mut all = lines.next()?.to_str().ok()?.to_owned();
    for line in lines {
        // Check on every iteration, because there may be very many headers.
        if all.len() > STATE_BYTES_MAX {
            return None;
        }
        all.push(',');
        all.push_str(line.to_str().ok()?);
    }
    (1..=STATE_BYTES_MAX)
        .contains(&all.len())
        .then(|| all.into())
}

impl FromStr for TraceParent {
    type Err = InvalidTraceParent;

    fn from_str(text: &str) -> Result<Self, InvalidTraceParent> {
        let head = text.get(..LENGTH).ok_or(InvalidTraceParent)?;
        let parts: Vec<&str> = head.split('-').collect();
        let [version, trace, span, flags] = parts.as_slice() else {
            return Err(InvalidTraceParent);
        };
        let has_digits = |part: &str, count: usize| {
            let is_digit = |digit: u8| matches!(digit, b'0'..=b'9' | b'a'..=b'f');
            part.len() == count && part.bytes().all(is_digit)
        };
        let is_whole = match (*version, text.as_bytes().get(LENGTH)) {
            ("ff", _) => false,
            (_, None) => true,
            // Version 0 has nothing after its flags.
            ("00", Some(_)) => false,
            (_, Some(next)) => *next == b'-',
        };
        if !is_whole
            || !has_digits(version, 2)
            || !has_digits(trace, 32)
            || !has_digits(span, 16)
            || !has_digits(flags, 2)
        {
            return Err(InvalidTraceParent);
        }
        let trace_id = u128::from_str_radix(trace, 16).map_err(|_| InvalidTraceParent)?;
        let span_id = u64::from_str_radix(span, 16).map_err(|_| InvalidTraceParent)?;
        if trace_id == 0 || span_id == 0 {
            return Err(InvalidTraceParent);
        }
        let flags = u8::from_str_radix(flags, 16).map_err(|_| InvalidTraceParent)?;
        Ok(Self {
            trace_id,
            span_id,
            is_sampled: flags & SAMPLED != 0,
        })
    }
}

impl fmt::Display for TraceParent {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flags = if self.is_sampled { SAMPLED } else { 0 };
        write!(
            formatter,
            "00-{:032x}-{:016x}-{flags:02x}",
            self.trace_id, self.span_id
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderName;

    #[track_caller]
    fn check(text: &str, expected: Option<(u128, u64)>) {
        let parsed = text.parse::<TraceParent>().ok();
        assert_eq!(
            parsed.map(|parent| (parent.trace_id, parent.span_id)),
            expected,
            "{text}"
        );
    }

    const GOOD: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    const IDS: Option<(u128, u64)> = Some((
        0x4bf9_2f35_77b3_4da6_a3ce_929d_0e0e_4736,
        0x00f0_67aa_0ba9_02b7,
    ));

    #[test]
    fn a_valid_header_is_read_whatever_its_flags_and_version() {
        check(GOOD, IDS);
        check(&GOOD.replace("-01", "-00"), IDS);
        check(&GOOD.replacen("00-", "cc-", 1), IDS);
        check(&(GOOD.replacen("00-", "cc-", 1) + "-what-comes-later"), IDS);
    }

    #[test]
    fn anything_else_is_none() {
        check("", None);
        check(&GOOD[1..], None);
        check(&(GOOD.to_owned() + "-more"), None);
        check(&(GOOD.replacen("00-", "cc-", 1) + "more"), None);
        check(&GOOD.replacen("00-", "ff-", 1), None);
        check(&GOOD.to_uppercase(), None);
        check(&GOOD.replace("4bf92f", "+bf92f"), None);
        check(
            "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
            None,
        );
        check(
            "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
            None,
        );
        check(
            "00-4bf92f3577b34da6a3ce929d0e0e47360-0f067aa0ba902b7-01",
            None,
        );
        check(
            "00-4bf92f3577b34da6a3ce929d0e0e473é-0f067aa0ba902b7-01",
            None,
        );
    }

    #[track_caller]
    fn check_state(lines: &[&str], expected: Option<&str>) {
        let line = |line: &&str| (HeaderName::from_static(STATE_HEADER), line.parse().unwrap());
        let headers = HeaderMap::from_iter(lines.iter().map(line));
        assert_eq!(state(&headers).as_deref(), expected);
    }

    #[test]
    fn the_state_of_others_is_passed_on_unless_it_is_too_long() {
        check_state(&[], None);
        check_state(&[""], None);
        check_state(&["a=1,b=2"], Some("a=1,b=2"));
        check_state(&["a=1", "b=2"], Some("a=1,b=2"));
        let longest = "a".repeat(STATE_BYTES_MAX);
        check_state(&[&longest], Some(&longest));
        check_state(&[&longest, "b"], None);
        check_state(&["é"], None);
    }

    #[test]
    fn what_is_written_can_be_read() {
        for flags in ["00", "01"] {
            let text = GOOD.replace("-01", &format!("-{flags}"));
            let parent: TraceParent = text.parse().unwrap();
            assert_eq!(parent.to_string(), text);
        }
        let other: TraceParent = GOOD.replace("-01", "-ff").parse().unwrap();
        assert_eq!(other.to_string(), GOOD);
    }
}
