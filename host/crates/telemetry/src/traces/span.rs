//! A span: one call, as recorded by the host that made or executed it.

use super::Identities;
use bookshop_types::interface::FunctionName;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// The first path segment is shown only if it is a word of at most this many letters.
const WORD_MAX: usize = 32;

/// A trace ID, written as 32 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct TraceId(pub u128);

/// The ID of a call within its trace, written as 16 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SpanId(pub u64);

/// The string is not a valid trace or span ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid trace ID: expected 32 hexadecimal digits")]
pub struct InvalidId;

impl fmt::Display for TraceId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:032x}", self.0)
    }
}

impl fmt::Display for SpanId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:016x}", self.0)
    }
}

fn has_digits(text: &str, count: usize) -> Result<&str, InvalidId> {
    let is_one = text.len() == count && text.bytes().all(|it| it.is_ascii_hexdigit());
    is_one.then_some(text).ok_or(InvalidId)
}

impl FromStr for TraceId {
    type Err = InvalidId;

    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let digits = has_digits(text, 32)?;
        u128::from_str_radix(digits, 16)
            .map(Self)
            .map_err(|_| InvalidId)
    }
}

impl FromStr for SpanId {
    type Err = InvalidId;

    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let digits = has_digits(text, 16)?;
        u64::from_str_radix(digits, 16)
            .map(Self)
            .map_err(|_| InvalidId)
    }
}

macro_rules! as_text {
    ($($name:ty)*) => {$(
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = Cow::<'de, str>::deserialize(deserializer)?;
                text.parse().map_err(de::Error::custom)
            }
        }
    )*};
}
as_text! { TraceId SpanId }

/// The name of the called operation.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Name {
    /// A function. The name is shared with its calls.
    Function(Arc<FunctionName>),
    /// An HTTP handler, named by method and path as in [`request_name`].
    Request(Box<str>),
    /// A part of a call, named by its service.
    Part(Box<str>),
}

/// Omits the interface, which the service implies.
impl fmt::Display for Name {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Function(name) => &name.function,
            Self::Request(name) | Self::Part(name) => name,
        })
    }
}

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A name from another host is known only in its display form.
impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Box::<str>::deserialize(deserializer).map(Self::Request)
    }
}

/// Names a request by its method and first path segment, such as `POST /checkout`. The rest of the
/// path may identify a person, as may a first segment that is not a word, so both are hidden.
#[must_use]
pub fn request_name(method: &str, path: &str) -> Box<str> {
    let path = path.trim_start_matches('/');
    let (first, rest) = path.split_once('/').unwrap_or((path, ""));
    let is_word = first.len() <= WORD_MAX
        && first
            .bytes()
            .all(|it| it.is_ascii_lowercase() || it == b'-');
    match (is_word, rest.is_empty()) {
        (true, true) => format!("{method} /{first}"),
        (true, false) => format!("{method} /{first}/…"),
        (false, _) => format!("{method} /…"),
    }
    .into()
}

/// One call. Times are on the recording host's clock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The trace that the span belongs to.
    pub trace: TraceId,
    /// The span's ID.
    pub span: SpanId,
    /// The parent span, which may be outside the cluster.
    pub parent: Option<SpanId>,
    /// The host that recorded the span.
    pub host: Arc<str>,
    /// The called service.
    pub service: Arc<str>,
    /// The called operation.
    pub name: Name,
    /// The calling service, or the entry point.
    pub caller: Arc<str>,
    /// Start time in microseconds since the Unix epoch.
    pub began_us: u64,
    /// Time until the result was available.
    pub took_us: u32,
    /// The part of that time spent waiting for admission and for up-to-date state.
    pub waited_us: u32,
    /// The number of the version that ran, or 0 if the call did not run here.
    pub version: u32,
    /// The number of remote attempts, if the call ran on another host.
    pub attempts: u32,
    /// The host of the last attempt.
    pub to: Option<Arc<str>>,
    /// The error code.
    pub error: Option<Cow<'static, str>>,
    /// The HTTP response status. Only the local exporter reads it.
    #[serde(skip)]
    pub status: Option<u16>,
    /// How the call reached this host.
    pub enters: Entry,
    /// Hashes of the entity IDs in the arguments.
    #[serde(default)]
    pub about: Identities,
}

/// A call's origin, as seen by the recording host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Entry {
    /// Another call on this host.
    Within,
    /// Another host.
    Host,
    /// The call starts the trace in this cluster.
    Cluster,
}

/// The error code of a call whose caller stopped waiting.
const CANCELLED: &str = "cancelled";

impl Span {
    /// Returns whether the call failed. Cancellation is routine and does not count.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.error.as_deref().is_some_and(|it| it != CANCELLED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_named_by_words_alone() {
        let check = |path: &str, expected: &str| {
            assert_eq!(&*request_name("GET", path), expected, "{path}");
        };
        check("/", "GET /");
        check("/checkout", "GET /checkout");
        check("/orders/7f3a/events", "GET /orders/…");
        check("/john@example.com", "GET /…");
        check("/4111111111111111", "GET /…");
        check(&format!("/{}", "a".repeat(33)), "GET /…");
    }

    #[test]
    fn identities_are_read_as_they_are_written() {
        let (trace, span) = (TraceId(0x7f), SpanId(9));
        assert_eq!(trace.to_string().parse(), Ok(trace));
        assert_eq!(span.to_string().parse(), Ok(span));
        for text in ["", "7f", "+000000000000000000000000000007f"] {
            assert_eq!(text.parse::<TraceId>(), Err(InvalidId), "{text}");
        }
    }
}
