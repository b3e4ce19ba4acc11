//! The registry's rejections in their JSON form, and the errors that callers receive.

use super::RegistryError;
use serde::Deserialize;

/// A `result` in JSON.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum JsonResult<T, E> {
    Ok(T),
    Err(E),
}

impl<T, E> JsonResult<T, E> {
    pub(crate) fn into_result<F: From<E>>(self) -> Result<T, F> {
        match self {
            Self::Ok(value) => Ok(value),
            Self::Err(error) => Err(error.into()),
        }
    }
}

/// `refusal` of the registry.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Refusal {
    Superseded(u64),
    Unchanged(u64),
    Invalid(String),
    TooLarge(Excess),
    NotAllowed(String),
}

#[derive(Debug, Deserialize)]
pub(super) struct Excess {
    what: String,
    actual: u64,
    most: u64,
}

/// `turn-refusal` of the registry.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum LeaseRefusal {
    Busy(String),
    Superseded(u64),
    Failed(String),
    NotAllowed(String),
}

/// A failure to apply a cluster file.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// The base revision is no longer active. Compare with the new one and decide again.
    #[error("conflict: revision {0} was applied first; review its changes and apply again")]
    Superseded(u64),
    /// The same file is already active as this revision.
    #[error("no changes: revision {0} is identical")]
    Unchanged(u64),
    /// The request is invalid and can never be applied.
    #[error("{0}")]
    Invalid(String),
    /// The request exceeds a size limit.
    #[error("too large: {what} is {actual}, and the limit is {most}")]
    TooLarge {
        /// The quantity that is too large.
        what: String,
        /// Its actual value.
        actual: u64,
        /// Its limit.
        most: u64,
    },
    /// The registry does not recognize the caller as a host.
    #[error("{0} is not a host, and only hosts may do this")]
    NotAllowed(String),
    /// The registry call failed.
    #[error(transparent)]
    Registry(#[from] RegistryError),
}

impl From<Refusal> for ApplyError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Superseded(revision) => Self::Superseded(revision),
            Refusal::Unchanged(revision) => Self::Unchanged(revision),
            Refusal::Invalid(message) => Self::Invalid(message),
            Refusal::TooLarge(Excess { what, actual, most }) => {
                Self::TooLarge { what, actual, most }
            }
            Refusal::NotAllowed(caller) => Self::NotAllowed(caller),
        }
    }
}

/// A failure to get the turn.
#[derive(Debug, thiserror::Error)]
pub enum LeaseError {
    /// The named host holds the turn. Retry later.
    #[error("{0} has the turn")]
    Busy(String),
    /// Another revision is active. Switch to that one instead.
    #[error("revision {0} is active now")]
    Superseded(u64),
    /// The named host could not run the revision. Wait for a newer one.
    #[error("{0} could not run this revision")]
    Failed(String),
    /// The registry does not recognize the caller as a host.
    #[error("{0} is not a host, and only hosts may do this")]
    NotAllowed(String),
    /// The registry call failed.
    #[error(transparent)]
    Registry(#[from] RegistryError),
}

impl From<LeaseRefusal> for LeaseError {
    fn from(refusal: LeaseRefusal) -> Self {
        match refusal {
            LeaseRefusal::Busy(host) => Self::Busy(host),
            LeaseRefusal::Superseded(revision) => Self::Superseded(revision),
            LeaseRefusal::Failed(host) => Self::Failed(host),
            LeaseRefusal::NotAllowed(caller) => Self::NotAllowed(caller),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[track_caller]
    fn applied(answer: Value, expected: &str) {
        let answer: JsonResult<u64, Refusal> =
            serde_json::from_value(answer).expect("a valid result");
        let said = match answer.into_result::<ApplyError>() {
            Ok(revision) => revision.to_string(),
            Err(error) => error.to_string(),
        };
        assert_eq!(said, expected);
    }

    #[test]
    fn answers_to_apply_are_understood() {
        applied(json!({ "ok": 7 }), "7");
        applied(
            json!({ "err": { "superseded": 3 } }),
            "conflict: revision 3 was applied first; review its changes and apply again",
        );
        applied(
            json!({ "err": { "unchanged": 3 } }),
            "no changes: revision 3 is identical",
        );
        applied(json!({ "err": { "invalid": "no" } }), "no");
        applied(
            json!({ "err": { "too-large": { "what": "config-bytes", "actual": 9, "most": 8 } } }),
            "too large: config-bytes is 9, and the limit is 8",
        );
        applied(
            json!({ "err": { "not-allowed": "api" } }),
            "api is not a host, and only hosts may do this",
        );
    }

    #[track_caller]
    fn taken(answer: Value, expected: &str) {
        let answer: JsonResult<(), LeaseRefusal> =
            serde_json::from_value(answer).expect("a valid result");
        let said = match answer.into_result::<LeaseError>() {
            Ok(()) => "taken".to_owned(),
            Err(error) => error.to_string(),
        };
        assert_eq!(said, expected);
    }

    #[test]
    fn answers_to_take_turn_are_understood() {
        taken(json!({ "ok": null }), "taken");
        taken(json!({ "err": { "busy": "beta" } }), "beta has the turn");
        taken(
            json!({ "err": { "superseded": 3 } }),
            "revision 3 is active now",
        );
        taken(
            json!({ "err": { "failed": "beta" } }),
            "beta could not run this revision",
        );
        taken(
            json!({ "err": { "not-allowed": "api" } }),
            "api is not a host, and only hosts may do this",
        );
    }
}
