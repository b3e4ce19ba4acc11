//! An application's components, loaded once for many simulations from the same files that a host
//! would run.

use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{Address, CallFuture, Dispatch, Invocation, ServiceId};
use bookshop_call::signature::Signature;
use bookshop_config::{Config, InstanceMode, ServiceConfig};
use bookshop_control::code::{self, CodeError};
use bookshop_groups::consensus::Engines;
use bookshop_os::Os;
use bookshop_replica::published::PublishedState;
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::engine::{self, PoolCapacity};
use bookshop_runtime::files::Files;
use bookshop_runtime::files::embedded::EmbeddedFiles;
use bookshop_runtime::imports::StoreData;
use bookshop_runtime::imports::capability::States;
use bookshop_runtime::linker::{Exporter, Exporters, LinkError, ServiceLinker};
use bookshop_runtime::secrets::Secrets;
use bookshop_runtime::service::Service;
use bookshop_runtime::{self as component, Functions, LoadError, LoadedComponent};
use bookshop_services::version::{MIGRATION_INTERFACE, Version};
use bookshop_services::{FunctionType, ServiceTypes, Services, Slot, State};
use bookshop_telemetry::{CallStats, Callers, Log, Metrics, ServiceLog};
use bookshop_values::codec::FunctionTypes;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use wasmtime::Engine;
use wasmtime::component::InstancePre;

/// Maximum concurrent calls in one simulation: one command per group, plus the calls that overlap
/// its end.
const CALLS: u32 = 64;

/// The reason an application cannot be simulated.
#[derive(Debug, thiserror::Error)]
pub enum GuestsError {
    /// wasmtime cannot run here.
    #[error("cannot start wasmtime or Raft: {0}")]
    Engine(String),
    /// The components embedded in the binary cannot be written to where they are loaded from.
    #[error(transparent)]
    Code(#[from] CodeError),
    /// A component cannot be loaded.
    #[error("service {service} cannot be loaded")]
    Load {
        /// The service.
        service: String,
        /// The cause.
        #[source]
        source: LoadError,
    },
    /// A component cannot be linked.
    #[error(transparent)]
    Link(#[from] LinkError),
    /// No service has state that could be lost.
    #[error("{} has no service with `replicated`; there is nothing to simulate", .0.display())]
    Stateless(PathBuf),
}

/// A loaded application.
pub struct Guests {
    config: Arc<Config>,
    guests: Vec<Guest>,
    engines: Engines,
    _engine: Engine,
}

struct Guest {
    config: ServiceConfig,
    digest: String,
    pre: InstancePre<StoreData>,
    functions: Functions,
    embedded: EmbeddedFiles,
    types: Arc<ServiceTypes>,
}

impl Guest {
    fn version(&self, service: Arc<Service>) -> Arc<Version> {
        self.version_with(service, &self.functions)
    }

    /// Creates a version as if the component exported `functions`.
    fn version_with(&self, service: Arc<Service>, functions: &Functions) -> Arc<Version> {
        let (digest, pre) = (self.digest.clone(), self.pre.clone());
        let embedded = self.embedded.clone();
        Arc::new(Version::new(service, digest, 1, pre, functions, embedded))
    }
}

impl Guests {
    /// Loads the replicated services of `config`. Uncached components are compiled by `program`, a
    /// `bookshop-host` binary.
    ///
    /// # Errors
    /// See [`GuestsError`].
    pub async fn load(
        config: Config,
        program: PathBuf,
        target: PathBuf,
        os: &Os,
    ) -> Result<Self, GuestsError> {
        let memory_bytes = config
            .services
            .iter()
            .map(|service| service.limits.memory_bytes)
            .max()
            .unwrap_or(0);
        let room = PoolCapacity {
            calls: CALLS,
            memory_bytes,
        };
        let failed = |error: wasmtime::Error| GuestsError::Engine(format!("{error:#}"));
        let (engine, _) = engine::runtime(room).map_err(failed)?;
        code::write(&config, os)?;
        let cache = config.cluster.data.join(bookshop_node::COMPILED_FOLDER);
        let compiler = Compiler::new(program, cache, os.clone());
        let mut loaded: Vec<(ServiceConfig, LoadedComponent)> = Vec::new();
        for service in &config.services {
            let path = service.wasm_path(&target);
            let component = component::load(&path, &engine, &compiler, os)
                .await
                .map_err(|source| GuestsError::Load {
                    service: service.name.to_string(),
                    source,
                })?;
            loaded.push((service.clone(), component));
        }
        let exporters: Exporters = (0..)
            .map(ServiceId)
            .zip(&loaded)
            .map(|(id, (service, component))| {
                let exporter = Exporter {
                    name: service.name.to_string(),
                    callers: service.callers.clone(),
                    functions: component.exports(&engine),
                };
                (id, exporter)
            })
            .collect();
        let linker = ServiceLinker::new(&engine).map_err(failed)?;
        let mut guests = Vec::new();
        for (service, component) in &loaded {
            if service.replicated.is_none() {
                continue;
            }
            let functions = component.exports(&engine);
            guests.push(Guest {
                pre: linker.link(service, component, &exporters)?,
                digest: component.digest.clone(),
                embedded: component.embedded.clone(),
                types: Arc::new(ServiceTypes::new(service.name.as_str(), functions.clone())),
                functions,
                config: service.clone(),
            });
        }
        if guests.is_empty() {
            return Err(GuestsError::Stateless(config.path));
        }
        Ok(Self {
            config: Arc::new(config),
            guests,
            engines: Engines::new().map_err(|error| GuestsError::Engine(error.to_string()))?,
            _engine: engine,
        })
    }

    /// Returns the application's configuration.
    #[must_use]
    pub fn config(&self) -> &Arc<Config> {
        &self.config
    }

    /// Returns the factory for the replicas' Raft instances.
    #[must_use]
    pub fn engines(&self) -> &Engines {
        &self.engines
    }

    /// Returns the component of the service `name` as a version of `service`.
    #[must_use]
    pub fn version(&self, name: &str, service: &Arc<Service>) -> Option<Arc<Version>> {
        let guest = self.find(name)?;
        Some(guest.version(Arc::clone(service)))
    }

    /// Like [`version`](Self::version), but without the migration, so that the version treats any
    /// state as its own. For deliberate bugs.
    #[must_use]
    pub(crate) fn careless(&self, name: &str, service: &Arc<Service>) -> Option<Arc<Version>> {
        let guest = self.find(name)?;
        let mut functions = guest.functions.clone();
        functions.retain(|name, _| name.interface != MIGRATION_INTERFACE);
        Some(guest.version_with(Arc::clone(service), &functions))
    }

    /// Returns the migration function of the service `name`.
    #[must_use]
    pub fn migration(&self, name: &str) -> Option<Arc<FunctionType>> {
        let guest = self.find(name)?;
        let mut functions = guest.functions.iter();
        let (function, ty) = functions.find(|(it, _)| it.interface == MIGRATION_INTERFACE)?;
        let types = FunctionTypes::of(ty).ok()?;
        let signature = Signature::new(guest.config.name.as_str(), function.clone(), types)?;
        Some(Arc::new(FunctionType {
            signature: Arc::new(signature),
            ty: ty.clone(),
        }))
    }

    fn find(&self, name: &str) -> Option<&Guest> {
        let mut guests = self.guests.iter();
        guests.find(|guest| guest.config.name.as_str() == name)
    }

    /// Creates the named replicated services for a simulated host, or all of them if `names` is
    /// empty.
    #[must_use]
    pub fn services(&self, os: &Os, names: &[&str]) -> Arc<Services> {
        let log = Log::silent("simulated", Arc::clone(&os.clock));
        let slot = |(index, guest): (u32, &Guest)| {
            let name: Arc<str> = guest.config.name.as_str().into();
            let mut config = guest.config.clone();
            // All simulations share one pool, which idle instances would exhaust.
            config.instance = InstanceMode::PerCall;
            let service = Arc::new(Service {
                id: ServiceId(index),
                log: ServiceLog::new(log.clone(), Arc::clone(&name), u32::MAX),
                name,
                config,
                secrets: Secrets::default(),
                is_typed: false,
                files: Files::default(),
                stores: BTreeMap::new(),
                databases: BTreeMap::new(),
                closed: Arc::new([]),
                figures: CallStats::default(),
                callers: Callers::default(),
                metrics: Metrics::default(),
                capabilities: States::new(&guest.config),
                storage: None,
                published: Some(PublishedState::default()),
                os: os.clone(),
            });
            let slot = Slot::new(Arc::clone(&service), State::Starting, Vec::new());
            slot.set_types(Arc::clone(&guest.types));
            slot.set(State::Running(guest.version(service)));
            slot
        };
        let wanted =
            |guest: &&Guest| names.is_empty() || names.contains(&guest.config.name.as_str());
        let guests = self.guests.iter().filter(wanted);
        Arc::new(Services::new((0..).zip(guests).map(slot).collect()))
    }
}

/// The guests' dispatcher in a simulation. It resolves outbox addresses and refuses direct calls.
pub(crate) struct NoCalls(pub Arc<Services>);

impl Dispatch for NoCalls {
    fn dispatch(self: Arc<Self>, invocation: Invocation) -> CallFuture {
        let error = CallError::Unavailable {
            service: invocation.function.to_string(),
            message: "only outbox messages are simulated, not direct calls".into(),
            maybe_executed: false,
        };
        Box::pin(std::future::ready(Err(error)))
    }

    fn address(
        &self,
        from: &ServiceConfig,
        interface: &str,
        function: &str,
        arguments_json: &str,
    ) -> Result<Address, String> {
        self.0.address(from, interface, function, arguments_json)
    }
}
