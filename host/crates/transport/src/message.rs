//! The format of messages between hosts, apart from the envelope.
//!
//! - Call: `POST /call/SERVICE/INTERFACE.FUNCTION` with
//!   `content-type: application/vnd.bookshop.values`. `bookshop-type` holds the hashes of the
//!   caller's types for the function. The body holds the arguments in the component model's binary
//!   value format. The response is 200 with the results in the same format and types. A host that
//!   does not know these hashes responds with a failure and the header `bookshop-unknown-types`.
//! - Function types, sent to such a host: `POST /types/SERVICE/INTERFACE.FUNCTION` with
//!   [`SentTypes`](bookshop_services::remote_types::SentTypes) as JSON. The response is 200.
//! - Wait for changes: `POST /changes/SERVICE` with [`WaitRequestBody`] as JSON. The response is
//!   200 with [`WaitResponseBody`], sent on a change or timeout.
//! - HTTP request for a handler: the original request, with the handler's service in
//!   `bookshop-service`. The response is the handler's.
//! - Failure: a status of 400 or above with the header `bookshop-error` and the body
//!   `{"error": …, "led": …}`. The error uses the format of [`bookshop_call::call_error::wire`]. A
//!   host with a replica of the service adds the current leader as [`LeaderReport`].

use crate::envelope_headers;
use crate::peers::leaders::LeaderReport;
use bookshop_call::call_error::{CallError, wire as error_wire};
use bookshop_call::envelope::trace;
use bookshop_values::payload::Body;
use bytes::{Bytes, BytesMut};
use http::uri::{Authority, Scheme};
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, Uri, header};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The hashes of the caller's argument and result types for a function.
pub(crate) const TYPE: HeaderName = HeaderName::from_static("bookshop-type");
/// The target service of a forwarded HTTP request.
pub(crate) const SERVICE: HeaderName = HeaderName::from_static("bookshop-service");
/// Marks a response that comes from the host and not from the handler. The value is the error code.
pub(crate) const ERROR: HeaderName = HeaderName::from_static("bookshop-error");
/// Client headers that collide with envelope headers, and the names that carry them between hosts.
const OF_CLIENT: [(HeaderName, HeaderName); 2] = [
    (
        HeaderName::from_static(trace::HEADER),
        HeaderName::from_static("bookshop-client-traceparent"),
    ),
    (
        HeaderName::from_static("idempotency-key"),
        HeaderName::from_static("bookshop-client-idempotency-key"),
    ),
];
/// The original scheme of a forwarded request. The HTTP/2 hop has no other field for it.
const SCHEME: HeaderName = HeaderName::from_static("bookshop-scheme");
/// The media type of values in binary form.
pub(crate) const VALUES: &str = "application/vnd.bookshop.values";

/// Marks the response of a host that does not know a call's types.
pub(crate) const UNKNOWN_TYPES: HeaderName = HeaderName::from_static("bookshop-unknown-types");

/// The path prefix for sending function types.
pub(crate) const TYPES_PATH: &str = "/types/";

/// The path prefix for waiting for changes.
pub(crate) const WAIT_PATH: &str = "/changes/";

/// A request to wait for changes to a service.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct WaitRequestBody {
    /// The position that the caller has already seen.
    pub after: u64,
    /// The maximum time to wait.
    pub timeout_ms: u64,
}

/// The result of a wait.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct WaitResponseBody {
    /// The service's current position. Unchanged after a timeout.
    pub position: u64,
}

/// Maximum ratio of a value's encoded size to its size as counted by limits. The worst case is a
/// 16-bit integer, which counts as 2 bytes and encodes to at most 3.
const ENCODED_BYTES_PER_BYTE: u64 = 2;
/// A fixed allowance for very small values.
const ENCODED_BYTES_BASE: u64 = 64;

/// Maximum request header size, as counted by [`header_bytes`]. It is twice the front's limit for
/// clients, which leaves space for the envelope.
pub(crate) const REQUEST_HEADER_BYTES_MAX: u32 = 128 << 10;
/// Maximum response header size: twice what wasmtime lets a handler send.
pub(crate) const ANSWER_HEADER_BYTES_MAX: u32 = 256 << 10;
/// The HTTP/2 overhead per header, in addition to its name and value (RFC 9113, section 6.5.2).
const HEADER_BYTES_EACH: usize = 32;

/// Hop-by-hop headers (RFC 9110, section 7.6.1), which HTTP/2 forbids.
const HOP_BY_HOP: [&str; 7] = [
    "connection",
    "keep-alive",
    "proxy-connection",
    "transfer-encoding",
    "upgrade",
    "te",
    "trailer",
];

/// An error while reading a body.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    /// The body exceeds the limit. No more than the limit was buffered.
    #[error("it exceeds {0} bytes")]
    TooLarge(u64),
    /// The body ended prematurely.
    #[error("{0}")]
    BrokenOff(String),
}

/// Reads encoded values of at most `bytes_max` bytes, as counted by limits. An oversized declared
/// length is rejected before reading, and memory is allocated only for received data.
///
/// # Errors
/// See [`ReadError`].
pub(crate) async fn read(mut body: Incoming, bytes_max: u64) -> Result<Bytes, ReadError> {
    let encoded_max = bytes_max
        .saturating_mul(ENCODED_BYTES_PER_BYTE)
        .saturating_add(ENCODED_BYTES_BASE);
    let hint = http_body::Body::size_hint(&body);
    if hint.lower() > encoded_max {
        return Err(ReadError::TooLarge(encoded_max));
    }
    // Nearly every message is a single frame, which needs no copy.
    let mut first = Bytes::new();
    let mut all = BytesMut::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| ReadError::BrokenOff(error.to_string()))?;
        let Ok(data) = frame.into_data() else {
            continue;
        };
        let length = (first.len() + all.len() + data.len()) as u64;
        if length > encoded_max {
            return Err(ReadError::TooLarge(encoded_max));
        }
        if first.is_empty() && all.is_empty() {
            first = data;
        } else {
            all.extend_from_slice(&std::mem::take(&mut first));
            all.extend_from_slice(&data);
        }
    }
    Ok(if all.is_empty() { first } else { all.freeze() })
}

/// Builds the response to a call with unknown types. The caller may send the types and retry, or
/// else fails with `error`.
#[must_use]
pub(crate) fn unknown_types(error: &CallError) -> Response<Body> {
    let mut response = failure(error);
    let headers = response.headers_mut();
    headers.insert(UNKNOWN_TYPES, HeaderValue::from_static("1"));
    response
}

/// Builds an error response.
#[must_use]
pub(crate) fn failure(error: &CallError) -> Response<Body> {
    refusal(error, None, 0)
}

/// Builds an error response that includes the leader, for a host with a replica of the service.
#[must_use]
pub(crate) fn refusal(
    error: &CallError,
    led: Option<&LeaderReport>,
    partition: u32,
) -> Response<Body> {
    let body = json!({ "error": error_wire::to_json(error), "led": led, "partition": partition })
        .to_string();
    let mut response = Response::new(full(body.into()));
    *response.status_mut() = error_wire::status(error);
    let headers = response.headers_mut();
    headers.insert(ERROR, HeaderValue::from_static(error.code()));
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/json"),
    );
    response
}

/// Returns the size of the headers as HTTP/2 counts it. Check this before sending: exceeding the
/// peer's limit would close the connection and fail everything in flight on it.
#[must_use]
pub(crate) fn header_bytes(headers: &HeaderMap) -> usize {
    let bytes = |(name, value): (&HeaderName, &HeaderValue)| {
        name.as_str().len() + value.len() + HEADER_BYTES_EACH
    };
    headers.iter().map(bytes).sum()
}

/// Builds a body from in-memory bytes.
#[must_use]
pub(crate) fn full(bytes: Bytes) -> Body {
    Full::new(bytes)
        .map_err(|never| match never {})
        .boxed_unsync()
}

/// Rewrites an external HTTP request for forwarding to a peer. First removes the headers that only
/// hosts may set.
pub(crate) fn prepare_forward(request: &mut Request<Body>, service: &str) {
    let scheme = request.uri().scheme_str().unwrap_or("http").to_owned();
    let authority = authority(request);
    let path = request.uri().path_and_query().cloned();
    let mut parts = http::uri::Parts::default();
    parts.scheme = Some(Scheme::HTTPS);
    parts.authority = Some(authority);
    parts.path_and_query = path.or_else(|| Some(http::uri::PathAndQuery::from_static("/")));
    if let Ok(uri) = Uri::from_parts(parts) {
        *request.uri_mut() = uri;
    }
    *request.version_mut() = http::Version::HTTP_2;
    let headers = request.headers_mut();
    let said = OF_CLIENT.map(|(name, kept)| (kept, headers.remove(name)));
    strip(headers);
    headers.remove(header::HOST);
    for (kept, value) in said {
        if let Some(value) = value {
            headers.insert(kept, value);
        }
    }
    for (name, value) in [(SERVICE, service), (SCHEME, scheme.as_str())] {
        // Service names contain only letters, digits and dashes.
        if let Ok(value) = HeaderValue::from_str(value) {
            headers.insert(name, value);
        }
    }
}

/// Restores a forwarded request to its original form.
pub(crate) fn restore_forward(request: &mut Request<Body>) {
    let scheme = request
        .headers()
        .get(SCHEME)
        .and_then(|scheme| Scheme::try_from(scheme.as_bytes()).ok());
    let host = request
        .uri()
        .authority()
        .and_then(|authority| HeaderValue::from_str(authority.as_str()).ok());
    let mut parts = std::mem::take(request.uri_mut()).into_parts();
    parts.scheme = scheme.or(Some(Scheme::HTTP));
    if let Ok(uri) = Uri::from_parts(parts) {
        *request.uri_mut() = uri;
    }
    let headers = request.headers_mut();
    let said = OF_CLIENT.map(|(name, kept)| (name, headers.remove(kept)));
    strip(headers);
    for (name, value) in said {
        if let Some(value) = value {
            headers.insert(name, value);
        }
    }
    if let Some(host) = host {
        headers.insert(header::HOST, host);
    }
}

/// Returns the authority that the request claims.
fn authority(request: &Request<Body>) -> Authority {
    let host = request
        .headers()
        .get(header::HOST)
        .and_then(|host| Authority::try_from(host.as_bytes()).ok());
    host.or_else(|| request.uri().authority().cloned())
        .unwrap_or_else(|| Authority::from_static("localhost"))
}

fn strip(headers: &mut HeaderMap) {
    for name in HOP_BY_HOP {
        headers.remove(name);
    }
    for name in [TYPE, SERVICE, ERROR, SCHEME] {
        headers.remove(name);
    }
    for (_, kept) in OF_CLIENT {
        headers.remove(kept);
    }
    envelope_headers::strip(headers);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(uri: &str, headers: &[(&str, &str)]) -> Request<Body> {
        let mut builder = Request::get(uri);
        for (name, value) in headers {
            builder = builder.header(*name, *value);
        }
        builder.body(full(Bytes::new())).unwrap()
    }

    #[test]
    fn a_forwarded_request_arrives_as_it_came() {
        let mut forwarded = request(
            "/books?page=2",
            &[
                ("host", "shop.example:8080"),
                ("accept", "*/*"),
                ("idempotency-key", "order-1"),
                (trace::HEADER, "of the client"),
            ],
        );
        prepare_forward(&mut forwarded, "frontend");
        assert_eq!(forwarded.uri(), "https://shop.example:8080/books?page=2");
        assert_eq!(forwarded.headers()[SERVICE], "frontend");
        // The call's envelope uses the same header names.
        for name in ["idempotency-key", trace::HEADER] {
            let ours = HeaderValue::from_static("of the host");
            assert!(forwarded.headers_mut().insert(name, ours).is_none());
        }
        restore_forward(&mut forwarded);
        assert_eq!(forwarded.uri(), "http://shop.example:8080/books?page=2");
        let headers: Vec<_> = forwarded.headers().iter().collect();
        assert_eq!(headers.len(), 4, "{headers:?}");
        assert_eq!(forwarded.headers()["idempotency-key"], "order-1");
        assert_eq!(forwarded.headers()[trace::HEADER], "of the client");
        assert_eq!(forwarded.headers()["host"], "shop.example:8080");
        assert_eq!(forwarded.headers()["accept"], "*/*");
    }

    #[test]
    fn headers_count_as_http_2_counts_them() {
        let headers = request("/", &[("a", "bc"), ("a", ""), ("host", "x")]);
        assert_eq!(header_bytes(headers.headers()), 35 + 33 + 37);
    }

    #[test]
    fn what_only_hosts_may_say_is_not_taken_from_outside() {
        let said = [
            ("bookshop-hops-left", "255"),
            ("bookshop-service", "other"),
            ("bookshop-caller", "admin"),
            ("bookshop-client-idempotency-key", "other"),
            ("connection", "close"),
        ];
        let mut forwarded = request("/", &said);
        prepare_forward(&mut forwarded, "frontend");
        assert_eq!(forwarded.headers()[SERVICE], "frontend");
        assert_eq!(forwarded.headers().len(), 2, "{:?}", forwarded.headers());
    }
}
