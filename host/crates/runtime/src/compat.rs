//! Decides whether values written with one type can be read with another, and how.
//!
//! Caller and callee may have been built against different versions of an interface, because either
//! can be replaced while the other keeps running. The component model has no such subtyping, so the
//! host applies these rules and uses [`coercion`] to convert values in transit:
//!
//! - Equal types are compatible.
//! - A record may lack a field that its reader has if the field is an `option`, which then reads as
//!   `none`. A field that the reader lacks is dropped.
//! - The reader of a variant, enum or flags type may have more cases than the writer, but must have
//!   all of the writer's cases.
//! - Numeric types, names and the order of shared members must not change.
//!
//! The caller writes the arguments and the callee writes the results. `async` is a calling
//! convention and does not affect compatibility.

use bookshop_values::codec::{FunctionTypes, MessageType, Shape};
use std::fmt;
use wasmtime::component::types::{ComponentFunc, Type};

mod coercion;

#[cfg(test)]
mod tests;

pub use coercion::CallCoercion;
use coercion::Coercion;

/// The reason why two signatures are incompatible.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {rule}")]
pub struct Mismatch {
    /// The location in the signature, for example `parameter order, field items, element`.
    pub place: String,
    /// The rule that is violated at that location.
    pub rule: Rule,
}

/// A side of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// The importing component or an external client.
    Caller,
    /// The exporting component.
    Callee,
}

impl fmt::Display for Side {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Caller => "the caller",
            Self::Callee => "the callee",
        })
    }
}

/// A violated compatibility rule.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Rule {
    /// The types differ.
    #[error("the caller uses {caller}, the callee {callee}")]
    Type {
        /// The caller's type at that location.
        caller: String,
        /// The callee's type at that location.
        callee: String,
    },
    /// A required field is missing.
    #[error(
        "{reader} requires the field {field}, which {writer} does not provide; only a field of type option may be missing"
    )]
    FieldMissing {
        /// The side that requires the field.
        reader: Side,
        /// The side that lacks the field.
        writer: Side,
        /// The field's name.
        field: String,
    },
    /// The writer has a case that the reader cannot decode.
    #[error("{writer} may send the {kind} {name}, which {reader} does not know")]
    Unknown {
        /// The side that lacks the case.
        reader: Side,
        /// The side that may send the case.
        writer: Side,
        /// `case` or `flag`.
        kind: &'static str,
        /// The name of the case or flag.
        name: String,
    },
    /// Fields or cases have been reordered.
    #[error("the {kind}s {first} and {second} have been swapped; their order must not change")]
    Order {
        /// `field`, `case` or `flag`.
        kind: &'static str,
        /// The first of the two swapped names.
        first: String,
        /// The second of the two swapped names.
        second: String,
    },
}

/// Returns the conversions needed to call a function that has the `callee` types from code built
/// with the `caller` types.
///
/// # Errors
/// The first incompatibility found.
pub fn fit(caller: &FunctionTypes, callee: &FunctionTypes) -> Result<CallCoercion, Mismatch> {
    let arguments = message(
        &caller.arguments,
        &callee.arguments,
        ValueDirection::to_callee(),
        "parameter",
    )?;
    let results = message(
        &callee.results,
        &caller.results,
        ValueDirection::to_caller(),
        "result",
    )?;
    Ok(CallCoercion { arguments, results })
}

/// The direction in which values travel.
#[derive(Debug, Clone, Copy)]
struct ValueDirection {
    writer: Side,
    reader: Side,
}

impl ValueDirection {
    fn to_callee() -> Self {
        Self {
            writer: Side::Caller,
            reader: Side::Callee,
        }
    }

    fn to_caller() -> Self {
        Self {
            writer: Side::Callee,
            reader: Side::Caller,
        }
    }

    fn different<T>(self, place: &str, writer: String, reader: String) -> Result<T, Mismatch> {
        let (caller, callee) = match self.writer {
            Side::Caller => (writer, reader),
            Side::Callee => (reader, writer),
        };
        let rule = Rule::Type { caller, callee };
        refused(place, rule)
    }
}

fn refused<T>(place: &str, rule: Rule) -> Result<T, Mismatch> {
    Err(Mismatch {
        place: place.to_owned(),
        rule,
    })
}

fn message(
    writer: &MessageType,
    reader: &MessageType,
    way: ValueDirection,
    part: &str,
) -> Result<Vec<Coercion>, Mismatch> {
    let (ours, theirs) = (writer.parts(), reader.parts());
    let count = |count: usize| match count {
        1 => format!("1 {part}"),
        count => format!("{count} {part}s"),
    };
    if ours.len() != theirs.len() {
        return way.different("signature", count(ours.len()), count(theirs.len()));
    }
    let one = |((name, ours), (other, theirs)): (&(String, Shape), &(String, Shape))| {
        if name != other {
            let named = |name: &str| format!("{part} {name}");
            return way.different("signature", named(name), named(other));
        }
        // The name of a result is empty.
        let place = format!("{part} {name}");
        shape(place.trim_end(), ours, theirs, way)
    };
    ours.iter().zip(theirs).map(one).collect()
}

fn shape(
    place: &str,
    writer: &Shape,
    reader: &Shape,
    way: ValueDirection,
) -> Result<Coercion, Mismatch> {
    if writer == reader {
        return Ok(Coercion::Same);
    }
    let inner = |step: &str, writer: &Shape, reader: &Shape| {
        shape(&format!("{place}, {step}"), writer, reader, way)
    };
    Ok(match (writer, reader) {
        (Shape::List(writer), Shape::List(reader)) => {
            Coercion::list(inner("element", writer, reader)?)
        }
        (Shape::FixedList(writer, count), Shape::FixedList(reader, other)) if count == other => {
            Coercion::list(inner("element", writer, reader)?)
        }
        (Shape::Map(key, value), Shape::Map(other_key, other_value)) => Coercion::map(
            inner("key", key, other_key)?,
            inner("value", value, other_value)?,
        ),
        (Shape::Option(writer), Shape::Option(reader)) => {
            Coercion::option(inner("some", writer, reader)?)
        }
        (Shape::Record(writer), Shape::Record(reader)) => record(place, writer, reader, way)?,
        (Shape::Tuple(writer), Shape::Tuple(reader)) if writer.len() == reader.len() => {
            let elements = writer.iter().zip(reader).enumerate();
            let element =
                |(index, (writer, reader))| inner(&format!("element {index}"), writer, reader);
            Coercion::tuple(elements.map(element).collect::<Result<_, _>>()?)
        }
        (Shape::Variant(writer), Shape::Variant(reader)) => variant(place, writer, reader, way)?,
        (Shape::Enum(writer), Shape::Enum(reader)) => names(place, writer, reader, "case", way)?,
        (Shape::Flags(writer), Shape::Flags(reader)) => names(place, writer, reader, "flag", way)?,
        (Shape::Result(ok, error), Shape::Result(other_ok, other_error)) => Coercion::result(
            payload(
                &format!("{place}, ok"),
                ok.as_deref(),
                other_ok.as_deref(),
                way,
            )?,
            payload(
                &format!("{place}, error"),
                error.as_deref(),
                other_error.as_deref(),
                way,
            )?,
        ),
        _ => return way.different(place, writer.to_string(), reader.to_string()),
    })
}

fn record(
    place: &str,
    writer: &[(String, Shape)],
    reader: &[(String, Shape)],
    way: ValueDirection,
) -> Result<Coercion, Mismatch> {
    let mut order = OrderCheck::new("field");
    let field = |(name, theirs): &(String, Shape)| {
        let found = writer.iter().position(|(other, _)| other == name);
        let Some(index) = found else {
            if matches!(theirs, Shape::Option(_)) {
                return Ok((name.clone(), None));
            }
            let rule = Rule::FieldMissing {
                reader: way.reader,
                writer: way.writer,
                field: name.clone(),
            };
            return refused(place, rule);
        };
        order.next(place, index, name)?;
        let coercion = shape(
            &format!("{place}, field {name}"),
            &writer[index].1,
            theirs,
            way,
        )?;
        Ok((name.clone(), Some((index, coercion))))
    };
    let fields = reader.iter().map(field).collect::<Result<_, _>>()?;
    Ok(Coercion::Record(fields))
}

fn variant(
    place: &str,
    writer: &[(String, Option<Shape>)],
    reader: &[(String, Option<Shape>)],
    way: ValueDirection,
) -> Result<Coercion, Mismatch> {
    let mut order = OrderCheck::new("case");
    let case = |(name, ours): &(String, Option<Shape>)| {
        let index = known(
            place,
            name,
            reader.iter().map(|(name, _)| name),
            "case",
            way,
        )?;
        order.next(place, index, name)?;
        let theirs = reader[index].1.as_ref();
        let place = format!("{place}, case {name}");
        Ok((name.clone(), payload(&place, ours.as_ref(), theirs, way)?))
    };
    let cases = writer.iter().map(case).collect::<Result<_, _>>()?;
    Ok(Coercion::variant(cases))
}

/// Enum and flags values identify their cases by name, so they need no conversion.
fn names(
    place: &str,
    writer: &[String],
    reader: &[String],
    kind: &'static str,
    way: ValueDirection,
) -> Result<Coercion, Mismatch> {
    let mut order = OrderCheck::new(kind);
    for name in writer {
        let index = known(place, name, reader.iter(), kind, way)?;
        order.next(place, index, name)?;
    }
    Ok(Coercion::Same)
}

/// Returns the reader's index for one of the writer's cases.
fn known<'a>(
    place: &str,
    name: &str,
    mut reader: impl Iterator<Item = &'a String>,
    kind: &'static str,
    way: ValueDirection,
) -> Result<usize, Mismatch> {
    reader.position(|other| other == name).map_or_else(
        || {
            let rule = Rule::Unknown {
                reader: way.reader,
                writer: way.writer,
                kind,
                name: name.to_owned(),
            };
            refused(place, rule)
        },
        Ok,
    )
}

fn payload(
    place: &str,
    writer: Option<&Shape>,
    reader: Option<&Shape>,
    way: ValueDirection,
) -> Result<Coercion, Mismatch> {
    let show = |shape: Option<&Shape>| shape.map_or_else(|| "nothing".to_owned(), Shape::to_string);
    match (writer, reader) {
        (None, None) => Ok(Coercion::Same),
        (Some(writer), Some(reader)) => shape(place, writer, reader, way),
        (writer, reader) => way.different(place, show(writer), show(reader)),
    }
}

/// Checks that shared fields or cases appear in the same order on both sides.
struct OrderCheck {
    kind: &'static str,
    last: Option<(usize, String)>,
}

impl OrderCheck {
    fn new(kind: &'static str) -> Self {
        Self { kind, last: None }
    }

    fn next(&mut self, place: &str, index: usize, name: &str) -> Result<(), Mismatch> {
        match self.last.replace((index, name.to_owned())) {
            Some((before, first)) if before > index => {
                let rule = Rule::Order {
                    kind: self.kind,
                    first,
                    second: name.to_owned(),
                };
                refused(place, rule)
            }
            Some(_) | None => Ok(()),
        }
    }
}

/// Describes the first part of a signature that is not a plain value.
///
/// Such a function cannot be called from another service, because a resource, stream or future is
/// valid only in its own instance.
#[must_use]
pub(crate) fn not_a_value(function: &ComponentFunc) -> Option<String> {
    let parameter = function
        .params()
        .find_map(|(name, ty)| handle_in(&ty).map(|what| format!("parameter {name} has {what}")));
    parameter.or_else(|| {
        function
            .results()
            .find_map(|ty| handle_in(&ty).map(|what| format!("the result has {what}")))
    })
}

fn handle_in(ty: &Type) -> Option<&'static str> {
    match ty {
        Type::Own(_) => Some("a resource"),
        Type::Borrow(_) => Some("a borrowed resource"),
        Type::Future(_) => Some("a future"),
        Type::Stream(_) => Some("a stream"),
        Type::ErrorContext => Some("an error-context"),
        Type::List(inner) => handle_in(&inner.ty()),
        Type::FixedLengthList(inner) => handle_in(&inner.ty()),
        Type::Map(inner) => handle_in(&inner.key()).or_else(|| handle_in(&inner.value())),
        Type::Option(inner) => handle_in(&inner.ty()),
        Type::Tuple(inner) => inner.types().find_map(|ty| handle_in(&ty)),
        Type::Record(inner) => inner.fields().find_map(|field| handle_in(&field.ty)),
        Type::Variant(inner) => inner
            .cases()
            .find_map(|case| case.ty.and_then(|ty| handle_in(&ty))),
        Type::Result(inner) => inner
            .ok()
            .and_then(|ty| handle_in(&ty))
            .or_else(|| inner.err().and_then(|ty| handle_in(&ty))),
        Type::Enum(_)
        | Type::Flags(_)
        | Type::Bool
        | Type::S8
        | Type::U8
        | Type::S16
        | Type::U16
        | Type::S32
        | Type::U32
        | Type::S64
        | Type::U64
        | Type::Float32
        | Type::Float64
        | Type::Char
        | Type::String => None,
    }
}
