//! Components that do not come from the path in a service's `wasm` key.

use std::path::{Path, PathBuf};

use super::artifact::Artifact;

/// A component identified by its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PinnedComponent {
    /// The sha256 digest in hexadecimal.
    pub digest: String,
    /// The component's path.
    pub path: PathBuf,
}

/// A component from a registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PulledComponent {
    /// The reference in the cluster file.
    pub artifact: Artifact,
    /// The local path once the component has been fetched.
    pub path: PathBuf,
}

/// Directory of pulled components, relative to the data root. It is not a valid host name, so it
/// cannot collide with a host's directory.
const PULLED: &str = "pulled.d";

impl PulledComponent {
    /// Locates an artifact in the data directory `data`.
    #[must_use]
    pub fn new(artifact: Artifact, data: &Path) -> Self {
        Self {
            path: data.join(PULLED).join(artifact.file()),
            artifact,
        }
    }
}
