//! The file that this host was started with, which becomes the first revision.

use super::{Rollout, RolloutError, with_service};
use bookshop_control::components::{ComponentsError, digest};
use bookshop_control::first_value;
use bookshop_control::registry::Component;
use bookshop_os::task;
use std::sync::Arc;

impl Rollout {
    /// Makes the file that this host was started with the first revision.
    pub(super) async fn propose_own(&self) -> Result<(), RolloutError> {
        let (config, components) = self.own().await?;
        for component in &components {
            self.obtain(component).await?;
            let spread = self.spread.to_majority(&component.digest).await;
            spread.map_err(|source| with_service(component, source))?;
        }
        let first = first_value(config, components, &self.host, &self.registry).await;
        first.map(drop).map_err(RolloutError::First)
    }

    /// Returns the text of the file that this host was started with, and all its components.
    pub(super) async fn own(&self) -> Result<(String, Vec<Component>), RolloutError> {
        let text = self.own_text()?;
        let components = self.own_components().await?;
        let missing = components.iter().filter_map(|it| match it {
            Err(ComponentsError::Missing { service, .. }) => Some(service.clone()),
            Ok(_) | Err(ComponentsError::Unusable { .. } | ComponentsError::Migrations { .. }) => {
                None
            }
        });
        self.status
            .send_modify(|status| status.undelivered = missing.collect());
        Ok((text, components.into_iter().collect::<Result<_, _>>()?))
    }

    /// Returns each component of the file, or the reason why it is unusable.
    pub(super) async fn own_components(
        &self,
    ) -> Result<Vec<Result<Component, ComponentsError>>, RolloutError> {
        let (file, target, os) = (Arc::clone(&self.file), self.target.clone(), self.os.clone());
        let read = task::blocking(move || {
            let services = file.own_services();
            let components = services.map(|service| digest(&file, service, &target, &os));
            components.collect::<Vec<_>>()
        });
        Ok(read.await?)
    }

    /// Returns the file's text as of startup. A later edit could remove state, so only `apply` may
    /// make it active.
    pub(super) fn own_text(&self) -> Result<String, RolloutError> {
        let text = self
            .status
            .borrow()
            .started_with
            .as_deref()
            .map(str::to_owned);
        text.ok_or_else(|| RolloutError::File(self.file.path.display().to_string()))
    }
}
