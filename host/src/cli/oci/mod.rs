//! `bookshop-host push` and `pull`: store components and applications in OCI registries, in
//! standard formats.
//!
//! [`registry`] is the registry client, [`wasm`] is the component format, [`crate::cli::pack`] is
//! the application format, and [`fetch`] downloads the artifacts that a cluster file names.

use crate::cli::failure::Failure;
use crate::cli::pack::{self, Destination, Image, InvalidPackInput, image};
use bookshop_config::Artifact;
use bookshop_os::{Os, console, trust};
use bookshop_runtime::depot::COMPONENT_BYTES_MAX;
use bytes::Bytes;
use clap::Args;
use error::RegistryError;
use image::Manifest;
use registry::Registry;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

mod credentials;
mod error;
pub(crate) mod fetch;
mod login;
mod registry;
mod wasm;

/// Size limit for all files of an application, matching the limit that `run` has for a packed one.
const APPLICATION_BYTES_MAX: u64 = 1 << 30;

#[derive(Debug, Args)]
pub(super) struct Push {
    /// A component, a cluster file, or an application created by `pack`
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Destination: HOST/NAME:TAG
    #[arg(value_name = "REFERENCE", value_parser = str::parse::<Artifact>)]
    to: Artifact,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Args)]
pub(super) struct Pull {
    /// Source: HOST/NAME:TAG or HOST/NAME@sha256:DIGEST
    #[arg(value_name = "REFERENCE", value_parser = str::parse::<Artifact>)]
    from: Artifact,
    /// Output file, or - for standard output; defaults to the last part of the name plus `.wasm` or
    /// `.tar`, in the current directory
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// If the registry is down and an intact output file already exists, keep it and succeed
    #[arg(long, requires = "output")]
    keep_if_down: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    /// Internal: fetch a service's component on behalf of another command
    #[arg(long, hide = true, requires = "output")]
    for_service: bool,
}

/// The result of a push or pull.
#[derive(Debug, Serialize)]
struct TransferOutput {
    /// Immutable reference to the artifact.
    reference: String,
    file: PathBuf,
}

/// The reason why a pull failed.
#[derive(Debug, thiserror::Error)]
enum PullError {
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Unusable(#[from] InvalidPackInput),
}

impl From<RegistryError> for Failure {
    fn from(error: RegistryError) -> Self {
        Self::operation(&error)
    }
}

impl Push {
    /// Pushes the file.
    ///
    /// # Errors
    /// The file is neither a component nor an application, or the registry rejects it.
    pub(super) async fn run(self, os: &Os) -> Result<(), Failure> {
        require_trust_store()?;
        let image = self.image(os).await?;
        let mut registry = Registry::for_push(&self.to, os);
        for blob in image.blobs.values() {
            registry.put_blob(blob).await?;
        }
        registry.put_manifest(&image.manifest).await?;
        let digest = image.digest();
        print(&self.to, digest, self.file, self.json)
    }

    async fn image(&self, os: &Os) -> Result<Image, Failure> {
        let path = &self.file;
        let unusable =
            |reason: String| Failure::failed(format!("cannot push {}: {reason}", path.display()));
        let bytes = os
            .disk
            .read(path)
            .map_err(|error| unusable(error.to_string()))?;
        if bytes.starts_with(b"\0asm") {
            crate::cli::build::refuse_dev_build(path, os.disk.as_ref())?;
            return wasm::image(path, bytes.into()).map_err(unusable);
        }
        if !pack::is_archive(&bytes) {
            return Ok(pack::image_of(path, &[], os).await?.1);
        }
        let image = Image::from_archive(&bytes.into());
        let image = image.map_err(|error| unusable(error.to_string()))?;
        if let Ok(application) = image.application() {
            pack::check_publishable(path, &application, os)?;
        }
        Ok(image)
    }
}

impl Pull {
    /// Pulls the artifact.
    ///
    /// # Errors
    /// The artifact is missing, corrupt or of an unsupported type, or cannot be written.
    pub(super) async fn run(self, os: &Os) -> Result<(), Failure> {
        require_trust_store()?;
        let (from, json) = (self.from, self.json);
        if let Some(file) = self.output.as_ref().filter(|_| self.for_service) {
            let fetched = fetch::one_component(&from, file, os).await;
            return fetched.map_err(Failure::failed);
        }
        let (digest, content, ending) = match download(&from, os).await {
            Ok(downloaded) => downloaded,
            Err(PullError::Unusable(error)) => {
                return Err(Failure::failed(format!("cannot use {from}: {error}")));
            }
            Err(PullError::Registry(error)) => {
                let kept = self
                    .output
                    .filter(|_| self.keep_if_down && error.is_outage());
                let Some(file) = kept.filter(|file| is_intact(file, &from, os)) else {
                    return Err(error.into());
                };
                console::line(&format!("{error}; keeping {}", file.display()));
                return report(&from, file, json);
            }
        };
        let last = from.name.rsplit('/').next().unwrap_or_default();
        let output = self.output;
        let file = output.unwrap_or_else(|| PathBuf::from(format!("{last}.{ending}")));
        Destination::new(&file).write(&content, os)?;
        print(&from, digest, file, json)
    }
}

/// Restarts this process with the bundled roots if the system has no trust store. Must be called
/// first.
fn require_trust_store() -> Result<(), Failure> {
    if trust::is_system_store_usable() {
        return Ok(());
    }
    let error = trust::restart_with_store();
    Err(Failure::failed(format!(
        "this system has no trust store, and the bundled one cannot be used: {error}; install ca-certificates or set SSL_CERT_FILE"
    )))
}

/// Downloads an artifact. Returns the digest of its manifest, the file's contents and the file's
/// extension.
async fn download(from: &Artifact, os: &Os) -> Result<(String, Bytes, &'static str), PullError> {
    let mut registry = Registry::for_pull(from, os);
    let manifest = registry.manifest().await?;
    let digest = image::digest(&manifest);
    let parsed = Manifest::parse(&manifest)?;
    if let Some(layer) = wasm::layer(&parsed)? {
        return Ok((digest, component(&mut registry, layer).await?, "wasm"));
    }
    let blobs = blobs(&mut registry, &parsed).await?;
    let image = Image { manifest, blobs };
    // Check that the image is a complete application.
    image.application()?;
    Ok((digest, image.to_archive().into(), "tar"))
}

/// Returns whether `file` can substitute for `artifact`: it must be a complete application or a
/// component. Only an application records the digest that a pinned reference needs.
fn is_intact(file: &Path, artifact: &Artifact, os: &Os) -> bool {
    let bytes = Bytes::from(os.disk.read(file).unwrap_or_default());
    if bytes.starts_with(b"\0asm") {
        return !artifact.is_pinned() && wasm::image(file, bytes).is_ok();
    }
    Image::from_archive(&bytes).is_ok_and(|image| {
        image.application().is_ok() && (!artifact.is_pinned() || image.digest() == artifact.version)
    })
}

fn print(artifact: &Artifact, digest: String, file: PathBuf, json: bool) -> Result<(), Failure> {
    let pinned = Artifact {
        version: digest,
        ..artifact.clone()
    };
    report(&pinned, file, json)
}

fn report(artifact: &Artifact, file: PathBuf, json: bool) -> Result<(), Failure> {
    let moved = TransferOutput {
        reference: artifact.to_string(),
        file,
    };
    let line = format!("{}: {}", moved.file.display(), moved.reference);
    Destination::new(&moved.file).report(&line, json.then_some(&moved))
}

/// Downloads the component that a layer describes.
async fn component(
    registry: &mut Registry<'_>,
    layer: &image::Descriptor,
) -> Result<Bytes, PullError> {
    if layer.size > COMPONENT_BYTES_MAX as u64 {
        return Err(too_large(COMPONENT_BYTES_MAX as u64));
    }
    Ok(registry.blob(layer).await?)
}

fn too_large(bytes_max: u64) -> PullError {
    InvalidPackInput::new(format!("it is larger than {bytes_max} bytes")).into()
}

/// Downloads all blobs that a manifest references.
async fn blobs(
    registry: &mut Registry<'_>,
    manifest: &Manifest,
) -> Result<BTreeMap<String, Bytes>, PullError> {
    let described = manifest.layers.iter().chain([&manifest.config]);
    let described: BTreeMap<_, _> = described.map(|it| (&it.digest, it)).collect();
    let sizes = described.values().map(|it| it.size);
    if sizes.fold(0, u64::saturating_add) > APPLICATION_BYTES_MAX {
        return Err(too_large(APPLICATION_BYTES_MAX));
    }
    let mut blobs = BTreeMap::new();
    for (digest, described) in described {
        blobs.insert(digest.clone(), registry.blob(described).await?);
    }
    Ok(blobs)
}
