//! TCP connections to a server by name, with the check that keeps components away from admin
//! interfaces.

use super::network::{Network, TcpStream};
use std::io;
use std::net::{IpAddr, SocketAddr};

/// A failure to connect.
#[derive(Debug, thiserror::Error)]
pub enum ConnectFailure {
    /// The name resolves to a host's admin interface, which is closed to components.
    #[error("{0} is the admin interface of a host")]
    Closed(SocketAddr),
    /// No address of the name is reachable. Holds the last error.
    #[error(transparent)]
    Failed(#[from] io::Error),
}

/// Connects to the first address of `host` that can be reached. `host` is a name, or an address
/// without brackets.
///
/// # Errors
/// See [`ConnectFailure`].
pub async fn connect(
    network: &dyn Network,
    closed: &[SocketAddr],
    host: &str,
    port: u16,
) -> Result<TcpStream, ConnectFailure> {
    let mut failed = io::Error::from(io::ErrorKind::NotFound);
    for address in addresses(network, host).await? {
        let address = SocketAddr::new(address, port);
        // A name may resolve to an admin address even if the configuration does not mention it.
        if is_closed(closed, address) {
            return Err(ConnectFailure::Closed(address));
        }
        match network.connect(address).await {
            Ok(stream) => return Ok(stream),
            Err(error) => failed = error,
        }
    }
    Err(failed.into())
}

/// Resolves `host`, which is a name or an address without brackets.
pub(super) async fn addresses(network: &dyn Network, host: &str) -> io::Result<Vec<IpAddr>> {
    match host.parse::<IpAddr>() {
        Ok(address) => Ok(vec![address]),
        Err(_) => network.resolve(host).await,
    }
}

/// Returns whether a connection to `address` would reach one of `closed`.
pub(super) fn is_closed(closed: &[SocketAddr], address: SocketAddr) -> bool {
    let ip = address.ip().to_canonical();
    // The kernel connects 0.0.0.0 and :: to loopback.
    let reaches = |other: IpAddr| other == ip || (ip.is_unspecified() && other.is_loopback());
    let mut same_port = closed.iter().filter(|other| other.port() == address.port());
    same_port.any(|other| reaches(other.ip()))
}
