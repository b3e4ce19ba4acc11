//! Responses to clients.

use checkout::InWords;
use checkout::bindings::bookshop::platform::call_error::CallError;
use serde::Serialize;
use std::time::Duration;

/// An HTTP status and a JSON body.
#[derive(Debug, PartialEq, Eq)]
pub struct Answer {
    /// The HTTP status code.
    pub status: u16,
    /// A single newline-terminated line.
    pub body: String,
}

#[derive(Serialize)]
struct Processed<'a> {
    worker_response: WorkerResponse<'a>,
    latency_seconds: f64,
}

#[derive(Serialize)]
struct WorkerResponse<'a> {
    status: &'a str,
}

#[derive(Serialize)]
struct Refused<'a> {
    error: Reason<'a>,
}

#[derive(Serialize)]
struct Reason<'a> {
    code: &'a str,
    message: &'a str,
}

impl Answer {
    /// Builds the success response. `latency` is the time since the request arrived.
    pub fn processed(status: &str, latency: Duration) -> Self {
        let hundredths = (latency.as_secs_f64() * 100.0).round();
        let processed = Processed {
            worker_response: WorkerResponse { status },
            latency_seconds: hundredths / 100.0,
        };
        Self::new(200, &processed)
    }

    /// Builds the response for a failed call to a required service. `kept` is the request's number
    /// if it was stored.
    pub fn failed(error: &CallError, service: &str, kept: Option<u64>) -> Self {
        let (status, code) = match error {
            CallError::Unavailable(_) | CallError::Redirected(_) => (503, "SERVICE_UNAVAILABLE"),
            CallError::Overloaded(_) => (503, "OVERLOADED"),
            CallError::DeadlineExceeded(_) => (504, "DEADLINE_EXCEEDED"),
            CallError::NotFound(_)
            | CallError::NotGranted(_)
            | CallError::Incompatible(_)
            | CallError::Cancelled
            | CallError::Trapped(_)
            | CallError::HopLimit(_)
            | CallError::KeyReused(_)
            | CallError::KeyExpired(_) => (500, "INTERNAL"),
        };
        let what = match status {
            503 => "is down",
            _ => "failed",
        };
        let reason = InWords(error);
        let kept = kept.map_or_else(String::new, |number| {
            format!("; request {number} is stored")
        });
        Self::refused(status, code, &format!("{service} {what} ({reason}){kept}"))
    }

    /// Builds the response for an unknown path.
    pub fn not_found(path: &str) -> Self {
        let message = format!("no such path: {path}; use /process");
        Self::refused(404, "NOT_FOUND", &message)
    }

    /// Builds the response for a method other than `GET`.
    pub fn wrong_method() -> Self {
        Self::refused(405, "METHOD_NOT_ALLOWED", "use GET for /process")
    }

    fn refused(status: u16, code: &str, message: &str) -> Self {
        let error = Reason { code, message };
        Self::new(status, &Refused { error })
    }

    fn new(status: u16, body: &impl Serialize) -> Self {
        let text = serde_json::to_string(body).expect("strings and numbers always serialize");
        let body = text + "\n";
        Self { status, body }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use checkout::bindings::bookshop::platform::call_error::{Failure, Unavailability};

    #[track_caller]
    fn check(answer: &Answer, status: u16, body: &str) {
        assert_eq!((answer.status, answer.body.trim_end()), (status, body));
    }

    #[test]
    fn work_that_is_done_is_answered_with_its_time() {
        check(
            &Answer::processed("done", Duration::from_micros(2_013_700)),
            200,
            r#"{"worker_response":{"status":"done"},"latency_seconds":2.01}"#,
        );
    }

    #[test]
    fn a_service_that_is_down_is_named_and_so_is_what_is_kept() {
        let error = CallError::Unavailable(Unavailability {
            service: "worker".into(),
            message: "it is stopped".into(),
            maybe_executed: false,
        });
        check(
            &Answer::failed(&error, "worker", Some(3)),
            503,
            r#"{"error":{"code":"SERVICE_UNAVAILABLE","message":"worker is down (worker is unavailable: it is stopped); request 3 is stored"}}"#,
        );
        let error = CallError::DeadlineExceeded(Failure {
            service: "db".into(),
            message: "it took 5 s".into(),
        });
        check(
            &Answer::failed(&error, "db", None),
            504,
            r#"{"error":{"code":"DEADLINE_EXCEEDED","message":"db failed (db: it took 5 s)"}}"#,
        );
    }

    #[test]
    fn other_requests_are_told_what_to_ask_for() {
        assert_eq!(Answer::not_found("/").status, 404);
        assert_eq!(Answer::wrong_method().status, 405);
    }
}
