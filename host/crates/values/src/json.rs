//! The mapping between WIT values and JSON, used wherever users and scripts call functions.
//!
//! | WIT | JSON |
//! |---|---|
//! | `bool` | `true`, `false` |
//! | `u8` to `u32`, `s8` to `s32` | number; `2.0` and `2e0` are 2 |
//! | `u64`, `s64` | number; string above 2^53, where parsers lose digits. Strings always parse |
//! | `f32`, `f64` | number, or the strings `"nan"`, `"inf"` and `"-inf"` |
//! | `char`, `string` | string; a `char` is one character |
//! | `list<T>`, `list<T, N>`, `tuple<…>` | array |
//! | `list<u8>` | array of numbers; also reads a UTF-8 string or `{"base64": "…"}` (RFC 4648 §4) |
//! | `map<string, T>` | object; with other key types, an array of `[key, value]` |
//! | `record` | object with all WIT field names; a missing `option` field is `none` |
//! | `option<T>` | `null` or the value; a nested option is `null` or `{"some": …}` |
//! | `result<T, E>` | `{"ok": …}` or `{"err": …}`, with `null` if there is no payload |
//! | `variant` | `"case"`, or `{"case": payload}` |
//! | `enum` | `"case"` |
//! | `flags` | array of the names that are set |
//!
//! Resources, streams and futures have no JSON form, so users cannot call functions that use them.

mod arguments;
mod deserialize;
mod obsolete_fields;
mod read;
mod wording;
mod write;

#[cfg(test)]
mod tests;

pub use arguments::{ArgumentsError, arguments};
pub use obsolete_fields::keep_known_fields;
pub use read::{JsonError, from_json};
pub use write::{ShapedValue, to_json};

/// Integers up to this value are exact in an `f64`, and therefore in every JSON parser.
const EXACT_MAX: u64 = 1 << 53;
/// The strings for the three float values that JSON lacks.
const NOT_A_NUMBER: &str = "nan";
const INFINITY: &str = "inf";
const NEGATIVE_INFINITY: &str = "-inf";
