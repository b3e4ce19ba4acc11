//! The serving threads. Each runs connections of all kinds on a dedicated runtime, and a request
//! never leaves its thread.

use bookshop_certificates::{self as certificates, Credentials};
use bookshop_ingress::api::{self, Api, Caller};
use bookshop_ingress::connection_limit::{ConnectionLimiter, ConnectionSlot};
use bookshop_ingress::http::{HttpFrontend, refusal};
use bookshop_listener::shutdown::{on_stop_or_change, serve_until};
use bookshop_listener::{Connections, Listener};
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_os::network::{AcceptedStream, TcpListener, TcpStream};
use bookshop_os::task;
use bookshop_telemetry::Log;
use bookshop_transport::Refusals;
use bookshop_transport::incoming::Incoming;
use rustls::pki_types::CertificateDer;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// Maximum connections queued for a thread.
const HANDOVER_MAX: usize = 64;
/// How often a stopping thread checks for calls that are still running after their response.
const REST_POLL: Duration = Duration::from_millis(5);

/// The host address on which a connection arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListenerKind {
    /// Requests to services that have `http`.
    Http,
    /// Other hosts.
    Peer,
    /// External clients on this machine, without TLS.
    ApiInTheClear,
    /// External clients with a certificate.
    ApiCertified,
}

/// A connection being passed to a serving thread.
pub(crate) struct ConnectionHandoff {
    entrance: ListenerKind,
    stream: AcceptedStream,
    /// The client's connection slot. `None` for peers, which are always admitted.
    seat: Option<ConnectionSlot>,
}

/// The request handlers of one thread.
pub(crate) struct ThreadHandlers {
    /// Serves HTTP.
    pub front: Arc<HttpFrontend>,
    /// Serves other hosts.
    pub incoming: Arc<Incoming>,
    /// Serves external clients.
    pub api: Arc<Api>,
    /// Authenticates external clients.
    pub credentials: Credentials,
    /// Reports clients that fail authentication.
    pub refusals: Arc<Refusals>,
    /// Access to the operating system.
    pub os: Os,
}

/// Channels to the serving threads.
pub(crate) type HandoffSenders = Vec<mpsc::Sender<ConnectionHandoff>>;

/// Starts one thread for each of `doors`. The threads exit once `stopped` is true and their
/// connections have closed.
///
/// # Errors
/// The operating system cannot start a thread or runtime.
pub(crate) fn start(
    doors: Vec<ThreadHandlers>,
    stopped: &watch::Receiver<bool>,
) -> io::Result<(HandoffSenders, Vec<JoinHandle<()>>)> {
    let (mut handovers, mut threads) = (Vec::new(), Vec::new());
    for (number, doors) in doors.into_iter().enumerate() {
        let (sender, receiver) = mpsc::channel(HANDOVER_MAX);
        let stopped = stopped.clone();
        let runtime = task::runtime()?;
        threads.push(task::thread(&format!("serve-{number}"), move || {
            runtime.block_on(serve(Arc::new(doors), receiver, stopped))
        })?);
        handovers.push(sender);
    }
    Ok((handovers, threads))
}

async fn serve(
    doors: Arc<ThreadHandlers>,
    mut connections: mpsc::Receiver<ConnectionHandoff>,
    stop: watch::Receiver<bool>,
) {
    let mut open = Connections::default();
    while let Some(handover) = connections.recv().await {
        // The conversion only fails when the process has no file descriptors left; the client sees
        // a closed connection.
        if let Ok(stream) = TcpStream::from_std(handover.stream) {
            let ConnectionHandoff { entrance, seat, .. } = handover;
            let connection = Arc::clone(&doors).connection(entrance, stream, seat, stop.clone());
            open.spawn(connection);
        }
    }
    open.drain().await;
    // Calls can keep running after their response, without a connection. Wait for them, because
    // they would end with this thread's runtime.
    while doors.incoming.services.calls_under_way() > 0 {
        sleep(doors.os.clock.as_ref(), REST_POLL).await;
    }
}

impl ThreadHandlers {
    async fn connection(
        self: Arc<Self>,
        entrance: ListenerKind,
        stream: TcpStream,
        seat: Option<ConnectionSlot>,
        stop: watch::Receiver<bool>,
    ) {
        match entrance {
            ListenerKind::Http => {
                if let (Some(seat), Ok(from)) = (seat, stream.peer_addr()) {
                    let front = Arc::clone(&self.front);
                    bookshop_ingress::http::connection(front, stream, from.ip(), seat, stop).await;
                }
            }
            ListenerKind::Peer => Arc::clone(&self.incoming).connection(stream, stop).await,
            ListenerKind::ApiInTheClear => {
                api::server::connection(Arc::clone(&self.api), stream, Caller::Local, stop).await;
            }
            ListenerKind::ApiCertified => self.certified(stream, stop).await,
        }
    }

    /// Serves a TLS client until it disconnects, this host stops, or the certificates change. The
    /// client then reconnects if it is still authorized.
    async fn certified(&self, stream: TcpStream, mut stop: watch::Receiver<bool>) {
        let Ok(address) = stream.peer_addr() else {
            return;
        };
        let config = self.credentials.api_server();
        let name = |chain: &[CertificateDer<'static>]| {
            let identity = certificates::identity(chain).ok()?;
            Some(identity.caller().into())
        };
        let mut changes = self.credentials.changes();
        let (end, ended) = watch::channel(false);
        let served = api::server::secured(Arc::clone(&self.api), stream, config, name, ended);
        tokio::pin!(served);
        let close = on_stop_or_change(&mut stop, &mut changes);
        let result = serve_until(served, close, |_| {
            end.send_replace(true);
        });
        if let Some(Err(error)) = result.await {
            let reason = certificates::explain(&error);
            self.refusals
                .report(&self.os, address, "client of the api", &reason);
        }
    }
}

/// Accepts connections on one address, up to the limit of `crowd`, and distributes them round-robin
/// to the serving threads. With few connections, the kernel's own balancing would leave cores idle.
pub(crate) async fn accept(
    entrance: ListenerKind,
    (listener, address): (TcpListener, std::net::SocketAddr),
    handovers: HandoffSenders,
    crowd: ConnectionLimiter,
    mut stopped: watch::Receiver<bool>,
    os: Os,
    log: Log,
) {
    let mut turn = 0;
    // A socket from a service manager may listen on more addresses than the cluster file allows.
    let is_wider = listener
        .local_addr()
        .is_ok_and(|own| super::listeners::is_wider(own, address));
    let is_allowed = |stream: &TcpStream| {
        let to = stream.local_addr().map(|to| to.ip().to_canonical());
        to.is_ok_and(|to| to == address.ip().to_canonical())
    };
    let mut listener = Listener::new(listener, os.clone(), log);
    while let Some(stream) = listener.next_until(&mut stopped).await {
        if is_wider && !is_allowed(&stream) {
            continue;
        }
        match crowd.enter(os.clock.as_ref()).await {
            Some(seat) => {
                turn += 1;
                hand_over(&handovers, turn, entrance, stream, Some(seat)).await;
            }
            None if entrance == ListenerKind::Http => {
                // Best effort: a rejected connection is not worth waiting for.
                let _ = stream.try_write(refusal::NO_ROOM.as_bytes());
            }
            None => {}
        }
    }
}

/// Passes a connection to the thread selected by `turn`, or to the next one if that thread's queue
/// is full.
pub(crate) async fn hand_over(
    handovers: &HandoffSenders,
    turn: usize,
    entrance: ListenerKind,
    stream: TcpStream,
    seat: Option<ConnectionSlot>,
) {
    let (turn, next) = (turn % handovers.len(), (turn + 1) % handovers.len());
    // Only fails when the process has no file descriptors left; the client sees a closed
    // connection.
    let Ok(stream) = stream.into_std() else {
        return;
    };
    let handover = ConnectionHandoff {
        entrance,
        stream,
        seat,
    };
    if let Err(mpsc::error::TrySendError::Full(handover)) = handovers[turn].try_send(handover) {
        let _ = handovers[next].send(handover).await;
    }
}
