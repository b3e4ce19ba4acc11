//! Connection limits of the admin interface: one pool for authenticated clients, and another with a
//! per-address limit for unauthenticated ones.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum number of authenticated connections, sized for a few people and scripts. A browser
/// opening the console briefly uses six, then one.
const OPERATORS_MAX: usize = 128;
/// Maximum number of unauthenticated connections. They are counted separately so that they cannot
/// displace operators.
const STRANGERS_MAX: usize = 256;
/// Maximum number of unauthenticated connections per address, so that one machine cannot lock out
/// others.
const STRANGERS_EACH_MAX: usize = 16;

/// Tracks the connection slots in use.
#[derive(Default)]
pub(crate) struct AdminSlots(Mutex<SlotCounts>);

#[derive(Default)]
struct SlotCounts {
    operators: usize,
    strangers: BTreeMap<IpAddr, usize>,
}

/// One connection's slot, released on drop.
pub(crate) struct AdminSlot {
    seats: Arc<AdminSlots>,
    /// The client's address while it is unauthenticated.
    stranger: Option<IpAddr>,
}

impl AdminSlots {
    /// Reserves a slot for a connection from this address. Returns `None` if the connection must be
    /// closed.
    #[must_use]
    pub(crate) fn enter(self: &Arc<Self>, from: IpAddr, is_known: bool) -> Option<AdminSlot> {
        let mut taken = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if is_known {
            taken.operators = Some(taken.operators + 1).filter(|it| *it <= OPERATORS_MAX)?;
        } else {
            let all: usize = taken.strangers.values().sum();
            let own = taken.strangers.get(&from).copied().unwrap_or(0);
            if all == STRANGERS_MAX || own == STRANGERS_EACH_MAX {
                return None;
            }
            taken.strangers.insert(from, own + 1);
        }
        Some(AdminSlot {
            seats: Arc::clone(self),
            stranger: (!is_known).then_some(from),
        })
    }
}

impl AdminSlot {
    /// Moves a newly authenticated connection to the operator pool. Returns `None` if that pool is
    /// full.
    #[must_use]
    pub(crate) fn known(self) -> Option<Self> {
        match self.stranger {
            Some(from) => self.seats.enter(from, true),
            None => Some(self),
        }
    }
}

impl Drop for AdminSlot {
    fn drop(&mut self) {
        let mut taken = self.seats.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(from) = self.stranger else {
            taken.operators -= 1;
            return;
        };
        if let Some(own) = taken.strangers.get_mut(&from) {
            *own -= 1;
            if *own == 0 {
                taken.strangers.remove(&from);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowd_of_strangers_takes_its_own_room_only() {
        let seats: Arc<AdminSlots> = Arc::default();
        let from = |number: u8| IpAddr::from([10, 0, 0, number]);
        let enter = |number: u8, is_known: bool, count: usize| -> Vec<AdminSlot> {
            let entered = (0..count).map(|_| seats.enter(from(number), is_known));
            entered.flatten().collect()
        };
        let crowd = enter(1, false, 1_000);
        assert_eq!(crowd.len(), STRANGERS_EACH_MAX);
        let other = seats.enter(from(2), false).expect("another machine");
        let mut known = enter(1, true, 1_000);
        assert_eq!(known.len(), OPERATORS_MAX);
        assert!(other.known().is_none());
        known.pop();
        let other = seats.enter(from(2), false).and_then(AdminSlot::known);
        assert!(other.is_some());
        drop((crowd, known, other));
        let all: usize = (1..100).map(|number| enter(number, false, 20).len()).sum();
        // Each machine releases its slots before the next one connects.
        assert_eq!(all, 99 * STRANGERS_EACH_MAX);
        let held: Vec<_> = (1..100)
            .flat_map(|number| enter(number, false, 20))
            .collect();
        assert_eq!(held.len(), STRANGERS_MAX);
    }
}
