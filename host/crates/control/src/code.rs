//! Writes the built-in components to files, so that hosts load them like any other component.

use bookshop_config::Config;
use bookshop_os::Os;
use std::io;
use std::path::{Path, PathBuf};

/// A built-in component cannot be written.
#[derive(Debug, thiserror::Error)]
#[error("cannot write the built-in component {}", .path.display())]
pub struct CodeError {
    /// The file.
    pub path: PathBuf,
    /// The underlying error.
    #[source]
    pub source: io::Error,
}

/// Writes the built-in components that `config` needs, unless they already exist. Safe to run
/// concurrently from several starting hosts.
///
/// # Errors
/// A missing component cannot be written.
pub fn write(config: &Config, os: &Os) -> Result<(), CodeError> {
    let mut written = Vec::new();
    for service in &config.services {
        let Some(code) = config.builtin_code(service) else {
            continue;
        };
        // Cargo does not build it, so the target directory is irrelevant.
        let path = service.wasm_path(Path::new(""));
        // All stores share one component, and so do all databases without migrations.
        if !written.contains(&path) {
            write_one(&path, code.bytes, os)?;
            written.push(path);
        }
    }
    Ok(())
}

fn write_one(path: &Path, component: &[u8], os: &Os) -> Result<(), CodeError> {
    // Compare the content: the name shows only what the file should hold, and the host could never
    // run a corrupt one.
    if os.disk.read(path).is_ok_and(|bytes| bytes == component) {
        return Ok(());
    }
    let written = os.disk.write_atomic(path, component);
    written.map_err(|source| CodeError {
        path: path.to_owned(),
        source,
    })
}
