//! `wasi:sockets`: enforces the grants for addresses and name lookups. Each refusal is written to
//! the service's log, with the grant that would allow it.

use crate::imports::capability::{Capability, Link, State, WASI_VERSIONS};
use crate::imports::{CallState, HasCallState, StoreData};
use crate::service::Service;
use bookshop_config::Grant;
use bookshop_os::task::{self, Task};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use wasmtime::component::{Accessor, HasData, HasSelf, Linker, Resource};
use wasmtime_wasi::p2::bindings::sockets::ip_name_lookup::{self, ResolveAddressStream};
use wasmtime_wasi::p2::bindings::sockets::network::{
    self, ErrorCode, IpAddress, IpAddressFamily, Network,
};
use wasmtime_wasi::p2::bindings::sockets::{tcp_create_socket, udp_create_socket};
use wasmtime_wasi::p2::{DynPollable, Pollable, SocketError, SocketResult, TcpSocket, subscribe};
use wasmtime_wasi::p3::bindings::sockets::ip_name_lookup as p3;
use wasmtime_wasi::p3::bindings::sockets::types::IpAddress as P3Address;
use wasmtime_wasi::sockets::{SocketAddrUse, WasiSocketsView};

mod dns_cache;
mod udp;
mod wasi_p3;

/// Free to import, because every address is rejected without a grant.
pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:sockets"],
    versions: WASI_VERSIONS,
    link: Link::Shared(add_to_linker),
    state: Some(|_| State::new(Sockets::default())),
    ..Capability::DEFAULT
};

/// The socket state of one service.
#[derive(Default)]
struct Sockets {
    /// Cached addresses of the host names in its grants.
    names: dns_cache::DnsCache,
    /// Recent UDP senders that it may reply to.
    senders: udp::RecentSenders,
}

impl Sockets {
    fn of(service: &Service) -> &Self {
        service.capabilities.get()
    }
}

/// The result of the address check that wasmtime runs before each socket operation.
pub(super) type GrantCheck = Pin<Box<dyn Future<Output = bool> + Send + Sync>>;

/// Checks whether a service may use `address` for `purpose`.
#[must_use]
pub(super) fn check(
    service: &Arc<Service>,
    address: SocketAddr,
    purpose: SocketAddrUse,
) -> GrantCheck {
    let refuse = |what: &str, grant: Option<&str>| -> GrantCheck {
        refused(service, what, grant);
        Box::pin(std::future::ready(false))
    };
    match purpose {
        SocketAddrUse::TcpConnect => connects(service, address),
        // Every outgoing connection binds to port 0. Listening on such a port is checked
        // separately.
        SocketAddrUse::TcpBind if address.port() == 0 => Box::pin(std::future::ready(true)),
        SocketAddrUse::TcpBind | SocketAddrUse::TcpListen => {
            let is_it = |grant: &Grant| matches!(grant, Grant::Listen { address: granted } if *granted == address);
            if service.config.grants.iter().any(is_it) {
                return Box::pin(std::future::ready(true));
            }
            if matches!(purpose, SocketAddrUse::TcpListen) {
                // Any other port was checked at bind time. This one is ephemeral, so no grant can
                // cover it.
                let what = format!(
                    "listening on {address}, an ephemeral port; bind to a fixed port that a grant can name"
                );
                return refuse(&what, None);
            }
            refuse(
                &format!("listening on {address}"),
                Some(&format!("listen:{address}")),
            )
        }
        // Any client may connect to a granted listener.
        SocketAddrUse::TcpAccept => Box::pin(std::future::ready(true)),
        SocketAddrUse::UdpBind | SocketAddrUse::UdpSend | SocketAddrUse::UdpReceive => {
            udp::check(service, address, purpose)
        }
    }
}

fn connects(service: &Arc<Service>, address: SocketAddr) -> GrantCheck {
    if service.closed.contains(&address) {
        refused(service, &closed(address), None);
        return Box::pin(std::future::ready(false));
    }
    let names = service
        .config
        .grants
        .iter()
        .filter_map(|grant| match grant {
            Grant::Tcp { host, port } if *port == address.port() => Some(host.clone()),
            _ => None,
        });
    let found = resolves_to(service, names.collect(), address.ip());
    let service = Arc::clone(service);
    Box::pin(async move {
        let is_granted = found.await;
        if !is_granted {
            let what = format!("a connection to {address}");
            refused(&service, &what, Some(&format!("tcp:{address}")));
        }
        is_granted
    })
}

/// Checks whether any of the granted host `names` resolves to `address`.
fn resolves_to(service: &Arc<Service>, names: Vec<String>, address: IpAddr) -> GrantCheck {
    let (literal, names): (Vec<String>, Vec<String>) = names
        .into_iter()
        .partition(|host| host.parse::<IpAddr>().is_ok());
    if literal.iter().any(|host| host.parse() == Ok(address)) {
        return Box::pin(std::future::ready(true));
    }
    if names.is_empty() {
        return Box::pin(std::future::ready(false));
    }
    let service = Arc::clone(service);
    // Spawn a task, because wasmtime requires a `Sync` future and a lookup is not `Sync`.
    let asked: Task<bool> = task::spawn(async move {
        for name in names {
            if Sockets::of(&service)
                .names
                .has(&name, address, &service.os)
                .await
            {
                return true;
            }
        }
        false
    });
    Box::pin(async move { asked.await == Ok(true) })
}

/// Describes a refused connection to an admin interface. Components run as the same user as the
/// operator, so the interface would accept them as operators.
#[must_use]
pub(super) fn closed(address: SocketAddr) -> String {
    format!(
        "a connection to {address}, a host's admin interface, which gives full control of the cluster"
    )
}

/// Logs a refused operation for the operator, with the grant that would allow it.
pub(super) fn refused(service: &Service, what: &str, grant: Option<&str>) {
    let name = &service.name;
    let remedy = grant.map(|grant| match service.config.replicated {
        None if service.is_typed => format!("; to allow it, add --grant {grant}"),
        None => format!("; to allow it, add grants = [\"{grant}\"] to [service.{name}]"),
        // A grant would conflict with `replicated`.
        Some(_) => "; a replicated service has no external access, so delegate this to another service through bookshop:platform/outbox".to_owned(),
    });
    service
        .log
        .warn(&format!("refused {what}{}", remedy.unwrap_or_default()));
}

/// Overrides wasmtime's name lookup and socket creation, which do not check grants. The interfaces
/// must already be in the linker.
///
/// # Errors
/// Fails only on a host bug.
fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    linker.allow_shadowing(true);
    ip_name_lookup::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)?;
    tcp_create_socket::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)?;
    udp_create_socket::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)?;
    p3::add_to_linker::<_, Lookups>(linker, StoreData::state_mut)?;
    wasi_p3::add_to_linker(linker)?;
    linker.allow_shadowing(false);
    Ok(())
}

/// Returns whether a service has any TCP grant.
fn is_tcp_granted(service: &Service) -> bool {
    let mut grants = service.config.grants.iter();
    grants.any(|grant| matches!(grant, Grant::Tcp { .. } | Grant::Listen { .. }))
}

impl tcp_create_socket::Host for CallState {
    fn create_tcp_socket(&mut self, family: IpAddressFamily) -> SocketResult<Resource<TcpSocket>> {
        if !is_tcp_granted(&self.service) {
            // Each socket uses a file descriptor of the host, so do not create unusable ones.
            refused(&self.service, "a TCP socket", Some("tcp:HOST:PORT"));
            return Err(ErrorCode::AccessDenied.into());
        }
        self.sockets().create_tcp_socket(family)
    }
}

/// Implements only what wasmtime needs to distinguish errors from traps.
impl network::Host for CallState {
    fn convert_error_code(&mut self, error: SocketError) -> wasmtime::Result<ErrorCode> {
        error.downcast()
    }

    fn network_error_code(
        &mut self,
        error: Resource<wasmtime::Error>,
    ) -> wasmtime::Result<Option<ErrorCode>> {
        self.sockets().network_error_code(error)
    }
}

impl network::HostNetwork for CallState {
    fn drop(&mut self, network: Resource<Network>) -> wasmtime::Result<()> {
        network::HostNetwork::drop(&mut self.sockets(), network)
    }
}

/// A name that needs no resolver.
const LOCALHOST: &str = "localhost";

/// The result of a name lookup.
type LookupResult = Result<Vec<IpAddr>, ErrorCode>;

/// Looks up a name that appears in a service's grants. An IP address resolves to itself.
fn look_up(service: &Arc<Service>, name: &str) -> Result<Task<LookupResult>, ErrorCode> {
    // Normalize: URLs put IPv6 addresses in brackets, and DNS names are case-insensitive.
    let name = name.trim_matches(['[', ']']).to_ascii_lowercase();
    if let Ok(address) = name.parse::<IpAddr>() {
        return Ok(task::spawn(std::future::ready(Ok(vec![address]))));
    }
    let is_granted = service.config.grants.iter().any(|grant| match grant {
        Grant::Tcp { host, .. } | Grant::Udp { host, .. } => *host == name,
        Grant::Listen { .. }
        | Grant::ListenUdp { .. }
        | Grant::Http { .. }
        | Grant::HttpWildcard { .. }
        | Grant::Env { .. } => false,
    });
    if !is_granted && name == LOCALHOST {
        // `localhost` always means this machine (RFC 6761, section 6.3), so no resolver is queried.
        let addresses = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
        return Ok(task::spawn(std::future::ready(Ok(addresses.into()))));
    }
    if !is_granted {
        let what = format!("looking up {name:?}");
        refused(service, &what, Some(&format!("tcp:{name}:PORT")));
        return Err(ErrorCode::AccessDenied);
    }
    let service = Arc::clone(service);
    Ok(task::spawn(async move {
        let found = Sockets::of(&service)
            .names
            .look_up(&name, &service.os)
            .await;
        found.map_err(|error| {
            let line = format!("cannot resolve {name}: {error}");
            service.log.warn(&line);
            match error.kind() {
                io::ErrorKind::TimedOut => ErrorCode::TemporaryResolverFailure,
                _ => ErrorCode::NameUnresolvable,
            }
        })
    }))
}

/// The state of a guest's lookup. Signatures use wasmtime's resource type in its place.
struct Lookup {
    /// `None` once the lookup has finished.
    task: Option<Task<LookupResult>>,
    found: Result<std::vec::IntoIter<IpAddr>, ErrorCode>,
}

#[wasmtime_wasi::async_trait]
impl Pollable for Lookup {
    async fn ready(&mut self) {
        if let Some(task) = &mut self.task {
            let found = task.await.unwrap_or(Err(ErrorCode::Unknown));
            self.found = found.map(Vec::into_iter);
            self.task = None;
        }
    }
}

fn own(stream: &Resource<ResolveAddressStream>) -> Resource<Lookup> {
    Resource::new_borrow(stream.rep())
}

impl ip_name_lookup::Host for CallState {
    fn resolve_addresses(
        &mut self,
        _network: Resource<Network>,
        name: String,
    ) -> Result<Resource<ResolveAddressStream>, SocketError> {
        let lookup = Lookup {
            task: Some(look_up(&self.service, &name)?),
            found: Ok(Vec::new().into_iter()),
        };
        let stream = self.table.push(lookup)?;
        Ok(Resource::new_own(stream.rep()))
    }
}

impl ip_name_lookup::HostResolveAddressStream for CallState {
    fn resolve_next_address(
        &mut self,
        stream: Resource<ResolveAddressStream>,
    ) -> Result<Option<IpAddress>, SocketError> {
        let lookup = self.table.get_mut(&own(&stream))?;
        if lookup.task.is_some() {
            return Err(ErrorCode::WouldBlock.into());
        }
        match &mut lookup.found {
            Ok(found) => Ok(found.next().map(Into::into)),
            Err(error) => Err((*error).into()),
        }
    }

    fn subscribe(
        &mut self,
        stream: Resource<ResolveAddressStream>,
    ) -> wasmtime::Result<Resource<DynPollable>> {
        subscribe(&mut self.table, own(&stream))
    }

    fn drop(&mut self, stream: Resource<ResolveAddressStream>) -> wasmtime::Result<()> {
        self.table
            .delete(Resource::<Lookup>::new_own(stream.rep()))?;
        Ok(())
    }
}

/// Name lookup for WASI 0.3 components.
struct Lookups;

impl HasData for Lookups {
    type Data<'a> = &'a mut CallState;
}

impl p3::Host for CallState {}

impl<T: Send> p3::HostWithStore<T> for Lookups {
    async fn resolve_addresses(
        store: &Accessor<T, Self>,
        name: String,
    ) -> wasmtime::Result<Result<Vec<P3Address>, p3::ErrorCode>> {
        let asked = store.with(|mut access| look_up(&access.get().service, &name));
        let found = match asked {
            Ok(asked) => asked.await.unwrap_or(Err(ErrorCode::Unknown)),
            Err(error) => Err(error),
        };
        Ok(match found {
            Ok(found) => Ok(found.into_iter().map(Into::into).collect()),
            Err(ErrorCode::AccessDenied) => Err(p3::ErrorCode::AccessDenied),
            Err(ErrorCode::TemporaryResolverFailure) => {
                Err(p3::ErrorCode::TemporaryResolverFailure)
            }
            Err(_) => Err(p3::ErrorCode::NameUnresolvable),
        })
    }
}
