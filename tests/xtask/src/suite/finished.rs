//! A step's result, as a line that is both human-readable and parsed by the parent process.

use crate::totals::Totals;
use std::fmt;
use std::time::Duration;

/// The prefix of every result line.
const MARK: &str = "step ";

/// A finished step.
#[derive(Debug, PartialEq)]
pub struct Finished {
    name: String,
    seconds: f64,
    /// The step's test totals. A step without tests counts as one failure, or not at all.
    pub totals: Totals,
}

impl Finished {
    /// Creates the result of a step that took `took`.
    pub fn new(name: &str, took: Duration, totals: Totals) -> Self {
        let name = name.to_owned();
        Self {
            name,
            seconds: took.as_secs_f64(),
            totals,
        }
    }

    /// Parses a result line. Returns `None` for any other line.
    pub fn read(line: &str) -> Option<Self> {
        let (name, rest) = line.strip_prefix(MARK)?.trim_start().split_once(' ')?;
        let (seconds, totals) = rest.trim_start().split_once(" s  ")?;
        Some(Self {
            name: name.to_owned(),
            seconds: seconds.parse().ok()?,
            totals: Totals::of_suite(totals.trim())?,
        })
    }
}

impl fmt::Display for Finished {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{MARK}{:<12}{:>7.1} s  {}",
            self.name, self.seconds, self.totals
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_read_as_it_was_printed() {
        let finished = Finished::new(
            "released",
            Duration::from_millis(61_500),
            Totals {
                passed: 1200,
                failed: 3,
            },
        );
        assert_eq!(Finished::read(&finished.to_string()), Some(finished));
        assert_eq!(Finished::read("step by step 3 s  to it"), None);
        assert_eq!(Finished::read("1 passed, 0 failed"), None);
    }
}
