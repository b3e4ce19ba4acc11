//! A host's addresses, listened on and held for a restart in place.

use super::StartError;
use crate::os::Os;
use crate::os::listeners::Listeners;
use crate::os::network::TcpListener;
use std::io;
use std::net::SocketAddr;

/// Listens, and says where: a port 0 of the configuration is some other one. `held` has the socket too.
pub(super) fn listen(
    os: &Os,
    host: &str,
    key: &'static str,
    address: SocketAddr,
    held: &mut Listeners,
) -> Result<(TcpListener, SocketAddr), StartError> {
    let listening = os.network.listen(address).and_then(|listener| {
        let own = listener.local_addr()?;
        // `serving::accept` drops connections to other addresses. The other ports trust clients on loopback, so they must not be wider.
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

/// Whether a socket on `own` also gets connections to other addresses than the `configured` one.
pub(super) fn is_wider(own: SocketAddr, configured: SocketAddr) -> bool {
    own.ip().to_canonical().is_unspecified() && !configured.ip().is_unspecified()
}
