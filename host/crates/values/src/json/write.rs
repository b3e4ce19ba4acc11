//! Converts values to JSON, guided by their shape. Writes directly to a `serde` serializer, or
//! builds a tree for further processing.

use super::{EXACT_MAX, INFINITY, NEGATIVE_INFINITY, NOT_A_NUMBER};
use crate::codec::Shape;
use serde::{Serialize, Serializer};
use serde_json::Value;
use std::collections::BTreeMap;
use wasmtime::component::Val;
use wasmtime::component::types::Type;

/// Converts `value`, which has type `ty`, to JSON.
#[must_use]
pub fn to_json(value: &Val, ty: &Type) -> Value {
    // Components whose functions use resources or streams are rejected at load time, so no such
    // value can occur.
    let shape = Shape::of(ty).ok();
    let written = shape.map(|shape| serde_json::to_value(ShapedValue::new(value, &shape)));
    written.and_then(Result::ok).unwrap_or_default()
}

/// A serializable value with its shape.
pub struct ShapedValue<'a> {
    value: &'a Val,
    shape: &'a Shape,
}

impl<'a> ShapedValue<'a> {
    /// Pairs `value` with `shape`, which must be its shape.
    #[must_use]
    pub fn new(value: &'a Val, shape: &'a Shape) -> Self {
        Self { value, shape }
    }
}

/// Wasmtime derives both the value and the type from the same declaration.
const MATCHES: &str = "a value matches the type that it was created with";

impl Serialize for ShapedValue<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match (self.value, self.shape) {
            (Val::Bool(value), _) => to.serialize_bool(*value),
            (Val::S8(value), _) => to.serialize_i8(*value),
            (Val::U8(value), _) => to.serialize_u8(*value),
            (Val::S16(value), _) => to.serialize_i16(*value),
            (Val::U16(value), _) => to.serialize_u16(*value),
            (Val::S32(value), _) => to.serialize_i32(*value),
            (Val::U32(value), _) => to.serialize_u32(*value),
            (Val::S64(value), _) if value.unsigned_abs() > EXACT_MAX => to.collect_str(value),
            (Val::S64(value), _) => to.serialize_i64(*value),
            (Val::U64(value), _) if *value > EXACT_MAX => to.collect_str(value),
            (Val::U64(value), _) => to.serialize_u64(*value),
            // An `f32` of 0.1 widens to 0.10000000149011612. Going through its shortest decimal
            // form keeps only the significant digits.
            (Val::Float32(value), _) => {
                let shortest = value.to_string().parse().unwrap_or((*value).into());
                float(shortest, to)
            }
            (Val::Float64(value), _) => float(*value, to),
            (Val::Char(value), _) => to.serialize_char(*value),
            (Val::String(value), _) => to.serialize_str(value),
            (Val::List(items), Shape::List(item))
            | (Val::FixedLengthList(items), Shape::FixedList(item, _)) => {
                to.collect_seq(items.iter().map(|value| ShapedValue::new(value, item)))
            }
            (Val::Map(entries), Shape::Map(key, value)) if **key == Shape::String => {
                let mut members = BTreeMap::new();
                for (name, part) in entries {
                    match name {
                        Val::String(name) => members.insert(name, ShapedValue::new(part, value)),
                        _ => unreachable!("{MATCHES}"),
                    };
                }
                to.collect_map(members)
            }
            (Val::Map(entries), Shape::Map(key, value)) => {
                to.collect_seq(entries.iter().map(|(name, part)| {
                    (ShapedValue::new(name, key), ShapedValue::new(part, value))
                }))
            }
            (Val::Record(fields), Shape::Record(shapes)) => {
                let mut fields: Vec<_> = fields
                    .iter()
                    .zip(shapes)
                    .map(|((name, value), (_, shape))| (name, ShapedValue::new(value, shape)))
                    .collect();
                // Sort by name, to match the member order of a JSON tree.
                fields.sort_unstable_by_key(|(name, _)| *name);
                to.collect_map(fields)
            }
            (Val::Tuple(items), Shape::Tuple(shapes)) => {
                let items = items.iter().zip(shapes);
                to.collect_seq(items.map(|(value, shape)| ShapedValue::new(value, shape)))
            }
            (Val::Variant(case, payload), Shape::Variant(cases)) => {
                let shape = cases.iter().find(|(name, _)| name == case);
                match (payload, shape.and_then(|(_, shape)| shape.as_ref())) {
                    (Some(payload), Some(shape)) => {
                        to.collect_map([(case, ShapedValue::new(payload, shape))])
                    }
                    (Some(_), None) | (None, _) => to.serialize_str(case),
                }
            }
            (Val::Enum(case), _) => to.serialize_str(case),
            (Val::Option(None), _) => to.serialize_unit(),
            (Val::Option(Some(value)), Shape::Option(inner)) => {
                let value = ShapedValue::new(value, inner);
                // Without the wrapper `some(none)` and `none` would both be null.
                match **inner {
                    Shape::Option(_) => to.collect_map([("some", value)]),
                    _ => value.serialize(to),
                }
            }
            (Val::Result(value), Shape::Result(ok, error)) => {
                let (name, payload, shape) = match value {
                    Ok(payload) => ("ok", payload, ok),
                    Err(payload) => ("err", payload, error),
                };
                let payload = payload.as_deref().zip(shape.as_deref());
                let payload = payload.map(|(payload, shape)| ShapedValue::new(payload, shape));
                to.collect_map([(name, payload)])
            }
            (Val::Flags(names), _) => to.collect_seq(names),
            _ => unreachable!("{MATCHES}"),
        }
    }
}

fn float<S: Serializer>(value: f64, to: S) -> Result<S::Ok, S::Error> {
    if value.is_nan() {
        to.serialize_str(NOT_A_NUMBER)
    } else if value == f64::INFINITY {
        to.serialize_str(INFINITY)
    } else if value == f64::NEG_INFINITY {
        to.serialize_str(NEGATIVE_INFINITY)
    } else {
        to.serialize_f64(value)
    }
}
