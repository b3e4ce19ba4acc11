//! Finds the imports of a component that cannot link under any grants. Used by `inspect`.

use super::{ServiceLinker, check_offered, imported_functions, refused_import};
use crate::compat;
use crate::imports::{StoreData, capability};
use std::collections::BTreeMap;
use wasmtime::component::types::ComponentItem;
use wasmtime::component::{Component, Linker, ResourceType};

impl ServiceLinker {
    /// Returns the imports that no configuration can satisfy, each with the reason.
    ///
    /// # Errors
    /// wasmtime rejects the component for a reason unrelated to any single import.
    pub fn unlinkable(&self, component: &Component) -> wasmtime::Result<BTreeMap<String, String>> {
        let ty = component.component_type();
        let mut linker = self.base.clone();
        linker.allow_shadowing(true);
        let mut refused = BTreeMap::new();
        for (name, import) in ty.imports(&self.engine) {
            let functions = match &import.ty {
                ComponentItem::ComponentInstance(it) => imported_functions(&self.engine, name, it),
                _ => {
                    refused.insert(name.to_owned(), "it is not an interface".to_owned());
                    Vec::new()
                }
            };
            let is_provided = capability::is_provided(name);
            let reason = match is_provided {
                true if check_offered("", name).is_err() => Some(not_offered(name)),
                true => capability::define(&mut linker, name, &functions)
                    .err()
                    .map(|it| it.to_string()),
                false => functions.iter().find_map(|(_, ty)| compat::not_a_value(ty)),
            };
            refused.extend(reason.map(|reason| (name.to_owned(), reason)));
            if !is_provided && !functions.is_empty() {
                self.stand_in(&mut linker, component, name)?;
            }
        }
        // wasmtime stops at the first import that it rejects. Stubbing that import reveals the
        // next.
        let mut replaced = Vec::new();
        while let Err(error) = linker.instantiate_pre(component) {
            let name = refused_import(&self.engine, component, &error);
            let Some(name) = name.filter(|name| !replaced.contains(name)) else {
                return if refused.is_empty() {
                    Err(error)
                } else {
                    Ok(refused)
                };
            };
            let reason = match capability::other_versions(&name) {
                Some(_) => not_offered(&name),
                None => error
                    .chain()
                    .skip(1)
                    .map(|it| it.to_string())
                    .collect::<Vec<_>>()
                    .join(": "),
            };
            refused.entry(name.clone()).or_insert(reason);
            self.stand_in(&mut linker, component, &name)?;
            replaced.push(name);
        }
        Ok(refused)
    }

    /// Defines the import `name` with stub functions that are never called.
    fn stand_in(
        &self,
        linker: &mut Linker<StoreData>,
        component: &Component,
        name: &str,
    ) -> wasmtime::Result<()> {
        let ty = component.component_type();
        // A resource of an earlier import must not be defined again.
        let mut earlier = Vec::new();
        for (import, item) in ty.imports(&self.engine) {
            let (mut slot, items) = match item.ty {
                ComponentItem::ComponentInstance(instance) => {
                    let items = instance.exports(&self.engine);
                    let items = items.map(|(name, item)| (name.to_owned(), item.ty));
                    let slot = (import == name).then(|| linker.instance(name));
                    (slot.transpose()?, items.collect())
                }
                other => (
                    (import == name).then(|| linker.root()),
                    vec![(import.to_owned(), other)],
                ),
            };
            for (item, ty) in items {
                match (ty, &mut slot) {
                    (ComponentItem::Resource(resource), slot) if !earlier.contains(&resource) => {
                        earlier.push(resource);
                        if let Some(slot) = slot {
                            slot.resource(&item, ResourceType::host::<()>(), |_, _| Ok(()))?;
                        }
                    }
                    (ComponentItem::ComponentFunc(ty), Some(slot)) if ty.async_() => {
                        slot.func_new_concurrent(&item, |_, _, _, _| Box::pin(async { Ok(()) }))?;
                    }
                    (ComponentItem::ComponentFunc(_), Some(slot)) => {
                        slot.func_new(&item, |_, _, _, _| Ok(()))?;
                    }
                    (_, _) => {}
                }
            }
        }
        Ok(())
    }
}

fn not_offered(name: &str) -> String {
    capability::other_versions(name).unwrap_or_else(|| "the host has no such interface".to_owned())
}
