//! Opens a host's listeners and holds them for a restart in place.

use super::StartError;
use bookshop_os::Os;
use bookshop_os::listeners::Listeners;
use bookshop_os::network::TcpListener;
use std::io;
use std::net::SocketAddr;

/// Listens on `address`, and returns the listener with its actual address, which differs for
/// port 0. Also adds the socket to `held`.
pub(super) fn listen(
    os: &Os,
    host: &str,
    key: &'static str,
    address: SocketAddr,
    held: &mut Listeners,
) -> Result<(TcpListener, SocketAddr), StartError> {
    let listening = os.network.listen(address).and_then(|listener| {
        let own = listener.local_addr()?;
        // For HTTP, `serving::accept` drops connections to other addresses. The other ports trust
        // loopback clients, so they must not listen more widely than configured.
        if key != "http" && is_wider(own, address) {
            return Err(io::Error::other(format!(
                "the service manager holds that port on all addresses; write ListenStream={address} in the socket unit"
            )));
        }
        held.hold(&listener)?;
        Ok(listener)
    });
    let listener = listening.map_err(|source| match source.kind() {
        io::ErrorKind::AddrInUse => StartError::PortInUse {
            host: host.to_owned(),
            key,
            address,
        },
        _ => StartError::Listen {
            host: host.to_owned(),
            key,
            address,
            source,
        },
    })?;
    let port = listener.local_addr().unwrap_or(address).port();
    let mut address = address;
    address.set_port(port);
    Ok((listener, address))
}

/// Returns whether a socket bound to `own` also receives connections to addresses other than
/// `configured`.
pub(super) fn is_wider(own: SocketAddr, configured: SocketAddr) -> bool {
    own.ip().to_canonical().is_unspecified() && !configured.ip().is_unspecified()
}
