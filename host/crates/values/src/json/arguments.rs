//! Parses a function's arguments from a JSON array (by position) or object (by name).
//!
//! A first pass validates the syntax without building values. Invalid JSON anywhere in the input is
//! therefore reported as such, before any memory is allocated for values.

use super::JsonError;
use super::deserialize::{Name, ParseState, ValueSeed};
use super::read::Path;
use crate::codec::Shape;
use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor,
};
use std::fmt;
use wasmtime::component::Val;

/// The reason that the arguments cannot be parsed.
#[derive(Debug)]
pub enum ArgumentsError {
    /// The input is not JSON.
    NotJson(serde_json::Error),
    /// The JSON is neither an array nor an object.
    NoArguments,
    /// The array has the wrong number of elements, given here.
    Count(usize),
    /// The object has a member that is not a parameter.
    Unknown(String),
    /// The object lacks the parameter at this index.
    Missing(usize),
    /// The argument at this index has the wrong type.
    Wrong(usize, JsonError),
    /// The arguments exceed the limit. Holds their size as counted by
    /// [`value_bytes`](crate::payload::value_bytes).
    TooLarge(usize),
}

/// Parses one argument per parameter, up to `bytes_max` bytes in total. Empty input means no
/// arguments.
///
/// # Errors
/// See [`ArgumentsError`]. Values beyond the limit are counted but not stored.
pub fn arguments(
    text: &[u8],
    parameters: &[(String, Shape)],
    bytes_max: usize,
) -> Result<Vec<Val>, ArgumentsError> {
    if text.is_empty() {
        return match parameters {
            [] => Ok(Vec::new()),
            _ => Err(ArgumentsError::Count(0)),
        };
    }
    let mut json = serde_json::Deserializer::from_slice(text);
    let outline = OutlineVisitor(parameters).deserialize(&mut json);
    let outline = outline.and_then(|outline| json.end().map(|()| outline));
    match outline.map_err(ArgumentsError::NotJson)? {
        Outline::Scalar => return Err(ArgumentsError::NoArguments),
        Outline::Array(count) if count != parameters.len() => {
            return Err(ArgumentsError::Count(count));
        }
        Outline::Object(Some(unknown)) => return Err(ArgumentsError::Unknown(unknown)),
        Outline::Array(_) | Outline::Object(None) => {}
    }
    let reading = ParseState::new(bytes_max);
    let mut arguments = Arguments {
        parameters,
        reading: &reading,
        place: 0,
    };
    let read = (&mut arguments).deserialize(&mut serde_json::Deserializer::from_slice(text));
    let place = arguments.place;
    let read = read.map_err(|error| match reading.wrong() {
        Some(wrong) => ArgumentsError::Wrong(place, wrong),
        None => ArgumentsError::NotJson(error),
    })?;
    if reading.is_over() {
        return Err(ArgumentsError::TooLarge(reading.bytes()));
    }
    let given = read.into_iter().zip(parameters).enumerate();
    let given = given.map(|(place, (value, (_, shape)))| match (value, shape) {
        (Some(value), _) => Ok(value),
        // Treated like a missing record field.
        (None, Shape::Option(_)) => Ok(Val::Option(None)),
        (None, _) => Err(ArgumentsError::Missing(place)),
    });
    given.collect()
}

/// The top-level structure of the input.
enum Outline {
    /// An array with this many elements.
    Array(usize),
    /// An object, with its first member that is not a parameter.
    Object(Option<String>),
    Scalar,
}

struct OutlineVisitor<'a>(&'a [(String, Shape)]);

impl<'de> DeserializeSeed<'de> for OutlineVisitor<'_> {
    type Value = Outline;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Outline, D::Error> {
        json.deserialize_any(self)
    }
}

/// Implements the visitor methods for scalars.
macro_rules! scalars {
    ($value:expr) => {
        fn visit_unit<E: Error>(self) -> Result<Self::Value, E> {
            Ok($value)
        }
        fn visit_bool<E: Error>(self, _: bool) -> Result<Self::Value, E> {
            Ok($value)
        }
        fn visit_i64<E: Error>(self, _: i64) -> Result<Self::Value, E> {
            Ok($value)
        }
        fn visit_u64<E: Error>(self, _: u64) -> Result<Self::Value, E> {
            Ok($value)
        }
        fn visit_f64<E: Error>(self, _: f64) -> Result<Self::Value, E> {
            Ok($value)
        }
        fn visit_str<E: Error>(self, _: &str) -> Result<Self::Value, E> {
            Ok($value)
        }
    };
}

impl<'de> Visitor<'de> for OutlineVisitor<'_> {
    type Value = Outline;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("JSON")
    }

    scalars!(Outline::Scalar);

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Outline, A::Error> {
        let mut count = 0;
        while items.next_element::<SkippedValue>()?.is_some() {
            count += 1;
        }
        Ok(Outline::Array(count))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Outline, A::Error> {
        let mut unknown = None;
        while let Some(found) = members.next_key_seed(Name(self.0))? {
            unknown = unknown.or(found.err());
            members.next_value::<SkippedValue>()?;
        }
        Ok(Outline::Object(unknown))
    }
}

/// Any JSON value, parsed up to the parser's depth limit and discarded.
struct SkippedValue;

impl<'de> Deserialize<'de> for SkippedValue {
    fn deserialize<D: Deserializer<'de>>(json: D) -> Result<Self, D::Error> {
        json.deserialize_any(Self)
    }
}

impl<'de> Visitor<'de> for SkippedValue {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("JSON")
    }

    scalars!(Self);

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self, A::Error> {
        while members.next_entry::<IgnoredAny, Self>()?.is_some() {}
        Ok(self)
    }
}

/// Reads the arguments from input with a valid outline.
struct Arguments<'a> {
    parameters: &'a [(String, Shape)],
    reading: &'a ParseState,
    /// The index of the argument being read.
    place: usize,
}

impl<'de> DeserializeSeed<'de> for &mut Arguments<'_> {
    type Value = Vec<Option<Val>>;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Arguments<'_> {
    type Value = Vec<Option<Val>>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an array or an object")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let mut values = Vec::with_capacity(self.parameters.len());
        for (place, (_, shape)) in self.parameters.iter().enumerate() {
            self.place = place;
            values.push(items.next_element_seed(ValueSeed::new(
                shape,
                &Path::Root,
                self.reading,
            ))?);
        }
        Ok(values)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        let mut values = vec![None; self.parameters.len()];
        while let Some(found) = members.next_key_seed(Name(self.parameters))? {
            let Ok(place) = found else { continue };
            self.place = place;
            let shape = &self.parameters[place].1;
            let value =
                members.next_value_seed(ValueSeed::new(shape, &Path::Root, self.reading))?;
            values[place] = Some(value);
        }
        Ok(values)
    }
}
