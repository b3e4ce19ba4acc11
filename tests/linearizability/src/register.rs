//! A model of one key of the shop's database (`wit/shop/database.wit`), as its clients see it.

use crate::{History, Model, Number, Verdict, check_keys};
use serde_json::Value;
use std::collections::BTreeMap;

/// A value and the revision that wrote it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Found {
    value: String,
    revision: u64,
}

/// The state of a key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub enum State {
    /// The key has no value.
    #[default]
    Absent,
    /// The key has a value.
    Present {
        /// The value, as JSON.
        value: String,
        /// The revision that wrote the value, or `None` if no client has observed it yet.
        revision: Option<u64>,
    },
}

impl State {
    /// Returns this state with its revision filled in from `found`, or `None` if the observation
    /// contradicts the state.
    fn refined(&self, found: Option<&Found>) -> Option<Self> {
        match (self, found) {
            (Self::Absent, None) => Some(Self::Absent),
            (Self::Present { value, revision }, Some(found)) => {
                let is_same = *value == found.value
                    && revision.is_none_or(|revision| revision == found.revision);
                is_same.then(|| Self::present(value, Some(found.revision)))
            }
            (Self::Absent, Some(_)) | (Self::Present { .. }, None) => None,
        }
    }

    fn present(value: &str, revision: Option<u64>) -> Self {
        let value = value.to_owned();
        Self::Present { value, revision }
    }

    /// Returns the state after a write with revision `given`, or `None` if that revision is not
    /// later than the current one.
    fn changed(&self, value: &str, given: Option<u64>) -> Option<Self> {
        let before = match self {
            Self::Absent => None,
            Self::Present { revision, .. } => *revision,
        };
        let is_later = match (before, given) {
            (Some(before), Some(given)) => before < given,
            (None, _) | (_, None) => true,
        };
        is_later.then(|| Self::present(value, given))
    }

    /// Returns whether the key has the expected revision, or `None` if that is unknown.
    fn has(&self, expected: Option<u64>) -> Option<bool> {
        match self {
            Self::Absent => Some(expected.is_none()),
            Self::Present { revision: None, .. } if expected.is_some() => None,
            Self::Present { revision, .. } => Some(*revision == expected),
        }
    }
}

/// A call on one key. Its result is `None` if unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Operation {
    /// Reads the value.
    Get(Option<Option<Found>>),
    /// Writes a value and returns the new revision.
    Set(String, Option<u64>),
    /// Writes a value if the key exists.
    Update(String, Option<Option<u64>>),
    /// Deletes the value if the key exists.
    Delete(Option<Option<u64>>),
    /// Writes or deletes the value if the key has the expected revision. Otherwise returns the
    /// current value.
    Swap {
        /// The expected revision.
        expected: Option<u64>,
        /// The new value, or `None` to delete.
        value: Option<String>,
        /// The new revision, or the conflicting value.
        done: Option<Result<u64, Option<Found>>>,
    },
}

impl Operation {
    /// Parses an operation from a function's JSON arguments and result. Returns `None` for other
    /// functions, or if the result shows that nothing was done.
    #[must_use]
    pub fn read(function: &str, arguments: &Value, result: Option<&Value>) -> Option<Self> {
        let value = || arguments[1].to_string();
        let ok = match result {
            Some(result) => match result.get("ok") {
                Some(ok) => Some(ok),
                None if function == "compare-and-swap" => None,
                None => return None,
            },
            None => None,
        };
        Some(match function {
            "get" => Self::Get(ok.map(found)),
            "set" => Self::Set(value(), ok.and_then(Value::as_u64)),
            "update" => Self::Update(value(), ok.map(Value::as_u64)),
            "delete" => Self::Delete(ok.map(Value::as_u64)),
            "compare-and-swap" => Self::Swap {
                expected: arguments[1].as_u64(),
                value: Some(&arguments[2])
                    .filter(|value| !value.is_null())
                    .map(Value::to_string),
                done: match (ok, result) {
                    (Some(revision), _) => Some(Ok(revision.as_u64()?)),
                    (None, Some(result)) => Some(Err(found(result["err"].get("conflict")?))),
                    (None, None) => None,
                },
            },
            _ => return None,
        })
    }
}

fn found(entry: &Value) -> Option<Found> {
    Some(Found {
        value: entry.get("value")?.to_string(),
        revision: entry.get("revision")?.as_u64()?,
    })
}

/// The sequential model of one key.
#[derive(Debug)]
pub struct Register;

impl Model for Register {
    type State = State;
    type Operation = Operation;

    fn step(state: &State, operation: &Operation) -> Option<State> {
        let is_absent = *state == State::Absent;
        match operation {
            Operation::Get(None) => Some(state.clone()),
            Operation::Get(Some(found)) => state.refined(found.as_ref()),
            Operation::Set(value, revision) => state.changed(value, *revision),
            Operation::Update(_, None) if is_absent => Some(State::Absent),
            Operation::Update(value, None) => state.changed(value, None),
            Operation::Update(_, Some(None)) => is_absent.then_some(State::Absent),
            Operation::Update(value, Some(revision)) => {
                let changed = state.changed(value, *revision);
                changed.filter(|_| !is_absent)
            }
            Operation::Delete(None) => Some(State::Absent),
            Operation::Delete(Some(revision)) => {
                (is_absent == revision.is_none()).then_some(State::Absent)
            }
            Operation::Swap {
                expected,
                value,
                done,
            } => match (done, state.has(*expected)) {
                (Some(Err(other)), None | Some(false)) => {
                    let is_other = other.as_ref().map(|found| found.revision) != *expected;
                    state.refined(other.as_ref()).filter(|_| is_other)
                }
                (Some(Err(_)), Some(true)) | (Some(Ok(_)), Some(false)) => None,
                // The result is unknown. A swap that changed nothing is equivalent to one that
                // never ran.
                (None, Some(false)) => Some(state.clone()),
                (done, _) => {
                    let revision = done.as_ref().and_then(|done| done.clone().ok());
                    match value {
                        Some(value) => state.changed(value, revision),
                        None => Some(State::Absent),
                    }
                }
            },
        }
    }
}

/// Per-key histories of clients that call the single-key functions of [`Operation`].
#[derive(Debug, Default)]
pub struct Registers {
    histories: BTreeMap<String, History<Operation>>,
}

/// A call that has started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Begun {
    key: String,
    number: Number,
    function: String,
    arguments: Value,
}

impl Registers {
    /// Records the start of a call. Returns `None` if the function is not an [`Operation`].
    pub fn begin(&mut self, function: &str, arguments: &Value) -> Option<Begun> {
        let operation = Operation::read(function, arguments, None)?;
        let key = arguments[0].as_str()?.to_owned();
        let number = self
            .histories
            .entry(key.clone())
            .or_default()
            .begin(operation);
        Some(Begun {
            key,
            number,
            function: function.to_owned(),
            arguments: arguments.clone(),
        })
    }

    /// Records the result of a call.
    pub fn end(&mut self, begun: &Begun, result: &Value) {
        let history = self.histories.entry(begun.key.clone()).or_default();
        match Operation::read(&begun.function, &begun.arguments, Some(result)) {
            Some(operation) => history.end(begun.number, operation),
            None => history.forget(begun.number),
        }
    }

    /// Discards a call that was not executed.
    pub fn forget(&mut self, begun: &Begun) {
        self.histories
            .entry(begun.key.clone())
            .or_default()
            .forget(begun.number);
    }

    /// Returns the number of calls that have a result.
    #[must_use]
    pub fn ended(&self) -> usize {
        self.histories.values().map(History::ended).sum()
    }

    /// Checks the histories of all keys.
    ///
    /// # Errors
    /// See [`check_keys`].
    pub fn check(&self) -> Result<(), (String, Verdict<Operation>)> {
        check_keys::<Register>(&self.histories)
    }
}
