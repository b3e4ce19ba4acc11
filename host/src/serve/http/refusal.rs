//! The host's own answers: why a request has no other, as JSON with a code.
//!
//! What went wrong inside a service is for its operator. The client gets the trace under which the log has it.

use crate::call::call_error::CallError;
use crate::values::payload::Body;
use bytes::Bytes;
use http::{HeaderValue, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use serde_json::json;
use std::time::Duration;

/// The whole answer for a connection that there is no room for.
pub const NO_ROOM: &str = concat!(
    "HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/json\r\ncontent-length: 91\r\nretry-after: 1\r\n",
    "access-control-allow-origin: *\r\naccess-control-expose-headers: Retry-After\r\nconnection: close\r\n\r\n",
    r#"{"error":{"code":"OVERLOADED","message":"the host has as many connections as it can hold"}}"#
);

/// The answer for a request of trace `trace_id` whose service could not answer itself.
#[must_use]
pub fn refuse(error: &CallError, trace_id: u128) -> Response<Body> {
    let message = error.to_string();
    match error {
        CallError::Overloaded { retry_after, .. } => overloaded(&message, *retry_after),
        CallError::DeadlineExceeded { .. } => {
            failure(StatusCode::GATEWAY_TIMEOUT, "DEADLINE_EXCEEDED", &message)
        }
        CallError::Unavailable { .. }
        | CallError::NotFound { .. }
        | CallError::Redirected { .. } => failure(
            StatusCode::SERVICE_UNAVAILABLE,
            "SERVICE_UNAVAILABLE",
            &message,
        ),
        CallError::KeyReused { .. } => {
            failure(StatusCode::CONFLICT, "IDEMPOTENCY_KEY_REUSED", &message)
        }
        CallError::KeyExpired { .. } => {
            failure(StatusCode::CONFLICT, "IDEMPOTENCY_KEY_EXPIRED", &message)
        }
        // It is the client that was waited for.
        CallError::Cancelled => timed_out(),
        CallError::NotGranted { .. }
        | CallError::Incompatible { .. }
        | CallError::Trapped { .. }
        | CallError::HopLimit { .. } => internal(trace_id),
    }
}

/// The answer for a request whose service failed.
#[must_use]
pub fn internal(trace_id: u128) -> Response<Body> {
    let id = format!("{trace_id:032x}");
    let message = format!("the service failed; the log has the reason under {id}");
    answer(
        StatusCode::INTERNAL_SERVER_ERROR,
        &json!({ "error": { "code": "INTERNAL", "message": message, "id": id } }),
    )
}

/// The answer for a request of which the rest did not come.
#[must_use]
pub fn timed_out() -> Response<Body> {
    failure(
        StatusCode::REQUEST_TIMEOUT,
        "REQUEST_TIMEOUT",
        "the rest of the request did not come in time",
    )
}

/// The answer for a request that may come again after a while.
#[must_use]
pub fn overloaded(message: &str, retry_after: Duration) -> Response<Body> {
    let mut response = failure(StatusCode::SERVICE_UNAVAILABLE, "OVERLOADED", message);
    let headers = response.headers_mut();
    // The header counts whole seconds; rounding down would invite the client back too early.
    let seconds = retry_after.as_millis().div_ceil(1000) as u64;
    headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
    headers.insert(
        header::ACCESS_CONTROL_EXPOSE_HEADERS,
        HeaderValue::from_static("Retry-After"),
    );
    response
}

/// An answer with this code and message.
#[must_use]
pub fn failure(status: StatusCode, code: &str, message: &str) -> Response<Body> {
    answer(
        status,
        &json!({ "error": { "code": code, "message": message } }),
    )
}

fn answer(status: StatusCode, value: &serde_json::Value) -> Response<Body> {
    let body = Full::new(Bytes::from(value.to_string())).map_err(|never| match never {});
    let mut response = Response::new(body.boxed_unsync());
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/json"),
    );
    // Nothing in it is private, and a page from elsewhere that may read the service's answers should read this one too.
    headers.insert(
        header::ACCESS_CONTROL_ALLOW_ORIGIN,
        HeaderValue::from_static("*"),
    );
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn check(error: CallError, status: u16, code: &str, says: bool) {
        let said = error.to_string();
        let response = refuse(&error, 7);
        assert_eq!(response.status(), status, "{error}");
        let body = response.into_body().collect().await.unwrap().to_bytes();
        let body: serde_json::Value = serde_json::from_slice(&body).unwrap();
        assert_eq!(body["error"]["code"], code);
        let message = body["error"]["message"].as_str().unwrap();
        assert_eq!(message.contains(&said), says, "{message}");
        let id = (!says).then_some("00000000000000000000000000000007");
        assert_eq!(body["error"]["id"].as_str(), id);
    }

    #[tokio::test]
    async fn a_failure_has_a_code_and_what_is_inside_a_service_stays_inside() {
        let (service, message) = (|| "orders".to_owned(), || "why".to_owned());
        let reused = CallError::KeyReused {
            service: service(),
            message: message(),
        };
        check(reused, 409, "IDEMPOTENCY_KEY_REUSED", true).await;
        let expired = CallError::KeyExpired {
            service: service(),
            message: message(),
        };
        check(expired, 409, "IDEMPOTENCY_KEY_EXPIRED", true).await;
        let trapped = CallError::Trapped {
            service: service(),
            message: message(),
        };
        check(trapped, 500, "INTERNAL", false).await;
        let hops = CallError::HopLimit {
            service: service(),
            message: message(),
        };
        check(hops, 500, "INTERNAL", false).await;
        let late = CallError::DeadlineExceeded {
            service: service(),
            message: message(),
        };
        check(late, 504, "DEADLINE_EXCEEDED", true).await;
    }

    #[test]
    fn the_ready_answer_is_as_long_as_it_says() {
        let (head, body) = NO_ROOM.split_once("\r\n\r\n").unwrap();
        assert!(head.contains(&format!("\r\ncontent-length: {}\r\n", body.len())));
        assert!(serde_json::from_str::<serde_json::Value>(body).is_ok());
    }

    #[test]
    fn a_page_from_elsewhere_may_read_when_to_come_again() {
        let response = overloaded("later", Duration::from_millis(1_001));
        assert_eq!(response.headers()["retry-after"], "2");
        let exposed = &response.headers()["access-control-expose-headers"];
        assert_eq!(exposed, "Retry-After");
    }
}
