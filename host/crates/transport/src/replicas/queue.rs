//! The send queue of one connection. It holds encoded frames and is bounded in bytes.

use super::frame;
use bookshop_replica::network::ReplicaLane;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

/// Maximum queued bytes per lane, including those in flight. A peer that is this far behind catches
/// up once its progress is probed, so queueing more would be wasted. The append lane fits two of
/// the largest messages, and the control lane fits tens of thousands of small ones.
const WAITING_BYTES_MAX: [usize; 2] = [40 << 20, 2 << 20];
/// A buffer that grew beyond this size is freed after use.
const SPARE_BYTES_MAX: usize = 1 << 20;
/// Maximum size of a batch of several frames. One buffer that grows to megabytes is copied
/// repeatedly, and the allocator cannot reuse the blocks that it leaves behind.
const BATCH_BYTES_MAX: usize = 256 << 10;

/// The queued frames of one lane to one peer.
pub(super) struct Queue {
    lane: ReplicaLane,
    waiting: Mutex<QueueState>,
    more: Notify,
}

#[derive(Default)]
struct QueueState {
    /// Whether a connection exists. Without one, messages are dropped.
    is_open: bool,
    /// Batches that have no room for more frames, oldest first.
    full: VecDeque<Vec<u8>>,
    /// The batch after those.
    ready: Vec<u8>,
    under_way_bytes: usize,
    /// Frames with an injected delay, keyed by due time and arrival order.
    delayed: BTreeMap<(Duration, u64), Vec<u8>>,
    delayed_bytes: usize,
    count: u64,
    is_full_reported: bool,
}

/// A frame was rejected because the queue is full.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct QueueFull {
    /// Whether this is the first rejection since the queue was last empty.
    pub is_news: bool,
}

/// Frames to send in one write.
pub(super) struct Batch {
    /// The encoded frames, possibly empty.
    pub bytes: Vec<u8>,
    /// The due time of the next delayed frame.
    pub next: Option<Duration>,
}

impl Queue {
    /// Creates an empty, closed queue.
    pub(super) fn new(lane: ReplicaLane) -> Self {
        Self {
            lane,
            waiting: Mutex::default(),
            more: Notify::new(),
        }
    }

    /// Queues a message to be sent immediately, or at `due`. Drops it if there is no connection.
    pub(super) fn push(
        &self,
        service: &str,
        message: &[u8],
        due: Option<Duration>,
    ) -> Result<(), QueueFull> {
        let mut waiting = self.lock();
        if !waiting.is_open {
            return Ok(());
        }
        let bytes = frame::message_bytes(service, message);
        if waiting.bytes() + bytes > WAITING_BYTES_MAX[self.lane.index()] {
            let is_news = !std::mem::replace(&mut waiting.is_full_reported, true);
            return Err(QueueFull { is_news });
        }
        let Some(due) = due else {
            if !waiting.ready.is_empty() && waiting.ready.len() + bytes > BATCH_BYTES_MAX {
                let full = std::mem::take(&mut waiting.ready);
                waiting.full.push_back(full);
            }
            // Drop a message that the receiver would reject as too long. Raft's own size limits
            // deal with that case.
            let _ = frame::put_message(&mut waiting.ready, service, message, self.lane);
            drop(waiting);
            self.more.notify_one();
            return Ok(());
        };
        let mut frame = Vec::with_capacity(bytes);
        if frame::put_message(&mut frame, service, message, self.lane) {
            waiting.count += 1;
            let place = (due, waiting.count);
            waiting.delayed_bytes += frame.len();
            waiting.delayed.insert(place, frame);
            drop(waiting);
            self.more.notify_one();
        }
        Ok(())
    }

    /// Takes the next frames that are due at `now`. `spare` is the previous buffer, whose contents
    /// no longer count as in flight.
    pub(super) fn take(&self, now: Duration, mut spare: Vec<u8>) -> Batch {
        spare.clear();
        if spare.capacity() > SPARE_BYTES_MAX {
            spare = Vec::new();
        }
        let mut waiting = self.lock();
        while let Some(first) = waiting.delayed.first_entry() {
            if first.key().0 > now {
                break;
            }
            let frame = first.remove();
            waiting.delayed_bytes -= frame.len();
            waiting.ready.extend_from_slice(&frame);
        }
        let full = waiting.full.pop_front();
        let bytes = full.unwrap_or_else(|| std::mem::replace(&mut waiting.ready, spare));
        waiting.under_way_bytes = bytes.len();
        if waiting.bytes() == 0 {
            waiting.is_full_reported = false;
        }
        let next = waiting.delayed.keys().next().map(|(due, _)| *due);
        Batch { bytes, next }
    }

    /// Resolves when a frame has been added since the last call.
    pub(super) async fn more(&self) {
        self.more.notified().await;
    }

    /// Opens the queue after a connection is made.
    pub(super) fn open(&self) {
        self.lock().is_open = true;
    }

    /// Closes the queue and drops its frames, because it is unknown which messages the peer has
    /// missed.
    pub(super) fn close(&self) {
        *self.lock() = QueueState::default();
    }

    fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl QueueState {
    fn bytes(&self) -> usize {
        let full_bytes: usize = self.full.iter().map(Vec::len).sum();
        full_bytes + self.ready.len() + self.under_way_bytes + self.delayed_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LANE: ReplicaLane = ReplicaLane::Control;

    fn open() -> Queue {
        let queue = Queue::new(LANE);
        queue.open();
        queue
    }

    fn frames(messages: &[&[u8]]) -> Vec<u8> {
        let mut out = Vec::new();
        for message in messages {
            assert!(frame::put_message(&mut out, "orders", message, LANE));
        }
        out
    }

    fn taken(queue: &Queue, now_ms: u64) -> (Vec<u8>, Option<Duration>) {
        let batch = queue.take(Duration::from_millis(now_ms), Vec::new());
        (batch.bytes, batch.next)
    }

    #[test]
    fn what_comes_together_leaves_together() {
        let queue = open();
        for message in [b"a", b"b", b"c"] {
            assert_eq!(queue.push("orders", message, None), Ok(()));
        }
        assert_eq!(taken(&queue, 0), (frames(&[b"a", b"b", b"c"]), None));
        assert_eq!(taken(&queue, 0), (Vec::new(), None));
    }

    #[test]
    fn a_long_queue_leaves_in_order_in_small_batches() {
        let queue = open();
        let messages: Vec<Vec<u8>> = (0..7).map(|number| vec![number; 60 << 10]).collect();
        let messages: Vec<&[u8]> = messages.iter().map(Vec::as_slice).collect();
        for message in &messages {
            assert_eq!(queue.push("orders", message, None), Ok(()));
        }
        assert!(taken(&queue, 0).0 == frames(&messages[..4]));
        assert!(taken(&queue, 0).0 == frames(&messages[4..]));
    }

    #[test]
    fn a_delayed_message_leaves_when_its_time_has_come_and_holds_nothing_up() {
        let queue = open();
        let at = Duration::from_millis;
        for (message, due) in [(b"a", Some(at(20))), (b"b", Some(at(10))), (b"c", None)] {
            assert_eq!(queue.push("orders", message, due), Ok(()));
        }
        assert_eq!(taken(&queue, 0), (frames(&[b"c"]), Some(at(10))));
        assert_eq!(taken(&queue, 9), (Vec::new(), Some(at(10))));
        assert_eq!(taken(&queue, 30), (frames(&[b"b", b"a"]), None));
    }

    #[test]
    fn without_a_connection_nothing_is_kept() {
        let queue = Queue::new(LANE);
        assert_eq!(queue.push("orders", b"a", None), Ok(()));
        queue.open();
        assert_eq!(taken(&queue, 0), (Vec::new(), None));
        assert_eq!(queue.push("orders", b"a", None), Ok(()));
        assert_eq!(queue.push("orders", b"b", Some(Duration::ZERO)), Ok(()));
        queue.close();
        queue.open();
        assert_eq!(taken(&queue, 0), (Vec::new(), None));
    }

    #[test]
    fn a_peer_that_takes_nothing_is_sent_no_more() {
        let queue = open();
        let message = vec![0; 50 << 10];
        let mut count = 0;
        let full = loop {
            let due = (count % 2 == 0).then_some(Duration::ZERO);
            match queue.push("orders", &message, due) {
                Ok(()) => count += 1,
                Err(full) => break full,
            }
        };
        let taking = WAITING_BYTES_MAX[LANE.index()] / frame::message_bytes("orders", &message);
        assert_eq!((count, full), (taking, QueueFull { is_news: true }));
        let again = queue.push("orders", &message, None);
        assert_eq!(again, Err(QueueFull { is_news: false }));
        // Bytes in flight still count.
        let batch = queue.take(Duration::ZERO, Vec::new());
        let again = queue.push("orders", &message, None);
        assert_eq!(again, Err(QueueFull { is_news: false }));
        assert!(!batch.bytes.is_empty());
        while !taken(&queue, 0).0.is_empty() {}
        assert_eq!(queue.push("orders", &message, None), Ok(()));
    }
}
