//! UDP grants: the addresses that a component may send to and receive from.
//!
//! A `udp:` grant allows sending to and receiving from that address. A `listen-udp:` grant allows
//! receiving from any sender on that address, and replying to recent senders.

use super::{GrantCheck, Sockets, refused, resolves_to};
use crate::imports::CallState;
use crate::service::Service;
use bookshop_config::Grant;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::sockets::network::{ErrorCode, IpAddressFamily};
use wasmtime_wasi::p2::bindings::sockets::udp_create_socket;
use wasmtime_wasi::p2::{SocketResult, UdpSocket};
use wasmtime_wasi::sockets::{SocketAddrUse, WasiSocketsView};

/// Maximum number of senders that a service can reply to. A new sender evicts the least recently
/// seen.
const STRANGERS_MAX: usize = 1_024;

/// Recent senders to a service, most recent last.
#[derive(Default)]
pub(super) struct RecentSenders(Mutex<VecDeque<SocketAddr>>);

impl RecentSenders {
    fn wrote(&self, address: SocketAddr) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.back() == Some(&address) {
            return;
        }
        known.retain(|other| *other != address);
        if known.len() >= STRANGERS_MAX {
            known.pop_front();
        }
        known.push_back(address);
    }

    fn has(&self, address: SocketAddr) -> bool {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known.iter().rev().any(|other| *other == address)
    }
}

fn may_listen(service: &Service) -> bool {
    let mut grants = service.config.grants.iter();
    grants.any(|grant| matches!(grant, Grant::ListenUdp { .. }))
}

/// Returns whether a service has any UDP grant.
pub(super) fn is_granted(service: &Service) -> bool {
    let mut grants = service.config.grants.iter();
    may_listen(service) || grants.any(|grant| matches!(grant, Grant::Udp { .. }))
}

/// Checks whether a service may use `address` for `purpose`.
pub(super) fn check(
    service: &Arc<Service>,
    address: SocketAddr,
    purpose: SocketAddrUse,
) -> GrantCheck {
    let is_allowed = match purpose {
        // Client sockets bind to port 0.
        SocketAddrUse::UdpBind if address.port() == 0 => true,
        SocketAddrUse::UdpBind => {
            let is_it = |grant: &Grant| matches!(grant, Grant::ListenUdp { address: granted } if *granted == address);
            let is_granted = service.config.grants.iter().any(is_it);
            if !is_granted {
                let grant = format!("listen-udp:{address}");
                refused(service, &format!("UDP at {address}"), Some(&grant));
            }
            is_granted
        }
        SocketAddrUse::UdpReceive if may_listen(service) => {
            Sockets::of(service).senders.wrote(address);
            true
        }
        SocketAddrUse::UdpSend if Sockets::of(service).senders.has(address) => true,
        _ => return corresponds(service, address, purpose),
    };
    Box::pin(std::future::ready(is_allowed))
}

/// Checks whether a `udp:` grant covers the address.
fn corresponds(service: &Arc<Service>, address: SocketAddr, purpose: SocketAddrUse) -> GrantCheck {
    let names = service
        .config
        .grants
        .iter()
        .filter_map(|grant| match grant {
            Grant::Udp { host, port } if *port == address.port() => Some(host.clone()),
            _ => None,
        });
    let (service, found) = (
        Arc::clone(service),
        resolves_to(service, names.collect(), address.ip()),
    );
    Box::pin(async move {
        let is_granted = found.await;
        // Unsolicited datagrams are not the component's fault, so they are not logged.
        if !is_granted && matches!(purpose, SocketAddrUse::UdpSend) {
            let what = format!("UDP to {address}");
            refused(&service, &what, Some(&format!("udp:{address}")));
        }
        is_granted
    })
}

impl udp_create_socket::Host for CallState {
    async fn create_udp_socket(
        &mut self,
        family: IpAddressFamily,
    ) -> SocketResult<Resource<UdpSocket>> {
        if !is_granted(&self.service) {
            refused(&self.service, "a UDP socket", Some("udp:HOST:PORT"));
            return Err(ErrorCode::AccessDenied.into());
        }
        self.sockets().create_udp_socket(family).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_has_been_silent_for_longest_is_forgotten() {
        let strangers = RecentSenders::default();
        let stranger = |port: usize| {
            let port = u16::try_from(port).expect("a valid port number");
            SocketAddr::from(([127, 0, 0, 1], port))
        };
        for port in 0..STRANGERS_MAX {
            strangers.wrote(stranger(port));
        }
        strangers.wrote(stranger(0));
        strangers.wrote(stranger(STRANGERS_MAX));
        assert!(strangers.has(stranger(0)) && strangers.has(stranger(STRANGERS_MAX)));
        assert!(!strangers.has(stranger(1)) && strangers.has(stranger(2)));
    }
}
