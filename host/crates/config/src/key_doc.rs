//! Reference documentation for one cluster file key.

use std::fmt;

use serde::Serialize;

use super::kind::Kind;

/// The behavior when a key is omitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum WhenOmitted {
    /// The key is required. Holds an example value.
    Refused(&'static str),
    /// This value is used.
    Default(&'static str),
    /// The feature is off.
    Unused,
}

/// One key of a cluster file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct KeyDoc {
    /// Dotted path. Uppercase segments are placeholders: `service.NAME.limits.memory`.
    pub key: &'static str,
    /// Type and unit.
    pub kind: Kind,
    /// The default, or whether the key is required or optional.
    pub absent: WhenOmitted,
    /// Minimum and maximum, in cluster file syntax. `None` if every value of the type is accepted.
    pub range: Option<(&'static str, &'static str)>,
    /// Description of the key, in one or two sentences.
    pub meaning: &'static str,
}

impl KeyDoc {
    pub(super) const fn required(
        key: &'static str,
        kind: Kind,
        example: &'static str,
        meaning: &'static str,
    ) -> Self {
        Self {
            key,
            kind,
            absent: WhenOmitted::Refused(example),
            range: None,
            meaning,
        }
    }

    pub(super) const fn optional(key: &'static str, kind: Kind, meaning: &'static str) -> Self {
        Self {
            key,
            kind,
            absent: WhenOmitted::Unused,
            range: None,
            meaning,
        }
    }

    pub(super) const fn default(
        key: &'static str,
        kind: Kind,
        default: &'static str,
        meaning: &'static str,
    ) -> Self {
        Self {
            key,
            kind,
            absent: WhenOmitted::Default(default),
            range: None,
            meaning,
        }
    }

    pub(super) const fn within(self, least: &'static str, greatest: &'static str) -> Self {
        Self {
            range: Some((least, greatest)),
            ..self
        }
    }

    /// Returns the last segment of the path.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.key.rsplit('.').next().unwrap_or(self.key)
    }
}

/// Prints the key on one line, followed by its indented type, default, range and description.
impl fmt::Display for KeyDoc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let literal = |value| self.kind.literal(value);
        write!(f, "{}\n    {}", self.key, self.kind.describe())?;
        match self.absent {
            WhenOmitted::Refused(_) => write!(f, ", required")?,
            WhenOmitted::Default(default) => write!(f, ", default {}", literal(default))?,
            WhenOmitted::Unused => write!(f, ", optional")?,
        }
        if let Some((least, greatest)) = self.range {
            write!(f, ", from {} to {}", literal(least), literal(greatest))?;
        }
        write!(f, "\n    {}", self.meaning)
    }
}
