//! Compiles, links and sandboxes components. [`imports`] has the capabilities that guests can use,
//! and [`linker`] resolves each import to a capability or to another service.
//!
//! # Invariants
//! - Deny by default: a component links only if each import is freely available, granted, or
//!   exported by a service.
//! - A faulty guest causes a `CallError` or a load failure, never a host panic.

#![warn(unreachable_pub)]

use crate::compile::{CompileError, Compiler};
use crate::files::embedded::{self, EmbeddedError, EmbeddedFiles};
use bookshop_os::Os;
use bookshop_types::interface;
use bookshop_types::interface::FunctionName;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use wasmtime::Engine;
use wasmtime::component::Component;
use wasmtime::component::types::{ComponentFunc, ComponentItem};

pub mod compat;
pub mod compile;
pub mod depot;
pub mod engine;
pub mod files;
pub mod imports;
pub mod limits;
pub mod linker;
pub mod secrets;
pub mod service;

/// SHA-256 of a component's bytes, in hexadecimal.
pub type Digest = String;

/// Returns the digest of `bytes`.
#[must_use]
pub fn digest(bytes: &[u8]) -> Digest {
    hex::encode(Sha256::digest(bytes))
}

/// Returns the digest that keys a component's machine code. It leaves out the embedded files at the
/// end, so it equals [`digest`] for a component without them.
#[must_use]
pub fn code_digest(component: &[u8]) -> Digest {
    digest(embedded::code(component))
}

/// Returns [`digest`] and [`code_digest`] in one pass.
fn digests(component: &[u8]) -> (Digest, Digest) {
    let (code, files) = component.split_at(embedded::code(component).len());
    let code = Sha256::new_with_prefix(code);
    let whole = code.clone().chain_update(files);
    (hex::encode(whole.finalize()), hex::encode(code.finalize()))
}

/// Shortens a digest for display.
#[must_use]
pub fn short_digest(digest: &str) -> &str {
    digest.get(..12).unwrap_or(digest)
}

/// A failure to load a component.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file is missing or cannot be read.
    #[error("cannot read component {}; check `wasm` in the configuration, or run `bookshop-host build`", .path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The file is not WebAssembly at all.
    #[error("{} is not a WebAssembly component: the file header is missing or invalid", .path.display())]
    NotWasm {
        /// The file.
        path: PathBuf,
    },
    /// The file is a core module.
    #[error("{} is a core module, not a component; build it for wasm32-wasip2, or wrap it with `wasm-tools component new`", .path.display())]
    CoreModule {
        /// The file.
        path: PathBuf,
    },
    /// The component's embedded files are invalid.
    #[error("cannot load the files in {}", .path.display())]
    Embedded {
        /// The component's file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: EmbeddedError,
    },
    /// The file is corrupt, or uses features that wasmtime does not support.
    #[error("cannot compile {}, which is corrupt or built for another runtime; rebuild it", .path.display())]
    Compile {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: CompileError,
    },
    /// The component may be valid, but its compiled code cannot be produced or stored.
    #[error("cannot produce compiled code for {}", .path.display())]
    Code {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: CompileError,
    },
    /// The compiled code cannot be mapped.
    #[error("cannot map the compiled code of {}: {reason}", .path.display())]
    Map {
        /// The file.
        path: PathBuf,
        /// wasmtime's error message.
        reason: String,
    },
}

impl LoadError {
    /// Wraps the compile error of the component in `path`.
    #[must_use]
    pub fn uncompiled(path: &Path, source: CompileError) -> Self {
        let path = path.to_owned();
        match source {
            CompileError::Invalid(_) => Self::Compile { path, source },
            // The machine may be busy.
            CompileError::Timeout
            | CompileError::Start { .. }
            | CompileError::Failed(_)
            | CompileError::Write { .. } => Self::Code { path, source },
        }
    }
}

/// A component's code, ready to be linked.
pub struct LoadedComponent {
    /// Identity of the whole file, including its embedded files.
    pub digest: Digest,
    /// Size of the wasm file.
    pub bytes: usize,
    /// The compiled code.
    pub component: Component,
    /// The files that the component carries.
    pub embedded: EmbeddedFiles,
}

/// Loads the component in `path`, compiling it in a child process unless it is cached.
///
/// # Errors
/// See [`LoadError`]. A failed load leaves the host unchanged.
pub async fn load(
    path: &Path,
    engine: &Engine,
    compiler: &Compiler,
    os: &Os,
) -> Result<LoadedComponent, LoadError> {
    let bytes = os.disk.read(path).map_err(|source| LoadError::Read {
        path: path.into(),
        source,
    })?;
    check_header(path, &bytes)?;
    let embedded = embedded_files(path, &bytes, os)?;
    let (digest, code_digest) = digests(&bytes);
    let code = compiler
        .compiled(path, &code_digest, engine)
        .await
        .map_err(|source| LoadError::uncompiled(path, source))?;
    let component = map(engine, &code).map_err(|error| LoadError::Map {
        path: path.into(),
        reason: format!("{error:#}"),
    })?;
    Ok(LoadedComponent {
        digest,
        bytes: bytes.len(),
        component,
        embedded,
    })
}

/// Reads the embedded files of the component `bytes`, which came from `path`.
///
/// # Errors
/// [`LoadError::Embedded`].
pub fn embedded_files(path: &Path, bytes: &[u8], os: &Os) -> Result<EmbeddedFiles, LoadError> {
    let now = std::time::UNIX_EPOCH + os.clock.wall();
    EmbeddedFiles::read_at(bytes, now).map_err(|source| LoadError::Embedded {
        path: path.into(),
        source,
    })
}

/// Checks the first eight bytes to distinguish a component from a core module or any other file
/// (Component Model, Binary.md: preamble).
///
/// # Errors
/// [`LoadError::NotWasm`] and [`LoadError::CoreModule`].
pub fn check_header(path: &Path, bytes: &[u8]) -> Result<(), LoadError> {
    const MAGIC: &[u8] = b"\0asm";
    const LAYER_MODULE: [u8; 2] = [0, 0];
    match (bytes.get(..4), bytes.get(6..8)) {
        (Some(MAGIC), Some(layer)) if layer == LAYER_MODULE => {
            Err(LoadError::CoreModule { path: path.into() })
        }
        (Some(MAGIC), Some(_)) => Ok(()),
        _ => Err(LoadError::NotWasm { path: path.into() }),
    }
}

/// Maps compiled code into memory.
///
/// # Errors
/// The file is missing, or was compiled with a different wasmtime version or settings.
#[allow(
    unsafe_code,
    reason = "wasmtime maps code from a directory that only this binary writes, keyed by the digest of its source"
)]
pub fn map(engine: &Engine, code: &Path) -> wasmtime::Result<Component> {
    // SAFETY: `compile` writes these files by atomic rename, from this process or its child, and
    // never modifies them. It verifies each file's checksum before returning its path, and the
    // directory belongs to the host. wasmtime rejects files from a different version or with
    // different settings.
    unsafe { Component::deserialize_file(engine, code) }
}

/// Returns whether an export is a build-time leftover, such as the one from componentize-py.
#[must_use]
pub fn is_of_toolchain(interface: &str, function: &str) -> bool {
    interface == "exports" && function == "init"
}

/// Functions by name.
pub type Functions = BTreeMap<FunctionName, ComponentFunc>;

impl LoadedComponent {
    /// Returns all exported functions, direct or in an interface, by compatible name.
    #[must_use]
    pub fn exports(&self, engine: &Engine) -> Functions {
        let mut functions = Functions::new();
        for (name, item) in self.component.component_type().exports(engine) {
            collect(engine, name, item.ty, &mut functions);
        }
        functions.retain(|name, _| !is_of_toolchain(&name.interface, &name.function));
        functions
    }

    /// Returns the names of exported interfaces, as written in the component.
    #[must_use]
    pub fn exported_interfaces(&self, engine: &Engine) -> Vec<String> {
        let exports = self.component.component_type();
        exports
            .exports(engine)
            .filter(|(_, item)| matches!(item.ty, ComponentItem::ComponentInstance(_)))
            .map(|(name, _)| name.to_owned())
            .collect()
    }
}

fn collect(engine: &Engine, name: &str, item: ComponentItem, functions: &mut Functions) {
    match item {
        ComponentItem::ComponentFunc(function) => {
            functions.insert(
                FunctionName {
                    interface: String::new(),
                    function: name.to_owned(),
                },
                function,
            );
        }
        ComponentItem::ComponentInstance(instance) => {
            let interface = interface::compatible(name);
            for (function, item) in instance.exports(engine) {
                if let ComponentItem::ComponentFunc(ty) = item.ty {
                    functions.insert(
                        FunctionName {
                            interface: interface.clone(),
                            function: function.to_owned(),
                        },
                        ty,
                    );
                }
            }
        }
        ComponentItem::CoreFunc(_)
        | ComponentItem::Module(_)
        | ComponentItem::Component(_)
        | ComponentItem::Type(_)
        | ComponentItem::Resource(_) => {}
    }
}
