//! Passes the active revision and the list of removed services from `control` to this host's
//! replicas.
//!
//! Replicas found a group or delete their state only on this basis, never because of the local
//! cluster file.

use bookshop_config::{Config, HostName};
use bookshop_control::registry::{Registry, RegistryError};
use bookshop_groups::discovery::{self, ActiveRevision};
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_transport::peers::Peers;
use std::sync::Arc;
use std::time::Duration;

/// Polling interval while the active revision is settled.
const SETTLED_POLL: Duration = Duration::from_secs(1);
/// Polling interval during a rollout. Shorter, because `apply` waits for the deletion.
const ROLLOUT_POLL: Duration = Duration::from_millis(250);
/// Polling interval until the first response, which replicas are waiting for.
const FIRST_POLL: Duration = Duration::from_millis(50);

/// Follows the registry for one host.
#[derive(Clone)]
pub(crate) struct RegistryWatcher {
    /// The cluster file that the host runs.
    pub config: Arc<Config>,
    /// The host.
    pub host: HostName,
    /// The client of the `control` registry.
    pub registry: Registry,
    /// The host's replicas.
    pub replicas: discovery::Registry,
    /// The other hosts.
    pub peers: Arc<Peers>,
    /// Access to the operating system.
    pub os: Os,
}

impl RegistryWatcher {
    /// Runs as long as the host does.
    pub(crate) async fn run(self) {
        loop {
            // The rollout task reports an unresponsive registry.
            let pause = match self.refresh().await {
                Ok(true) => SETTLED_POLL,
                Err(_) if self.replicas.active().is_none() => FIRST_POLL,
                Ok(false) | Err(_) => ROLLOUT_POLL,
            };
            sleep(self.os.clock.as_ref(), pause).await;
        }
    }

    /// Waits until this host has deleted the replicas of all removed services. A later revision may
    /// reuse their names in another layout.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub(crate) async fn finish_removals(&self) -> Result<(), RegistryError> {
        self.refresh().await?;
        let replicas = &self.replicas;
        while replicas
            .replicas()
            .iter()
            .any(|it| replicas.is_removed(&it.group))
        {
            sleep(self.os.clock.as_ref(), FIRST_POLL).await;
        }
        Ok(())
    }

    /// Forwards the registry's response to the replicas. Returns whether the active revision is
    /// settled.
    async fn refresh(&self) -> Result<bool, RegistryError> {
        let (registry, path) = (&self.registry, &self.config.path);
        let is_down = |host: &HostName| self.peers.is_down(host);
        let lifecycle = registry.settle_if_due(&self.host, path, is_down).await?;
        let revision = lifecycle.revision;
        let config = match self.replicas.active() {
            Some(active) if active.revision == revision => active.config,
            Some(_) | None => {
                let config = registry.config_at(revision, path).await?;
                config.map_or_else(|| Arc::clone(&self.config), Arc::new)
            }
        };
        self.replicas.set_active(ActiveRevision {
            revision,
            config,
            removals: lifecycle.removals(),
        });
        Ok(lifecycle.settled == revision)
    }
}
