//! Describes a packed application: the hosts and services in its cluster file, and its components.

use crate::cli::failure::Failure;
use crate::cli::output::{self, Style};
use crate::cli::pack::{Image, part};
use crate::cli::table::Table;
use bookshop_runtime::{Digest, digest, short_digest};
use bytes::Bytes;
use serde::Serialize;
use std::path::Path;

/// Description of a packed application.
#[derive(Debug, Serialize)]
pub(super) struct Description {
    /// The cluster name.
    cluster: String,
    /// The digest that identifies it in registries.
    digest: String,
    /// The size of the file.
    bytes: usize,
    hosts: Vec<String>,
    services: Vec<Service>,
}

#[derive(Debug, Serialize)]
struct Service {
    name: String,
    digest: Digest,
    bytes: usize,
}

/// Describes the application in `archive`, which was read from `path`.
///
/// # Errors
/// The archive is corrupt, or this version cannot read its cluster file.
pub(super) fn describe(path: &Path, archive: &Bytes) -> Result<Description, Failure> {
    let unusable = |reason| Failure::failed(format!("cannot use {}: {reason}", path.display()));
    let image = Image::from_archive(archive).map_err(unusable)?;
    let application = image.application().map_err(unusable)?;
    let config = application.config(path, &application.home(path)?)?;
    let services = config.own_services().filter_map(|service| {
        let component = match service.is_database() {
            true => application.files.get(&part(&service.name, "wasm"))?,
            false => application.files.get(&service.wasm)?,
        };
        Some(Service {
            name: service.name.to_string(),
            digest: digest(component),
            bytes: component.len(),
        })
    });
    Ok(Description {
        cluster: config.cluster.name.to_string(),
        digest: image.digest(),
        bytes: archive.len(),
        hosts: config
            .hosts
            .iter()
            .map(|host| host.name.to_string())
            .collect(),
        services: services.collect(),
    })
}

/// Formats the description as text.
#[must_use]
pub(super) fn text(description: &Description, style: Style) -> String {
    let mut table = Table::new(&["SERVICE", "SHA-256", ">SIZE"]);
    for Service {
        name,
        digest,
        bytes,
    } in &description.services
    {
        let size = output::size(*bytes as u64);
        table.row([
            name.as_str().into(),
            short_digest(digest).into(),
            size.into(),
        ]);
    }
    let mut lines = vec![
        style.bold(&description.cluster),
        format!("  digest  {}", description.digest),
        format!("  size    {}", output::size(description.bytes as u64)),
        format!("  hosts   {}", description.hosts.join(", ")),
        String::new(),
    ];
    lines.extend(table.lines(style));
    lines.join("\n")
}
