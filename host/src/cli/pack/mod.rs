//! `bookshop-host pack`: an application in one file, which `run`, `apply`, `check` and `inspect` take in the place of a cluster file.
//!
//! [`Application`] is what is packed, [`image`] its form, [`gather`] finds its parts, and [`given`] reads whatever people name: a cluster file or this.

use crate::cli::failure::Failure;
use crate::cli::oci::fetch;
use crate::cli::{build, output};
use crate::config::Config;
use crate::os::Os;
use clap::Args;
use given::Opened;
use serde::Serialize;
use std::path::{Path, PathBuf};

mod application;
mod archive;
mod bundle;
mod destination;
mod gather;
pub mod given;
pub mod image;
pub mod text;

pub use application::{Application, CLUSTER_FILE};
pub use archive::is_archive;
pub use destination::Destination;
pub use gather::{check_publishable, part};
pub use image::Image;
use text::placed;
pub use text::{Parts, addressed, packed};

#[derive(Debug, Args)]
pub struct Arguments {
    /// The cluster file
    #[arg(default_value = "config/cluster.toml")]
    config: PathBuf,
    /// The file to write, or - for standard output; by default the name of the cluster with `.tar`, in this folder
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Machines of its hosts, in the order of the file, by the names at which they find one another: for containers. Each further machine gets a host without replicas
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    machines: Vec<String>,
    /// Print what was written as JSON
    #[arg(long)]
    json: bool,
}

/// Why what was given cannot be used. Displays as a part of a sentence that names it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unusable(String);

impl Unusable {
    /// For this reason.
    pub fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}

/// What was written.
#[derive(Debug, Serialize)]
struct Packed {
    file: PathBuf,
    /// By which registries know it.
    digest: String,
    bytes: u64,
    services: usize,
}

/// Builds what is stale, and packs it.
///
/// # Errors
/// The cluster file is wrong, a component cannot be built or read, or the file cannot be written.
pub async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let (config, image) = image_of(&arguments.config, &arguments.machines, os).await?;
    let archive = image.to_archive();
    let file = arguments.output.clone();
    let file = file.unwrap_or_else(|| PathBuf::from(format!("{}.tar", config.cluster.name)));
    let destination = Destination::new(&file);
    destination.write(&archive, os)?;
    let packed = Packed {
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

/// The cluster file at `path`, and the image of its application. What is stale is built.
///
/// # Errors
/// As of [`run`].
pub async fn image_of(
    path: &Path,
    machines: &[String],
    os: &Os,
) -> Result<(Config, Image), Failure> {
    let opened = Opened::read(path, os)?;
    fetch::components(&opened.config, os).await?;
    build::components(&opened.config, os).await?;
    let (hosts, names) = (opened.config.hosts.len(), machines.len());
    if names != 0 && names < hosts {
        let message = format!(
            "{} has {hosts} hosts, and --machines names {names}",
            path.display()
        );
        return Err(Failure::usage(message));
    }
    let mut application = gather::application(&opened.config, &opened.text, os)?;
    application.text = placed(&application.text, machines).expect("it was read before");
    // What is wrong with the names of machines is said here, and not where it is to run.
    application.config(path, path)?;
    let image = Image::of(&application);
    let bytes = image.archive_bytes_max();
    if bytes > given::BYTES_MAX {
        return Err(Failure::failed(format!(
            "packed, {} takes {}, and hosts read at most {}; leave large files out, and copy them to the hosts",
            path.display(),
            output::size(bytes),
            output::size(given::BYTES_MAX)
        )));
    }
    Ok((opened.config.clone(), image))
}
