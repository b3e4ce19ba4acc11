//! Accepts connections from other hosts and routes them by purpose.
//!
//! Probes are served on the host's own runtime and calls on the serving threads. A probe must not
//! queue behind calls, or a busy host would appear to be down. Replica messages go to the replicas'
//! thread. The purpose is in the first message of the handshake, which is peeked without being
//! consumed.

use crate::serving::{HandoffSenders, ListenerKind, hand_over};
use bookshop_certificates::{self as certificates, Purpose};
use bookshop_listener::{Connections, Listener};
use bookshop_os::Os;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::network::{AcceptedStream, TcpListener, TcpStream};
use bookshop_telemetry::Log;
use bookshop_transport::handshake_slots::CROWDED;
use bookshop_transport::incoming::Incoming;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// Limit for probe connections (one per host) plus connections whose purpose is not known yet. It
/// is twice the separate limit for the latter
/// ([`HandshakeSlots`](bookshop_transport::handshake_slots::HandshakeSlots)).
const CONNECTIONS_MAX: usize = 2048;
/// A peer's first message arrives immediately. A silent connection goes to the serving threads,
/// which time out its handshake.
const HELLO_TIMEOUT: Duration = Duration::from_secs(1);
/// Initial wait for the rest of a fragmented first message. The wait doubles each time: the rest of
/// a real message arrives quickly, and one that never does should not keep the thread busy.
const HELLO_POLL: Duration = Duration::from_millis(2);
/// First messages of our own hosts take less than a quarter of this.
const HELLO_BYTES_MAX: usize = 4 << 10;

/// Accepts connections until `stopped`. Probe connections go to `control`, replica connections to
/// `replicas`, and all others to the threads behind `handovers`.
pub(crate) async fn accept(
    listener: TcpListener,
    handovers: HandoffSenders,
    control: Arc<Incoming>,
    replicas: mpsc::Sender<AcceptedStream>,
    mut stopped: watch::Receiver<bool>,
    os: Os,
    log: Log,
) {
    let handovers = Arc::new(handovers);
    let mut open = Connections::default();
    let mut turn = 0;
    let mut listener = Listener::new(listener, os.clone(), log);
    while let Some(stream) = listener.next_until(&mut stopped).await {
        if !open.has_room(CONNECTIONS_MAX) {
            continue;
        }
        let Ok(address) = stream.peer_addr() else {
            continue;
        };
        turn += 1;
        let is_of_host = control.peers.have_address(address.ip());
        let mut greeting = control.greetings.enter(address.ip(), is_of_host);
        let (handovers, control) = (Arc::clone(&handovers), Arc::clone(&control));
        let (replicas, stopped, os) = (replicas.clone(), stopped.clone(), os.clone());
        open.spawn(async move {
            let purpose = tokio::select! {
                biased;
                purpose = timeout(os.clock.as_ref(), HELLO_TIMEOUT, purpose(&stream, &os)) => purpose,
                () = greeting.lost() => {
                    return control.refusals.report(&os, address, "peer", CROWDED);
                }
            };
            drop(greeting);
            match purpose.unwrap_or(Purpose::Calls) {
                Purpose::Calls => hand_over(&handovers, turn, ListenerKind::Peer, stream, None).await,
                Purpose::Control => control.connection(stream, stopped).await,
                // If this host has no replicas or their queue is full, close the connection. The
                // peer reconnects.
                Purpose::Replica => {
                    if let Ok(stream) = stream.into_std() {
                        let _ = replicas.try_send(stream);
                    }
                }
            }
        });
    }
    open.drain().await;
}

/// Reads a connection's purpose from the first message of its handshake. Waits if the message is
/// incomplete.
async fn purpose(stream: &TcpStream, os: &Os) -> Purpose {
    let mut hello = vec![0; HELLO_BYTES_MAX];
    let mut pause = HELLO_POLL;
    loop {
        match stream.peek(&mut hello).await {
            Ok(0) | Err(_) => return Purpose::Calls,
            Ok(length) => match certificates::purpose(&hello[..length]) {
                Some(purpose) => return purpose,
                None if length == hello.len() => return Purpose::Calls,
                // Peeked data stays in the socket, so readiness does not signal new data. Poll
                // instead.
                None => {
                    sleep(os.clock.as_ref(), pause).await;
                    pause *= 2;
                }
            },
        }
    }
}
