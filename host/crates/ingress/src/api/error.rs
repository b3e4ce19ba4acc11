//! API errors and their HTTP responses.

use crate::origin::OriginError;
use bookshop_call::call_error::{CallError, wire};
use bytes::Bytes;
use http::{HeaderValue, Response, StatusCode, header};
use http_body_util::Full;
use serde_json::{Value, json};

/// A failed request. Every variant except [`ApiError::Call`] concerns the request itself, and means
/// that nothing was called.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum ApiError {
    /// The request cannot be parsed: 400.
    #[error("{0}")]
    Malformed(String),
    /// The name matches more than one function: 400.
    #[error("{0}")]
    Ambiguous(String),
    /// The request comes from a web page: 403.
    #[error(transparent)]
    Origin(#[from] OriginError),
    /// There is no such path: 404.
    #[error(
        "unknown path {path}; the routes are POST /call/{{interface or service}}/{{function}}, GET /types/{{interface or service}}/{{function}}, GET /functions and GET /"
    )]
    NoSuchPath {
        /// The requested path.
        path: String,
    },
    /// The path requires another method: 405.
    #[error("this path accepts only {allowed}")]
    WrongMethod {
        /// The allowed method.
        allowed: &'static str,
    },
    /// The body exceeds the service's limit: 413.
    #[error("the body exceeds the limit of {limit} bytes, set by limits.arguments of {service}")]
    TooLarge {
        /// The callee.
        service: String,
        /// The maximum body size.
        limit: usize,
    },
    /// The call failed. The status depends on the failure.
    #[error(transparent)]
    Call(#[from] CallError),
}

impl ApiError {
    /// Returns the response status.
    #[must_use]
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::Malformed(_) | Self::Ambiguous(_) => StatusCode::BAD_REQUEST,
            Self::Origin(_) => StatusCode::FORBIDDEN,
            Self::NoSuchPath { .. } => StatusCode::NOT_FOUND,
            Self::WrongMethod { .. } => StatusCode::METHOD_NOT_ALLOWED,
            Self::TooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Self::Call(error) => wire::status(error),
        }
    }

    /// Returns `{"code": …, "message": …}`, plus any fields specific to the error.
    #[must_use]
    pub(super) fn to_json(&self) -> Value {
        let code = match self {
            Self::Malformed(_) => "malformed",
            Self::Ambiguous(_) => "ambiguous",
            Self::Origin(_) => "origin",
            Self::NoSuchPath { .. } => "no-such-path",
            Self::WrongMethod { .. } => "wrong-method",
            Self::TooLarge { .. } => "too-large",
            Self::Call(error) => return wire::to_json(error),
        };
        json!({ "code": code, "message": self.to_string() })
    }

    /// Builds the response, which is the same for all argument encodings.
    #[must_use]
    pub(super) fn response(&self) -> Response<Full<Bytes>> {
        let body = json!({ "error": self.to_json() }).to_string();
        let mut response = Response::new(Full::new(Bytes::from(body)));
        *response.status_mut() = self.status();
        let headers = response.headers_mut();
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/json"),
        );
        if let Self::WrongMethod { allowed } = self {
            headers.insert(header::ALLOW, HeaderValue::from_static(allowed));
        }
        if let Self::Call(error) = self
            && let Some(seconds) = wire::retry_after_seconds(error)
        {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        response
    }
}
