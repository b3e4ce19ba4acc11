//! Connections to peers: HTTP/2 over mutual TLS 1.3, opened on first use.
//!
//! Each thread that makes calls has a dedicated [`PeerConnections`], so a call never changes
//! threads. This module exchanges a request for a response, which `outgoing` and `probe` interpret.
//! It also determines whether the peer may have acted on a failed request.

use crate::chaos::{Chaos, MessageAction};
use crate::lane::Lane;
use crate::message::ANSWER_HEADER_BYTES_MAX;
use crate::peers::{Health, Peer, Peers};
use bookshop_certificates::{self as certificates, Credentials};
use bookshop_os::Os;
use bookshop_os::clock::{Elapsed, sleep, timeout, timeout_at};
use bookshop_os::executor::Tasks;
use bookshop_os::task::{self, Task};
use bookshop_values::payload::Body;
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::TokioIo;
use std::error::Error;
use std::future::pending;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio_rustls::TlsConnector;

/// A peer that takes longer to complete the handshake is treated as down.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum requests in flight per connection. A service runs and queues about this many, so more
/// would only form a hidden queue.
const UNDER_WAY_MAX: u32 = 2048;
/// Calls may be cancelled in bursts, and their reset streams are tracked briefly. Peers are trusted
/// not to abuse this.
const RESET_STREAMS_MAX: usize = UNDER_WAY_MAX as usize;
/// A connection that closed between requests is reopened once. If the peer closes that one too, the
/// request fails.
const CONNECTIONS_PER_MESSAGE_MAX: u32 = 2;

/// The reason an exchange produced no response.
#[derive(Debug, thiserror::Error)]
pub enum ExchangeError {
    /// The request did not reach the peer, so it had no effect. It is returned to the caller.
    #[error("{reason}")]
    NotSent {
        /// The reason, phrased to follow the peer's name.
        reason: String,
        /// The unsent request.
        request: Box<Request<Body>>,
    },
    /// The peer is closing this connection and did not process the request. A new connection may
    /// succeed.
    #[error("{reason}")]
    Refused {
        /// The reason, phrased to follow the peer's name.
        reason: String,
    },
    /// The connection failed after the request was sent. The peer may have acted on it.
    #[error("{reason}")]
    Lost {
        /// The reason, phrased to follow the peer's name.
        reason: String,
    },
    /// The peer reset only this stream. It may have acted on the request.
    #[error("{reason}")]
    Reset {
        /// The reason, phrased to follow the peer's name.
        reason: String,
    },
    /// The limit of requests in flight to the peer is reached.
    #[error("has {UNDER_WAY_MAX} calls from this host in flight")]
    Busy,
}

/// One thread's connections to all peers.
pub struct PeerConnections {
    links: Vec<[Link; Lane::COUNT]>,
    peers: Arc<Peers>,
    credentials: Credentials,
    chaos: Chaos,
    os: Os,
}

/// Holds at most one connection.
#[derive(Default)]
struct Link {
    open: Mutex<Option<OpenConnection>>,
    /// Held while connecting, so that concurrent calls share the new connection.
    connecting: tokio::sync::Mutex<()>,
    under_way: AtomicU32,
}

struct OpenConnection {
    sender: SendRequest<Body>,
    is_retired: Arc<AtomicBool>,
    task: Task<()>,
}

impl PeerConnections {
    /// Creates a wire with no open connections.
    #[must_use]
    pub fn new(peers: Arc<Peers>, credentials: Credentials, chaos: Chaos, os: Os) -> Self {
        let count = peers
            .indexes()
            .last()
            .map_or(0, |last| last + 1)
            .max(peers.own() + 1);
        Self {
            links: (0..count).map(|_| Default::default()).collect(),
            peers,
            credentials,
            chaos,
            os,
        }
    }

    /// Sends a request and waits for the response head. Dropping the future or the response body
    /// cancels the request on the peer.
    ///
    /// # Errors
    /// See [`ExchangeError`].
    pub async fn exchange(
        &self,
        index: usize,
        lane: Lane,
        request: Request<Body>,
    ) -> Result<Response<Incoming>, ExchangeError> {
        self.exchange_before(index, lane, request, Duration::MAX)
            .await
    }

    /// Like [`Self::exchange`], but reports the request as not sent if no connection is established
    /// by `deadline`.
    ///
    /// # Errors
    /// See [`ExchangeError`].
    pub(crate) async fn exchange_before(
        &self,
        index: usize,
        lane: Lane,
        request: Request<Body>,
        deadline: Duration,
    ) -> Result<Response<Incoming>, ExchangeError> {
        let (peer, link) = (self.peers.get(index), &self.links[index][lane.index()]);
        let Some(_under_way) = InFlightGuard::enter(&link.under_way) else {
            return Err(ExchangeError::Busy);
        };
        match self.chaos.fate(index) {
            MessageAction::Deliver => {}
            MessageAction::Delay(delay) => sleep(self.os.clock.as_ref(), delay).await,
            MessageAction::Drop => return Err(vanished(peer).await),
        }
        let mut request = Box::new(request);
        for _ in 0..CONNECTIONS_PER_MESSAGE_MAX {
            let mut sender = match self.sender(peer, link, lane, deadline).await {
                Ok(sender) => sender,
                Err(reason) => {
                    return Err(ExchangeError::NotSent { reason, request });
                }
            };
            match sender.try_send_request(*request).await {
                Ok(response) => return Ok(response),
                Err(mut failure) => match failure.take_message() {
                    // The connection closed before it could be used.
                    Some(unsent) => {
                        link.forget_closed();
                        request = Box::new(unsent);
                    }
                    None => return Err(because(peer, classify(&failure.into_error()))),
                },
            }
        }
        Err(ExchangeError::NotSent {
            reason: "closes connections immediately".into(),
            request,
        })
    }

    /// Returns the open connection, or makes a new one.
    async fn sender(
        &self,
        peer: &Peer,
        link: &Link,
        lane: Lane,
        deadline: Duration,
    ) -> Result<SendRequest<Body>, String> {
        if let Some(sender) = link.sender() {
            return Ok(sender);
        }
        // Boxed, so that calls on an open connection do not pay for the size of the handshake
        // future.
        let connected = Box::pin(self.connected(peer, link, lane));
        let connected = timeout_at(self.os.clock.as_ref(), deadline, connected).await;
        connected.unwrap_or_else(|Elapsed| Err("did not accept a connection in time".into()))
    }

    /// Makes a connection, unless another task did so while this one waited for the lock.
    async fn connected(
        &self,
        peer: &Peer,
        link: &Link,
        lane: Lane,
    ) -> Result<SendRequest<Body>, String> {
        let _connecting = link.connecting.lock().await;
        if let Some(sender) = link.sender() {
            return Ok(sender);
        }
        let connecting = connect(peer, lane, &self.credentials, &self.os);
        let connected = timeout(self.os.clock.as_ref(), CONNECT_TIMEOUT, connecting).await;
        let open = connected.map_err(|Elapsed| {
            format!(
                "did not accept a connection within {} ms",
                CONNECT_TIMEOUT.as_millis()
            )
        })??;
        let sender = open.sender.clone();
        link.set(open);
        Ok(sender)
    }
}

impl Link {
    fn sender(&self) -> Option<SendRequest<Body>> {
        let open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        open.as_ref()
            .filter(|open| !open.sender.is_closed() && !open.is_retired.load(Ordering::Relaxed))
            .map(|open| open.sender.clone())
    }

    fn set(&self, open: OpenConnection) {
        let mut place = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(old) = place.replace(open) {
            // Let the old connection finish its requests, which their deadlines bound. It then
            // closes.
            old.task.release();
        }
    }

    fn forget_closed(&self) {
        let mut place = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(open) = place.as_ref() {
            open.is_retired.store(true, Ordering::Relaxed);
        }
        if place.as_ref().is_some_and(|open| open.sender.is_closed()) {
            *place = None;
        }
    }
}

/// A guard that counts one request in flight until it completes or is abandoned.
struct InFlightGuard<'a>(&'a AtomicU32);

impl<'a> InFlightGuard<'a> {
    fn enter(count: &'a AtomicU32) -> Option<Self> {
        let entered = count.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |count| {
            (count < UNDER_WAY_MAX).then_some(count + 1)
        });
        entered.is_ok().then_some(Self(count))
    }
}

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Simulates a dropped request, which hangs until the peer is marked down or the sender gives up.
async fn vanished(peer: &Peer) -> ExchangeError {
    let mut breaks = peer.breaks();
    if breaks.changed().await.is_err() {
        pending::<()>().await;
    }
    let lost = ExchangeError::Lost {
        reason: "stopped responding".into(),
    };
    because(peer, lost)
}

/// Substitutes the probe's reason if this host closed the connection itself because the peer is
/// down.
fn because(peer: &Peer, error: ExchangeError) -> ExchangeError {
    match (error, &peer.view().health) {
        (ExchangeError::Lost { .. }, Health::Down { reason, .. }) => ExchangeError::Lost {
            reason: reason.clone(),
        },
        (error, _) => error,
    }
}

async fn connect(
    peer: &Peer,
    lane: Lane,
    credentials: &Credentials,
    os: &Os,
) -> Result<OpenConnection, String> {
    let (mut breaks, mut changes) = (peer.breaks(), credentials.changes());
    let (address, stream) = peer.place.connect(os).await?;
    let config = match lane {
        Lane::Control => credentials.control(),
        Lane::Call | Lane::Bulk | Lane::Forward => credentials.client(),
    };
    let tls = TlsConnector::from(config)
        .connect(credentials.server_name(&peer.name), stream)
        .await
        .map_err(|error| {
            format!(
                "failed the TLS handshake at {address}: {}",
                certificates::explain(&error)
            )
        })?;
    let tasks = Tasks::default();
    let (sender, connection) = http2::Builder::new(tasks.executor())
        .initial_stream_window_size(lane.window_bytes())
        .initial_connection_window_size(lane.answers_window_bytes())
        .max_header_list_size(ANSWER_HEADER_BYTES_MAX)
        // A malformed response, such as one with a wrong content length, resets only its stream,
        // however often that happens.
        .max_local_error_reset_streams(None::<usize>)
        .max_concurrent_reset_streams(RESET_STREAMS_MAX)
        .max_pending_accept_reset_streams(RESET_STREAMS_MAX)
        .handshake(TokioIo::new(tls))
        .await
        .map_err(|error| format!("does not speak HTTP/2 at {address}: {error}"))?;
    let is_retired = Arc::new(AtomicBool::new(false));
    let retired = Arc::clone(&is_retired);
    let task = task::spawn(async move {
        let _tasks = tasks;
        tokio::pin!(connection);
        loop {
            tokio::select! {
                biased;
                // Requests in flight fail with their own errors, however the connection ends.
                _ = &mut connection => return,
                // Dropping the connection fails all requests in flight, which would never get a
                // response.
                _ = breaks.changed() => return,
                changed = changes.changed(), if !retired.load(Ordering::Relaxed) => {
                    drop(changed);
                    // The certificates changed. Requests in flight may finish, and later ones open
                    // a new connection.
                    retired.store(true, Ordering::Relaxed);
                }
            }
        }
    });
    Ok(OpenConnection {
        sender,
        is_retired,
        task,
    })
}

/// Classifies a failure that occurred after sending.
fn classify(error: &hyper::Error) -> ExchangeError {
    let mut source: Option<&(dyn Error + 'static)> = error.source();
    while let Some(cause) = source {
        if let Some(h2) = cause.downcast_ref::<h2::Error>() {
            return classify_h2(h2);
        }
        source = cause.source();
    }
    ExchangeError::Lost {
        reason: "closed the connection".into(),
    }
}

fn classify_h2(error: &h2::Error) -> ExchangeError {
    // A peer that shuts down reports the last stream that it processed. Later streams were never
    // processed (RFC 9113, sections 6.8 and 8.7).
    let is_refused = error.reason() == Some(h2::Reason::REFUSED_STREAM)
        || (error.is_go_away()
            && error.is_remote()
            && error.reason() == Some(h2::Reason::NO_ERROR));
    if is_refused {
        return ExchangeError::Refused {
            reason: "closed the connection before processing the call".into(),
        };
    }
    if error.is_reset() {
        return ExchangeError::Reset {
            reason: format!("aborted the call: {error}"),
        };
    }
    ExchangeError::Lost {
        reason: format!("lost the connection: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_has_2048_calls_under_way_at_most() {
        let count = AtomicU32::new(0);
        let mut calls: Vec<_> = std::iter::from_fn(|| InFlightGuard::enter(&count)).collect();
        assert_eq!(calls.len(), 2_048);
        calls.pop();
        assert!(InFlightGuard::enter(&count).is_some());
    }
}
