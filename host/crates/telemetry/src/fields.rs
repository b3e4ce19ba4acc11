//! Structured fields of a log line: name-value pairs for searching and filtering.

use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{self, Display};

/// Maximum number of fields on a guest's line. Extra ones stay in the message.
const FIELDS_MAX: usize = 8;
/// Maximum sizes of a guest's field names and values.
const NAME_BYTES_MAX: usize = 32;
const VALUE_BYTES_MAX: usize = 256;

/// Name-value pairs in insertion order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct Fields(Vec<(Cow<'static, str>, String)>);

/// The call during which a guest wrote a line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Call {
    /// The trace ID, or 0 if unknown.
    pub trace_id: u128,
    /// The number of the service version that executes the call, or 0 if unknown.
    pub version: u32,
}

impl Fields {
    /// Adds a field.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: impl Display) -> Self {
        self.0.push((name.into(), value.to_string()));
        self
    }

    /// Extracts the `name=value` words from a guest's log context and returns the rest. For
    /// example, `checkout order=17` yields an `order` field and the remainder `checkout`.
    #[must_use]
    pub fn take(mut self, context: &str) -> (Self, String) {
        let mut rest = Vec::new();
        for word in context.split_whitespace() {
            let is_name = |name: &str| {
                let is_part = |it: u8| it.is_ascii_alphanumeric() || b"-_.".contains(&it);
                !name.is_empty() && name.len() <= NAME_BYTES_MAX && name.bytes().all(is_part)
            };
            match word.split_once('=') {
                Some((name, value))
                    if is_name(name)
                        && value.len() <= VALUE_BYTES_MAX
                        && self.0.len() < FIELDS_MAX
                        && self.get(name).is_none() =>
                {
                    self.0.push((name.to_owned().into(), value.to_owned()));
                }
                _ => rest.push(word),
            }
        }
        (self, rest.join(" "))
    }

    /// Returns the value of the field `name`.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.iter()
            .find_map(|(own, value)| (own == name).then_some(value))
    }

    /// Iterates over all fields.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (&**name, value.as_str()))
    }

    /// Returns whether there are no fields.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Applies `change` to every value.
    #[must_use]
    pub fn map(mut self, change: impl Fn(&str) -> String) -> Self {
        self.0
            .iter_mut()
            .for_each(|(_, value)| *value = change(value));
        self
    }

    /// Returns the memory used, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let each = size_of::<(Cow<'static, str>, String)>();
        self.iter()
            .map(|(name, value)| each + name.len() + value.len())
            .sum()
    }
}

impl From<Call> for Fields {
    fn from(call: Call) -> Self {
        let mut fields = Self::default();
        if call.trace_id != 0 {
            fields = fields.with("trace", format_args!("{:032x}", call.trace_id));
        }
        match call.version {
            0 => fields,
            version => fields.with("version", version),
        }
    }
}

impl From<BTreeMap<String, String>> for Fields {
    fn from(fields: BTreeMap<String, String>) -> Self {
        let own = fields.into_iter().map(|(name, value)| (name.into(), value));
        Self(own.collect())
    }
}

impl From<Fields> for BTreeMap<String, String> {
    fn from(fields: Fields) -> Self {
        let own = fields.0.into_iter();
        own.map(|(name, value)| (name.into_owned(), value))
            .collect()
    }
}

/// Formats as `name=value name=value`.
impl Display for Fields {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, (name, value)) in self.iter().enumerate() {
            let before = if number == 0 { "" } else { " " };
            write!(formatter, "{before}{name}={value}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_with_a_value_are_fields_and_the_rest_is_said() {
        let call = Call {
            trace_id: 255,
            version: 2,
        };
        let (fields, rest) = Fields::from(call).take("checkout order=17 a=b=c =x ä=1 version=9");
        assert_eq!(rest, "checkout =x ä=1 version=9");
        let trace = "0".repeat(30) + "ff";
        assert_eq!(
            fields.to_string(),
            format!("trace={trace} version=2 order=17 a=b=c")
        );
        assert_eq!((fields.get("order"), fields.get("x")), (Some("17"), None));
    }

    #[test]
    fn a_guest_gives_a_bounded_number_of_short_ones() {
        let many: Vec<String> = (0..100).map(|number| format!("n{number}=1")).collect();
        let (fields, rest) = Fields::default().take(&many.join(" "));
        assert_eq!(fields.iter().count(), FIELDS_MAX);
        assert_eq!(rest.split(' ').count(), 100 - FIELDS_MAX);
        let long = format!("n={} {}=1", "x".repeat(257), "n".repeat(33));
        assert_eq!(Fields::default().take(&long), (Fields::default(), long));
    }
}
