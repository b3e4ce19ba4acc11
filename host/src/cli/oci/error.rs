//! Registry errors, classified by whether a retry can help.

use bookshop_os::http::excerpt;
use bookshop_os::trust;
use bookshop_types::error_chain::chain;
use http::StatusCode;
use oci_client::errors::{OciDistributionError, OciErrorCode};
use serde_json::Value;
use std::error::Error;
use std::fmt::Display;
use std::time::Duration;

/// A failed operation on a registry.
#[derive(Debug, thiserror::Error)]
#[error("{registry}: {fault}")]
pub(crate) struct RegistryError {
    pub(super) registry: String,
    pub(super) fault: Fault,
}

impl RegistryError {
    /// Returns whether the registry is down or overloaded, as opposed to having refused.
    pub(crate) fn is_outage(&self) -> bool {
        matches!(self.fault, Fault::Unreachable(_) | Fault::Busy(..))
    }
}

/// The failure of one attempt.
#[derive(Debug, thiserror::Error)]
pub(super) enum Fault {
    /// There was no response.
    #[error("{0}")]
    Unreachable(String),
    /// A retryable status, with the delay that the server requested.
    #[error("{0}")]
    Busy(String, Option<Duration>),
    /// The token or password was not accepted.
    #[error("access is denied")]
    Unauthorized,
    /// A retry will not help.
    #[error("{0}")]
    Refused(String),
}

impl Fault {
    pub(crate) fn is_temporary(status: StatusCode) -> bool {
        matches!(status.as_u16(), 408 | 429 | 500 | 502 | 503 | 504)
    }

    /// Classifies an error status returned by `who`.
    pub(super) fn status(
        who: &str,
        status: StatusCode,
        body: &[u8],
        delay: Option<Duration>,
    ) -> Self {
        let body = serde_json::from_slice::<Value>(body).unwrap_or_default();
        let mut reason = format!("{who} responded with {status}");
        if let Some(detail) = body["errors"][0]["message"].as_str() {
            reason = format!("{reason}: {}", excerpt(detail));
        }
        if let Some(delay) = delay {
            reason = format!("{reason}; try again in {} s", delay.as_secs());
        }
        match status {
            StatusCode::UNAUTHORIZED => Self::Unauthorized,
            status if Self::is_temporary(status) => Self::Busy(reason, delay),
            _ => Self::Refused(reason),
        }
    }

    /// Converts a connection error.
    pub(super) fn network(error: &dyn Error) -> Self {
        let mut reason = chain(error);
        if reason.contains("UnknownIssuer") {
            reason.push_str(trust::REMEDY);
        }
        Self::Unreachable(reason)
    }

    /// Translates an error of `oci-client` about `wanted`. Its own messages contain URLs, which may
    /// be signed, and whole response bodies.
    pub(super) fn of(error: OciDistributionError, wanted: impl Display) -> Self {
        use OciErrorCode::{BlobUnknown, ManifestUnknown, NameUnknown, NotFound, Toomanyrequests};
        let missing = || Self::Refused(format!("it has no {wanted}"));
        match error {
            OciDistributionError::UnauthorizedError { .. } => Self::Unauthorized,
            OciDistributionError::ServerError { code: 404, .. } => missing(),
            OciDistributionError::ServerError { code, message, .. } => {
                let status = StatusCode::from_u16(code).unwrap_or(StatusCode::BAD_GATEWAY);
                Self::status("it", status, message.as_bytes(), None)
            }
            OciDistributionError::RegistryError { envelope, .. } => {
                let Some(first) = envelope.errors.first() else {
                    return Self::Refused("it refused the request without a reason".into());
                };
                let detail = excerpt(&first.message);
                match &first.code {
                    BlobUnknown | ManifestUnknown | NameUnknown | NotFound => missing(),
                    Toomanyrequests => Self::Busy(format!("it responded with 429: {detail}"), None),
                    code => Self::Refused(excerpt(&format!("{detail} ({code:?})"))),
                }
            }
            OciDistributionError::RequestError(error) => match error.status() {
                Some(status) => Self::status("it", status, &[], None),
                None if error.is_redirect() => Self::Refused("too many redirects".into()),
                None if error.is_builder() => Self::Refused(chain(&error.without_url())),
                None => Self::network(&error.without_url()),
            },
            OciDistributionError::DigestError(error) => Self::Refused(format!(
                "the downloaded data is corrupt: {}",
                excerpt(&error.to_string())
            )),
            error => Self::Refused(excerpt(&error.to_string())),
        }
    }
}
