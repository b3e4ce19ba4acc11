//! One call, as the host remembers it on which it was made or carried out.

use super::Identities;
use crate::values::interface::FunctionName;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// The first part of a path is shown if it is a word of at most so many letters.
const WORD_MAX: usize = 32;

/// The identity of a trace, 32 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct TraceId(pub u128);

/// The identity of a call in its trace, 16 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SpanId(pub u64);

/// The text is no identity of a trace or call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not an identity of a trace, which has 32 hexadecimal digits")]
pub struct NoIdentity;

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

fn has_digits(text: &str, count: usize) -> Result<&str, NoIdentity> {
    let is_one = text.len() == count && text.bytes().all(|it| it.is_ascii_hexdigit());
    is_one.then_some(text).ok_or(NoIdentity)
}

impl FromStr for TraceId {
    type Err = NoIdentity;

    fn from_str(text: &str) -> Result<Self, NoIdentity> {
        let digits = has_digits(text, 32)?;
        u128::from_str_radix(digits, 16)
            .map(Self)
            .map_err(|_| NoIdentity)
    }
}

impl FromStr for SpanId {
    type Err = NoIdentity;

    fn from_str(text: &str) -> Result<Self, NoIdentity> {
        let digits = has_digits(text, 16)?;
        u64::from_str_radix(digits, 16)
            .map(Self)
            .map_err(|_| NoIdentity)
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

/// What was called.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Name {
    /// A function; shared with its calls.
    Function(Arc<FunctionName>),
    /// A handler, by method and path as [`request_name`] shows them.
    Request(Box<str>),
    /// A part of a call, as its service calls it.
    Part(Box<str>),
}

/// Without the interface, which is that of the service.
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

/// Whoever reads it from another host knows only how it is shown.
impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Box::<str>::deserialize(deserializer).map(Self::Request)
    }
}

/// A request by its method and the first part of its path, `POST /checkout`. The rest of a path may say of whom it is, and so may a first part that is no word.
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

/// One call. Times are of the clock of its host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The trace that it belongs to.
    pub trace: TraceId,
    /// Which call of it.
    pub span: SpanId,
    /// What caused it, which may have been outside the cluster.
    pub parent: Option<SpanId>,
    /// The host that remembers it.
    pub host: Arc<str>,
    /// Who was called.
    pub service: Arc<str>,
    /// What was called.
    pub name: Name,
    /// Who called: a service, or where it came in.
    pub caller: Arc<str>,
    /// When it began, in microseconds since 1970.
    pub began_us: u64,
    /// How long it took until there was an answer.
    pub took_us: u32,
    /// How long of that it waited for its turn: for a place among the running, and for the newest state.
    pub waited_us: u32,
    /// The ordinal of the version that ran; 0 if none did here.
    pub version: u32,
    /// How often it was sent to another host, if it was carried out there.
    pub attempts: u32,
    /// The host that it was sent to last.
    pub to: Option<Arc<str>>,
    /// The code of its error.
    pub error: Option<Cow<'static, str>>,
    /// The status of its HTTP response. Only the exporter of its own host reads it.
    #[serde(skip)]
    pub status: Option<u16>,
    /// Where it came into this host: from another one, or from outside.
    pub enters: Entry,
    /// Hashes of what it is about.
    #[serde(default)]
    pub about: Identities,
}

/// Where a call came from, seen from the host that remembers it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Entry {
    /// A call on this host made it.
    Within,
    /// It came from another host.
    Host,
    /// The trace begins with it in this cluster.
    Cluster,
}

/// The error of a call that nobody waited for any more.
const CANCELLED: &str = "cancelled";

impl Span {
    /// Whether something went wrong. A call that is not needed any more is ended all the time.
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
            assert_eq!(text.parse::<TraceId>(), Err(NoIdentity), "{text}");
        }
    }
}
