//! The cluster's first revision: the file that its hosts were started with.

use crate::registry::{Application, ApplyError, Component, Registry};
use bookshop_config::HostName;

/// Applies the file that `host` was started with as the first revision. Any host may call this. If
/// a revision is already active, it stays, and its number is returned.
///
/// # Errors
/// See [`ApplyError`].
pub async fn first_value(
    config: String,
    components: Vec<Component>,
    host: &HostName,
    registry: &Registry,
) -> Result<u64, ApplyError> {
    let application = Application {
        base: 0,
        config,
        components,
        by: format!("host {host}"),
        summary: "the file that the hosts were started with".into(),
    };
    match registry.apply(&application).await {
        Err(ApplyError::Unchanged(revision) | ApplyError::Superseded(revision)) => Ok(revision),
        answered => answered,
    }
}
