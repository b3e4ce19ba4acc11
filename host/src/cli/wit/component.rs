//! `bookshop-host wit component`: converts a core module into a component, adapting its WASI 0.1
//! calls to WASI 0.2.

use super::packages;
use crate::cli::failure::Failure;
use crate::cli::pack::Destination;
use bookshop_os::Os;
use clap::Args;
use std::path::PathBuf;
use wasi_preview1_component_adapter_provider::{
    WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME as ADAPTER_NAME,
    WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER as ADAPTER,
};
use wit_component::{ComponentEncoder, StringEncoding, embed_component_metadata};
use wit_parser::{Resolve, WorldId};

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The core module
    module: PathBuf,
    /// Output file for the component
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Directory with the world's package, and its dependencies in `deps`
    #[arg(long, value_name = "DIR", default_value = "wit")]
    wit: PathBuf,
    /// The component's world
    #[arg(long, value_name = "NAME", default_value = "service")]
    world: String,
}

/// Runs the command.
///
/// # Errors
/// The module lacks functions of its world, or a file cannot be read or written.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let Arguments {
        module,
        out,
        wit,
        world,
    } = arguments;
    let disk = os.disk.as_ref();
    let bytes = disk.read(module).map_err(|error| error.to_string());
    let bytes = bytes
        .map_err(|error| Failure::usage(format!("cannot read {}: {error}", module.display())))?;
    let (resolve, package) = packages::read(disk, wit).map_err(Failure::usage)?;
    let world = resolve.select_world(&[package], Some(world));
    let world = world.map_err(|error| Failure::usage(format!("{}: {error:#}", wit.display())))?;
    let component = component(bytes, &resolve, world).map_err(|error| {
        Failure::failed(format!(
            "{} does not match its world: {error}",
            module.display()
        ))
    })?;
    Destination::new(out).write(&component, os)
}

/// Encodes `module` as a component with the types of `world`.
fn component(mut module: Vec<u8>, resolve: &Resolve, world: WorldId) -> Result<Vec<u8>, String> {
    let embedded = embed_component_metadata(&mut module, resolve, world, StringEncoding::UTF8);
    let encoder =
        embedded.and_then(|()| ComponentEncoder::default().validate(true).module(&module));
    let encoder = encoder.and_then(|encoder| encoder.adapter(ADAPTER_NAME, ADAPTER));
    let component = encoder.and_then(|mut encoder| encoder.encode());
    component.map_err(|error| format!("{error:#}"))
}
