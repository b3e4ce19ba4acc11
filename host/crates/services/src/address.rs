//! Resolves the target function of an outbox message among the types of all loaded services.

use super::{FunctionType, Services, Slot};
use bookshop_call::dispatch::Address;
use bookshop_config::ServiceConfig;
use bookshop_types::interface;
use bookshop_values::json::{self, ArgumentsError, keep_known_fields};
use serde_json::Value;
use std::sync::Arc;
use wasmtime::component::Val;

impl Services {
    /// Resolves a function of an interface, and the service through which `from` reaches it: the
    /// linked service, or the only exporter. Validates the arguments, which are a JSON array.
    ///
    /// # Errors
    /// A human-readable description of the problem and its fix.
    pub fn address(
        &self,
        from: &ServiceConfig,
        target: &str,
        function: &str,
        arguments_json: &str,
    ) -> Result<Address, String> {
        let linked = from.link(target);
        let found: Vec<(&Slot, Arc<FunctionType>)> = self
            .iter()
            .filter(|slot| linked.is_none_or(|to| to.as_str() == &*slot.service.name))
            .filter_map(|slot| Some((slot, find(slot, target, function)?)))
            .collect();
        let (slot, types) = match found.as_slice() {
            [one] => one,
            [] => return Err(self.nowhere(linked.map(|to| to.as_str()), target, function)),
            several => {
                let names: Vec<&str> = several
                    .iter()
                    .map(|(slot, _)| &*slot.service.name)
                    .collect();
                return Err(format!(
                    "{} export {target}; add to [service.{}]: links = {{ \"{}\" = {{ to = \"{}\" }} }}",
                    names.join(" and "),
                    from.name,
                    interface::without_version(target),
                    names[0]
                ));
            }
        };
        let (callee, callers) = (&slot.service.name, &slot.service.config.callers);
        if let Some(refusal) = callers.refusal(callee, from.name.as_str()) {
            return Err(format!("{target} is exported by {callee}, but {refusal}"));
        }
        arguments(types, arguments_json)?;
        Ok(Address {
            service: slot.service.name.to_string(),
            interface: types.name.interface.clone(),
            function: types.name.function.clone(),
        })
    }

    fn nowhere(&self, linked: Option<&str>, target: &str, function: &str) -> String {
        let unloaded: Vec<&str> = self
            .iter()
            .filter(|slot| slot.types().is_none())
            .map(|slot| &*slot.service.name)
            .collect();
        let whose = linked.map_or_else(
            || "no service".to_owned(),
            |to| format!("{to}, the service named in links,"),
        );
        let verb = if linked.is_some() {
            "does not export"
        } else {
            "exports"
        };
        let loaded = if unloaded.is_empty() {
            String::new()
        } else {
            format!(" (not loaded: {})", unloaded.join(", "))
        };
        format!("{whose} {verb} {target} with a function {function}{loaded}")
    }
}

fn find(slot: &Slot, target: &str, function: &str) -> Option<Arc<FunctionType>> {
    let compatible = interface::compatible(target);
    let types = slot.types()?;
    let fits = |name: &str| name == compatible || interface::without_version(name) == target;
    types
        .iter()
        .find(|types| types.name.function == function && fits(&types.name.interface))
        .cloned()
}

/// Parses a function's arguments from a stored JSON array. The types may have changed since it was
/// stored, so fields that no longer exist are dropped.
///
/// # Errors
/// A human-readable description of the mismatch.
pub fn kept_arguments(types: &FunctionType, text: &str) -> Result<Vec<Val>, String> {
    // The types are almost always unchanged.
    arguments(types, text).or_else(|refusal| {
        let items: Result<Vec<Value>, _> = serde_json::from_str(text);
        let mut items = items.map_err(|_| refusal)?;
        for (item, (_, shape)) in items.iter_mut().zip(types.types.arguments.parts()) {
            keep_known_fields(item, shape);
        }
        arguments(types, &Value::from(items).to_string())
    })
}

/// Parses a function's arguments from a JSON array.
///
/// # Errors
/// A human-readable description of the mismatch.
pub fn arguments(types: &FunctionType, text: &str) -> Result<Vec<Val>, String> {
    let parameters = types.types.arguments.parts();
    if !text.trim_start().starts_with('[') {
        return Err("the arguments are not a JSON array".into());
    }
    json::arguments(text.as_bytes(), parameters, usize::MAX).map_err(|error| match error {
        ArgumentsError::NotJson(error) => format!("the arguments are not a JSON array: {error}"),
        ArgumentsError::Count(count) => format!(
            "{} takes {} arguments, but {count} were given",
            types.name,
            parameters.len()
        ),
        ArgumentsError::Wrong(place, error) => format!("{}: {error}", parameters[place].0),
        // These occur only for an object, or with a size limit.
        ArgumentsError::NoArguments
        | ArgumentsError::Unknown(_)
        | ArgumentsError::Missing(_)
        | ArgumentsError::TooLarge(_) => "the arguments are not a JSON array".into(),
    })
}
