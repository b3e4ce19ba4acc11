//! The way back for all hosts from something that one of them has tried while it served.

use super::{Rollout, RolloutError};
use crate::control::registry::{Value, Withdrawal};

impl Rollout {
    /// Puts what this host runs in force again, in place of `revision`, which it has tried in vain.
    pub(super) async fn roll_back(&self, revision: u64, reason: &str) -> Result<(), RolloutError> {
        let (config, components) = match &self.taken.taken.value {
            Some(Value {
                config, components, ..
            }) => (config.clone(), components.clone()),
            None => self.own().await?,
        };
        let tried = self.registry.at(revision).await?;
        let tried = tried.map_or_else(Vec::new, |tried| tried.components);
        // Of several that changed at once none is tried while a host serves.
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
