//! Connection limits of the admin interface: one pool for authenticated clients, and another with a
//! per-address limit for unauthenticated ones.

use bookshop_listener::slots::{Slot, Slots};
use std::net::IpAddr;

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
pub(crate) struct AdminSlots(Slots<Pool>);

/// One connection's slot, released on drop.
pub(crate) struct AdminSlot(Slot<Pool>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pool {
    Operator,
    /// An unauthenticated client at this address.
    Stranger(IpAddr),
}

impl AdminSlots {
    /// Reserves a slot for a connection from this address. Returns `None` if the connection must be
    /// closed.
    #[must_use]
    pub(crate) fn enter(&self, from: IpAddr, is_known: bool) -> Option<AdminSlot> {
        match is_known {
            true => admit(&self.0, Pool::Operator),
            false => admit(&self.0, Pool::Stranger(from)),
        }
    }
}

impl AdminSlot {
    /// Moves a newly authenticated connection to the operator pool. Returns `None` if that pool is
    /// full.
    #[must_use]
    pub(crate) fn known(self) -> Option<Self> {
        match self.0.state() {
            Pool::Stranger(_) => admit(self.0.slots(), Pool::Operator),
            Pool::Operator => Some(self),
        }
    }
}

fn admit(slots: &Slots<Pool>, pool: Pool) -> Option<AdminSlot> {
    let slots = slots.lock();
    let same = slots.count(|other| *other == pool);
    let has_room = match pool {
        Pool::Operator => same < OPERATORS_MAX,
        Pool::Stranger(_) => {
            same < STRANGERS_EACH_MAX
                && slots.count(|other| *other != Pool::Operator) < STRANGERS_MAX
        }
    };
    has_room.then(|| AdminSlot(slots.take(pool)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowd_of_strangers_takes_its_own_room_only() {
        let seats = AdminSlots::default();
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
