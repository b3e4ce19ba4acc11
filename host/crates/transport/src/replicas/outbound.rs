//! Outgoing replica connections. They reconnect until their task is dropped.

use super::frame::{self, GREETING_BYTES_MAX};
use super::inbound::SILENCE_MAX;
use super::presence::Direction;
use super::stream::{Frames, StreamError};
use super::{Inner, Link};
use crate::chaos::MessageAction;
use bookshop_certificates as certificates;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::network::{TcpStream, end_if_silent};
use bookshop_os::task;
use bookshop_replica::network::ReplicaLane;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::sync::watch;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// A peer that takes longer to accept a connection is treated as down.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Reconnect backoff. It starts short because a restarting process returns quickly, and grows to
/// the connect timeout.
const RETRY_MIN: Duration = Duration::from_millis(20);
const RETRY_MAX: Duration = Duration::from_secs(1);
/// Hosts that start together take a moment to find each other. Failures are logged only after this
/// time.
const START_PATIENCE: Duration = Duration::from_secs(2);
/// The TLS send buffer size. A typical batch leaves in one system call.
const SEND_BYTES: usize = 256 << 10;

/// An established connection.
struct OutboundConnection {
    tls: TlsStream<TcpStream>,
    changes: watch::Receiver<u64>,
}

/// The reason a connection ended.
enum OutboundClose {
    /// This host's certificates changed, so it reconnects with the new ones.
    Replaced,
    /// The peer disconnected, or now rejects this host.
    Gone(String),
}

/// Connects to a peer, sends its queued messages, and reconnects in a loop.
pub(super) async fn run(inner: Arc<Inner>, peer: usize, lane: ReplicaLane) {
    let Some(link) = &inner.links[peer] else {
        return;
    };
    let (queue, clock) = (&link.queues[lane.index()], inner.os.clock.as_ref());
    let mut wait = RETRY_MIN;
    let mut failing_since = clock.monotonic();
    let mut reported = None;
    loop {
        let reason = match inner.connect(peer, lane).await {
            Ok(open) => {
                let opened = clock.monotonic();
                reported = None;
                queue.open();
                if lane == ReplicaLane::Control {
                    inner.note(peer, Direction::Out, true, "");
                }
                let ended = inner.carry(link, lane, open).await;
                let now = clock.monotonic();
                // Keep backing off if connections break right after they are made.
                if now.saturating_sub(opened) >= RETRY_MAX {
                    wait = RETRY_MIN;
                }
                failing_since = now;
                match ended {
                    OutboundClose::Replaced => continue,
                    OutboundClose::Gone(reason) => reason,
                }
            }
            Err(reason) => reason,
        };
        queue.close();
        if lane == ReplicaLane::Control {
            inner.note(peer, Direction::Out, false, &reason);
        }
        let is_old = clock.monotonic().saturating_sub(failing_since) >= START_PATIENCE;
        // Log one line for both lanes when both are down.
        let is_telling = lane == ReplicaLane::Control || inner.is_up(peer, Direction::Out);
        if is_old && is_telling && reported.as_ref() != Some(&reason) {
            let (lane, name) = (lane.name(), &inner.peers.get(peer).name);
            let message = format!("no {lane} lane to replicas on {name}: it {reason}");
            inner.log.warn(None, &message);
            reported = Some(reason);
        }
        tokio::select! {
            biased;
            () = link.retry.notified() => {}
            () = sleep(clock, wait) => wait = (wait * 2).min(RETRY_MAX),
        }
    }
}

impl Inner {
    async fn connect(&self, peer: usize, lane: ReplicaLane) -> Result<OutboundConnection, String> {
        // A link with injected drops must not connect, because a real partition would deliver no
        // response.
        if self.chaos.fate(peer) == MessageAction::Drop {
            return Err("does not respond".into());
        }
        let connected = timeout(
            self.os.clock.as_ref(),
            CONNECT_TIMEOUT,
            self.shake_hands(peer, lane),
        );
        connected.await.unwrap_or_else(|_elapsed| {
            Err(format!(
                "did not accept a connection within {} ms",
                CONNECT_TIMEOUT.as_millis()
            ))
        })
    }

    async fn shake_hands(
        &self,
        peer: usize,
        lane: ReplicaLane,
    ) -> Result<OutboundConnection, String> {
        let peer = self.peers.get(peer);
        // Subscribe before reading the certificates, so that no change is missed.
        let changes = self.credentials.changes();
        let (address, stream) = peer.place.connect(&self.os).await?;
        let _ = end_if_silent(&stream, SILENCE_MAX);
        let mut tls = TlsConnector::from(self.credentials.replica())
            .connect(self.credentials.server_name(&peer.name), stream)
            .await
            .map_err(|error| {
                format!(
                    "failed the TLS handshake at {address}: {}",
                    certificates::explain(&error)
                )
            })?;
        let (_, session) = tls.get_mut();
        session.set_buffer_limit(Some(SEND_BYTES));
        let mut frames = Frames::new(tls);
        let greeting = frame::greeting(self.cluster.as_str(), lane);
        let said = async {
            let stream = frames.stream();
            stream.write_all(&greeting).await?;
            stream.flush().await
        };
        said.await
            .map_err(|error| format!("closed the connection: {error}"))?;
        match frames.next(GREETING_BYTES_MAX, None).await {
            Ok(body) if body[..] == [frame::VERSION] => Ok(OutboundConnection {
                tls: frames.into_stream(),
                changes,
            }),
            Ok(_) => Err("uses a different format for replica messages".into()),
            Err(StreamError::Frame(error)) => {
                Err(format!("sent an invalid welcome frame: {error}"))
            }
            Err(StreamError::Ended(_)) => Err("does not accept replica messages".into()),
        }
    }

    /// Sends queued messages until the connection ends.
    async fn carry(
        &self,
        link: &Link,
        lane: ReplicaLane,
        open: OutboundConnection,
    ) -> OutboundClose {
        let OutboundConnection {
            mut tls,
            mut changes,
        } = open;
        let (queue, clock) = (&link.queues[lane.index()], self.os.clock.as_ref());
        let mut spare = Vec::new();
        loop {
            let batch = queue.take(clock.monotonic(), spare);
            spare = batch.bytes;
            if !spare.is_empty() {
                if let Err(error) = write(&mut tls, &spare).await {
                    return OutboundClose::Gone(format!("dropped the connection: {error}"));
                }
                // A queue that never empties must not delay a certificate change.
                if !changes.has_changed().unwrap_or(false) {
                    continue;
                }
            }
            let due = async {
                match batch.next {
                    Some(due) => clock.sleep_until(due).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                reason = silence(&mut tls) => return OutboundClose::Gone(reason),
                changed = changes.changed() => {
                    drop(changed);
                    let _ = write(&mut tls, &frame::farewell()).await;
                    return OutboundClose::Replaced;
                }
                () = queue.more() => {}
                () = due => {}
            }
        }
    }
}

async fn write(tls: &mut TlsStream<TcpStream>, bytes: &[u8]) -> std::io::Result<()> {
    for (turn, part) in bytes.chunks(SEND_BYTES).enumerate() {
        if turn > 0 {
            // Encrypting megabytes takes milliseconds, and this thread also sends heartbeats.
            task::yield_now().await;
        }
        tls.write_all(part).await?;
    }
    tls.flush().await
}

/// Resolves when the peer closes the connection or unexpectedly sends data.
async fn silence(tls: &mut TlsStream<TcpStream>) -> String {
    use tokio::io::AsyncReadExt;
    let mut byte = [0];
    match tls.read(&mut byte).await {
        Ok(0) => "closed the connection".into(),
        Ok(_) => "sent data on a one-way connection".into(),
        Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
            "dropped the connection".into()
        }
        Err(error) => error.to_string(),
    }
}
