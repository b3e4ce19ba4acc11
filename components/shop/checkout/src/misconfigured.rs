//! The error that services report for an invalid configuration.

use std::fmt;

/// An invalid configuration value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Misconfigured {
    key: String,
    value: String,
    allowed: String,
}

impl Misconfigured {
    /// Creates the error from the key, its value and a description of the allowed values.
    pub fn new(key: &str, value: &str, allowed: &str) -> Self {
        Self {
            key: key.into(),
            value: value.into(),
            allowed: allowed.into(),
        }
    }
}

impl fmt::Display for Misconfigured {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            key,
            value,
            allowed,
        } = self;
        write!(
            formatter,
            "{key} = {value:?} in the configuration is invalid; it must be {allowed}"
        )
    }
}
