//! A service's functions and their types, known on every host regardless of where the service runs.
//!
//! Built once per loaded component. Callers by name (the `api` endpoint and peers) look functions
//! up here, never in a running version.

use bookshop_call::signature::Signature;
use bookshop_runtime::Functions;
use bookshop_types::interface;
use bookshop_types::interface::FunctionName;
use bookshop_values::codec::FunctionTypes;
use std::collections::{BTreeMap, HashMap};
use std::ops::Deref;
use std::sync::Arc;
use wasmtime::component::types::ComponentFunc;

/// A function that can be called by name.
pub struct FunctionType {
    /// The service's own signature of the function.
    pub signature: Arc<Signature>,
    /// The parameter and result types, for wasmtime values.
    pub ty: ComponentFunc,
}

impl Deref for FunctionType {
    type Target = Signature;

    fn deref(&self) -> &Signature {
        &self.signature
    }
}

/// The functions of one service.
#[derive(Default)]
pub struct ServiceTypes {
    functions: BTreeMap<FunctionName, Arc<FunctionType>>,
    /// The same functions, keyed by the string form of their names that other hosts send.
    by_text: HashMap<String, Arc<FunctionType>>,
}

impl ServiceTypes {
    /// Collects the types of the exports of a component that runs as `service`. Omits what cannot
    /// be called by name: platform interfaces, which only the host calls, and functions whose
    /// signature has anything other than values.
    #[must_use]
    pub fn new(service: &str, functions: Functions) -> Self {
        let functions: BTreeMap<_, _> = functions
            .into_iter()
            .filter(|(name, _)| !interface::is_platform(&name.interface))
            .filter_map(|(name, ty)| {
                let types = FunctionTypes::of(&ty).ok()?;
                let signature = Arc::new(Signature::new(service, name.clone(), types)?);
                Some((name, Arc::new(FunctionType { signature, ty })))
            })
            .collect();
        let by_text = |(name, function): (&FunctionName, &Arc<FunctionType>)| {
            (name.to_string(), Arc::clone(function))
        };
        Self {
            by_text: functions.iter().map(by_text).collect(),
            functions,
        }
    }

    /// Returns the function called `name`.
    #[must_use]
    pub fn get(&self, name: &FunctionName) -> Option<&Arc<FunctionType>> {
        self.functions.get(name)
    }

    /// Looks up a function by a string of the form `INTERFACE.FUNCTION`.
    #[must_use]
    pub fn find(&self, text: &str) -> Option<&Arc<FunctionType>> {
        self.by_text.get(text)
    }

    /// Iterates over all functions in name order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<FunctionType>> {
        self.functions.values()
    }
}

#[cfg(test)]
mod tests {
    use wasmtime::component::Component;

    use super::*;
    use bookshop_runtime::LoadedComponent;
    use bookshop_runtime::engine;

    /// Checks how many functions are callable by name in a component that exports one function in
    /// `interface`.
    #[track_caller]
    fn check(interface: &str, expected: usize) {
        let text = format!(
            r#"(component
                (core module $module (func (export "f")))
                (core instance $instance (instantiate $module))
                (func $f (canon lift (core func $instance "f")))
                (instance $exported (export "f" (func $f)))
                (export "{interface}" (instance $exported)))"#
        );
        let bytes = wat::parse_str(text).expect("valid component WAT");
        let engine = engine::compiler().expect("an engine");
        let loaded = LoadedComponent {
            digest: String::new(),
            bytes: bytes.len(),
            embedded: Default::default(),
            component: Component::new(&engine, bytes).expect("a component"),
        };
        let types = ServiceTypes::new("a", loaded.exports(&engine));
        assert_eq!(types.iter().count(), expected, "{interface}");
    }

    /// External clients and other hosts call by name, so they can reach only these functions.
    #[test]
    fn what_the_host_calls_nobody_else_can() {
        check("bookshop:shop/order-queue@0.1.0", 1);
        check("bookshop:platform/timer-handler@0.1.0", 0);
        check("bookshop:platform/outbox-handler@0.1.0", 0);
        check("wasi:cli/run@0.2.6", 0);
    }
}
