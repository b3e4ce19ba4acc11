//! The reasons why a call can fail to return its callee's result, and their WIT representation.
//!
//! The WIT type is `bookshop:platform/call-error.call-error`. It is recognised by structure,
//! because component model types have no names.

pub mod wire;

#[cfg(test)]
mod tests;

use std::time::Duration;
use wasmtime::component::Val;
use wasmtime::component::types::Type;

/// A call failure. Each variant requires a different reaction from the caller.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// No such service or function: fix the name.
    #[error("{service}: {message}")]
    NotFound {
        /// The requested service.
        service: String,
        /// Description of the missing service or function.
        message: String,
    },
    /// The configuration does not allow the call: add the grant.
    #[error("{service}: {message}")]
    NotGranted {
        /// The service that lacks the grant.
        service: String,
        /// Description of the missing grant.
        message: String,
    },
    /// The arguments do not match the callee's types, or are too large: change the caller.
    #[error("{service}: {message}")]
    Incompatible {
        /// The callee.
        service: String,
        /// The offending part and the reason.
        message: String,
    },
    /// The callee is at its call limit: retry later.
    #[error("{service} is overloaded; try again in {} ms", .retry_after.as_millis())]
    Overloaded {
        /// The callee.
        service: String,
        /// Time after which a retry may succeed.
        retry_after: Duration,
    },
    /// The result did not arrive in time. The call may have had effects.
    #[error("{service}: {message}")]
    DeadlineExceeded {
        /// The callee.
        service: String,
        /// The limit that was exceeded.
        message: String,
    },
    /// The caller no longer needs the result.
    #[error("the call was cancelled")]
    Cancelled,
    /// The callee failed during the call: report it to its author.
    #[error("{service}: {message}")]
    Trapped {
        /// The callee.
        service: String,
        /// Description of the failure.
        message: String,
    },
    /// The callee is not running or is unreachable: retry later or on another host.
    #[error("{service} is unavailable: {message}")]
    Unavailable {
        /// The callee.
        service: String,
        /// The reason.
        message: String,
        /// Whether the call may have had effects.
        maybe_executed: bool,
    },
    /// The callee's leader is on another host.
    #[error("redirected to {to}")]
    Redirected {
        /// The host to send the call to.
        to: String,
    },
    /// The call chain is too deep, most likely because of a cycle: break the cycle.
    #[error("{service}: {message}")]
    HopLimit {
        /// The callee that was not called.
        service: String,
        /// The limit.
        message: String,
    },
    /// The idempotency key was already used for a different call, and nothing was executed: use a
    /// unique key for each call.
    #[error("{service}: {message}")]
    KeyReused {
        /// The callee.
        service: String,
        /// The earlier use of the key.
        message: String,
    },
    /// The idempotency key was already used and its result has expired. Nothing was executed: query
    /// the outcome of the earlier call.
    #[error("{service}: {message}")]
    KeyExpired {
        /// The callee.
        service: String,
        /// Description of how long results are retained.
        message: String,
    },
}

impl CallError {
    /// Returns the WIT case name, which is also the code in JSON responses.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::NotFound { .. } => "not-found",
            Self::NotGranted { .. } => "not-granted",
            Self::Incompatible { .. } => "incompatible",
            Self::Overloaded { .. } => "overloaded",
            Self::DeadlineExceeded { .. } => "deadline-exceeded",
            Self::Cancelled => "cancelled",
            Self::Trapped { .. } => "trapped",
            Self::Unavailable { .. } => "unavailable",
            Self::Redirected { .. } => "redirected",
            Self::HopLimit { .. } => "hop-limit",
            Self::KeyReused { .. } => "key-reused",
            Self::KeyExpired { .. } => "key-expired",
        }
    }

    /// Returns the affected service, if there is one.
    #[must_use]
    pub fn service(&self) -> Option<&str> {
        match self {
            Self::NotFound { service, .. }
            | Self::NotGranted { service, .. }
            | Self::Incompatible { service, .. }
            | Self::Overloaded { service, .. }
            | Self::DeadlineExceeded { service, .. }
            | Self::Trapped { service, .. }
            | Self::Unavailable { service, .. }
            | Self::HopLimit { service, .. }
            | Self::KeyReused { service, .. }
            | Self::KeyExpired { service, .. } => Some(service),
            Self::Cancelled | Self::Redirected { .. } => None,
        }
    }

    /// Returns whether the callee is at fault, as opposed to its caller, its host or overload.
    #[must_use]
    pub fn blames_callee(&self) -> bool {
        match self {
            Self::Trapped { .. }
            | Self::DeadlineExceeded { .. }
            | Self::Incompatible { .. }
            | Self::NotFound { .. } => true,
            Self::NotGranted { .. }
            | Self::Overloaded { .. }
            | Self::Cancelled
            | Self::Unavailable { .. }
            | Self::Redirected { .. }
            | Self::HopLimit { .. }
            | Self::KeyReused { .. }
            | Self::KeyExpired { .. } => false,
        }
    }

    /// Returns whether a retry with the same idempotency key must fail in the same way on any host.
    ///
    /// A key makes a retry safe after any failure. After these errors a retry is also pointless,
    /// and a host that has not seen the key yet must not get the chance to execute the call.
    #[must_use]
    pub fn is_final_for_key(&self) -> bool {
        match self {
            Self::KeyReused { .. } | Self::KeyExpired { .. } => true,
            Self::NotFound { .. }
            | Self::NotGranted { .. }
            | Self::Incompatible { .. }
            | Self::Overloaded { .. }
            | Self::DeadlineExceeded { .. }
            | Self::Cancelled
            | Self::Trapped { .. }
            | Self::Unavailable { .. }
            | Self::Redirected { .. }
            | Self::HopLimit { .. } => false,
        }
    }

    /// Adjusts this error for a retried call. If an earlier attempt may have been executed, the
    /// result must not claim that the call had no effect.
    #[must_use]
    pub fn after_attempt(self, was_maybe_executed: bool) -> Self {
        let (service, last) = match self {
            Self::Overloaded { service, .. } if was_maybe_executed => {
                (service, "it is overloaded".to_owned())
            }
            Self::Unavailable {
                service,
                message,
                maybe_executed: false,
            } if was_maybe_executed => (service, message),
            other => return other,
        };
        Self::Unavailable {
            service,
            message: format!(
                "an earlier attempt may have been executed, and the last one failed: {last}"
            ),
            maybe_executed: true,
        }
    }

    /// Adds the name of the remote host that returned this error to its message.
    #[must_use]
    pub fn on_host(mut self, host: &str) -> Self {
        match &mut self {
            Self::NotFound { message, .. }
            | Self::NotGranted { message, .. }
            | Self::Incompatible { message, .. }
            | Self::DeadlineExceeded { message, .. }
            | Self::Trapped { message, .. }
            | Self::Unavailable { message, .. }
            | Self::HopLimit { message, .. }
            | Self::KeyReused { message, .. }
            | Self::KeyExpired { message, .. } => *message = format!("on {host}: {message}"),
            Self::Overloaded { .. } | Self::Cancelled | Self::Redirected { .. } => {}
        }
        self
    }

    /// Converts this error to a value of `bookshop:platform/call-error.call-error`.
    #[must_use]
    pub fn to_value(&self) -> Val {
        let failure = |service: &str, message: &str| {
            Some(record([
                ("service", Val::String(service.into())),
                ("message", Val::String(message.into())),
            ]))
        };
        let payload = match self {
            Self::NotFound { service, message }
            | Self::NotGranted { service, message }
            | Self::Incompatible { service, message }
            | Self::DeadlineExceeded { service, message }
            | Self::Trapped { service, message }
            | Self::HopLimit { service, message }
            | Self::KeyReused { service, message }
            | Self::KeyExpired { service, message } => failure(service, message),
            Self::Overloaded {
                service,
                retry_after,
            } => Some(record([
                ("service", Val::String(service.clone())),
                (
                    "retry-after-ms",
                    Val::U64(u64::try_from(retry_after.as_millis()).unwrap_or(u64::MAX)),
                ),
            ])),
            Self::Cancelled => None,
            Self::Unavailable {
                service,
                message,
                maybe_executed,
            } => Some(record([
                ("service", Val::String(service.clone())),
                ("message", Val::String(message.clone())),
                ("maybe-executed", Val::Bool(*maybe_executed)),
            ])),
            Self::Redirected { to } => Some(Val::String(to.clone())),
        };
        Val::Variant(self.code().into(), payload.map(Box::new))
    }
}

fn record<const N: usize>(fields: [(&str, Val); N]) -> Val {
    Val::Record(
        fields
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .collect(),
    )
}

/// The position of a [`CallError`] in a function's result type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorPlace {
    /// The result's error type is `call-error` itself.
    Error,
    /// The result's error type is a variant with a case `call(call-error)`.
    Case,
    /// The result cannot hold one, so a failed call traps in the caller.
    None,
}

impl ErrorPlace {
    /// Finds the position in a function's result type.
    #[must_use]
    pub fn of(result: Option<&Type>) -> Self {
        let Some(Type::Result(result)) = result else {
            return Self::None;
        };
        let Some(error) = result.err() else {
            return Self::None;
        };
        if is_call_error(&error) {
            return Self::Error;
        }
        let Type::Variant(variant) = error else {
            return Self::None;
        };
        let call = variant.cases().find(|case| case.name == "call");
        if call
            .and_then(|case| case.ty)
            .is_some_and(|ty| is_call_error(&ty))
        {
            Self::Case
        } else {
            Self::None
        }
    }

    /// Returns the result value that carries `error` to the caller, if the type can hold it.
    #[must_use]
    pub fn result(self, error: &CallError) -> Option<Val> {
        let value = match self {
            Self::Error => error.to_value(),
            Self::Case => Val::Variant("call".into(), Some(Box::new(error.to_value()))),
            Self::None => return None,
        };
        Some(Val::Result(Err(Some(Box::new(value)))))
    }
}

/// Names of the cases of `call-error`, in order, with the names of their payload's fields.
const CASES: [(&str, &[&str]); 12] = [
    ("not-found", &["service", "message"]),
    ("not-granted", &["service", "message"]),
    ("incompatible", &["service", "message"]),
    ("overloaded", &["service", "retry-after-ms"]),
    ("deadline-exceeded", &["service", "message"]),
    ("cancelled", &[]),
    ("trapped", &["service", "message"]),
    ("unavailable", &["service", "message", "maybe-executed"]),
    ("redirected", &[]),
    ("hop-limit", &["service", "message"]),
    ("key-reused", &["service", "message"]),
    ("key-expired", &["service", "message"]),
];

fn is_call_error(ty: &Type) -> bool {
    let Type::Variant(variant) = ty else {
        return false;
    };
    variant.cases().len() == CASES.len()
        && variant.cases().zip(CASES).all(|(case, (name, fields))| {
            case.name == name
                && match (&case.ty, name) {
                    (None, "cancelled") | (Some(Type::String), "redirected") => true,
                    (Some(Type::Record(record)), _) => record
                        .fields()
                        .map(|field| field.name)
                        .eq(fields.iter().copied()),
                    (_, _) => false,
                }
        })
}
