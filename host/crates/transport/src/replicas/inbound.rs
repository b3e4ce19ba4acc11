//! Incoming replica connections. After the welcome frame, they are only read.

use super::frame::{self, FrameError};
use super::presence::Direction;
use super::stream::{Frames, StreamError};
use super::{Inner, frame::BODY_BYTES_MAX, frame::GREETING_BYTES_MAX};
use crate::handshake;
use bookshop_certificates::{self as certificates, Credentials};
use bookshop_listener::Connections;
use bookshop_os::clock::timeout;
use bookshop_os::network::{AcceptedStream, TcpStream, end_if_silent};
use bookshop_replica::network::{Incoming, ReplicaLane};
use rustls::pki_types::CertificateDer;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::sync::{Notify, mpsc};
use tokio_rustls::server::TlsStream;

/// Maximum concurrent connections. Each peer has one active connection per lane, and the rest are
/// in their handshake.
const CONNECTIONS_MAX: usize = 256;
/// The time that an authenticated peer has to send its first frame.
const GREETING_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that a peer has for an announced reconnect before it counts as lost.
const RETURN_TIMEOUT: Duration = Duration::from_secs(2);
/// See [`end_if_silent`]. This only cleans up dead connections; elections do not wait for it.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(5);
/// The size of the socket read buffer.
const READ_BYTES: usize = 64 << 10;

type Connection = TlsStream<BufReader<TcpStream>>;

/// An active incoming connection.
#[derive(Default)]
pub(super) struct Reader {
    /// Signals that the peer opened a replacement connection.
    superseded: Notify,
    /// Whether the peer announced a reconnect.
    is_leaving: AtomicBool,
}

/// Serves the accepted connections until the future is dropped.
pub(super) async fn accept(inner: Arc<Inner>, mut accepted: mpsc::Receiver<AcceptedStream>) {
    let mut open = Connections::default();
    while let Some(stream) = accepted.recv().await {
        // The conversion fails only if the process is out of file descriptors. In either case the
        // peer sees a closed connection.
        if open.has_room(CONNECTIONS_MAX)
            && let Ok(stream) = TcpStream::from_std(stream)
        {
            open.spawn(Arc::clone(&inner).connection(stream));
        }
    }
    open.drain().await;
}

impl Inner {
    async fn connection(self: Arc<Self>, stream: TcpStream) {
        let Ok(address) = stream.peer_addr() else {
            return;
        };
        if let Err(reason) = self.serve(stream).await {
            self.refusals.report(&self.os, address, "replica", &reason);
        }
    }

    /// Reads a connection until it ends. An error means that the peer was refused, not that it
    /// disconnected.
    async fn serve(&self, stream: TcpStream) -> Result<(), String> {
        let _ = stream.set_nodelay(true);
        let _ = end_if_silent(&stream, SILENCE_MAX);
        let stream = BufReader::with_capacity(READ_BYTES, stream);
        let (tls, peer) =
            handshake::shake_hands(stream, &self.peers, &self.credentials, &self.os).await?;
        let (_, session) = tls.get_ref();
        if session.alpn_protocol() != Some(certificates::REPLICA) {
            return Err("it did not negotiate the replica protocol".into());
        }
        let chain = session.peer_certificates().unwrap_or_default().to_vec();
        let mut frames = Frames::new(tls);
        let greeting = timeout(
            self.os.clock.as_ref(),
            GREETING_TIMEOUT,
            frames.next(GREETING_BYTES_MAX, None),
        );
        let greeting = match greeting.await {
            Ok(Ok(greeting)) => greeting,
            // The peer gave up or disconnected.
            Ok(Err(StreamError::Ended(_))) => return Ok(()),
            Ok(Err(StreamError::Frame(error))) => return Err(error.to_string()),
            Err(_elapsed) => {
                let seconds = GREETING_TIMEOUT.as_secs();
                return Err(format!(
                    "it sent nothing within {seconds} s after its handshake"
                ));
            }
        };
        let lane = frame::read_greeting(&greeting, self.cluster.as_str())
            .map_err(|error| error.to_string())?;
        let reader = self.enter(peer, lane);
        let welcome = frame::welcome();
        let said = async {
            let stream = frames.stream();
            stream.write_all(&welcome).await?;
            stream.flush().await
        };
        let ended = match said.await {
            Ok(()) => self.read(peer, lane, &reader, &mut frames, &chain).await,
            Err(error) => InboundClose::Gone(error.to_string()),
        };
        drop(frames);
        match ended {
            InboundClose::Superseded => Ok(()),
            InboundClose::Gone(reason) => {
                self.leave(peer, lane, &reader, &reason);
                Ok(())
            }
            InboundClose::Refused(reason) => {
                self.leave(peer, lane, &reader, &reason);
                Err(reason)
            }
        }
    }

    async fn read(
        &self,
        peer: usize,
        lane: ReplicaLane,
        reader: &Reader,
        frames: &mut Frames<Connection>,
        chain: &[CertificateDer<'static>],
    ) -> InboundClose {
        let (bytes_max, room) = (
            BODY_BYTES_MAX[lane.index()],
            &self.rooms[peer][lane.index()],
        );
        let from = &self.peers.get(peer).name;
        let mut changes = self.credentials.changes();
        loop {
            let body = tokio::select! {
                biased;
                () = reader.superseded.notified() => return InboundClose::Superseded,
                changed = changes.changed() => {
                    drop(changed);
                    match still_trusted(&self.credentials, chain) {
                        Ok(()) => continue,
                        Err(reason) => return InboundClose::Refused(reason),
                    }
                }
                body = frames.next(bytes_max, Some(room)) => body,
            };
            match body {
                Ok(body) if body.is_empty() => return self.returning(reader).await,
                Ok(body) => match frame::read_message(body) {
                    Ok((service, body)) => {
                        self.peers.heard_replica(peer);
                        (self.receive)(Incoming::Message {
                            from: from.clone(),
                            service,
                            body,
                        });
                    }
                    Err(error) => return refused(&error),
                },
                Err(StreamError::Frame(error)) => return refused(&error),
                Err(StreamError::Ended(reason)) => return InboundClose::Gone(reason),
            }
        }
    }

    /// Waits for an announced reconnect. The peer does not count as lost during the wait.
    async fn returning(&self, reader: &Reader) -> InboundClose {
        reader.is_leaving.store(true, Ordering::Relaxed);
        let returned = reader.superseded.notified();
        match timeout(self.os.clock.as_ref(), RETURN_TIMEOUT, returned).await {
            Ok(()) => InboundClose::Superseded,
            Err(_elapsed) => InboundClose::Gone("it did not reconnect".into()),
        }
    }

    /// Registers a connection, superseding any previous one.
    fn enter(&self, peer: usize, lane: ReplicaLane) -> Arc<Reader> {
        let reader = Arc::<Reader>::default();
        let before = self.readers()[peer][lane.index()].replace(Arc::clone(&reader));
        if let Some(before) = before {
            before.superseded.notify_one();
            if lane == ReplicaLane::Control && !before.is_leaving.load(Ordering::Relaxed) {
                let reason = "it reconnected, so its end of the previous connection is gone";
                self.note(peer, Direction::In, false, reason);
            }
        }
        if lane == ReplicaLane::Control {
            self.note(peer, Direction::In, true, "");
        }
        if let Some(link) = &self.links[peer] {
            link.retry.notify_waiters();
        }
        reader
    }

    fn leave(&self, peer: usize, lane: ReplicaLane, reader: &Arc<Reader>, reason: &str) {
        {
            let mut readers = self.readers();
            let place = &mut readers[peer][lane.index()];
            if !place
                .as_ref()
                .is_some_and(|current| Arc::ptr_eq(current, reader))
            {
                // Another connection has just superseded this one.
                return;
            }
            *place = None;
        }
        if lane == ReplicaLane::Control {
            self.note(peer, Direction::In, false, reason);
        }
    }

    fn readers(&self) -> MutexGuard<'_, Vec<[Option<Arc<Reader>>; 2]>> {
        self.readers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The reason a connection ended.
enum InboundClose {
    /// Another connection replaced it.
    Superseded,
    /// The peer disconnected.
    Gone(String),
    /// The peer sent invalid data, or is no longer trusted.
    Refused(String),
}

fn refused(error: &FrameError) -> InboundClose {
    InboundClose::Refused(error.to_string())
}

/// Checks that a previously presented `chain` is still trusted under the current CAs and revocation
/// lists.
pub(crate) fn still_trusted(
    credentials: &Credentials,
    chain: &[CertificateDer<'_>],
) -> Result<(), String> {
    credentials.verify_again(chain).map_err(|error| {
        let error = std::io::Error::new(std::io::ErrorKind::InvalidData, error);
        certificates::explain(&error)
    })
}
