//! What is read or written once, from its beginning: standard input and output, and pipes.
//!
//! Reading and writing block the thread, so this is for commands that do nothing else.

use std::fs;
use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;
use wasmtime_wasi::WasiCtxBuilder;

/// What stands for standard input, or output, in the place of a file.
pub const STANDARD: &str = "-";

/// Whether `path` stands for something that can be read only once: standard input, a pipe or a device.
#[must_use]
pub fn is_stream(path: &Path) -> bool {
    let is_other = |it: fs::Metadata| !it.is_file() && !it.is_dir();
    path == Path::new(STANDARD) || fs::metadata(path).is_ok_and(is_other)
}

/// Opens a stream to be read.
///
/// # Errors
/// As the operating system says.
pub fn input(path: &Path) -> io::Result<Box<dyn Read>> {
    if path == Path::new(STANDARD) {
        return Ok(Box::new(io::stdin()));
    }
    Ok(Box::new(fs::File::open(path)?))
}

/// Standard output as bytes.
#[must_use]
pub fn output() -> Box<dyn Write> {
    Box::new(io::stdout())
}

/// Opens a stream to be written. A named pipe blocks until it has a reader.
///
/// # Errors
/// As the operating system says.
pub fn output_to(path: &Path) -> io::Result<Box<dyn Write>> {
    match is_standard_output(path) {
        true => Ok(output()),
        false => Ok(Box::new(fs::File::options().write(true).open(path)?)),
    }
}

/// Whether `path` stands for standard output, which may be redirected to a regular file.
#[must_use]
pub fn is_standard_output(path: &Path) -> bool {
    let names = [STANDARD, "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"];
    names.iter().any(|name| path == Path::new(name))
}

/// Gives a component the standard streams of this process.
pub fn attach(component: &mut WasiCtxBuilder) {
    component.inherit_stdio();
}

/// Whether a person types standard input.
#[must_use]
pub fn is_input_typed() -> bool {
    io::stdin().is_terminal()
}

/// Whether a person reads standard output.
#[must_use]
pub fn is_output_read() -> bool {
    io::stdout().is_terminal()
}
