//! Locations within a message. They are built while an error propagates, so the success path tracks
//! nothing.

use super::RESULT;
use std::fmt;

/// One step from a value to a nested value.
#[derive(Debug, Clone, Copy)]
pub(super) enum Step<'plan> {
    Field(&'plan str),
    Case(&'plan str),
    Element(usize),
    /// The key of a map entry.
    Key(usize),
    /// The value of a map entry.
    Value(usize),
    Some,
    Ok,
    Error,
}

impl fmt::Display for Step<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Field(name) => write!(formatter, "field {name}"),
            Step::Case(name) => write!(formatter, "case {name}"),
            Step::Element(index) => write!(formatter, "element {index}"),
            Step::Key(index) => write!(formatter, "entry {index}, key"),
            Step::Value(index) => write!(formatter, "entry {index}, value"),
            Step::Some => formatter.write_str("some"),
            Step::Ok => formatter.write_str("ok"),
            Step::Error => formatter.write_str("error"),
        }
    }
}

/// An error and the path to it.
#[derive(Debug)]
pub(super) struct LocatedError<'plan, W> {
    pub what: W,
    /// Innermost first.
    steps: Vec<Step<'plan>>,
}

impl<'plan, W> LocatedError<'plan, W> {
    /// Creates an error at the current value. It is boxed to keep the results of rarely failing
    /// functions small.
    #[cold]
    pub(super) fn here(what: W) -> Box<Self> {
        let steps = Vec::new();
        Box::new(Self { what, steps })
    }

    /// Adds the step from the enclosing value.
    #[cold]
    pub(super) fn within(mut self: Box<Self>, step: Step<'plan>) -> Box<Self> {
        self.steps.push(step);
        self
    }

    /// Formats the location, for example `argument order, field items, element 3`.
    pub(super) fn place(&self, part: &str) -> String {
        let mut place = name_of(part);
        for step in self.steps.iter().rev() {
            place.push_str(", ");
            place.push_str(&step.to_string());
        }
        place
    }
}

/// Formats the name of a message part.
pub(super) fn name_of(part: &str) -> String {
    if part == RESULT {
        "result".to_owned()
    } else {
        format!("argument {part}")
    }
}
