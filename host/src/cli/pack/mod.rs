//! `bookshop-host pack`: packs an application into one file, which `run`, `apply`, `check` and
//! `inspect` accept in place of a cluster file.
//!
//! [`Application`] is the content, [`image`] is the format, [`gather`] collects the files, and
//! [`cluster_input`] reads either a cluster file or a packed application.

use crate::cli::failure::Failure;
use crate::cli::oci::fetch;
use crate::cli::{build, output};
use bookshop_config::Config;
use bookshop_os::Os;
use clap::Args;
use cluster_input::OpenedClusterFile;
use serde::Serialize;
use std::path::{Path, PathBuf};

mod application;
mod archive;
mod bundle;
pub(crate) mod cluster_input;
mod destination;
mod gather;
pub(crate) mod image;
pub(crate) mod text;

pub(super) use application::{Application, CLUSTER_FILE};
pub(super) use archive::is_archive;
pub(super) use destination::Destination;
pub(super) use gather::{check_publishable, part};
pub(super) use image::Image;
use text::placed;
pub(super) use text::{PackedPaths, addressed, packed};

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The cluster file
    #[arg(default_value = "config/cluster.toml")]
    config: PathBuf,
    /// Output file, or - for standard output; defaults to the cluster name plus `.tar`, in the
    /// current directory
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// For containers: the network names of the hosts' machines, in cluster file order. Each
    /// additional machine gets a host without replicas
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    machines: Vec<String>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// The reason why an input is unusable. Displayed after a prefix that names the input.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(super) struct InvalidPackInput(String);

impl InvalidPackInput {
    /// Creates the error from a reason.
    pub(super) fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}

/// The command's JSON output.
#[derive(Debug, Serialize)]
struct PackOutput {
    file: PathBuf,
    /// The digest that identifies the application in registries.
    digest: String,
    bytes: u64,
    services: usize,
}

/// Builds stale components and packs the application.
///
/// # Errors
/// The cluster file is invalid, a component cannot be built or read, or the output cannot be
/// written.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let (config, image) = image_of(&arguments.config, &arguments.machines, os).await?;
    let archive = image.to_archive();
    let file = arguments.output.clone();
    let file = file.unwrap_or_else(|| PathBuf::from(format!("{}.tar", config.cluster.name)));
    let destination = Destination::new(&file);
    destination.write(&archive, os)?;
    let packed = PackOutput {
        digest: image.digest(),
        bytes: archive.len() as u64,
        services: config.own_services().count(),
        file: file.clone(),
    };
    let (services, size) = (
        output::count(packed.services, "service"),
        output::size(packed.bytes),
    );
    let line = format!("{}: {services}, {size}, {}", file.display(), packed.digest);
    destination.report(&line, arguments.json.then_some(&packed))
}

/// Builds stale components, then returns the cluster file at `path` and the image of its
/// application.
///
/// # Errors
/// See [`run`].
pub(crate) async fn image_of(
    path: &Path,
    machines: &[String],
    os: &Os,
) -> Result<(Config, Image), Failure> {
    let opened = OpenedClusterFile::read(path, os)?;
    fetch::components(&opened.config, os).await?;
    build::components(&opened.config, os).await?;
    let (hosts, names) = (opened.config.hosts.len(), machines.len());
    if names != 0 && names < hosts {
        let message = format!(
            "{} has {hosts} hosts, but --machines lists {names}",
            path.display()
        );
        return Err(Failure::usage(message));
    }
    let mut application = gather::application(&opened.config, &opened.text, os)?;
    application.text = placed(&application.text, machines).expect("the file was already parsed");
    // Report invalid machine names now instead of at deployment.
    application.config(path, path)?;
    let image = Image::of(&application);
    let bytes = image.archive_bytes_max();
    if bytes > cluster_input::BYTES_MAX {
        return Err(Failure::failed(format!(
            "{} packs to {}, but hosts read at most {}; leave large files out and copy them to the hosts separately",
            path.display(),
            output::size(bytes),
            output::size(cluster_input::BYTES_MAX)
        )));
    }
    Ok((opened.config.clone(), image))
}
