//! Writes the built-in components to files, so that hosts load them like any other component.

use bookshop_config::Config;
use bookshop_os::{Disk, Os};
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
            update(&path, code.bytes, os.disk.as_ref()).map_err(|source| CodeError {
                path: path.clone(),
                source,
            })?;
            written.push(path);
        }
    }
    Ok(())
}

/// Writes `component` to `path`, unless it is there already.
pub(crate) fn update(path: &Path, component: &[u8], disk: &dyn Disk) -> io::Result<()> {
    // Compare the content: the name shows only what the file should hold, and the host could never
    // run a corrupt one.
    if disk.read(path).is_ok_and(|bytes| bytes == component) {
        return Ok(());
    }
    disk.write_atomic(path, component)
}
