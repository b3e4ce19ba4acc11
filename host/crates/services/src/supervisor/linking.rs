//! Links services against the loaded components.

use super::{SupervisorTask, chain};
use crate::version::Version;
use bookshop_call::dispatch::ServiceId;
use bookshop_runtime::LoadedComponent;
use bookshop_runtime::imports::StoreData;
use bookshop_runtime::linker::{Exporter, Exporters};
use std::sync::Arc;
use wasmtime::component::InstancePre;

impl SupervisorTask {
    /// Links a service's code against the currently loaded components.
    pub(super) fn linked(
        &self,
        id: ServiceId,
    ) -> Result<(&LoadedComponent, InstancePre<StoreData>), String> {
        self.linked_to(id, &self.exporters())
    }

    /// Like `linked`, with the exporters already computed.
    pub(super) fn linked_to(
        &self,
        id: ServiceId,
        exporters: &Exporters,
    ) -> Result<(&LoadedComponent, InstancePre<StoreData>), String> {
        let loaded = self.loaded.get(&id).ok_or("it is not loaded")?;
        let service = &self.slot(id).service;
        let (given, limit) = (service.files.given(), service.config.limits.files_bytes);
        let room = given.check_room(&loaded.embedded, limit);
        room.map_err(|error| chain(&error))?;
        let pre = self
            .linker
            .link(&service.config, loaded, exporters)
            .map_err(|error| self.explain(&chain(&error)))?;
        Ok((loaded, pre))
    }

    /// Links a new version of a service. Returns `None` if the service is not placed here.
    pub(super) fn link(&mut self, id: ServiceId) -> Result<Option<Version>, String> {
        let exporters = self.exporters();
        self.link_to(id, &exporters)
    }

    /// Like `link`, with the exporters already computed.
    pub(super) fn link_to(
        &mut self,
        id: ServiceId,
        exporters: &Exporters,
    ) -> Result<Option<Version>, String> {
        let service = Arc::clone(&self.slot(id).service);
        if !service.config.is_placed_on(&self.options.host) {
            return Ok(None);
        }
        let (loaded, pre) = self.linked_to(id, exporters)?;
        let functions = loaded.exports(&self.options.engine);
        let (digest, embedded) = (loaded.digest.clone(), loaded.embedded.clone());
        let ordinal = self.versions.get(&id).copied().unwrap_or(0) + 1;
        self.versions.insert(id, ordinal);
        let version = Version::new(service, digest, ordinal, pre, &functions, embedded);
        Ok(Some(version))
    }

    /// Returns the exports of all loaded components.
    pub(super) fn exporters(&self) -> Exporters {
        let exporter = |(id, loaded): (&ServiceId, &LoadedComponent)| {
            (
                *id,
                Exporter {
                    name: self.slot(*id).service.name.to_string(),
                    callers: self.slot(*id).service.config.callers.clone(),
                    functions: loaded.exports(&self.options.engine),
                },
            )
        };
        self.loaded.iter().map(exporter).collect()
    }

    /// Lists the unloaded services, since a missing exporter is often one that failed to load.
    fn explain(&self, reason: &str) -> String {
        let missing: Vec<&str> = self
            .options
            .services
            .iter()
            .filter(|slot| !self.loaded.contains_key(&slot.service.id))
            .map(|slot| &*slot.service.name)
            .collect();
        if missing.is_empty() {
            reason.to_owned()
        } else {
            format!("{reason} (could not be loaded: {})", missing.join(", "))
        }
    }
}
