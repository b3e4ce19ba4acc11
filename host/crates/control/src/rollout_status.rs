//! One host's progress with the active revision. The rollout task publishes it, and `status`,
//! `/readyz` and `apply` read it.

use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The state of a host's rollout. Revision 0 is the file that the host was started with.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RolloutStatus {
    /// The revision that the host runs. One on trial does not count.
    pub running: u64,
    /// The newest revision that the host has seen.
    pub active: u64,
    /// When the host first saw that revision, in seconds since the host started.
    pub seen_at_s: u64,
    /// Why the host does not run the active revision, or cannot write the first one.
    pub obstacle: Option<String>,
    /// Services whose component file is missing while there is no revision. `apply` delivers those
    /// components.
    #[serde(skip)]
    pub undelivered: Vec<String>,
    /// The text of the file that the host was started with. It is not serialized, because it may
    /// contain secrets.
    #[serde(skip)]
    pub started_with: Option<Arc<str>>,
}
