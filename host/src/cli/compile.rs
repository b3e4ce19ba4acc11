//! `bookshop-host compile-component`: runs as a child process of a host, so that a runaway compiler
//! cannot crash the host.

use crate::cli::failure::Failure;
use bookshop_os::{Os, process};
use bookshop_runtime::compile::{self, CompileError};
use clap::Args;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The component
    pub wasm: PathBuf,
    /// Its SHA-256 in hexadecimal
    pub digest: String,
    /// Output file for the compiled code
    pub output: PathBuf,
    /// Run at a low priority
    #[arg(long = "yield")]
    pub yields: bool,
}

/// Compiles one component in this process.
///
/// # Errors
/// The component is invalid, or the output cannot be written.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    if arguments.yields {
        process::yield_to_others();
    }
    compile::compile_component(os, &arguments.wasm, &arguments.digest, &arguments.output).map_err(
        |error| match error {
            CompileError::Invalid(message) => Failure::usage(message),
            error => Failure::operation(&error),
        },
    )
}
