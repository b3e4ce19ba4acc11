//! The table behind every connection limit. It tracks one slot per connection, and the port decides
//! which connections to admit or evict.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// The slots in use. `T` is the state that the port's policy keeps per connection.
pub struct Slots<T>(Arc<Mutex<Table<T>>>);

struct Table<T> {
    next: u64,
    /// Keyed by arrival number, so the first is the oldest.
    taken: BTreeMap<u64, Arc<Occupant<T>>>,
}

/// Exclusive access to [`Slots`], so that checking a limit and taking a slot are one atomic step.
/// Dropping a [`Slot`] while holding this deadlocks.
pub struct LockedSlots<'a, T> {
    slots: &'a Slots<T>,
    table: MutexGuard<'a, Table<T>>,
}

/// A connection in the table.
pub struct Occupant<T> {
    /// The policy's state for this connection.
    pub state: T,
    close: Notify,
}

/// One connection's slot, released on drop.
pub struct Slot<T> {
    slots: Slots<T>,
    number: u64,
    occupant: Arc<Occupant<T>>,
}

impl<T> Default for Slots<T> {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(Table {
            next: 0,
            taken: BTreeMap::new(),
        })))
    }
}

impl<T> Slots<T> {
    /// Locks the table.
    #[must_use]
    pub fn lock(&self) -> LockedSlots<'_, T> {
        let table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        LockedSlots { slots: self, table }
    }
}

impl<T> LockedSlots<'_, T> {
    /// Returns the connections, oldest first.
    pub fn occupants(&self) -> impl ExactSizeIterator<Item = &Occupant<T>> {
        self.table.taken.values().map(Arc::as_ref)
    }

    /// Counts the matching connections.
    pub fn count(&self, matches: impl Fn(&T) -> bool) -> usize {
        self.occupants().filter(|it| matches(&it.state)).count()
    }

    /// Frees the slot of the oldest matching connection, and returns whether there was one.
    pub fn evict_oldest(&mut self, matches: impl Fn(&T) -> bool) -> bool {
        let taken = &mut self.table.taken;
        let oldest = taken.extract_if(.., |_, it| matches(&it.state)).next();
        oldest.inspect(|(_, it)| it.request_close()).is_some()
    }

    /// Takes a slot for a new connection.
    #[must_use]
    pub fn take(mut self, state: T) -> Slot<T> {
        let close = Notify::new();
        let occupant = Arc::new(Occupant { state, close });
        let number = self.table.next;
        self.table.next += 1;
        self.table.taken.insert(number, Arc::clone(&occupant));
        Slot {
            slots: Slots(Arc::clone(&self.slots.0)),
            number,
            occupant,
        }
    }
}

impl<T> Occupant<T> {
    /// Requests that the connection close. It keeps its slot until it does.
    pub fn request_close(&self) {
        self.close.notify_one();
    }
}

impl<T> Slot<T> {
    /// Returns the connection's state, without locking the table.
    #[must_use]
    pub fn state(&self) -> &T {
        &self.occupant.state
    }

    /// Returns the table that this slot belongs to.
    #[must_use]
    pub fn slots(&self) -> &Slots<T> {
        &self.slots
    }

    /// Waits for a [request to close](Occupant::request_close), and consumes it.
    pub async fn close_requested(&self) {
        self.occupant.close.notified().await;
    }

    /// Resolves once the connection has been [evicted](LockedSlots::evict_oldest).
    pub async fn evicted(&self) {
        while self.is_held() {
            self.close_requested().await;
        }
    }

    fn is_held(&self) -> bool {
        self.slots.lock().table.taken.contains_key(&self.number)
    }
}

impl<T> Drop for Slot<T> {
    fn drop(&mut self) {
        self.slots.lock().table.taken.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn states(slots: &Slots<u8>) -> Vec<u8> {
        slots.lock().occupants().map(|it| it.state).collect()
    }

    #[tokio::test]
    async fn eviction_frees_only_the_oldest_match_and_wakes_it() {
        let slots = Slots::default();
        let [_first, second, _third] = [1, 2, 4].map(|state| slots.lock().take(state));
        assert!(!slots.lock().evict_oldest(|state| *state == 0));
        let evict = async { assert!(slots.lock().evict_oldest(|state| *state > 1)) };
        tokio::join!(second.evicted(), evict);
        assert_eq!(states(&slots), [1, 4]);
    }

    #[tokio::test]
    async fn a_connection_that_is_requested_to_close_keeps_its_slot_until_dropped() {
        let slots = Slots::default();
        let slot = slots.lock().take(1);
        slots.lock().occupants().for_each(Occupant::request_close);
        slot.close_requested().await;
        assert_eq!(states(&slots), [1]);
        drop(slot);
        assert!(states(&slots).is_empty());
    }
}
