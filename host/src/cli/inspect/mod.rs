//! `bookshop-host inspect`: describes a component and its requirements, or a packed application,
//! from the file alone.

use crate::cli::failure::Failure;
use crate::cli::{output, pack};
use bookshop_os::{Os, console};
use bookshop_runtime as component;
use bytes::Bytes;
use clap::Args;
use std::path::PathBuf;

mod application;
pub(crate) mod describe;
mod linking;
mod text;

#[cfg(test)]
mod tests;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// A component, or an application created by `pack`
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Print everything as JSON
    #[arg(long)]
    json: bool,
    /// Print only the complete WIT
    #[arg(long, conflicts_with = "json")]
    wit: bool,
}

/// Prints a description of the file.
///
/// # Errors
/// The file is unreadable or is not a component.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let path = &arguments.file;
    let bytes = os
        .disk
        .read(path)
        .map_err(|error| Failure::failed(format!("cannot read {}: {error}", path.display())))?;
    if pack::is_archive(&bytes) {
        return application(arguments, bytes.into());
    }
    component::check_header(path, &bytes).map_err(|error| Failure::operation(&error))?;
    let mut description = describe::describe(path, &bytes)
        .map_err(|reason| Failure::failed(format!("cannot decode {}: {reason}", path.display())))?;
    if !arguments.wit
        && let Err(error) = linking::mark(&mut description, &bytes)
    {
        console::line(&format!(
            "warning: no host can load {}: {error:#}",
            path.display()
        ));
    }
    if arguments.json {
        output::json(&description)?;
    } else if arguments.wit {
        output::file(description.wit.trim_end())?;
    } else {
        output::line(&text::text(&description, output::Style::of_stdout()))?;
    }
    Ok(())
}

fn application(arguments: &Arguments, archive: Bytes) -> Result<(), Failure> {
    let description = application::describe(&arguments.file, &archive)?;
    if arguments.wit {
        return Err(Failure::usage(
            "--wit applies to components, not applications; run the application, then inspect the components under cluster.d in its directory",
        ));
    }
    match arguments.json {
        true => output::json(&description)?,
        false => output::line(&application::text(&description, output::Style::of_stdout()))?,
    }
    Ok(())
}
