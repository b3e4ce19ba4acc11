//! Cluster-wide rollback of a change that failed on a serving host.

use super::{Rollout, RolloutError};
use bookshop_control::registry::{Value, Withdrawal};

impl Rollout {
    /// Reactivates this host's current configuration in place of `revision`, which failed here.
    pub(super) async fn roll_back(&self, revision: u64, reason: &str) -> Result<(), RolloutError> {
        let (config, components) = match &self.taken.taken.value {
            Some(Value {
                config, components, ..
            }) => (config.clone(), components.clone()),
            None => self.own().await?,
        };
        let tried = self.registry.at(revision).await?;
        let tried = tried.map_or_else(Vec::new, |tried| tried.components);
        // Only single-component changes are tried while a host serves.
        let Some(worse) = tried.into_iter().find(|it| !components.contains(it)) else {
            return Ok(());
        };
        let withdrawal = Withdrawal {
            service: worse.service,
            host: self.host.to_string(),
            canary: worse.canary.is_some(),
            reason: reason.to_owned(),
        };
        self.withdraw(revision, &config, &components, &withdrawal)
            .await
    }
}
