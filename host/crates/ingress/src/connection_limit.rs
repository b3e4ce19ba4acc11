//! The limit on a host's client connections. The remaining file descriptors are reserved for its
//! log and its peers.
//!
//! At the limit, a new connection evicts the longest-idle ones. Each connection reports through its
//! [`ConnectionSlot`] whether it is idle.

use bookshop_listener::slots::{Slot, Slots};
use bookshop_os::Clock;
use bookshop_os::clock::timeout;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// How long a new connection waits for an evicted one to close. Closing takes one turn of its
/// thread, so a longer wait means that none can be evicted.
const LEAVE_WITHIN: Duration = Duration::from_millis(100);
/// One in this many idle connections is evicted per batch, so that not every new connection has to
/// scan for a victim.
const LEAVING_SHARE: usize = 64;

/// All client connections.
pub struct ConnectionLimiter {
    room: Arc<Semaphore>,
    slots: Slots<IdleSince>,
}

/// One connection's slot, held until dropped.
pub struct ConnectionSlot {
    slot: Slot<IdleSince>,
    _room: OwnedSemaphorePermit,
}

/// When the connection became idle, or `None` while a request is being handled.
struct IdleSince(Mutex<Option<Duration>>);

impl IdleSince {
    fn get(&self) -> Option<Duration> {
        *self.lock()
    }

    fn lock(&self) -> MutexGuard<'_, Option<Duration>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ConnectionLimiter {
    /// Creates a limit of `max` connections.
    #[must_use]
    pub fn new(max: usize) -> Self {
        Self {
            room: Arc::new(Semaphore::new(max.min(Semaphore::MAX_PERMITS))),
            slots: Slots::default(),
        }
    }

    /// Acquires a slot for a new connection. Returns `None` if all connections are busy.
    pub async fn enter(&self, clock: &dyn Clock) -> Option<ConnectionSlot> {
        let room = match Arc::clone(&self.room).try_acquire_owned() {
            Ok(room) => room,
            Err(_full) => {
                self.ask_to_leave();
                let room = Arc::clone(&self.room).acquire_owned();
                timeout(clock, LEAVE_WITHIN, room).await.ok()?.ok()?
            }
        };
        let idle_since = IdleSince(Mutex::new(Some(clock.monotonic())));
        let slot = self.slots.lock().take(idle_since);
        Some(ConnectionSlot { slot, _room: room })
    }

    fn ask_to_leave(&self) {
        let slots = self.slots.lock();
        let mut idle: Vec<_> = slots
            .occupants()
            .filter_map(|occupant| Some((occupant.state.get()?, occupant)))
            .collect();
        idle.sort_by_key(|(since, _)| *since);
        let leaving = 1 + idle.len() / LEAVING_SHARE;
        for (_, occupant) in idle.into_iter().take(leaving) {
            occupant.request_close();
        }
    }
}

impl ConnectionSlot {
    /// Marks the connection as busy with a request.
    pub fn works(&self) {
        *self.slot.state().lock() = None;
    }

    /// Marks the connection as idle since `now`.
    pub fn waits(&self, now: Duration) {
        *self.slot.state().lock() = Some(now);
    }

    /// Resolves when the connection is evicted, which happens only while it is idle.
    pub(crate) async fn has_to_leave(&self) {
        loop {
            self.slot.close_requested().await;
            // A request may have arrived at the same moment.
            if self.slot.state().get().is_some() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::fake::ManualClock;

    #[tokio::test]
    async fn who_waits_the_longest_makes_room_and_who_works_stays() {
        let clock = ManualClock::default();
        let crowd = ConnectionLimiter::new(3);
        let mut seats = Vec::new();
        for _ in 0..3 {
            clock.advance(Duration::from_secs(1));
            seats.push(crowd.enter(&clock).await.expect("a slot is free"));
        }
        seats[0].works();
        let oldest = seats.remove(1);
        let leaves = async {
            oldest.has_to_leave().await;
            drop(oldest);
        };
        let (came, ()) = tokio::join!(crowd.enter(&clock), leaves);
        seats.push(came.expect("an idle connection was evicted"));
        seats.iter().for_each(ConnectionSlot::works);
        let refused = async {
            tokio::select! {
                biased;
                seat = crowd.enter(&clock) => seat.is_none(),
                () = async { loop { clock.advance(LEAVE_WITHIN); bookshop_os::task::yield_now().await } } => false,
            }
        };
        assert!(refused.await, "all connections are busy");
        seats[2].waits(clock.monotonic());
        drop(seats.pop());
        assert!(crowd.enter(&clock).await.is_some());
    }
}
