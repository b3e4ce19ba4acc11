//! What a host is made of, from its configuration: engine, table of services, routes.

use crate::call::dispatch::ServiceId;
use crate::component::compile::Compiler;
use crate::component::engine::{self, Allocation, Room, Ticker};
use crate::component::files::Files;
use crate::component::imports::postgres::Pools;
use crate::component::imports::sockets::udp::Strangers;
use crate::component::names::Names;
use crate::component::secrets::Secrets;
use crate::component::service::Service;
use crate::config::{
    Config, Host, HostName, InstanceMode, ServiceConfig, ServiceName, StorageMode,
};
use crate::control::code;
use crate::host::error::StartError;
use crate::os::Os;
use crate::serve::http::Route;
use crate::services::group::GroupHandle;
use crate::services::{Services, Slot, State, supervisor};
use crate::storage::scratch::Scratch;
use crate::storage::volatile::Storage;
use crate::telemetry::{Callers, Figures, Log, Metrics, ServiceLog, traces};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use wasmtime::Engine;

/// Instances beyond those of all services' concurrency: retiring ones overlap with their successors for a moment.
const SPARE_CALLS: u32 = 32;

/// The host called `name`.
pub fn host<'a>(config: &'a Config, name: &str) -> Result<&'a Host, StartError> {
    config.host(name).ok_or_else(|| {
        let known: Vec<&str> = config.hosts.iter().map(|host| host.name.as_str()).collect();
        StartError::UnknownHost {
            name: name.to_owned(),
            known: known.join(", "),
        }
    })
}

/// Instances that a service may have at once.
fn instances(service: &ServiceConfig) -> u32 {
    let calls = service.limits.concurrency;
    match service.instance {
        // Requests keep as many as serve calls.
        InstanceMode::PerRequest => 2 * calls + 1,
        // One more than its calls, since it may be a daemon.
        InstanceMode::PerCall | InstanceMode::Pooled { .. } => calls + 1,
    }
}

/// Everything that the supervisor needs to load the services of `config`. A start and the rehearsal of a revision both use this, so they cannot disagree.
pub fn assemble(
    config: &Arc<Config>,
    host: &HostName,
    admin: SocketAddr,
    groups: &BTreeMap<String, GroupHandle>,
    compiler: &Compiler,
    log: &Log,
    os: &Os,
) -> Result<(supervisor::Options, Ticker), StartError> {
    code::write(config, os)?;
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

/// An engine with room for the calls of all services placed on `host`, and what makes its guests yield.
fn engine(config: &Config, host: &HostName, log: &Log) -> Result<(Engine, Ticker), StartError> {
    let placed = || {
        config
            .services
            .iter()
            .filter(|service| service.is_placed_on(host))
    };
    let room = Room {
        calls: placed().map(instances).sum::<u32>() + SPARE_CALLS,
        // Also of services that run elsewhere: their code is mapped here for its types, and the engine maps nothing that could not run.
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
            &format!("cannot reserve memory for {} calls at once ({reason}): calls cost about three times as much; lower limits.concurrency, or raise the address space limit (ulimit -v)", room.calls),
        ),
    }
    let ticker = Ticker::start(&engine).map_err(StartError::Thread)?;
    Ok((engine, ticker))
}

/// A slot for each service, in the order of the configuration. No grant leads to what is `closed`.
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
        // The state of a service that was moved to another host stays here, but nobody is to see it.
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
            names: Names::default(),
            databases: Pools::default(),
            stores: stores(config, service),
            strangers: Strangers::default(),
            closed: Arc::clone(closed),
            figures: Figures::default(),
            callers: Callers::default(),
            metrics: Metrics::default(),
            scratch: Scratch::new(service.limits.scratch_bytes),
            storage: service.storage.map(|mode| match mode {
                StorageMode::Volatile => Storage::new(service.limits.storage_bytes),
            }),
            os: os.clone(),
        };
        Slot::new(Arc::new(service), state, groups)
    };
    config.services.iter().enumerate().map(slot).collect()
}

/// The stores that a service uses.
fn stores(config: &Config, service: &ServiceConfig) -> BTreeMap<String, ServiceId> {
    let id = |(bucket, name): (&String, &ServiceName)| {
        let mut services = config.services.iter();
        let index = services.position(|service| service.name == *name)?;
        Some((bucket.clone(), ServiceId(u32::try_from(index).ok()?)))
    };
    service.stores.iter().filter_map(id).collect()
}

/// The admin interfaces of the cluster. That of `host` is at `admin`, where its port was any.
fn admins(config: &Config, host: &HostName, admin: SocketAddr) -> Arc<[SocketAddr]> {
    let others = config.hosts.iter().filter(|other| other.name != *host);
    others.map(|other| other.admin).chain([admin]).collect()
}

/// What `host` records of calls.
pub fn traces(config: &Config, host: &HostName) -> traces::Options {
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

/// Which service answers which paths at `host`: its own, and those of other hosts under prefixes that none of its own has.
pub fn routes(config: &Config, host: &HostName) -> Vec<Route> {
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
