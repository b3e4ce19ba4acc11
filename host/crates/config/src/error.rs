//! Cluster file errors: one [`Problem`] per mistake, all in one [`ConfigError`].
//!
//! [`Report`] collects the problems while the file is read, so that an operator sees all of them in
//! a single run.

use std::cell::RefCell;
use std::fmt;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use serde::Serialize;

/// One mistake in a cluster file, with its location and a fix.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Problem {
    /// The file, as it was named on the command line.
    pub file: PathBuf,
    /// Line number, starting at 1. `None` if the file could not be read.
    pub line: Option<usize>,
    /// Column in characters, starting at 1. `None` if the file could not be read.
    pub column: Option<usize>,
    /// Dotted path of the key, such as `service.fraud-detection.limits.memory`. `None` if the
    /// problem concerns the whole file.
    pub key: Option<String>,
    /// The problem and its fix.
    pub message: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let (Some(line), Some(column)) = (self.line, self.column) {
            write!(f, "{}:{line}:{column}: ", self.file.display())?;
        }
        if let Some(key) = &self.key {
            write!(f, "{key}: ")?;
        }
        f.write_str(&self.message)
    }
}

/// All problems of a cluster file, in file order. Displays as one line per problem.
#[derive(Debug)]
pub struct ConfigError {
    problems: Vec<Problem>,
}

impl ConfigError {
    /// Returns the problems in file order. Never empty.
    #[must_use]
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }

    /// Creates the error for a file that cannot be read.
    #[must_use]
    pub fn unreadable(file: &Path, cause: &io::Error) -> Self {
        let remedy = match cause.kind() {
            io::ErrorKind::PermissionDenied => "give this user read access",
            io::ErrorKind::InvalidData => "save it as UTF-8",
            _ => "give the path of a cluster file, for example config/cluster.toml",
        };
        Self::unusable(
            file,
            format!("cannot read {}: {cause}; {remedy}", file.display()),
        )
    }

    /// Creates an error for the whole file. `message` must name the file.
    #[must_use]
    pub fn unusable(file: &Path, message: String) -> Self {
        Self {
            problems: vec![Problem {
                file: file.to_owned(),
                line: None,
                column: None,
                key: None,
                message,
            }],
        }
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, problem) in self.problems.iter().enumerate() {
            if index > 0 {
                f.write_str("\n")?;
            }
            problem.fmt(f)?;
        }
        Ok(())
    }
}

impl std::error::Error for ConfigError {}

/// An invalid value. Displays the problem and what to write instead.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidValue(pub(super) String);

/// A location in the file, with its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct KeyLocation {
    /// Dotted path of the key; empty for the file as a whole.
    pub key: String,
    /// Byte range in the file.
    pub span: Range<usize>,
}

/// A value with its location.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LocatedValue<T> {
    pub value: T,
    pub place: KeyLocation,
}

/// The problems found so far in one file.
pub(super) struct Report<'a> {
    file: &'a Path,
    text: &'a str,
    problems: RefCell<Vec<Problem>>,
}

impl<'a> Report<'a> {
    pub(crate) fn new(file: &'a Path, text: &'a str) -> Self {
        Self {
            file,
            text,
            problems: RefCell::default(),
        }
    }

    /// Records a problem. The message has the form "problem; fix".
    pub(crate) fn add(&self, place: &KeyLocation, message: impl Into<String>) {
        let (line, column) = self.position(place.span.start);
        self.problems.borrow_mut().push(Problem {
            file: self.file.to_owned(),
            line: Some(line),
            column: Some(column),
            key: (!place.key.is_empty()).then(|| place.key.clone()),
            message: message.into(),
        });
    }

    /// Returns the line number of a location, starting at 1.
    pub(crate) fn line(&self, place: &KeyLocation) -> usize {
        self.position(place.span.start).0
    }

    /// Returns the source text of a span, truncated to fit in a message.
    pub(crate) fn source(&self, span: &Range<usize>) -> String {
        /// Longer values would hide the message around them.
        const CHARACTERS_MAX: usize = 48;
        let first = self
            .text
            .get(span.clone())
            .unwrap_or_default()
            .lines()
            .next()
            .unwrap_or_default();
        let mut shown: String = first.chars().take(CHARACTERS_MAX).collect();
        if shown.len() < span.len() {
            shown.push('…');
        }
        shown
    }

    /// Finishes the report.
    ///
    /// # Errors
    /// All recorded problems, in file order.
    pub(crate) fn finish(&self) -> Result<(), ConfigError> {
        let mut problems = self.problems.take();
        if problems.is_empty() {
            return Ok(());
        }
        problems.sort_by_key(|problem| (problem.line, problem.column));
        Err(ConfigError { problems })
    }

    fn position(&self, offset: usize) -> (usize, usize) {
        let before = self.text.get(..offset).unwrap_or(self.text);
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        (
            before.matches('\n').count() + 1,
            before[line_start..].chars().count() + 1,
        )
    }
}
