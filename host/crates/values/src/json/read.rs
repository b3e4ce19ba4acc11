//! Converts JSON to values, guided by their shape. The JSON itself is not retained, so only the
//! values use memory. Every error gives the location and the expected type.

use super::deserialize::{ParseState, ValueSeed};
use crate::codec::Shape;
use serde::de::DeserializeSeed;
use serde_json::Value;
use wasmtime::component::Val;
use wasmtime::component::types::Type;

/// A JSON value does not match its type.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {message}")]
pub struct JsonError {
    /// The location: `$` is the root, and `$.items[0].quantity` is a nested value.
    pub path: String,
    /// The problem and the expected value.
    pub message: String,
}

/// Converts `json` to a value of type `ty`.
///
/// # Errors
/// The first location at which `json` does not match the type.
pub fn from_json(json: &Value, ty: &Type) -> Result<Val, JsonError> {
    let whole = |message: String| JsonError {
        path: Path::Root.to_string(),
        message,
    };
    let shape = Shape::of(ty).map_err(|error| whole(error.to_string()))?;
    let reading = ParseState::new(usize::MAX);
    let place = ValueSeed::new(&shape, &Path::Root, &reading);
    let read = place.deserialize(json);
    read.map_err(|error| reading.wrong().unwrap_or_else(|| whole(error.to_string())))
}

/// The path from the root to a nested value. It is formatted only for an error.
pub(super) enum Path<'a> {
    Root,
    Name(&'a Path<'a>, &'a str),
    Index(&'a Path<'a>, usize),
}

impl std::fmt::Display for Path<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Root => formatter.write_str("$"),
            Self::Name(parent, name) => {
                // WIT field names contain dashes, and user input may contain anything.
                let is_plain = name.chars().all(|character| {
                    character.is_ascii_alphanumeric() || matches!(character, '-' | '_')
                });
                if is_plain {
                    write!(formatter, "{parent}.{name}")
                } else {
                    write!(formatter, "{parent}[{name:?}]")
                }
            }
            Self::Index(parent, index) => write!(formatter, "{parent}[{index}]"),
        }
    }
}
