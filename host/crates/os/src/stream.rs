//! Non-seekable streams: stdin, stdout and pipes.
//!
//! Reads and writes block the thread, so this is only for commands that do nothing else.

use std::fs;
use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;

/// The file name that means stdin or stdout.
pub const STANDARD: &str = "-";

/// Whether `path` can be read only once: stdin, a pipe or a device.
#[must_use]
pub fn is_stream(path: &Path) -> bool {
    let is_other = |it: fs::Metadata| !it.is_file() && !it.is_dir();
    path == Path::new(STANDARD) || fs::metadata(path).is_ok_and(is_other)
}

/// Opens a stream for reading.
///
/// # Errors
/// Returns the OS error.
pub fn input(path: &Path) -> io::Result<Box<dyn Read>> {
    if path == Path::new(STANDARD) {
        return Ok(Box::new(io::stdin()));
    }
    Ok(Box::new(fs::File::open(path)?))
}

/// Returns stdout as a byte stream.
#[must_use]
pub fn output() -> Box<dyn Write> {
    Box::new(io::stdout())
}

/// Opens a stream for writing. A named pipe blocks until it has a reader.
///
/// # Errors
/// Returns the OS error.
pub fn output_to(path: &Path) -> io::Result<Box<dyn Write>> {
    match is_standard_output(path) {
        true => Ok(output()),
        false => Ok(Box::new(fs::File::options().write(true).open(path)?)),
    }
}

/// Whether `path` refers to stdout, which may be redirected to a regular file.
#[must_use]
pub fn is_standard_output(path: &Path) -> bool {
    let names = [STANDARD, "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"];
    names.iter().any(|name| path == Path::new(name))
}

/// Whether stdin is a terminal.
#[must_use]
pub fn is_input_typed() -> bool {
    io::stdin().is_terminal()
}

/// Whether stdout is a terminal.
#[must_use]
pub fn is_output_read() -> bool {
    io::stdout().is_terminal()
}
