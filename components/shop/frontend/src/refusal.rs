//! Request errors and their HTTP representation.

use crate::bindings::bookshop::platform::call_error::CallError;
use crate::bindings::bookshop::shop::accounts::AccountError;
use crate::bindings::bookshop::shop::order_execution::CancelError;
use crate::reply::Reply;
use serde::Serialize;
use std::fmt;

/// A request error, with one variant per distinct client reaction. `Display` gives the message sent
/// to the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// Request a different path.
    NotFound,
    /// Use a different method.
    MethodNotAllowed {
        /// The allowed methods, formatted for `Allow`.
        methods: &'static str,
    },
    /// Send a smaller body.
    BodyTooLarge,
    /// Fix the request. The message describes the problem.
    InvalidRequest(String),
    /// The order does not exist or is no longer retained.
    UnknownOrder,
    /// Use a new key, or resend the key's original request.
    IdempotencyKeyReused,
    /// Look up the outcome of the key's original request.
    IdempotencyKeyExpired,
    /// Log in, or use another address.
    AccountExists,
    /// Check the address and password.
    WrongCredentials,
    /// Wait before trying another password.
    TooManyAttempts {
        /// The delay, in seconds.
        retry_after_s: u64,
    },
    /// Log in.
    NoSession,
    /// Wait for the parcel: the order is being executed.
    TooLateToCancel,
    /// Look up the order's outcome.
    OrderNotOpen,
    /// Retry later.
    Overloaded {
        /// The overloaded service.
        service: String,
        /// The delay, in seconds.
        retry_after_s: u64,
    },
    /// Wait for an operator to restore the service.
    ServiceUnavailable {
        /// The unavailable service.
        service: String,
    },
    /// Try again: nothing was decided.
    DeadlineExceeded {
        /// The service that timed out.
        service: String,
    },
}

impl Refusal {
    /// Returns the HTTP status and the machine-readable error code.
    fn status(&self) -> (u16, &'static str) {
        match self {
            Self::NotFound => (404, "NOT_FOUND"),
            Self::MethodNotAllowed { .. } => (405, "METHOD_NOT_ALLOWED"),
            Self::BodyTooLarge => (413, "BODY_TOO_LARGE"),
            Self::InvalidRequest(_) => (400, "INVALID_REQUEST"),
            Self::UnknownOrder => (404, "UNKNOWN_ORDER"),
            Self::IdempotencyKeyReused => (422, "IDEMPOTENCY_KEY_REUSED"),
            Self::IdempotencyKeyExpired => (409, "IDEMPOTENCY_KEY_EXPIRED"),
            Self::AccountExists => (409, "ACCOUNT_EXISTS"),
            Self::WrongCredentials => (401, "WRONG_CREDENTIALS"),
            Self::TooManyAttempts { .. } => (429, "TOO_MANY_ATTEMPTS"),
            Self::NoSession => (401, "NO_SESSION"),
            Self::TooLateToCancel => (409, "TOO_LATE_TO_CANCEL"),
            Self::OrderNotOpen => (409, "ORDER_NOT_OPEN"),
            Self::Overloaded { .. } => (503, "OVERLOADED"),
            Self::ServiceUnavailable { .. } => (503, "SERVICE_UNAVAILABLE"),
            Self::DeadlineExceeded { .. } => (504, "DEADLINE_EXCEEDED"),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotFound => {
                formatter.write_str("no such path; see GET /openapi.yaml for the available paths")
            }
            Self::MethodNotAllowed { methods } => {
                write!(formatter, "only {methods} are allowed for this path")
            }
            Self::BodyTooLarge => formatter.write_str("the body is longer than 1 MiB"),
            Self::InvalidRequest(problem) => formatter.write_str(problem),
            Self::UnknownOrder => {
                formatter.write_str("no order with this ID exists, or it is no longer stored")
            }
            Self::IdempotencyKeyReused => formatter.write_str(
                "this Idempotency-Key was sent with another body within the last 24 hours",
            ),
            Self::IdempotencyKeyExpired => formatter.write_str(
                "this Idempotency-Key has expired and its response is no longer stored; the request was not repeated",
            ),
            Self::AccountExists => {
                formatter.write_str("an account with this e-mail address already exists; log in")
            }
            Self::WrongCredentials => {
                formatter.write_str("the e-mail address or the password is wrong")
            }
            Self::TooManyAttempts { retry_after_s } => write!(
                formatter,
                "too many wrong passwords for this e-mail address; try again in {retry_after_s} s"
            ),
            Self::NoSession => formatter.write_str("not logged in, or the session has ended"),
            Self::TooLateToCancel => {
                formatter.write_str("the order is being shipped and can no longer be cancelled")
            }
            Self::OrderNotOpen => {
                formatter.write_str("the order is not awaiting execution")
            }
            Self::Overloaded {
                service,
                retry_after_s,
            } => write!(
                formatter,
                "{service} is overloaded; try again in {retry_after_s} s"
            ),
            Self::ServiceUnavailable { service } => write!(formatter, "{service} is unavailable"),
            Self::DeadlineExceeded { service } => {
                write!(formatter, "{service} did not respond in time")
            }
        }
    }
}

impl Refusal {
    /// Converts the failure of a call to `callee`.
    ///
    /// Failure messages are not exposed to clients. They are meant for operators, and the hosts log
    /// them.
    pub fn of_call(callee: &str, error: CallError) -> Self {
        match error {
            CallError::Overloaded(overload) => Self::Overloaded {
                service: overload.service,
                retry_after_s: whole_seconds(overload.retry_after_ms),
            },
            CallError::DeadlineExceeded(failure) => Self::DeadlineExceeded {
                service: failure.service,
            },
            CallError::NotFound(failure)
            | CallError::NotGranted(failure)
            | CallError::Incompatible(failure)
            | CallError::Trapped(failure)
            | CallError::HopLimit(failure) => Self::ServiceUnavailable {
                service: failure.service,
            },
            CallError::Unavailable(unavailability) => Self::ServiceUnavailable {
                service: unavailability.service,
            },
            // The idempotency keys of calls are derived from the request's key.
            CallError::KeyReused(_) => Self::IdempotencyKeyReused,
            CallError::KeyExpired(_) => Self::IdempotencyKeyExpired,
            // Neither variant names a service, and both concern the direct callee.
            CallError::Cancelled | CallError::Redirected(_) => Self::ServiceUnavailable {
                service: callee.to_owned(),
            },
        }
    }
}

impl From<AccountError> for Refusal {
    fn from(error: AccountError) -> Self {
        match error {
            AccountError::Call(error) => Self::of_call("accounts", error),
            AccountError::Invalid((_field, sentence)) => Self::InvalidRequest(sentence),
            AccountError::Taken => Self::AccountExists,
            AccountError::WrongCredentials => Self::WrongCredentials,
            AccountError::Locked(ms) => Self::TooManyAttempts {
                retry_after_s: whole_seconds(ms),
            },
            AccountError::NoSession => Self::NoSession,
        }
    }
}

impl From<CancelError> for Refusal {
    fn from(error: CancelError) -> Self {
        match error {
            CancelError::Call(error) => Self::of_call("order-execution", error),
            CancelError::NotOpen => Self::OrderNotOpen,
            CancelError::TooLate => Self::TooLateToCancel,
        }
    }
}

/// Rounds up, because a client that retries too early is refused again.
fn whole_seconds(ms: u64) -> u64 {
    ms.div_ceil(1000).max(1)
}

impl From<Refusal> for Reply {
    fn from(refusal: Refusal) -> Self {
        let (status, code) = refusal.status();
        let reply = Reply::json(
            status,
            &Body {
                error: Error {
                    code,
                    message: refusal.to_string(),
                },
            },
        );
        match refusal {
            Refusal::MethodNotAllowed { methods } => reply.with_header("allow", methods),
            Refusal::WrongCredentials | Refusal::NoSession => {
                reply.with_header("www-authenticate", "Bearer")
            }
            Refusal::Overloaded { retry_after_s, .. }
            | Refusal::TooManyAttempts { retry_after_s } => reply
                .with_header("retry-after", retry_after_s.to_string())
                .with_header("access-control-expose-headers", "Retry-After"),
            Refusal::NotFound
            | Refusal::BodyTooLarge
            | Refusal::InvalidRequest(_)
            | Refusal::UnknownOrder
            | Refusal::IdempotencyKeyReused
            | Refusal::IdempotencyKeyExpired
            | Refusal::AccountExists
            | Refusal::TooLateToCancel
            | Refusal::OrderNotOpen
            | Refusal::ServiceUnavailable { .. }
            | Refusal::DeadlineExceeded { .. } => reply,
        }
    }
}

#[derive(Serialize)]
struct Body {
    error: Error,
}

#[derive(Serialize)]
struct Error {
    code: &'static str,
    message: String,
}

#[cfg(test)]
mod tests;
