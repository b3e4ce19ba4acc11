//! Hot-swaps a serving component.
//!
//! Everything that can fail happens before anything changes: the new component is loaded, and it
//! and all of its callers are linked as if it were in place. New calls then go to the new version.
//! In-flight calls finish on the old one, whose code is freed after the last of them.

use super::{SupervisorError, SupervisorTask, prepared};
use crate::canary::Canary;
use crate::version::Version;
use crate::{ServiceTypes, State};
use bookshop_call::dispatch::ServiceId;
use bookshop_config::PinnedComponent;
use bookshop_runtime::LoadedComponent;
use std::collections::BTreeMap;
use std::sync::Arc;

impl SupervisorTask {
    /// Replaces the component of `service`, running or not, with `component`. The old one keeps
    /// `former_percent` of the calls.
    pub(super) async fn swap(
        &mut self,
        service: &str,
        component: PinnedComponent,
        former_percent: u32,
    ) -> Result<(), SupervisorError> {
        let services = Arc::clone(&self.options.services);
        let slot = services.find(service);
        let slot = slot.ok_or_else(|| SupervisorError::Unknown(service.to_owned()))?;
        let id = slot.service.id;
        let loaded = self.fitting(service, &component).await?;
        self.pins.insert(id, component);
        let functions = loaded.exports(&self.options.engine);
        slot.set_types(ServiceTypes::new(&slot.service.name, functions));
        self.loaded.insert(id, loaded);
        let old = slot.running();
        let is_stopped = matches!(&*slot.state(), State::Stopped | State::Stopping);
        // A service that an operator stopped uses the new component when it is next started.
        if !is_stopped {
            let linked = prepared(self.link(id)).await;
            let migrates = |version: &Version| version.migration.is_some();
            let is_migrated = matches!(&linked, Ok(Some(version)) if migrates(version));
            // Queries see state in the old form until the new version runs on the leader and has
            // migrated it.
            slot.set_former(
                old.clone()
                    .filter(|_| is_migrated && !slot.groups.is_empty()),
            );
            self.settle(id, linked);
        }
        let keeps_share = |old: &Arc<Version>| former_percent > 0 && old.run.is_none();
        slot.set_canary(old.clone().filter(keeps_share).map(|version| Canary {
            version,
            is_former: true,
            percent: former_percent,
            sides: Arc::default(),
        }));
        if let Some(old) = old {
            old.idle.clear();
        }
        Ok(())
    }

    /// Loads `component` and checks that everything that links now would still link with it as
    /// `service`. Changes nothing.
    pub(super) async fn fitting(
        &mut self,
        service: &str,
        component: &PinnedComponent,
    ) -> Result<LoadedComponent, SupervisorError> {
        let refused = |reason: String| SupervisorError::NotSwapped {
            service: service.to_owned(),
            reason,
        };
        let slot = self.options.services.find(service);
        let slot = slot.ok_or_else(|| SupervisorError::Unknown(service.to_owned()))?;
        let id = slot.service.id;
        let loaded = self.load_pinned(component).await.map_err(refused)?;
        let (loaded, after) = self.as_if_loaded(id, loaded, |owner| owner.misfits());
        // Existing link failures do not block the swap, except for the service itself: replacing a
        // broken service is meant to fix it. There are almost never any failures, so the second
        // check is usually skipped.
        let before = match after.is_empty() {
            true => BTreeMap::new(),
            false => self.misfits(),
        };
        let is_reason = |other: &ServiceId| *other == id || !before.contains_key(other);
        let misfit = after.into_iter().find(|(other, _)| is_reason(other));
        match (misfit, loaded) {
            (None, Some(loaded)) => Ok(loaded),
            (Some((_, reason)), _) => Err(refused(reason)),
            (None, None) => Err(refused("it is not loaded".into())),
        }
    }

    /// Runs `act` as if the service had this code, then restores the previous code and returns
    /// `loaded`.
    pub(super) fn as_if_loaded<T>(
        &mut self,
        id: ServiceId,
        loaded: LoadedComponent,
        act: impl FnOnce(&mut Self) -> T,
    ) -> (Option<LoadedComponent>, T) {
        let before = self.loaded.insert(id, loaded);
        let done = act(self);
        let loaded = match before {
            Some(before) => self.loaded.insert(id, before),
            None => self.loaded.remove(&id),
        };
        (loaded, done)
    }

    pub(super) async fn load_pinned(
        &self,
        component: &PinnedComponent,
    ) -> Result<LoadedComponent, String> {
        let loaded = self.load_file(&component.path).await?;
        match loaded.digest == component.digest {
            true => Ok(loaded),
            false => Err(format!(
                "{} is damaged; it will be fetched again from another host",
                component.path.display()
            )),
        }
    }

    /// Returns the services, placed here or not, that cannot be linked against what is loaded now,
    /// with the reasons. A host must not make a change that breaks callers on other hosts.
    pub(super) fn misfits(&self) -> BTreeMap<ServiceId, String> {
        let ids = self.options.services.iter().map(|slot| slot.service.id);
        let exporters = self.exporters();
        ids.filter_map(|id| Some((id, self.linked_to(id, &exporters).err()?)))
            .collect()
    }
}
