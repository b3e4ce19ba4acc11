//! Completes the build command of a service with `build.language`.
//!
//! The build mode and the adapter's digest become part of the command line. The build record
//! therefore notices a change of either, as it does for any other command.

use crate::cli::adapter::Adapter;
use crate::cli::build::record::Record;
use crate::cli::failure::Failure;
use bookshop_config::{BuildCommand, Config, Language, ServiceConfig};
use bookshop_os::Disk;
use bookshop_runtime::digest;
use bookshop_runtime::files::protected::ProtectedPaths;
use std::path::Path;

/// Allows a build program to take shortcuts, if it is set to 1.
pub(super) const DEV_VARIABLE: &str = "BOOKSHOP_DEV";

/// The purpose of a build.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// The component depends on its sources alone.
    Full,
    /// `dev` will run the component, so the build may reuse earlier results.
    Dev,
}

/// Returns the command to run, and the adapter that it needs.
///
/// # Errors
/// Returns a message if the adapter cannot be generated.
pub(super) fn complete(
    service: &ServiceConfig,
    build: &BuildCommand,
    mode: Mode,
    disk: &dyn Disk,
) -> Result<(BuildCommand, Option<Adapter>), String> {
    let Some(language) = build.language else {
        return Ok((build.clone(), None));
    };
    let adapter = Adapter::new(service, language, &build.folder, disk)?;
    let prefix = match (mode, language) {
        (Mode::Dev, Language::Python | Language::Javascript) => format!("{DEV_VARIABLE}=1 "),
        _ => String::new(),
    };
    let complete = BuildCommand {
        command: format!("{prefix}{} # {}", build.command, adapter.digest()),
        install: build.install.as_ref().map(|it| format!("{prefix}{it}")),
        ..build.clone()
    };
    Ok((complete, Some(adapter)))
}

/// Writes the adapter that the build needs, and returns the command to run.
///
/// # Errors
/// Returns a message if the adapter cannot be generated or written, or the build would embed a
/// private file.
pub(super) fn prepare(
    config: &Config,
    service: &ServiceConfig,
    build: &BuildCommand,
    mode: Mode,
    disk: &dyn Disk,
) -> Result<BuildCommand, String> {
    if build.language.is_some() && disk.list(&build.folder).is_err() {
        let folder = build.folder.display();
        return Err(format!(
            "{folder}, named in build.folder, is not a directory"
        ));
    }
    if build.language == Some(Language::Python)
        && let Some((path, what)) = ProtectedPaths::of(config).inside(&build.folder, disk)
    {
        return Err(format!(
            "a Python component embeds its whole directory, but {} is {what}; move it out of build.folder",
            path.display()
        ));
    }
    let (build, adapter) = complete(service, build, mode, disk)?;
    adapter.map(|adapter| adapter.write(disk)).transpose()?;
    Ok(build)
}

/// Refuses to deploy a component that `dev` built with shortcuts.
///
/// # Errors
/// `dev` built the file at `wasm`.
pub(crate) fn refuse_dev_build(wasm: &Path, disk: &dyn Disk) -> Result<(), Failure> {
    let is_current = |record: &Record| disk.read(wasm).is_ok_and(|it| digest(&it) == record.output);
    let is_dev = |record: &Record| record.command.starts_with(DEV_VARIABLE) && is_current(record);
    match Record::read(disk, wasm).filter(is_dev) {
        None => Ok(()),
        Some(_) => Err(Failure::failed(format!(
            "{} is a development build; run `bookshop-host build` first",
            wasm.display()
        ))),
    }
}
