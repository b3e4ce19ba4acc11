//! Runs a second component of a service alongside the active one.

use super::{Command, Supervisor, SupervisorError, SupervisorTask};
use crate::canary::{Canary, CanaryStats};
use bookshop_config::PinnedComponent;
use std::sync::Arc;

impl Supervisor {
    /// Gives a component a percentage of a service's calls, or changes its percentage. With `None`,
    /// the active component gets all calls again. Does nothing on a host that does not run the
    /// service.
    ///
    /// # Errors
    /// See [`Supervisor::swap`]. Also fails for a replicated service or a daemon, whose calls
    /// cannot be split.
    pub async fn canary(
        &self,
        service: &str,
        canary: Option<(PinnedComponent, u32)>,
    ) -> Result<(), SupervisorError> {
        self.send(|reply| Command::Canary(service.to_owned(), canary, reply))
            .await
    }
}

impl SupervisorTask {
    pub(super) async fn canary(
        &mut self,
        service: &str,
        canary: Option<(PinnedComponent, u32)>,
    ) -> Result<(), SupervisorError> {
        let services = Arc::clone(&self.options.services);
        let slot = services.find(service);
        let slot = slot.ok_or_else(|| SupervisorError::Unknown(service.to_owned()))?;
        let Some((component, percent)) = canary else {
            slot.set_canary(None);
            return Ok(());
        };
        let refused = |reason: &str| SupervisorError::NotSwapped {
            service: service.to_owned(),
            reason: reason.to_owned(),
        };
        if slot.service.config.replicated.is_some() {
            return Err(refused(
                "its state is replicated, and the leader executes all its commands; swap it without a canary",
            ));
        }
        let current = slot.canary();
        if let Some(current) = current.filter(|it| it.version.digest == component.digest) {
            slot.set_canary(Some(Canary {
                version: Arc::clone(&current.version),
                is_former: false,
                percent,
                sides: Arc::clone(&current.sides),
            }));
            return Ok(());
        }
        let id = slot.service.id;
        let loaded = self.fitting(service, &component).await?;
        // Callers stay linked against the active version.
        let (_, linked) = self.as_if_loaded(id, loaded, |owner| owner.link(id));
        let Some(version) = linked.map_err(|reason| refused(&reason))? else {
            return Ok(());
        };
        if version.run.is_some() {
            return Err(refused(
                "it is a daemon, and would run twice; swap it without a canary",
            ));
        }
        slot.set_canary(Some(Canary {
            version: Arc::new(version),
            is_former: false,
            percent,
            sides: Arc::new(CanaryStats::default()),
        }));
        Ok(())
    }
}
