//! The target of `--output`: a file that is replaced atomically, standard output, or a pipe or
//! device that is written in place.

use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_os::disk::resolved;
use bookshop_os::{Os, console, stream};
use serde::Serialize;
use std::io::Write;
use std::path::Path;

/// The target of a command that produces one binary file.
pub(crate) struct Destination<'a>(&'a Path);

impl<'a> Destination<'a> {
    /// Creates a destination. `-` is standard output.
    #[must_use]
    pub(crate) fn new(path: &'a Path) -> Self {
        Self(path)
    }

    /// Writes `content` to the destination.
    ///
    /// # Errors
    /// The destination is a terminal, or cannot be written.
    pub(crate) fn write(&self, content: &[u8], os: &Os) -> Result<(), Failure> {
        let path = self.0;
        let is_standard = stream::is_standard_output(path);
        if is_standard && stream::is_output_read() {
            return Err(Failure::usage(
                "refusing to write binary output to a terminal; specify a file, or redirect standard output",
            ));
        }
        let written = match is_standard || stream::is_stream(path) {
            true => stream::output_to(path).and_then(|mut stream| {
                stream.write_all(content)?;
                stream.flush()
            }),
            // Keep a symbolic link and replace its target.
            false => os.disk.write_atomic(&resolved(path), content),
        };
        written
            .map_err(|error| Failure::failed(format!("cannot write {}: {error}", path.display())))
    }

    /// Prints the command's result, as `json` if given. Uses standard error if the content went to
    /// standard output.
    ///
    /// # Errors
    /// Standard output is closed.
    pub(crate) fn report(&self, line: &str, json: Option<&impl Serialize>) -> Result<(), Failure> {
        match (stream::is_standard_output(self.0), json) {
            (false, Some(json)) => output::json(json)?,
            (false, None) => output::line(line)?,
            (true, Some(json)) => console::line(&serde_json::json!(json).to_string()),
            (true, None) => console::line(line),
        }
        Ok(())
    }
}
