//! Compiles components to machine code, with caching and progress output.

use crate::cli::progress::Progress;
use bookshop_os::Os;
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::{self as component, LoadError};
use std::path::{Path, PathBuf};
use wasmtime::Engine;

/// A component that could not be read or compiled.
pub(super) struct CompileFailure {
    /// The file.
    pub wasm: PathBuf,
    /// The reason.
    pub error: LoadError,
}

/// Ensures that machine code exists for each of `files`. Returns the number of files compiled and
/// the failures.
pub(super) async fn compile(
    files: &[PathBuf],
    engine: &Engine,
    compiler: &Compiler,
    os: &Os,
    progress: &dyn Progress,
) -> (usize, Vec<CompileFailure>) {
    let mut failures = Vec::new();
    let mut missing = Vec::new();
    for wasm in files {
        match digest(wasm, os) {
            Ok(digest) if compiler.is_compiled(&digest, engine) => {
                compiler.supersede(wasm, &digest, engine);
            }
            Ok(digest) => missing.push((wasm, digest)),
            Err(error) => failures.push(CompileFailure {
                wasm: wasm.clone(),
                error,
            }),
        }
    }
    if missing.is_empty() {
        return (0, failures);
    }
    let mut compiled = 0;
    progress.begin(missing.len());
    // Compile sequentially, because each compilation already uses all cores.
    for (wasm, digest) in missing {
        let name = wasm.file_stem().unwrap_or_default().to_string_lossy();
        progress.step(&name);
        let started = os.clock.monotonic();
        match compiler.compiled(wasm, &digest, engine).await {
            Ok(_) => {
                compiler.supersede(wasm, &digest, engine);
                compiled += 1;
                progress.done(&name, os.clock.monotonic().saturating_sub(started));
            }
            Err(source) => failures.push(CompileFailure {
                wasm: wasm.clone(),
                error: LoadError::uncompiled(wasm, source),
            }),
        }
    }
    progress.end();
    (compiled, failures)
}

/// Validates a component and returns the key of its machine code.
fn digest(wasm: &Path, os: &Os) -> Result<component::Digest, LoadError> {
    let bytes = os.disk.read(wasm).map_err(|source| LoadError::Read {
        path: wasm.into(),
        source,
    })?;
    component::check_header(wasm, &bytes)?;
    component::embedded_files(wasm, &bytes, os)?;
    Ok(component::code_digest(&bytes))
}
