//! Sockets. Callers implement the protocols (HTTP, and TLS between hosts).

use super::listeners::InheritedListeners;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::time::Duration;

pub use tokio::net::{TcpListener, TcpStream};

/// A connection in transit from the accepting thread to the serving thread. A socket belongs to one
/// runtime at a time.
pub type AcceptedStream = std::net::TcpStream;

/// A pending connection attempt.
pub type ConnectFuture = Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send>>;

/// A pending name lookup.
pub type ResolveFuture = Pin<Box<dyn Future<Output = io::Result<Vec<IpAddr>>> + Send>>;

/// Sockets of one host.
pub trait Network: Send + Sync {
    /// Listens on `address`. Port 0 selects any free port. Must be called inside a runtime.
    ///
    /// Reuses a socket inherited from a restart in place, including its queued connections.
    /// Likewise reuses a socket from the service manager, which may listen on all of the machine's
    /// addresses.
    ///
    /// # Errors
    /// `AddrInUse` if another process listens on the address, or any other OS error.
    fn listen(&self, address: SocketAddr) -> io::Result<TcpListener>;

    /// Closes the inherited listening sockets that were not claimed after a restart in place.
    fn close_inherited(&self);

    /// Connects to `address`.
    fn connect(&self, address: SocketAddr) -> ConnectFuture;

    /// Resolves `name` to at least one address with the system resolver. An IP literal resolves to
    /// itself.
    fn resolve(&self, name: &str) -> ResolveFuture;

    /// Returns the UID that owns the remote end of each local connection, given as
    /// `(theirs, ours)`. A closed connection yields `None`. May scan all of the machine's
    /// connections, so do not call it on a serving thread.
    ///
    /// # Errors
    /// The system does not provide this information.
    fn owners(&self, connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>>;
}

/// The real network.
pub struct RealNetwork {
    inherited: InheritedListeners,
}

impl RealNetwork {
    /// Creates the network with the sockets that this process inherited.
    #[must_use]
    pub fn of_this_process() -> Self {
        Self {
            inherited: InheritedListeners::of_this_process(),
        }
    }
}

/// Connections that the kernel queues while every thread is busy.
const BACKLOG: u32 = 1024;

impl Network for RealNetwork {
    fn listen(&self, address: SocketAddr) -> io::Result<TcpListener> {
        if let Some(listener) = self.inherited.take(address) {
            listener.set_nonblocking(true)?;
            return TcpListener::from_std(listener);
        }
        let socket = if address.is_ipv4() {
            tokio::net::TcpSocket::new_v4()?
        } else {
            tokio::net::TcpSocket::new_v6()?
        };
        // Without this, a restarting host would have to wait for its old connections to leave
        // `TIME_WAIT`.
        socket.set_reuseaddr(true)?;
        socket.bind(address).map_err(|error| match self.inherited.on_port(address.port()) {
            Some(held) if error.kind() == io::ErrorKind::AddrInUse => io::Error::other(format!(
                "that port is held on {held} only, by the service manager or by this host from before its restart; set ListenStream={address} in the socket unit, or stop the host and start it again"
            )),
            Some(_) | None => error,
        })?;
        socket.listen(BACKLOG)
    }

    fn close_inherited(&self) {
        self.inherited.close();
    }

    fn connect(&self, address: SocketAddr) -> ConnectFuture {
        Box::pin(async move {
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            Ok(stream)
        })
    }

    fn resolve(&self, name: &str) -> ResolveFuture {
        let name = name.to_owned();
        Box::pin(async move {
            // Runs on a separate thread, because the resolver may take many seconds.
            let found = tokio::net::lookup_host((name, 0)).await?;
            let mut addresses: Vec<IpAddr> = found.map(|it| it.ip().to_canonical()).collect();
            // The resolver returns each address once per socket type.
            addresses.dedup();
            match addresses.is_empty() {
                true => Err(io::ErrorKind::NotFound.into()),
                false => Ok(addresses),
            }
        })
    }

    fn owners(&self, connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
        super::owner::owners(connections)
    }
}

/// Makes the kernel close a connection whose peer has been unresponsive for `within`: sent data was
/// not acknowledged or read, or keepalive probes on an idle connection got no reply. A dead process
/// is detected immediately without this, but a dead machine is not.
///
/// # Errors
/// Returns the OS error.
pub fn end_if_silent(stream: &TcpStream, within: Duration) -> io::Result<()> {
    /// Keepalive probes per timeout period.
    const QUESTIONS: u32 = 4;
    let every = (within / QUESTIONS).max(Duration::from_secs(1));
    let socket = socket2::SockRef::from(stream);
    let keepalive = socket2::TcpKeepalive::new()
        .with_time(every)
        .with_interval(every);
    socket.set_tcp_keepalive(&keepalive)?;
    socket.set_tcp_user_timeout(Some(within))
}
