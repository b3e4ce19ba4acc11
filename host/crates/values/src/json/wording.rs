//! Descriptions of found and expected JSON values, for error messages.

use super::{INFINITY, NEGATIVE_INFINITY, NOT_A_NUMBER};
use crate::codec::Shape;
use serde_json::Number;
use std::fmt;

const RESULT_FORM: &str = r#"{"ok": …} or {"err": …}"#;
const WRAPPED_FORM: &str = r#"null or {"some": …}"#;
/// The member name for base64-encoded bytes.
pub(super) const BASE64: &str = "base64";

/// A JSON value to convert, or to describe in an error.
pub(super) enum JsonInput<'a> {
    Null,
    Bool(bool),
    Number(Number),
    Text(&'a str),
    Array(usize),
    Object,
}

impl fmt::Display for JsonInput<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => formatter.write_str("null"),
            Self::Bool(value) => write!(formatter, "{value}"),
            Self::Number(number) => write!(formatter, "the number {number}"),
            Self::Text(text) if text.chars().count() <= 40 => {
                write!(formatter, "the string {text:?}")
            }
            Self::Text(_) => formatter.write_str("a long string"),
            Self::Array(count) => write!(formatter, "an array of {count}"),
            Self::Object => formatter.write_str("an object"),
        }
    }
}

pub(super) fn names<S>(of: &[(String, S)]) -> String {
    let names: Vec<&str> = of.iter().map(|(name, _)| name.as_str()).collect();
    names.join(", ")
}

fn one_of<'a>(names: impl Iterator<Item = &'a String>) -> String {
    let names: Vec<String> = names.map(|name| format!("{name:?}")).collect();
    names.join(" or ")
}

/// Describes the JSON form of a shape's values.
pub(super) fn expectation(shape: &Shape) -> String {
    let whole = |ty: &str| format!("an integer ({ty})");
    let wide = |ty: &str| format!("an integer ({ty}), as a number or a string");
    let float = |ty: &str| {
        format!(r#"a number ({ty}), "{NOT_A_NUMBER}", "{INFINITY}" or "{NEGATIVE_INFINITY}""#)
    };
    match shape {
        Shape::Bool => "true or false".into(),
        Shape::S8 => whole("s8"),
        Shape::U8 => whole("u8"),
        Shape::S16 => whole("s16"),
        Shape::U16 => whole("u16"),
        Shape::S32 => whole("s32"),
        Shape::U32 => whole("u32"),
        Shape::S64 => wide("s64"),
        Shape::U64 => wide("u64"),
        Shape::F32 => float("f32"),
        Shape::F64 => float("f64"),
        Shape::Char => "a one-character string".into(),
        Shape::String => "a string".into(),
        Shape::List(item) if **item == Shape::U8 => {
            format!("an array of numbers, a string or {{\"{BASE64}\": …}}")
        }
        Shape::List(_) => "an array".into(),
        Shape::FixedList(_, length) => format!("an array of {length}"),
        Shape::Map(key, _) if **key == Shape::String => "an object".into(),
        Shape::Map(..) => "an array of [key, value]".into(),
        Shape::Record(fields) => format!("an object with the fields {}", names(fields)),
        Shape::Tuple(shapes) => format!("an array of {}", shapes.len()),
        Shape::Variant(cases) => one_of(cases.iter().map(|(name, _)| name)),
        Shape::Enum(names) => one_of(names.iter()),
        Shape::Option(inner) if matches!(**inner, Shape::Option(_)) => WRAPPED_FORM.into(),
        Shape::Option(inner) => expectation(inner),
        Shape::Result(..) => RESULT_FORM.into(),
        Shape::Flags(_) => "an array".into(),
    }
}
