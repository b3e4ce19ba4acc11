//! Computes the digests of the components that a cluster file refers to.

use crate::migrations::{self, MigrationsError};
use crate::registry::Component;
use bookshop_config::{Config, ServiceConfig};
use bookshop_os::Os;
use bookshop_runtime::{self as component, LoadError};
use std::io;
use std::path::{Path, PathBuf};

/// A component in the cluster file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ComponentsError {
    /// The component's file does not exist.
    #[error("service {service}: {} does not exist; {remedy}", .path.display())]
    Missing {
        /// The service.
        service: String,
        /// The expected path of the component.
        path: PathBuf,
        /// The suggested fix.
        remedy: String,
    },
    /// The file is not a component, or cannot be read.
    #[error("service {service}")]
    Unusable {
        /// The service.
        service: String,
        /// The underlying error.
        #[source]
        source: LoadError,
    },
    /// The migrations of a database cannot be used.
    #[error("database {database}")]
    Migrations {
        /// The database.
        database: String,
        /// The underlying error.
        #[source]
        source: MigrationsError,
    },
}

/// Returns the components of all services that are not built in, in service order. `target` is
/// cargo's target directory.
///
/// # Errors
/// The first component that is missing or invalid.
pub fn digests(config: &Config, target: &Path, os: &Os) -> Result<Vec<Component>, ComponentsError> {
    let services = config.own_services();
    let component = |service: &ServiceConfig| match assemble(service, os)? {
        Some(bytes) => Ok(identify(service, &bytes)),
        None => digest(config, service, target, os),
    };
    services.map(component).collect()
}

/// Returns the component of a database with migrations, or `None` for any other service. Writes
/// nothing, because an operator's machine may not have the data directory.
///
/// # Errors
/// The migrations cannot be used.
pub fn assemble(service: &ServiceConfig, os: &Os) -> Result<Option<Vec<u8>>, ComponentsError> {
    let assemble = |folder| migrations::component(folder, os.disk.as_ref());
    let assembled = service.migrations().map(assemble).transpose();
    assembled.map_err(|source| ComponentsError::Migrations {
        database: service.name.to_string(),
        source,
    })
}

/// Returns the component in the file from which hosts load one service.
///
/// # Errors
/// The file is missing or is not a component.
pub fn digest(
    config: &Config,
    service: &ServiceConfig,
    target: &Path,
    os: &Os,
) -> Result<Component, ComponentsError> {
    let name = service.name.to_string();
    let path = service.wasm_path(target);
    let bytes = match os.disk.read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let remedy = match &service.build {
                None if service.is_database() => {
                    format!("correct database.{name}.migrations, then apply the cluster file")
                }
                Some(_) => format!(
                    "build it first: bookshop-host build {} {name}",
                    config.path.display()
                ),
                None => format!("put the component there, or correct service.{name}.wasm"),
            };
            return Err(ComponentsError::Missing {
                service: name,
                path,
                remedy,
            });
        }
        Err(source) => {
            return Err(ComponentsError::Unusable {
                service: name,
                source: LoadError::Read { path, source },
            });
        }
    };
    let checked = component::check_header(&path, &bytes);
    checked.map_err(|source| ComponentsError::Unusable {
        service: name,
        source,
    })?;
    Ok(identify(service, &bytes))
}

/// Describes `bytes` as the component of `service`.
#[must_use]
pub fn identify(service: &ServiceConfig, bytes: &[u8]) -> Component {
    Component {
        service: service.name.to_string(),
        digest: component::digest(bytes),
        bytes: bytes.len() as u64,
        canary: None,
    }
}
