//! Fetches what `run` and other commands need from registries: the components that a cluster file
//! names, and an application that is named by reference.

use super::registry::Registry;
use super::{component, wasm};
use crate::cli::failure::Failure;
use crate::cli::pack::image::{Manifest, digest};
use bookshop_config::{Artifact, Config, PulledComponent, ServiceName};
use bookshop_os::disk::Entry;
use bookshop_os::process::{self, Program};
use bookshop_os::{Os, console, listeners, trust};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// A component cannot be fetched.
#[derive(Debug, thiserror::Error)]
#[error("service {service}: cannot fetch {artifact}: {reason}")]
pub(crate) struct FetchError {
    service: ServiceName,
    artifact: Artifact,
    reason: String,
}

impl From<FetchError> for Failure {
    fn from(error: FetchError) -> Self {
        Self::operation(&error)
    }
}

/// Fetches the components that are not cached yet. Each is fetched only once, so moving a tag later
/// has no effect here.
///
/// # Errors
/// A registry does not have a component, or the component cannot be written.
pub(crate) async fn components(config: &Config, os: &Os) -> Result<(), FetchError> {
    for service in &config.services {
        let Some(PulledComponent { artifact, path }) = &service.pulled else {
            continue;
        };
        if service.pinned.is_some() || is_file(path, os) {
            continue;
        }
        let fetched = match trust::is_system_store_usable() {
            true => one_component(artifact, path, os).await,
            false => pull_in_child(artifact, path, "--for-service").await,
        };
        fetched.map_err(|reason| FetchError {
            service: service.name.clone(),
            artifact: artifact.clone(),
            reason,
        })?;
    }
    Ok(())
}

fn is_file(path: &Path, os: &Os) -> bool {
    matches!(os.disk.entry(path), Ok(Entry::File { .. }))
}

/// Fetches one component into `path`.
pub(super) async fn one_component(artifact: &Artifact, path: &Path, os: &Os) -> Result<(), String> {
    let mut registry = Registry::for_pull(artifact, os);
    let manifest = registry.manifest().await;
    let manifest = manifest.map_err(|error| error.to_string())?;
    let parsed = Manifest::parse(&manifest).map_err(|error| error.to_string())?;
    let layer = wasm::layer(&parsed).map_err(|error| error.to_string())?;
    let layer = layer.ok_or("it is an application, not a component")?;
    let content = component(&mut registry, layer).await;
    let content = content.map_err(|error| error.to_string())?;
    let written = os.disk.write_atomic(path, &content);
    written.map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    let digest = digest(&manifest);
    console::line(&format!("fetched {artifact} ({digest})"));
    Ok(())
}

/// If `given` is `oci://REFERENCE`, pulls that application into `data` and returns its file. If the
/// registry is down, returns the copy from an earlier start.
///
/// # Errors
/// The reference is invalid, `data` is missing, or the registry is down and there is no copy.
pub(crate) async fn application(
    given: PathBuf,
    data: Option<&Path>,
    os: &Os,
) -> Result<PathBuf, Failure> {
    let Some(text) = given.to_str().filter(|text| text.starts_with("oci://")) else {
        return Ok(given);
    };
    let artifact = text.parse::<Artifact>();
    let artifact = artifact.map_err(|error| Failure::usage(error.to_string()))?;
    let data = data.ok_or_else(|| {
        Failure::usage("an application from a registry needs a data directory; add --data DIR")
    })?;
    // One file per reference, so that another application's copy is never started.
    let file = data.join("pulled.d").join(artifact.file());
    let file = file.with_extension("tar");
    // Reuse the copy during a restart in place, because clients are waiting on the listening
    // sockets.
    if process::variable(listeners::VARIABLE).is_some() && is_file(&file, os) {
        return Ok(file);
    }
    let pulled = pull_in_child(&artifact, &file, "--keep-if-down").await;
    pulled.map_err(Failure::failed)?;
    Ok(file)
}

/// Runs `pull` in a child process, because it may restart itself (see
/// [`trust::restart_with_store`]) and a host should not retain its memory.
async fn pull_in_child(artifact: &Artifact, path: &Path, flag: &str) -> Result<(), String> {
    let mut output = OsString::from("--output=");
    output.push(path);
    let arguments = [
        "pull".into(),
        flag.into(),
        output,
        "--".into(),
        artifact.to_string().into(),
    ];
    let program = process::running_program().map_err(|error| error.to_string())?;
    let ended = Program::new::<OsString>(program, arguments).run().await;
    let (status, said) = ended.map_err(|error| format!("cannot run `pull`: {error}"))?;
    if !status.success() {
        return Err(match said.trim().trim_start_matches("error: ") {
            "" => format!("`pull` exited with {status}"),
            said => said.to_owned(),
        });
    }
    said.lines().for_each(console::line);
    Ok(())
}
