//! Transport for messages between replicas on different hosts.
//!
//! A host opens two one-way connections to each peer that has replicas of the same services, one
//! per [`ReplicaLane`]. They use the usual peer TLS and carry only [`frame`]s. HTTP/2 is
//! unnecessary because there are no requests and responses. Messages queued while one batch is
//! being written leave together in the next.
//!
//! Everything runs on the groups' thread, which calls [`Replicas::start`]. Handing a message to
//! another thread would cost more than processing it. Delivery is best effort: unsendable messages
//! are dropped, and the groups retransmit.

use crate::Refusals;
use crate::chaos::{Chaos, MessageAction};
use crate::peers::Peers;
use crate::wire::PeerConnections;
use bookshop_certificates::Credentials;
use bookshop_config::{ClusterName, Config, HostName};
use bookshop_os::Os;
use bookshop_os::network::AcceptedStream;
use bookshop_os::task::{self, Task};
use bookshop_replica::network::{Frame, Incoming, ReplicaLane, ReplicaNetwork};
use bookshop_telemetry::Log;
use presence::{Change, Direction, Presence};
use queue::Queue;
pub use requests::{HELLO_PATH, REQUEST_BYTES_MAX, SNAPSHOT_PATH, Sources, seal};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{Notify, Semaphore, mpsc};

pub mod frame;
mod inbound;
mod outbound;
mod presence;
mod queue;
mod requests;
mod stream;

#[cfg(test)]
mod tests;

/// Maximum bytes of received messages not yet consumed by groups, per peer and lane. A lagging
/// group applies backpressure to its peers instead of growing this host's memory, and a peer that
/// stalls mid-message blocks no other. The append lane fits more than the largest message, and the
/// control lane fits thousands of small ones.
const ROOM_BYTES: [usize; 2] = [32 << 20, 2 << 20];
/// Maximum accepted connections queued for this thread. Peers that restart together open two each,
/// and retry if the queue is full.
pub const ACCEPTED_MAX: usize = 64;

/// The callback for incoming events, run on this module's thread. It must not block, because that
/// delays all later events.
pub type Receive = Box<dyn Fn(Incoming) + Send + Sync>;

/// The dependencies of `Replicas`.
pub struct ReplicasOptions {
    /// The peer table.
    pub peers: Arc<Peers>,
    /// The hosts to connect to.
    pub partners: Vec<HostName>,
    /// This thread's connections for calls.
    pub wire: Arc<PeerConnections>,
    /// Incoming replica connections, before their handshake.
    pub accepted: mpsc::Receiver<AcceptedStream>,
    /// The cluster name, which must match on both sides.
    pub cluster: ClusterName,
    /// The TLS credentials.
    pub credentials: Credentials,
    /// Injected faults on the links to peers.
    pub chaos: Chaos,
    /// The log of refused connections.
    pub refusals: Arc<Refusals>,
    /// The host's log.
    pub log: Log,
    /// The OS interface.
    pub os: Os,
}

/// The connections to all remote replicas. Dropping this closes them.
pub struct Replicas {
    inner: Arc<Inner>,
    wire: Arc<PeerConnections>,
    _tasks: Vec<Task<()>>,
}

struct Inner {
    peers: Arc<Peers>,
    cluster: ClusterName,
    credentials: Credentials,
    chaos: Chaos,
    refusals: Arc<Refusals>,
    receive: Receive,
    log: Log,
    os: Os,
    /// Indexed by the peer's position in the configuration. `None` for hosts that are not partners.
    links: Vec<Option<Link>>,
    presence: Mutex<Vec<Presence>>,
    /// Each peer's incoming connections, by lane.
    readers: Mutex<Vec<[Option<Arc<inbound::Reader>>; 2]>>,
    /// Receive budgets, by peer and lane.
    rooms: Vec<[Arc<Semaphore>; 2]>,
}

/// The send queues for one peer.
struct Link {
    queues: [Queue; 2],
    /// Signals that the peer has connected to this host, so a reconnect is worth trying now.
    retry: Notify,
}

/// Returns the other hosts that share a replicated service with `host`.
#[must_use]
pub fn partners(config: &Config, host: &HostName) -> Vec<HostName> {
    let shared = config
        .services
        .iter()
        .filter(|service| service.replicated.is_some() && service.is_placed_on(host));
    let places: BTreeSet<&HostName> = config
        .hosts
        .iter()
        .map(|other| &other.name)
        .filter(|other| *other != host && shared.clone().any(|service| service.is_placed_on(other)))
        .collect();
    places.into_iter().cloned().collect()
}

impl Replicas {
    /// Starts connecting and accepting. Must be called within the runtime of the thread that is to
    /// run `receive`.
    #[must_use]
    pub fn start(parts: ReplicasOptions, receive: Receive) -> Arc<Self> {
        let ReplicasOptions {
            peers,
            partners,
            wire,
            accepted,
            cluster,
            credentials,
            chaos,
            refusals,
            log,
            os,
        } = parts;
        let count = peers.indexes().last().map_or(0, |last| last + 1);
        let mut links: Vec<Option<Link>> = (0..count).map(|_| None).collect();
        for index in partners
            .iter()
            .filter_map(|partner| peers.find(partner.as_str()))
        {
            links[index] = Some(Link {
                queues: ReplicaLane::ALL.map(Queue::new),
                retry: Notify::new(),
            });
        }
        let inner = Arc::new(Inner {
            presence: Mutex::new(vec![Presence::default(); count]),
            readers: Mutex::new((0..count).map(|_| [None, None]).collect()),
            rooms: (0..count)
                .map(|_| ROOM_BYTES.map(|bytes| Arc::new(Semaphore::new(bytes))))
                .collect(),
            links,
            peers,
            cluster,
            credentials,
            chaos,
            refusals,
            receive,
            log,
            os,
        });
        let mut tasks = vec![task::spawn(inbound::accept(Arc::clone(&inner), accepted))];
        for index in 0..count {
            if inner.links[index].is_some() {
                for lane in ReplicaLane::ALL {
                    tasks.push(task::spawn(outbound::run(Arc::clone(&inner), index, lane)));
                }
            }
        }
        Arc::new(Self {
            inner,
            wire,
            _tasks: tasks,
        })
    }
}

impl ReplicaNetwork for Replicas {
    fn send(&self, to: &HostName, frame: Frame) {
        let inner = &self.inner;
        let Some(index) = inner.peers.find(to.as_str()) else {
            return;
        };
        let Some(link) = &inner.links[index] else {
            return;
        };
        let due = match inner.chaos.fate(index) {
            MessageAction::Deliver => None,
            MessageAction::Delay(delay) => Some(inner.os.clock.monotonic().saturating_add(delay)),
            MessageAction::Drop => return,
        };
        let queue = &link.queues[frame.lane.index()];
        if let Err(queue::QueueFull { is_news: true }) =
            queue.push(&frame.service, &frame.body, due)
        {
            let (lane, host) = (frame.lane.name(), &inner.peers.get(index).name);
            inner.log.warn(
                None,
                &format!(
                    "dropping messages to replicas on {host}: the queue of the {lane} lane is full"
                ),
            );
        }
    }

    fn is_connected(&self, to: &HostName) -> bool {
        let index = self.inner.peers.find(to.as_str());
        index.is_some_and(|index| self.inner.presence()[index].is_present())
    }
}

impl Inner {
    /// Records that a control connection to or from a peer went up or down.
    fn note(&self, index: usize, way: Direction, is_up: bool, reason: &str) {
        let change = {
            let mut presence = self.presence.lock().unwrap_or_else(PoisonError::into_inner);
            presence[index].note(way, is_up)
        };
        let name = &self.peers.get(index).name;
        match change {
            None => {}
            Some(Change::Connected) => {
                self.log
                    .info(None, &format!("replicas on {name} are connected"));
                (self.receive)(Incoming::Connected(name.clone()));
            }
            Some(Change::Lost) => {
                // Notify the groups before logging, so that they can react sooner.
                (self.receive)(Incoming::Lost(name.clone()));
                self.log.warn(
                    None,
                    &format!("lost the connection to replicas on {name}: {reason}"),
                );
            }
        }
    }

    /// Returns whether the control connection in this direction is up.
    fn is_up(&self, index: usize, way: Direction) -> bool {
        self.presence()[index].is_up(way)
    }

    fn presence(&self) -> MutexGuard<'_, Vec<Presence>> {
        self.presence.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
