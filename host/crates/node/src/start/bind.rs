//! The second startup stage: binds the host's addresses and loads its certificates.

use super::super::{StartError, listeners, parts};
use super::open::OpenedHost;
use bookshop_certificates::Credentials;
use bookshop_os::listeners::Listeners;
use bookshop_os::network::TcpListener;
use std::net::SocketAddr;

/// The bound addresses of a host, which is not accepting connections yet.
pub(super) struct BoundAddresses {
    /// The HTTP address.
    pub http: SocketAddr,
    /// The address for other hosts.
    pub peer: SocketAddr,
    /// The address for external clients.
    pub api: SocketAddr,
    /// The admin address.
    pub admin: SocketAddr,
    /// Duplicates of the sockets, so that a restart in place can keep them open.
    pub held: Listeners,
    /// The host's certificate and the means to verify its peers.
    pub credentials: Credentials,
}

/// The listening sockets.
pub(super) struct Sockets {
    pub http: TcpListener,
    pub peer: TcpListener,
    pub api: TcpListener,
    pub admin: TcpListener,
}

impl BoundAddresses {
    /// Listens on all addresses of the host.
    ///
    /// # Errors
    /// See [`StartError`].
    pub(super) fn bind(opened: &OpenedHost) -> Result<(Self, Sockets), StartError> {
        let OpenedHost { config, os, .. } = opened;
        let host = parts::host(config, opened.host.as_str())?;
        let name = host.name.as_str();
        let mut held = Listeners::default();
        let mut listen = |key, address| listeners::listen(os, name, key, address, &mut held);
        let (http_socket, http) = listen("http", host.http)?;
        let (peer_socket, peer) = listen("peer", host.peer)?;
        let (api_socket, api) = listen("api", host.api)?;
        let (admin_socket, admin) = listen("admin", host.admin)?;
        let credentials = Credentials::load(
            &config.cluster.certificates_folder(),
            &config.cluster.name,
            &host.name,
            os,
        )?;
        let bound = Self {
            http,
            peer,
            api,
            admin,
            held,
            credentials,
        };
        let sockets = Sockets {
            http: http_socket,
            peer: peer_socket,
            api: api_socket,
            admin: admin_socket,
        };
        Ok((bound, sockets))
    }
}
