//! Errors that prevent a build, and their exit codes.

use crate::cli::failure::Failure;
use crate::cli::oci::fetch::FetchError;
use bookshop_control::code::CodeError;
use std::io;
use std::path::PathBuf;

/// An error that prevents a build.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BuildError {
    /// The configuration has no such service.
    #[error("no service {name} in the configuration; it has {known}")]
    UnknownService {
        /// The requested service.
        name: String,
        /// The configured services.
        known: String,
    },
    /// There is no cargo workspace.
    #[error("cannot build: no Cargo.toml in {}, the parent of the cluster file's directory", .folder.display())]
    NoWorkspace {
        /// The directory that was searched.
        folder: PathBuf,
    },
    /// There is no compiler.
    #[error("cannot run rustc; install Rust from https://rustup.rs")]
    Rustc {
        /// The reason.
        #[source]
        source: io::Error,
    },
    /// The compiler cannot compile to WebAssembly.
    #[error(
        "the Rust target {target} is missing and could not be added ({reason}); run `rustup target add {target}` in the workspace directory"
    )]
    Target {
        /// The target.
        target: &'static str,
        /// The reason why it could not be added.
        reason: String,
    },
    /// Cargo cannot be run.
    #[error("cannot run cargo")]
    Cargo {
        /// The reason.
        #[source]
        source: io::Error,
    },
    /// wasmtime cannot start on this machine.
    #[error("cannot start wasmtime: {0}")]
    Engine(String),
    /// A built-in component cannot be written to where hosts load it from.
    #[error(transparent)]
    Code(#[from] CodeError),
    /// A component cannot be fetched from its registry.
    #[error(transparent)]
    Fetch(#[from] FetchError),
    /// Some of the cluster's components failed to build.
    #[error("cannot build {0}; see the errors above")]
    Components(String),
}

impl From<BuildError> for Failure {
    fn from(error: BuildError) -> Self {
        match error {
            BuildError::UnknownService { .. } | BuildError::NoWorkspace { .. } => {
                Self::usage(error.to_string())
            }
            BuildError::Rustc { .. }
            | BuildError::Target { .. }
            | BuildError::Cargo { .. }
            | BuildError::Engine(_)
            | BuildError::Code(_)
            | BuildError::Fetch(_)
            | BuildError::Components(_) => Self::operation(&error),
        }
    }
}
