//! Builds the parts of a host from its configuration: the wasmtime engine, the service table and
//! the routes.

use crate::error::StartError;
use bookshop_call::dispatch::ServiceId;
use bookshop_config::{
    Config, Host, HostName, InstanceMode, ServiceConfig, ServiceName, StorageMode,
};
use bookshop_control::{code, migrations};
use bookshop_ingress::http::Route;
use bookshop_os::Os;
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::engine::{self, Allocation, PoolCapacity, Ticker};
use bookshop_runtime::files::Files;
use bookshop_runtime::imports::capability::States;
use bookshop_runtime::secrets::Secrets;
use bookshop_runtime::service::Service;
use bookshop_services::group::GroupHandle;
use bookshop_services::{Services, Slot, State, supervisor};
use bookshop_storage::volatile::Storage;
use bookshop_telemetry::{CallStats, Callers, Log, Metrics, ServiceLog, traces};
use bookshop_types::error_chain::chain;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use wasmtime::Engine;

/// Spare instances beyond the total concurrency of all services, because retiring instances briefly
/// overlap with their successors.
const SPARE_CALLS: u32 = 32;

/// Returns the host called `name`.
pub(crate) fn host<'a>(config: &'a Config, name: &str) -> Result<&'a Host, StartError> {
    config.host(name).ok_or_else(|| {
        let known: Vec<&str> = config.hosts.iter().map(|host| host.name.as_str()).collect();
        StartError::UnknownHost {
            name: name.to_owned(),
            known: known.join(", "),
        }
    })
}

/// Returns the maximum number of concurrent instances of a service.
fn instances(service: &ServiceConfig) -> u32 {
    let calls = service.limits.concurrency;
    match service.instance {
        // Requests can hold as many idle instances as there are running calls.
        InstanceMode::PerRequest => 2 * calls + 1,
        // One extra, because the service may be a daemon.
        InstanceMode::PerCall | InstanceMode::Pooled { .. } => calls + 1,
    }
}

/// Builds everything that the supervisor needs to load the services of `config`. Both startup and
/// the rehearsal of a revision use this, so they cannot disagree.
pub(crate) fn assemble(
    config: &Arc<Config>,
    host: &HostName,
    admin: SocketAddr,
    groups: &BTreeMap<String, GroupHandle>,
    compiler: &Compiler,
    log: &Log,
    os: &Os,
) -> Result<(supervisor::Options, Ticker), StartError> {
    code::write(config, os)?;
    for service in &config.services {
        // The other services can still run, and `apply` can deliver the migrations.
        if let Err(error) = migrations::write(service, os.disk.as_ref()) {
            log.error(Some(service.name.as_str()), &chain(&error));
        }
    }
    let (engine, ticker) = engine(config, host, log)?;
    let slots = slots(config, host, &admins(config, host, admin), groups, log, os);
    let options = supervisor::Options {
        config: Arc::clone(config),
        host: host.clone(),
        engine,
        compiler: compiler.clone(),
        services: Arc::new(Services::new(slots)),
        log: log.clone(),
        os: os.clone(),
    };
    Ok((options, ticker))
}

/// Creates a wasmtime engine with capacity for all services placed on `host`, and its epoch ticker.
fn engine(config: &Config, host: &HostName, log: &Log) -> Result<(Engine, Ticker), StartError> {
    let placed = || {
        config
            .services
            .iter()
            .filter(|service| service.is_placed_on(host))
    };
    let room = PoolCapacity {
        calls: placed().map(instances).sum::<u32>() + SPARE_CALLS,
        // Include remote services too: their code is mapped here for its types, and wasmtime
        // refuses to map code that could not run.
        memory_bytes: config
            .services
            .iter()
            .map(|service| service.limits.memory_bytes)
            .max()
            .unwrap_or(0),
    };
    let (engine, allocation) =
        engine::runtime(room).map_err(|error| StartError::Engine(format!("{error:#}")))?;
    match allocation {
        Allocation::Pooling => {}
        Allocation::PoolingWithoutPagemap => log.warn(None, "this kernel lacks PAGEMAP_SCAN (Linux 6.7): calls cost about twice as much"),
        Allocation::OnDemand(reason) => log.warn(
            None,
            &format!("cannot reserve memory for {} concurrent calls ({reason}): calls cost about three times as much; lower limits.concurrency, or raise the address space limit (ulimit -v)", room.calls),
        ),
    }
    let ticker = Ticker::start(&engine).map_err(StartError::Thread)?;
    Ok((engine, ticker))
}

/// Creates a slot for each service, in configuration order. No grant can open the `closed`
/// addresses.
fn slots(
    config: &Config,
    host: &HostName,
    closed: &Arc<[SocketAddr]>,
    groups: &BTreeMap<String, GroupHandle>,
    log: &Log,
    os: &Os,
) -> Vec<Slot> {
    let slot = |(index, service): (usize, &ServiceConfig)| {
        let name: Arc<str> = service.name.as_str().into();
        let state = if service.is_placed_on(host) {
            State::Starting
        } else {
            State::Elsewhere
        };
        // The state of a service that moved to another host stays on disk, but must not be served.
        let placed = service.groups().filter(|_| service.is_placed_on(host));
        let groups: Vec<GroupHandle> = placed
            .filter_map(|group| groups.get(&group.to_string()).cloned())
            .collect();
        let service = Service {
            published: groups.first().map(|group| group.published().whole()),
            id: ServiceId(
                u32::try_from(index).expect("a configuration has fewer than 2^32 services"),
            ),
            log: ServiceLog::new(
                log.clone(),
                Arc::clone(&name),
                service.limits.log_lines_per_second,
            ),
            name,
            config: service.clone(),
            secrets: Secrets::default(),
            is_typed: false,
            files: Files::default(),
            stores: resolve(config, &service.stores),
            databases: resolve(config, &service.capabilities.sql.databases),
            closed: Arc::clone(closed),
            figures: CallStats::default(),
            callers: Callers::default(),
            metrics: Metrics::default(),
            capabilities: States::new(service),
            storage: service.storage.map(|mode| match mode {
                StorageMode::Volatile => Storage::new(service.limits.storage_bytes),
            }),
            os: os.clone(),
        };
        Slot::new(Arc::new(service), state, groups)
    };
    config.services.iter().enumerate().map(slot).collect()
}

/// Resolves the stores or databases that a service uses.
fn resolve(config: &Config, uses: &BTreeMap<String, ServiceName>) -> BTreeMap<String, ServiceId> {
    let id = |(opened, name): (&String, &ServiceName)| {
        let mut services = config.services.iter();
        let index = services.position(|service| service.name == *name)?;
        Some((opened.clone(), ServiceId(u32::try_from(index).ok()?)))
    };
    uses.iter().filter_map(id).collect()
}

/// Returns the admin addresses of the cluster. `admin` is the actual address of `host`, which may
/// be configured with port 0.
fn admins(config: &Config, host: &HostName, admin: SocketAddr) -> Arc<[SocketAddr]> {
    let others = config.hosts.iter().filter(|other| other.name != *host);
    others.map(|other| other.admin).chain([admin]).collect()
}

/// Returns the trace recording options of `host`.
pub(crate) fn traces(config: &Config, host: &HostName) -> traces::Options {
    let hosts = || config.hosts.iter().map(|it| &it.name);
    traces::Options {
        hosts: hosts().map(|name| name.as_str().into()).collect(),
        own: hosts().position(|name| name == host).unwrap_or_default(),
        services: config.services.len(),
        traces_per_second: config.telemetry.traces_per_second,
        memory_bytes: config.telemetry.traces_bytes,
        is_exported: config.telemetry.otlp.is_some(),
    }
}

/// Returns the HTTP routes of `host`: its local services, plus remote services whose prefix no
/// local service uses.
pub(crate) fn routes(config: &Config, host: &HostName) -> Vec<Route> {
    let route = |(index, service): (usize, &ServiceConfig)| {
        let http = service.http.as_ref()?;
        Some(Route {
            prefix: http.path.clone(),
            service: ServiceId(u32::try_from(index).ok()?),
            limits: service.limits.clone(),
        })
    };
    let services = || config.services.iter().enumerate();
    let mut routes: Vec<Route> = services()
        .filter(|(_, service)| service.is_placed_on(host))
        .filter_map(route)
        .collect();
    for elsewhere in services()
        .filter(|(_, service)| !service.is_placed_on(host))
        .filter_map(route)
    {
        if routes.iter().all(|route| route.prefix != elsewhere.prefix) {
            routes.push(elsewhere);
        }
    }
    routes
}
