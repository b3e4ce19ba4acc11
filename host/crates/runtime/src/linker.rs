//! Links a loaded component. Each import resolves to a host implementation or a call to another
//! service. Otherwise loading fails.

use crate::compat;
use crate::imports::{self, StoreData, capability};
use crate::{Functions, LoadedComponent};
use bookshop_call::dispatch::ServiceId;
use bookshop_call::signature::Signature;
use bookshop_config::{Callers, ServiceConfig};
use bookshop_types::interface;
use bookshop_types::interface::FunctionName;
use bookshop_values::codec::FunctionTypes;
use std::collections::BTreeMap;
use std::sync::Arc;
use wasmtime::Engine;
use wasmtime::component::types::{ComponentFunc, ComponentItem};
use wasmtime::component::{Component, InstancePre, Linker};

mod error;
mod partitions;
#[cfg(test)]
mod tests;
mod unlinkable;

pub use error::LinkError;

/// The interfaces of daemons, which run as long as their host. The 0.3 functions are `async`, which
/// allows concurrency.
const RUN_INTERFACES: [&str; 2] = ["wasi:cli/run@0.2", "wasi:cli/run@0.3"];

/// The interface name used for HTTP requests, whichever version the handler exports.
pub const HTTP_INTERFACE: &str = "wasi:http/incoming-handler@0.2";

/// The interfaces of components that serve HTTP.
pub const HANDLERS: [&str; 2] = [HTTP_INTERFACE, "wasi:http/handler@0.3"];

/// Returns whether a compatible interface name is that of an HTTP handler.
#[must_use]
pub fn is_handler(interface: &str) -> bool {
    HANDLERS.contains(&interface)
}

/// Returns whether `function` is a daemon's entry point.
#[must_use]
pub fn is_run(function: &FunctionName) -> bool {
    is_run_interface(&function.interface) && function.function == "run"
}

/// Returns whether a compatible interface name is that of a daemon.
#[must_use]
pub fn is_run_interface(interface: &str) -> bool {
    RUN_INTERFACES.contains(&interface)
}

/// A service as seen by the services that link to it.
pub struct Exporter {
    /// The service's name.
    pub name: String,
    /// The callers that are allowed.
    pub callers: Callers,
    /// The exported functions.
    pub functions: Functions,
}

/// Every service of the cluster that could be loaded.
pub type Exporters = BTreeMap<ServiceId, Exporter>;

/// Links components for one wasmtime engine.
pub struct ServiceLinker {
    engine: Engine,
    base: Linker<StoreData>,
}

impl ServiceLinker {
    /// Prepares the imports that are available to every component.
    ///
    /// # Errors
    /// Fails only on a host bug.
    pub fn new(engine: &Engine) -> wasmtime::Result<Self> {
        let mut base = Linker::new(engine);
        capability::add_to_linker(&mut base)?;
        Ok(Self {
            engine: engine.clone(),
            base,
        })
    }

    /// Links `loaded`, which runs as `service`, to `exporters`.
    ///
    /// # Errors
    /// See [`LinkError`].
    pub fn link(
        &self,
        service: &ServiceConfig,
        loaded: &LoadedComponent,
        exporters: &Exporters,
    ) -> Result<InstancePre<StoreData>, LinkError> {
        let name = service.name.to_string();
        let exports = loaded.exports(&self.engine);
        check_exports(&name, &exports)?;
        check_queries(service, &exports)?;
        partitions::check(service, &exports)?;
        check_daemon(service, &exports)?;
        check_called(service, &exports)?;
        let mut linker = self.base.clone();
        let ty = loaded.component.component_type();
        for (interface, import) in ty.imports(&self.engine) {
            if capability::is_provided(interface) {
                check_platform(service, interface, &import.ty, &exports, &self.engine)?;
                if let ComponentItem::ComponentInstance(instance) = &import.ty {
                    let functions = imported_functions(&self.engine, interface, instance);
                    capability::define(&mut linker, interface, &functions)
                        .map_err(|error| engine_error(&name, &error))?;
                }
                continue;
            }
            let ComponentItem::ComponentInstance(instance) = import.ty else {
                return Err(LinkError::NotAnInterface {
                    service: name,
                    name: interface.to_owned(),
                });
            };
            let functions = imported_functions(&self.engine, interface, &instance);
            if functions.is_empty() {
                continue;
            }
            let callee = choose(service, interface, exporters)?;
            let mut slot = linker
                .instance(interface)
                .map_err(|error| engine_error(&name, &error))?;
            for (function, ty) in functions {
                check_async(&name, &exports, &function, &ty)?;
                let types = check_import(&name, function, &ty, &exporters[&callee])?;
                imports::service::define(&mut slot, callee, types, &ty)
                    .map_err(|error| engine_error(&name, &error))?;
            }
        }
        linker.instantiate_pre(&loaded.component).map_err(|error| {
            let import = refused_import(&self.engine, &loaded.component, &error);
            let version = import.and_then(|import| version_error(&name, &import));
            version.unwrap_or_else(|| engine_error(&name, &error))
        })
    }
}

/// Returns the import that caused an `instantiate_pre` error. wasmtime names it only in the
/// message.
fn refused_import(
    engine: &Engine,
    component: &Component,
    error: &wasmtime::Error,
) -> Option<String> {
    let (ty, message) = (component.component_type(), error.to_string());
    let mut names = ty.imports(engine).map(|(name, _)| name.to_owned());
    names.find(|name| message.contains(&format!("`{name}`")))
}

fn version_error(service: &str, interface: &str) -> Option<LinkError> {
    Some(LinkError::Version {
        service: service.to_owned(),
        interface: interface.to_owned(),
        available: capability::other_versions(interface)?,
    })
}

fn check_offered(service: &str, interface: &str) -> Result<(), LinkError> {
    if capability::requirement(interface).is_some() {
        return Ok(());
    }
    Err(
        version_error(service, interface).unwrap_or_else(|| LinkError::NoProvider {
            service: service.to_owned(),
            interface: interface.to_owned(),
            platform: true,
        }),
    )
}

/// Builds an error that lists the other versions of `interface` that services export, if any.
fn exported_otherwise(service: &str, interface: &str, exporters: &Exporters) -> Option<LinkError> {
    let path = interface::without_version(interface);
    let exported = |exporter: &Exporter| {
        let mut names = exporter.functions.keys().map(|it| &it.interface);
        let other = names.find(|name| interface::without_version(name) == path)?;
        Some(format!("{} exports {other}", exporter.name))
    };
    let available: Vec<String> = exporters.values().filter_map(exported).collect();
    (!available.is_empty()).then(|| LinkError::Version {
        service: service.to_owned(),
        interface: interface.to_owned(),
        available: available.join(" and "),
    })
}

fn engine_error(service: &str, error: &wasmtime::Error) -> LinkError {
    LinkError::Engine {
        service: service.to_owned(),
        reason: format!("{error:#}"),
    }
}

fn imported_functions(
    engine: &Engine,
    interface: &str,
    instance: &wasmtime::component::types::ComponentInstance,
) -> Vec<(FunctionName, ComponentFunc)> {
    let interface = interface::compatible(interface);
    instance
        .exports(engine)
        .filter_map(|(function, item)| match item.ty {
            ComponentItem::ComponentFunc(ty) => Some((
                FunctionName {
                    interface: interface.clone(),
                    function: function.to_owned(),
                },
                ty,
            )),
            ComponentItem::CoreFunc(_)
            | ComponentItem::Module(_)
            | ComponentItem::Component(_)
            | ComponentItem::ComponentInstance(_)
            | ComponentItem::Type(_)
            | ComponentItem::Resource(_) => None,
        })
        .collect()
}

/// Checks that exports use only plain values. Host interfaces (`wasi:http`, `wasi:cli/run`) are
/// exempt: the host calls them, so they may use resources.
fn check_exports(service: &str, exports: &Functions) -> Result<(), LinkError> {
    for (function, ty) in exports
        .iter()
        .filter(|(function, _)| !interface::is_platform(&function.interface))
    {
        if let Some(reason) = compat::not_a_value(ty) {
            return Err(LinkError::NotAValue {
                service: service.to_owned(),
                function: function.clone(),
                reason,
            });
        }
    }
    Ok(())
}

/// Checks that the configured queries exist. A misspelled query would silently run as a command,
/// only slower.
fn check_queries(service: &ServiceConfig, exports: &Functions) -> Result<(), LinkError> {
    let queries = service.replicated.iter().flat_map(|replicated| {
        let partitions = replicated.partitions.iter();
        let across = partitions.flat_map(|partitions| &partitions.across);
        replicated.queries.iter().chain(across)
    });
    // Functions that the host calls, such as a timer handler, exist in order to write.
    let callable = || {
        exports
            .keys()
            .filter(|function| !interface::is_platform(&function.interface))
    };
    for query in queries {
        if !callable().any(|function| query.matches(function)) {
            return Err(LinkError::NoQuery {
                service: service.name.to_string(),
                query: query.clone(),
                exports: callable()
                    .map(|function| {
                        let interface = interface::without_version(&function.interface);
                        format!("{interface}.{}", function.function)
                    })
                    .collect(),
            });
        }
    }
    Ok(())
}

/// Rejects replicated daemons, whose writes would commit only when they exit.
fn check_daemon(service: &ServiceConfig, exports: &Functions) -> Result<(), LinkError> {
    let runs = exports.keys().find(|function| is_run(function));
    match (runs, &service.replicated) {
        (Some(run), Some(_)) => Err(LinkError::ReplicatedDaemon {
            service: service.name.to_string(),
            run: run.clone(),
        }),
        (Some(_), None) | (None, _) => Ok(()),
    }
}

/// Checks that the exports called by the host have a supported version. Otherwise every request
/// would fail, or a daemon would never run.
fn check_called(service: &ServiceConfig, exports: &Functions) -> Result<(), LinkError> {
    let interfaces = || exports.keys().map(|function| &*function.interface);
    let answers_http = service.http.is_some();
    let is_known = |it: &str| is_handler(it) || (!answers_http && is_run_interface(it));
    if interfaces().any(is_known) {
        return Ok(());
    }
    let name = service.name.to_string();
    let is_called = |interface: &&str| {
        let is_draft =
            interface.starts_with("wasi:cli/run@") || interface.starts_with("wasi:http/");
        is_draft && !is_run_interface(interface)
    };
    match interfaces().find(is_called) {
        Some(interface) => Err(LinkError::Draft {
            service: name,
            interface: interface.to_owned(),
        }),
        None if answers_http => Err(LinkError::NoHttp { service: name }),
        None => Ok(()),
    }
}

fn check_platform(
    service: &ServiceConfig,
    interface: &str,
    item: &ComponentItem,
    exports: &Functions,
    engine: &Engine,
) -> Result<(), LinkError> {
    let name = || service.name.to_string();
    check_offered(&name(), interface)?;
    if let Some(line) = capability::missing_setting(interface, service) {
        // A grant would not help with a version that the host lacks.
        return Err(
            version_error(&name(), interface).unwrap_or_else(|| LinkError::NotGranted {
                service: name(),
                interface: interface.to_owned(),
                line,
            }),
        );
    }
    let is_exported = |handler: &str| {
        exports
            .keys()
            .any(|function| interface::without_version(&function.interface) == handler)
    };
    if let Some(handler) = capability::handler(interface).filter(|it| !is_exported(it)) {
        return Err(LinkError::NoHandler {
            service: name(),
            interface: interface.to_owned(),
            handler,
        });
    }
    if let ComponentItem::ComponentInstance(instance) = item {
        for (function, ty) in imported_functions(engine, interface, instance) {
            check_async(&name(), exports, &function, &ty)?;
        }
    }
    Ok(())
}

/// A component with only synchronous exports traps as soon as it waits for an asynchronous import.
fn check_async(
    service: &str,
    exports: &Functions,
    import: &FunctionName,
    ty: &ComponentFunc,
) -> Result<(), LinkError> {
    match exports.iter().next() {
        Some((export, _)) if ty.async_() && exports.values().all(|ty| !ty.async_()) => {
            Err(LinkError::SyncImportsAsync {
                service: service.to_owned(),
                export: export.clone(),
                import: import.clone(),
            })
        }
        Some(_) | None => Ok(()),
    }
}

fn choose(
    service: &ServiceConfig,
    interface: &str,
    exporters: &Exporters,
) -> Result<ServiceId, LinkError> {
    let compatible = interface::compatible(interface);
    let exports_it = |exporter: &Exporter| {
        exporter
            .functions
            .keys()
            .any(|function| function.interface == compatible)
    };
    let name = || service.name.to_string();
    let refusal = |exporter: &Exporter| {
        let reason = exporter
            .callers
            .refusal(&exporter.name, service.name.as_str())?;
        Some(LinkError::NotCallable {
            service: name(),
            interface: interface.to_owned(),
            exporter: exporter.name.clone(),
            reason,
        })
    };
    let (candidates, closed): (Vec<_>, Vec<_>) = exporters
        .iter()
        .filter(|(_, exporter)| exports_it(exporter))
        .partition(|(_, exporter)| refusal(exporter).is_none());
    let names = || {
        let name = |(_, exporter): &(&ServiceId, &Exporter)| exporter.name.clone();
        candidates.iter().map(name).collect()
    };
    if let Some(to) = service.link(interface) {
        let is_meant = |(_, exporter): &&(&ServiceId, &Exporter)| exporter.name == to.as_str();
        if let Some((_, exporter)) = closed.iter().find(is_meant)
            && let Some(error) = refusal(exporter)
        {
            return Err(error);
        }
        let linked = candidates.iter().find(is_meant);
        return linked
            .map(|(id, _)| **id)
            .ok_or_else(|| LinkError::WrongLink {
                service: name(),
                interface: interface.to_owned(),
                to: to.to_string(),
                exporters: names(),
            });
    }
    match candidates.as_slice() {
        [(id, _)] => Ok(**id),
        [] => {
            let closed = closed.iter().find_map(|(_, exporter)| refusal(exporter));
            let closed = closed.or_else(|| exported_otherwise(&name(), interface, exporters));
            Err(closed.unwrap_or_else(|| LinkError::NoProvider {
                service: name(),
                interface: interface.to_owned(),
                platform: false,
            }))
        }
        _ => Err(LinkError::Ambiguous {
            service: name(),
            interface: interface.to_owned(),
            exporters: names(),
        }),
    }
}

fn check_import(
    service: &str,
    function: FunctionName,
    ty: &ComponentFunc,
    exporter: &Exporter,
) -> Result<Arc<Signature>, LinkError> {
    let not_a_value = |reason: String| LinkError::NotAValue {
        service: service.to_owned(),
        function: function.clone(),
        reason,
    };
    if let Some(reason) = compat::not_a_value(ty) {
        return Err(not_a_value(reason));
    }
    let types = |ty| FunctionTypes::of(ty).map_err(|error| not_a_value(error.to_string()));
    let Some(exported) = exporter.functions.get(&function) else {
        return Err(LinkError::NoFunction {
            service: service.to_owned(),
            function,
            exporter: exporter.name.clone(),
        });
    };
    let imported = types(ty)?;
    compat::fit(&imported, &types(exported)?).map_err(|source| LinkError::Mismatch {
        service: service.to_owned(),
        function: function.clone(),
        exporter: exporter.name.clone(),
        source: Box::new(source),
    })?;
    let unnamed =
        || not_a_value("its name contains characters that are invalid in a request".into());
    let signature = Signature::new(&exporter.name, function.clone(), imported);
    signature.map(Arc::new).ok_or_else(unnamed)
}
