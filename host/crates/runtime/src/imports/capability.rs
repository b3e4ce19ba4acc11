//! The table of capabilities: the interfaces that the host provides, and what each one needs.
//!
//! Each capability describes itself with a [`Capability`] in its own module. The linker, the
//! service loader and the CLI use only the functions here, so they never name a capability.

use super::StoreData;
use bookshop_config::ServiceConfig;
use bookshop_os::{Disk, Os};
use bookshop_types::interface::{FunctionName, compatible, is_platform, without_version};
use std::any::{Any, TypeId};
use std::path::PathBuf;
use wasmtime::component::types::ComponentFunc;
use wasmtime::component::{Linker, LinkerInstance};

/// All capabilities, in link order. [`wasi`](super::wasi) is first, because later entries replace
/// some of its functions.
static CAPABILITIES: &[Capability] = &[
    super::wasi::CAPABILITY,
    super::wasi::IO,
    super::response_commit::CAPABILITY,
    super::http::CAPABILITY,
    super::sockets::CAPABILITY,
    super::files::CAPABILITY,
    super::config::CAPABILITY,
    super::logging::CAPABILITY,
    super::scratch::CAPABILITY,
    super::storage::CAPABILITY,
    super::keyvalue::CAPABILITY,
    super::timers::CAPABILITY,
    super::outbox::CAPABILITY,
    super::postgres::CAPABILITY,
    super::sql::CAPABILITY,
    super::sql::engine::CAPABILITY,
    super::sql::observe::CAPABILITY,
    super::passwords::CAPABILITY,
    super::telemetry::CAPABILITY,
    super::context::CAPABILITY,
    super::service::CALL_ERROR,
    super::changes::CAPABILITY,
    super::lifecycle::CAPABILITY,
];

/// The stable WASI versions.
pub(super) const WASI_VERSIONS: &[&str] = &["0.2.x", "0.3.x"];

/// `hosts` is required only if the cluster file has several hosts. The file is not available here,
/// so the hint covers both cases.
pub(super) const REPLICATED_LINE: &str = "replicated = { replicas = 1 } # with several hosts, add hosts = [\"HOST\"], or use replicas = 3 and three hosts: each holds the state";

/// A set of host interfaces and everything that other code needs to know about them.
pub(super) struct Capability {
    /// Interfaces (`wasi:config/store`) or whole packages (`wasi:io`), without versions.
    pub interfaces: &'static [&'static str],
    /// The versions of its packages that link, for messages. `x` stands for any patch release.
    pub versions: &'static [&'static str],
    /// The configuration that an importing service needs.
    pub requirement: Requirement,
    /// How its functions are added to a linker.
    pub link: Link,
    /// The interface that an importer must export, because the host calls it back.
    pub handler: Option<&'static str>,
    /// Creates the state that a service's calls share on one host. Runs for every service, so it
    /// must be cheap. See [`States::get`].
    pub state: Option<fn(&ServiceConfig) -> State>,
    /// Finds mistakes in a service's settings for `bookshop-host check`, without connecting.
    pub check: fn(&ServiceConfig, &Os) -> Result<(), String>,
    /// Returns the files, other than secrets, that its settings refer to and no guest may read.
    pub private_files: fn(&ServiceConfig, &dyn Disk) -> Vec<PathBuf>,
}

impl Capability {
    /// The defaults of an entry: part of `bookshop:platform`, free to import, and stateless.
    pub(super) const DEFAULT: Self = Self {
        interfaces: &[],
        versions: &["0.1.x"],
        requirement: Requirement::Free,
        link: Link::Nothing,
        handler: None,
        state: None,
        check: |_, _| Ok(()),
        private_files: |_, _| Vec::new(),
    };
}

/// The configuration that a service needs in order to use a capability.
#[derive(Debug, Clone, Copy)]
pub enum Requirement {
    /// Available to every component.
    Free,
    /// Free to import, but each external server needs a grant, which is checked on use. Holds an
    /// example configuration line.
    Grant(&'static str),
    /// The import links only if the service has a setting.
    Setting {
        /// Returns whether the service has the setting.
        is_met: fn(&ServiceConfig) -> bool,
        /// Returns the line to add. The argument is whether the service has `http` or `grants`,
        /// either of which rules out `replicated`.
        line: fn(bool) -> &'static str,
    },
}

impl Requirement {
    /// Needs state that outlives the host.
    pub(super) const REPLICATED: Self = Self::Setting {
        is_met: |service| service.replicated.is_some(),
        line: |_| REPLICATED_LINE,
    };
}

/// How a capability's functions are added to a linker. Fails only on a host bug.
pub(super) enum Link {
    /// It has only types, or [`wasi`](super::wasi) adds its functions.
    Nothing,
    /// Once, for all components.
    Shared(fn(&mut Linker<StoreData>) -> wasmtime::Result<()>),
    /// Once for each imported function. A component can be built against a function that waits
    /// with or without `async`, and only its import types show which.
    PerImport(fn(&mut LinkerInstance<'_, StoreData>, &str, &ComponentFunc) -> wasmtime::Result<()>),
}

/// The state of one capability for one service.
pub(super) struct State(TypeId, Box<dyn Any + Send + Sync>);

impl State {
    /// Wraps `state`, whose type must be unique among capabilities.
    pub(super) fn new<T: Any + Send + Sync>(state: T) -> Self {
        Self(TypeId::of::<T>(), Box::new(state))
    }
}

/// The states of all capabilities for one service on one host.
pub struct States(Box<[State]>);

impl States {
    /// Creates the initial states for `service`.
    #[must_use]
    pub fn new(service: &ServiceConfig) -> Self {
        let constructors = CAPABILITIES.iter().filter_map(|it| it.state);
        Self(constructors.map(|new| new(service)).collect())
    }

    /// Returns the state of type `T`, without locking or allocating.
    ///
    /// # Panics
    /// No capability creates a `T`.
    #[must_use]
    pub fn get<T: Any>(&self) -> &T {
        let found = self.0.iter().find(|state| state.0 == TypeId::of::<T>());
        let state = found.and_then(|state| state.1.downcast_ref());
        state.expect("the capability's table entry creates this state")
    }
}

fn package(interface: &str) -> &str {
    let split = interface.split_once('/');
    split.map_or(interface, |(package, _)| package)
}

fn find(interface: &str) -> Option<&'static Capability> {
    let path = without_version(interface);
    let provides = |name: &&str| *name == path || *name == package(path);
    let mut all = CAPABILITIES.iter();
    all.find(|it| it.interfaces.iter().any(provides))
}

/// Returns the requirement for importing `interface`, or `None` if the host has no such interface.
#[must_use]
pub fn requirement(interface: &str) -> Option<Requirement> {
    find(interface).map(|it| it.requirement)
}

/// Whether an import of `interface` is the host's to satisfy, and not another service's.
pub(crate) fn is_provided(interface: &str) -> bool {
    is_platform(interface) || find(interface).is_some()
}

/// Returns the configuration line that a component needs to use `interface`, if the interface
/// reaches outside the cluster. Importing it needs no grant.
#[must_use]
pub fn grant_line(interface: &str) -> Option<&'static str> {
    match requirement(interface)? {
        Requirement::Grant(line) => Some(line),
        Requirement::Free | Requirement::Setting { .. } => None,
    }
}

/// Returns the configuration line that lets a service without other settings import `interface`,
/// if it needs one. `reaches_outside` is whether the service will have `http` or `grants`.
#[must_use]
pub fn setting_line(interface: &str, reaches_outside: bool) -> Option<&'static str> {
    match requirement(interface)? {
        Requirement::Setting { line, .. } => Some(line(reaches_outside)),
        Requirement::Free | Requirement::Grant(_) => None,
    }
}

/// Returns the line to add to `service` so that it may import `interface`, or `None` if it already
/// may.
#[must_use]
pub fn missing_setting(interface: &str, service: &ServiceConfig) -> Option<&'static str> {
    let Requirement::Setting { is_met, line } = requirement(interface)? else {
        return None;
    };
    let reaches_outside = service.http.is_some() || !service.grants.is_empty();
    (!is_met(service)).then(|| line(reaches_outside))
}

/// Returns the interface that an importer of `interface` must export, if any.
#[must_use]
pub fn handler(interface: &str) -> Option<&'static str> {
    find(interface)?.handler
}

/// Describes the supported versions if the host has the package of `interface`, but only in other
/// versions.
pub(crate) fn other_versions(interface: &str) -> Option<String> {
    let (name, _) = interface.split_once('/')?;
    let has_package = |it: &&Capability| it.interfaces.iter().any(|it| package(it) == name);
    let versions = CAPABILITIES.iter().find(has_package)?.versions;
    let (path, wanted) = (without_version(interface), compatible(interface));
    let fits = |version: &&str| compatible(&format!("{path}@{version}")) == wanted;
    (!versions.iter().any(fits))
        .then(|| format!("the host has {name} in version {}", versions.join(" and ")))
}

/// Adds the functions that are the same for all components. Requirements are checked separately,
/// when a service is linked.
///
/// # Errors
/// Fails only on a host bug: an interface was added twice.
pub(crate) fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    CAPABILITIES.iter().try_for_each(|it| match it.link {
        Link::Shared(add) => add(linker),
        Link::Nothing | Link::PerImport(_) => Ok(()),
    })
}

/// Adds the `functions` that a component imports from `interface`, if their definition depends on
/// the imported types.
///
/// # Errors
/// Fails only on a host bug: an interface was added twice.
pub(crate) fn define(
    linker: &mut Linker<StoreData>,
    interface: &str,
    functions: &[(FunctionName, ComponentFunc)],
) -> wasmtime::Result<()> {
    let Some(Link::PerImport(define)) = find(interface).map(|it| &it.link) else {
        return Ok(());
    };
    let mut slot = linker.instance(interface)?;
    for (function, ty) in functions {
        define(&mut slot, &function.function, ty)?;
    }
    Ok(())
}

/// Checks a service's settings for every capability, without connecting to anything.
///
/// # Errors
/// A human-readable description of the first problem. It contains no part of a secret.
pub fn check(service: &ServiceConfig, os: &Os) -> Result<(), String> {
    CAPABILITIES
        .iter()
        .try_for_each(|it| (it.check)(service, os))
}

/// Returns the files, other than secrets, that a service's settings refer to and no guest may read.
pub(crate) fn private_files(service: &ServiceConfig, disk: &dyn Disk) -> Vec<PathBuf> {
    let all = CAPABILITIES.iter();
    all.flat_map(|it| (it.private_files)(service, disk))
        .collect()
}

#[cfg(test)]
mod tests;
