//! One request and response over a client's connection.

use super::{
    CallOptions, Client, ClientError, IDEMPOTENCY_KEY_HEADER, TIMEOUT_HEADER, TYPE_HEADER,
};
use bookshop_call::call_error::wire;
use bookshop_call::envelope::{CONSISTENCY_HEADER, STALE};
use bookshop_os::clock::timeout;
use bookshop_values::codec::TypeHash;
use bytes::Bytes;
use http::{HeaderMap, Method, Request, StatusCode, header};
use http_body_util::{BodyExt, Full, Limited};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::error::Error;
use std::time::Duration;

/// Maximum response size: the largest configurable result, encoded as text with up to four
/// characters per byte.
const ANSWER_BYTES_MAX: usize = 1 << 30;
/// Extra time after the call's deadline for the host to report that the deadline has passed. That
/// error is more informative than a client-side timeout.
const ANSWER_MARGIN: Duration = Duration::from_secs(1);
/// Timeout for requests that do not call a function.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// The highest time limit that a service can have, and therefore the longest possible call.
const TIME_MAX: Duration = Duration::from_secs(3600);

/// A request body with its media type.
pub struct Content {
    media: &'static str,
    type_hash: Option<TypeHash>,
    bytes: Bytes,
}

impl Content {
    /// Creates a JSON body with the given media type.
    pub fn json(media: &'static str, value: &Value) -> Self {
        Self {
            media,
            type_hash: None,
            bytes: value.to_string().into(),
        }
    }

    /// Creates a body of binary values, encoded with the types that `type_hash` identifies.
    pub fn values(type_hash: TypeHash, bytes: Vec<u8>) -> Self {
        Self {
            media: super::VALUES,
            type_hash: Some(type_hash),
            bytes: bytes.into(),
        }
    }
}

/// A successful response.
pub struct Answered {
    /// The response headers.
    pub headers: HeaderMap,
    /// The response body.
    pub body: Bytes,
}

/// Builds `/{verb}/{target}/{function}`. Interface names appear verbatim, and other characters are
/// percent-encoded.
pub fn path(verb: &str, target: &str, function: &str) -> String {
    let mut path = format!("/{verb}/");
    encode(&mut path, target, b"-._~:@/");
    path.push('/');
    encode(&mut path, function, b"-._~");
    path
}

fn encode(path: &mut String, text: &str, plain: &[u8]) {
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || plain.contains(&byte) {
            path.push(char::from(byte));
        } else {
            path.push('%');
            path.push_str(&hex::encode_upper([byte]));
        }
    }
}

impl Client {
    pub(super) async fn get(&self, path: &str) -> Result<Answered, ClientError> {
        let request = self.request(Method::GET, path).body(Full::default());
        let request = request.map_err(|error| malformed(&error))?;
        self.exchange(request, ANSWER_TIMEOUT).await
    }

    pub(super) async fn post(
        &self,
        path: &str,
        content: Content,
        options: &CallOptions,
    ) -> Result<Answered, ClientError> {
        let mut builder = self
            .request(Method::POST, path)
            .header(header::CONTENT_TYPE, content.media);
        if let Some(hash) = content.type_hash {
            builder = builder.header(TYPE_HEADER, hash.to_string());
        }
        if let Some(timeout) = options.timeout {
            // The host requires a timeout of at least one millisecond.
            let milliseconds = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
            builder = builder.header(TIMEOUT_HEADER, milliseconds.max(1));
        }
        if let Some(key) = &options.idempotency_key {
            builder = builder.header(IDEMPOTENCY_KEY_HEADER, &**key);
        }
        if options.is_stale_ok {
            builder = builder.header(CONSISTENCY_HEADER, STALE);
        }
        let request = builder.body(Full::new(content.bytes));
        let request = request.map_err(|error| malformed(&error))?;
        let time = options.timeout.unwrap_or(TIME_MAX);
        self.exchange(request, time.saturating_add(ANSWER_MARGIN))
            .await
    }

    fn request(&self, method: Method, path: &str) -> http::request::Builder {
        let uri = format!("{}://{}{path}", self.0.scheme, self.0.address);
        Request::builder().method(method).uri(uri)
    }

    async fn exchange(
        &self,
        request: Request<Full<Bytes>>,
        within: Duration,
    ) -> Result<Answered, ClientError> {
        let connection = &self.0;
        timeout(connection.os.clock.as_ref(), within, self.send(request))
            .await
            .map_err(|_elapsed| ClientError::Timeout {
                address: connection.address,
                after: within,
            })?
    }

    async fn send(&self, request: Request<Full<Bytes>>) -> Result<Answered, ClientError> {
        // Each call gets a separate handle to the shared connection.
        let mut sender = self.0.sender.clone();
        let response = sender.try_send_request(request).await.map_err(|failed| {
            // hyper hands the request back only if it was never sent.
            let was_sent = failed.message().is_none();
            self.lost(failed.error(), was_sent && !was_refused(failed.error()))
        })?;
        let (parts, body) = response.into_parts();
        let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await;
        let body = body.map_err(|error| self.lost(&*error, true))?.to_bytes();
        if parts.status.is_success() {
            return Ok(Answered {
                headers: parts.headers,
                body,
            });
        }
        Err(self.refusal(parts.status, &body))
    }

    /// Parses an error response.
    fn refusal(&self, status: StatusCode, body: &[u8]) -> ClientError {
        let answer: Value = serde_json::from_slice(body).unwrap_or_default();
        let error = &answer["error"];
        match (wire::from_json(error), error["message"].as_str()) {
            (Ok(error), _) => ClientError::Refused(error),
            (Err(wire::WireError::Code(code)), Some(message)) if !code.is_empty() => {
                ClientError::Rejected {
                    code,
                    message: message.to_owned(),
                }
            }
            (Err(error), _) => self.protocol(&format!("the status is {status}, and {error}")),
        }
    }

    fn lost(&self, error: &(dyn Error + 'static), maybe_executed: bool) -> ClientError {
        ClientError::Lost {
            address: self.0.address,
            // The outer errors only wrap the root cause.
            reason: root(error).to_string(),
            maybe_executed,
        }
    }

    pub(super) fn protocol(&self, reason: &str) -> ClientError {
        ClientError::Protocol {
            address: self.0.address,
            reason: reason.to_owned(),
        }
    }

    pub(super) fn parse<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, ClientError> {
        serde_json::from_slice(body).map_err(|error| self.protocol(&error.to_string()))
    }
}

/// Builds the error for a name or key with characters that are invalid in a request.
fn malformed(error: &http::Error) -> ClientError {
    ClientError::Rejected {
        code: "malformed".into(),
        message: format!("cannot build the request: {error}"),
    }
}

/// Returns whether the host reported that it did not process the request (RFC 9113, section 8.7).
/// The host either refused the stream or sent a GOAWAY that excludes it.
fn was_refused(error: &(dyn Error + 'static)) -> bool {
    root(error)
        .downcast_ref::<h2::Error>()
        .is_some_and(|error| {
            let is_leaving = error.is_go_away() && error.is_remote();
            is_leaving || error.reason() == Some(h2::Reason::REFUSED_STREAM)
        })
}

fn root<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    let mut root = error;
    while let Some(source) = root.source() {
        root = source;
    }
    root
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(target: &str, function: &str, expected: &str) {
        assert_eq!(path("call", target, function), expected);
    }

    #[test]
    fn names_stand_in_a_path_as_they_are_and_anything_else_encoded() {
        check(
            "bookshop:shop/suggestions@0.1.0",
            "recommend",
            "/call/bookshop:shop/suggestions@0.1.0/recommend",
        );
        check("a b", "f/ü?#", "/call/a%20b/f%2F%C3%BC%3F%23");
    }
}
