//! Database connections: chooses one of the address's servers, opens a session on it, and cancels
//! abandoned statements.

use super::login::{self, CancelKey};
use super::tls::{self, Tls};
use super::wire::{Fault, Stream, Wire};
use bookshop_config::capabilities::postgres::{Address, Server, SslMode, Target};
use bookshop_os::Os;
use bookshop_os::clock::{Elapsed, timeout};
use bookshop_os::connect::connect;
use bookshop_os::network::{TcpStream, end_if_silent};
use bytes::BytesMut;
use postgres_protocol::message::frontend;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The default `connect_timeout`. It is shorter than the default call timeout, so that the
/// component receives the error.
const CONNECT_MAX: Duration = Duration::from_secs(3);
/// How long a server that failed is tried last.
const AVOID: Duration = Duration::from_secs(30);
/// A server ignores a cancel request that overtakes its statement, so the request is repeated.
const CANCEL_ATTEMPTS: usize = 3;
const CANCEL_WAIT: Duration = Duration::from_millis(500);

/// The SQLSTATE with which `pg_hba.conf` rejects a connection, for example one without TLS.
const REJECTED: &str = "28000";

/// A database and the state needed to connect to it.
pub(super) struct Database {
    /// The servers and credentials.
    pub address: Address,
    /// Socket addresses that a server's name must not resolve to.
    closed: Arc<[SocketAddr]>,
    os: Os,
    /// For each server, the monotonic time until which it is tried last.
    avoided_until: Mutex<Vec<Duration>>,
}

/// An authenticated session.
pub(super) struct Session {
    /// The session's connection.
    pub wire: Wire,
    /// Cancel requests go to this address, even if the server's name now resolves to another.
    peer: SocketAddr,
    tls: Option<Tls>,
    key: CancelKey,
}

/// Marks a server as avoided when dropped, which also happens when the call's deadline interrupts
/// the attempt.
struct Attempt<'a> {
    database: &'a Database,
    index: usize,
    has_succeeded: bool,
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        self.database.avoided_until()[self.index] = match self.has_succeeded {
            true => Duration::ZERO,
            false => self.database.os.clock.monotonic() + AVOID,
        };
    }
}

impl Database {
    /// Creates the handle without connecting.
    pub(super) fn new(address: Address, closed: Arc<[SocketAddr]>, os: Os) -> Self {
        Self {
            avoided_until: Mutex::new(vec![Duration::ZERO; address.servers.len()]),
            address,
            closed,
            os,
        }
    }

    /// Returns the maximum time needed to try each server once.
    pub(crate) fn connect_max(&self) -> Duration {
        let servers = u32::try_from(self.address.servers.len()).unwrap_or(u32::MAX);
        self.server_max().saturating_mul(servers)
    }

    /// Opens a session on the first server that accepts it and matches `target_session_attrs`.
    ///
    /// # Errors
    /// A human-readable description of each server's failure.
    pub(super) async fn connect(&self) -> Result<Session, String> {
        let target = self.address.options.target;
        let (mut failures, mut fallback) = (Vec::new(), None);
        for index in self.order() {
            let server = &self.address.servers[index];
            let mut attempt = Attempt {
                database: self,
                index,
                has_succeeded: false,
            };
            let opened = timeout(self.os.clock.as_ref(), self.server_max(), self.open(server));
            let failure = match opened.await {
                Ok(Ok((session, true))) => {
                    attempt.has_succeeded = true;
                    return Ok(session);
                }
                Ok(Ok((session, false))) if target == Target::PreferStandby => {
                    fallback.get_or_insert(session);
                    continue;
                }
                Ok(Ok((_, false))) => misfit(target).to_owned(),
                Ok(Err(failure)) => failure,
                Err(Elapsed) => format!("did not respond within {} s", self.server_max().as_secs()),
            };
            failures.push(format!("{server} {failure}"));
        }
        fallback.ok_or_else(|| failures.join("; "))
    }

    /// Cancels the statement running in `session`, then closes the session. The statement first
    /// gets `grace` to finish.
    ///
    /// The session stays open during cancellation, because a pooler only forwards cancel requests
    /// of connected clients.
    pub(crate) async fn cancel(self: Arc<Self>, mut session: Session, grace: Duration) {
        let clock = self.os.clock.as_ref();
        let mut wait = grace;
        for _ in 0..CANCEL_ATTEMPTS {
            let _ = timeout(clock, wait, session.wire.drain()).await;
            if !session.wire.is_busy() {
                return;
            }
            let request = self.request_cancel(session.peer, session.tls.clone(), session.key);
            // A failed request is repeated by the next attempt.
            let _ = timeout(clock, self.server_max(), request).await;
            wait = CANCEL_WAIT;
        }
    }

    async fn request_cancel(
        &self,
        peer: SocketAddr,
        tls: Option<Tls>,
        key: CancelKey,
    ) -> io::Result<()> {
        let stream = self.os.network.connect(peer).await?;
        let (mut stream, _) = secure(stream, tls.as_ref()).await?;
        let mut request = BytesMut::new();
        frontend::cancel_request(key.process, key.secret, &mut request);
        stream.write_all(&request).await?;
        stream.flush().await?;
        // A pooler drops the request if this connection closes before it has been forwarded.
        stream.read(&mut [0]).await.map(drop)
    }

    fn server_max(&self) -> Duration {
        self.address.options.connect_timeout.unwrap_or(CONNECT_MAX)
    }

    fn avoided_until(&self) -> MutexGuard<'_, Vec<Duration>> {
        let lock = self.avoided_until.lock();
        lock.unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the server indexes in the order to try them. The most recent failure comes last.
    fn order(&self) -> Vec<usize> {
        let (now, until) = (self.os.clock.monotonic(), self.avoided_until());
        let mut order: Vec<usize> = (0..until.len()).collect();
        if self.address.options.is_random_order {
            order.sort_by_cached_key(|_| self.os.entropy.next());
        }
        order.sort_by_key(|index| until[*index].max(now));
        order
    }

    /// Opens a session, and returns whether it matches `target_session_attrs`.
    async fn open(&self, server: &Server) -> Result<(Session, bool), String> {
        let options = &self.address.options;
        let tls = match self.address.requires_tls(server) {
            true => Some(Tls::verified(server, options, self.os.disk.as_ref())?),
            false => None,
        };
        let may_add_tls = tls.is_none() && options.ssl_mode == SslMode::Prefer;
        let mut started = self.start(self.reach(server).await?, tls).await;
        if may_add_tls && matches!(&started, Err(Fault::Ended(error)) if error.code == REJECTED) {
            let tls = Some(Tls::unverified(server, options)?);
            let second = self.start(self.reach(server).await?, tls).await;
            // If the server lacks TLS, the first error is the real reason.
            if !matches!(second, Err(Fault::Lost(_))) {
                started = second;
            }
        }
        let failed = |fault: Fault| format!("did not accept the session: {fault}");
        let mut session = started.map_err(failed)?;
        let fits = fits(&mut session.wire, options.target).await;
        Ok((session, fits.map_err(failed)?))
    }

    async fn reach(&self, server: &Server) -> Result<TcpStream, String> {
        let network = self.os.network.as_ref();
        let stream = connect(network, &self.closed, &server.host, server.port).await;
        let stream = stream.map_err(|error| format!("cannot be reached: {error}"))?;
        if let Some(silence) = self.address.options.silence_max() {
            // The connection works even if this option cannot be set.
            let _ = end_if_silent(&stream, silence);
        }
        Ok(stream)
    }

    async fn start(&self, stream: TcpStream, tls: Option<Tls>) -> Result<Session, Fault> {
        let peer = stream.peer_addr()?;
        let secured = secure(stream, tls.as_ref()).await;
        let (stream, digest) =
            secured.map_err(|error| Fault::Lost(format!("{error}; {}", tls::REMEDY)))?;
        let mut wire = Wire::new(stream);
        let key = login::log_in(&mut wire, &self.address.options, digest).await?;
        Ok(Session {
            wire,
            peer,
            tls,
            key,
        })
    }
}

async fn secure(
    stream: TcpStream,
    tls: Option<&Tls>,
) -> io::Result<(Box<dyn Stream>, Option<Vec<u8>>)> {
    match tls {
        Some(tls) => tls.connect(stream).await,
        None => Ok((Box::new(stream), None)),
    }
}

async fn fits(wire: &mut Wire, target: Target) -> Result<bool, Fault> {
    const READ_ONLY: &str = "SHOW transaction_read_only";
    const IN_RECOVERY: &str = "SELECT pg_catalog.pg_is_in_recovery()";
    let (question, wanted) = match target {
        Target::Any => return Ok(true),
        Target::ReadWrite => (READ_ONLY, "off"),
        Target::ReadOnly => (READ_ONLY, "on"),
        Target::Primary => (IN_RECOVERY, "f"),
        Target::Standby | Target::PreferStandby => (IN_RECOVERY, "t"),
    };
    wire.query(question)?;
    wire.flush().await?;
    Ok(wire.finish().await? == wanted.as_bytes())
}

/// Describes a server that does not match `target`.
pub(super) fn misfit(target: Target) -> &'static str {
    match target {
        Target::ReadWrite => "is read-only, and the address has target_session_attrs=read-write",
        Target::ReadOnly => "is not read-only, and the address has target_session_attrs=read-only",
        Target::Primary => "is a standby, and the address has target_session_attrs=primary",
        _ => "is not a standby, and the address has target_session_attrs=standby",
    }
}
