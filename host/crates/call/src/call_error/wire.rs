//! Lossless conversion between a [`CallError`] and an HTTP status with a JSON object.
//!
//! The `api` endpoint, its client and calls between hosts all use this one mapping.
//!
//! The object is `{"code": …, "message": …}`, plus `service`, `maybe_executed` and `retry_after_ms`
//! for the variants that have them.

use super::CallError;
use http::StatusCode;
use serde_json::{Value, json};
use std::time::Duration;

/// The JSON does not represent a [`CallError`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The code is not a call error code. The response reports another failure, such as an invalid
    /// request.
    #[error("{0:?} is not a call error code")]
    Code(String),
    /// The code is known, but a required field is missing.
    #[error("error {code} requires {part}")]
    Part {
        /// The code.
        code: String,
        /// The field's name and expected type.
        part: &'static str,
    },
}

/// Returns the HTTP status for this error.
#[must_use]
pub fn status(error: &CallError) -> StatusCode {
    match error {
        CallError::NotFound { .. } => StatusCode::NOT_FOUND,
        CallError::NotGranted { .. } => StatusCode::FORBIDDEN,
        CallError::Incompatible { .. } => StatusCode::BAD_REQUEST,
        CallError::DeadlineExceeded { .. } => StatusCode::GATEWAY_TIMEOUT,
        CallError::Trapped { .. } => StatusCode::BAD_GATEWAY,
        // There is no registered status for a cancelled call. A client that still reads the
        // response may retry.
        CallError::Overloaded { .. }
        | CallError::Cancelled
        | CallError::Unavailable { .. }
        | CallError::Redirected { .. } => StatusCode::SERVICE_UNAVAILABLE,
        CallError::HopLimit { .. } => StatusCode::LOOP_DETECTED,
        // The request is valid, but conflicts with the service's record of its key.
        CallError::KeyReused { .. } | CallError::KeyExpired { .. } => StatusCode::CONFLICT,
    }
}

/// Returns the `Retry-After` value in seconds, for transient errors.
#[must_use]
pub fn retry_after_seconds(error: &CallError) -> Option<u64> {
    let CallError::Overloaded { retry_after, .. } = error else {
        return None;
    };
    Some(whole_seconds(*retry_after))
}

/// Rounds a delay up for the `Retry-After` header, so that the caller does not retry too early.
#[must_use]
pub fn whole_seconds(delay: Duration) -> u64 {
    delay
        .as_secs()
        .saturating_add((delay.subsec_nanos() > 0).into())
}

/// Converts the error to a JSON object. Times are rounded up to whole milliseconds, the unit that
/// guests see.
#[must_use]
pub fn to_json(error: &CallError) -> Value {
    let code = error.code();
    match error {
        CallError::NotFound { service, message }
        | CallError::NotGranted { service, message }
        | CallError::Incompatible { service, message }
        | CallError::DeadlineExceeded { service, message }
        | CallError::Trapped { service, message }
        | CallError::HopLimit { service, message }
        | CallError::KeyReused { service, message }
        | CallError::KeyExpired { service, message } => {
            json!({ "code": code, "service": service, "message": message })
        }
        CallError::Overloaded {
            service,
            retry_after,
        } => {
            let retry_after_ms = u64::try_from(retry_after.as_micros().div_ceil(1_000));
            let retry_after_ms = retry_after_ms.unwrap_or(u64::MAX);
            json!({ "code": code, "service": service, "message": error.to_string(), "retry_after_ms": retry_after_ms })
        }
        CallError::Cancelled => json!({ "code": code, "message": error.to_string() }),
        CallError::Unavailable {
            service,
            message,
            maybe_executed,
        } => {
            json!({ "code": code, "service": service, "message": message, "maybe_executed": maybe_executed })
        }
        CallError::Redirected { to } => {
            json!({ "code": code, "message": error.to_string(), "to": to })
        }
    }
}

/// Parses the output of [`to_json`].
///
/// # Errors
/// See [`WireError`].
pub fn from_json(json: &Value) -> Result<CallError, WireError> {
    let code = json["code"].as_str().unwrap_or_default();
    let missing = |part| WireError::Part {
        code: code.to_owned(),
        part,
    };
    let text = |key: &str, part| {
        let text = json[key].as_str().ok_or_else(|| missing(part))?;
        Ok(text.to_owned())
    };
    let service = || text("service", "\"service\": a string");
    let message = || text("message", "\"message\": a string");
    Ok(match code {
        "not-found" => CallError::NotFound {
            service: service()?,
            message: message()?,
        },
        "not-granted" => CallError::NotGranted {
            service: service()?,
            message: message()?,
        },
        "incompatible" => CallError::Incompatible {
            service: service()?,
            message: message()?,
        },
        "overloaded" => CallError::Overloaded {
            service: service()?,
            retry_after: json["retry_after_ms"]
                .as_u64()
                .map(Duration::from_millis)
                .ok_or_else(|| missing("\"retry_after_ms\": an integer"))?,
        },
        "deadline-exceeded" => CallError::DeadlineExceeded {
            service: service()?,
            message: message()?,
        },
        "cancelled" => CallError::Cancelled,
        "trapped" => CallError::Trapped {
            service: service()?,
            message: message()?,
        },
        "unavailable" => CallError::Unavailable {
            service: service()?,
            message: message()?,
            maybe_executed: json["maybe_executed"]
                .as_bool()
                .ok_or_else(|| missing("\"maybe_executed\": true or false"))?,
        },
        "redirected" => CallError::Redirected {
            to: text("to", "\"to\": a string")?,
        },
        "hop-limit" => CallError::HopLimit {
            service: service()?,
            message: message()?,
        },
        "key-reused" => CallError::KeyReused {
            service: service()?,
            message: message()?,
        },
        "key-expired" => CallError::KeyExpired {
            service: service()?,
            message: message()?,
        },
        unknown => return Err(WireError::Code(unknown.to_owned())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(error: &CallError, expected_status: u16, expected: &str) {
        let expected: Value = serde_json::from_str(expected).unwrap();
        assert_eq!(status(error).as_u16(), expected_status);
        assert_eq!(to_json(error), expected);
        assert_eq!(from_json(&expected).as_ref(), Ok(error));
    }

    fn parts() -> (String, String) {
        ("orders".into(), "why".into())
    }

    #[test]
    fn every_case_comes_back_as_it_went() {
        let (service, message) = parts();
        check(
            &CallError::NotFound { service, message },
            404,
            r#"{"code": "not-found", "service": "orders", "message": "why"}"#,
        );
        let (service, message) = parts();
        check(
            &CallError::NotGranted { service, message },
            403,
            r#"{"code": "not-granted", "service": "orders", "message": "why"}"#,
        );
        let (service, message) = parts();
        check(
            &CallError::Incompatible { service, message },
            400,
            r#"{"code": "incompatible", "service": "orders", "message": "why"}"#,
        );
        let (service, message) = parts();
        check(
            &CallError::DeadlineExceeded { service, message },
            504,
            r#"{"code": "deadline-exceeded", "service": "orders", "message": "why"}"#,
        );
        let (service, message) = parts();
        check(
            &CallError::Trapped { service, message },
            502,
            r#"{"code": "trapped", "service": "orders", "message": "why"}"#,
        );
        let (service, message) = parts();
        check(
            &CallError::HopLimit { service, message },
            508,
            r#"{"code": "hop-limit", "service": "orders", "message": "why"}"#,
        );
        let (service, message) = parts();
        check(
            &CallError::KeyReused { service, message },
            409,
            r#"{"code": "key-reused", "service": "orders", "message": "why"}"#,
        );
        let (service, message) = parts();
        check(
            &CallError::KeyExpired { service, message },
            409,
            r#"{"code": "key-expired", "service": "orders", "message": "why"}"#,
        );
        check(
            &CallError::Overloaded {
                service: "orders".into(),
                retry_after: Duration::from_millis(20),
            },
            503,
            r#"{"code": "overloaded", "service": "orders", "message": "orders is overloaded; try again in 20 ms", "retry_after_ms": 20}"#,
        );
        check(
            &CallError::Cancelled,
            503,
            r#"{"code": "cancelled", "message": "the call was cancelled"}"#,
        );
        for maybe_executed in [true, false] {
            let (service, message) = parts();
            check(
                &CallError::Unavailable {
                    service,
                    message,
                    maybe_executed,
                },
                503,
                &format!(
                    r#"{{"code": "unavailable", "service": "orders", "message": "why", "maybe_executed": {maybe_executed}}}"#
                ),
            );
        }
        check(
            &CallError::Redirected { to: "beta".into() },
            503,
            r#"{"code": "redirected", "message": "redirected to beta", "to": "beta"}"#,
        );
    }

    #[test]
    fn a_wait_is_rounded_up() {
        let error = CallError::Overloaded {
            service: "orders".into(),
            retry_after: Duration::from_micros(1_000_001),
        };
        assert_eq!(retry_after_seconds(&error), Some(2));
        assert_eq!(to_json(&error)["retry_after_ms"], 1_001);
        let error = CallError::Overloaded {
            service: "orders".into(),
            retry_after: Duration::from_millis(1_001),
        };
        assert_eq!(retry_after_seconds(&error), Some(2));
    }

    #[track_caller]
    fn check_refused(json: &str, expected: &str) {
        let error = from_json(&serde_json::from_str(json).unwrap()).expect_err("refused");
        assert_eq!(error.to_string(), expected);
    }

    #[test]
    fn what_is_no_call_error_is_refused_with_what_is_missing() {
        check_refused(
            r#"{"code": "too-large", "message": "why"}"#,
            r#""too-large" is not a call error code"#,
        );
        check_refused("[]", r#""" is not a call error code"#);
        check_refused(
            r#"{"code": "trapped", "message": "why"}"#,
            r#"error trapped requires "service": a string"#,
        );
        check_refused(
            r#"{"code": "unavailable", "service": "orders", "message": "why"}"#,
            r#"error unavailable requires "maybe_executed": true or false"#,
        );
        check_refused(
            r#"{"code": "overloaded", "service": "orders", "retry_after_ms": -1}"#,
            r#"error overloaded requires "retry_after_ms": an integer"#,
        );
    }
}
