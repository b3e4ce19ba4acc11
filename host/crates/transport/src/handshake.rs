//! Authenticates an incoming peer connection before any application data is read.

use crate::peers::Peers;
use bookshop_certificates::{self as certificates, Credentials, Role};
use bookshop_listener::tls::{self, HandshakeError};
use bookshop_os::Os;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::server::TlsStream;

/// The time that a peer has to complete the handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Performs the handshake and returns the connection and the peer's index in the configuration.
///
/// # Errors
/// The peer is not another host of this cluster, or did not authenticate in time. The message
/// describes the problem.
pub(crate) async fn shake_hands<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    peers: &Peers,
    credentials: &Credentials,
    os: &Os,
) -> Result<(TlsStream<S>, usize), String> {
    let config = credentials.server();
    let shaken = tls::handshake(stream, config, os.clock.as_ref(), HANDSHAKE_TIMEOUT).await;
    let tls = shaken.map_err(|error| match error {
        HandshakeError::TimedOut => format!(
            "it did not finish its handshake within {} s",
            HANDSHAKE_TIMEOUT.as_secs()
        ),
        HandshakeError::Failed(error) => certificates::explain(&error),
    })?;
    let (_, session) = tls.get_ref();
    let identity = certificates::identity(session.peer_certificates().unwrap_or_default())
        .map_err(|error| error.to_string())?;
    if identity.role != Role::Host {
        return Err(format!(
            "its certificate belongs to client {}, not to a host",
            identity.name
        ));
    }
    let index = peers.find(&identity.name).ok_or_else(|| {
        format!(
            "its certificate names host {}, which is not a peer in the cluster file",
            identity.name
        )
    })?;
    Ok((tls, index))
}
