//! Slots for connections that have not yet authenticated.
//!
//! Any client that can reach the peer port can take a slot. A cluster host presents its certificate
//! within milliseconds, so at the limit a new connection evicts the oldest one. Connections from
//! unknown addresses are evicted first.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::oneshot;

/// Maximum concurrent handshakes. After a restart, several hosts with many threads reconnect
/// together, with a few connections per thread.
const PLACES: usize = 1024;
/// Maximum slots for one address that is not a known host's. This is more than a host behind a DNS
/// name or gateway needs.
const PLACES_OF_STRANGER: usize = 256;

/// The reason reported for an evicted connection.
pub const CROWDED: &str = "too many connections are unauthenticated, and it was the oldest";

/// A host's handshake slots.
#[derive(Default)]
pub struct HandshakeSlots(Mutex<PendingHandshakes>);

#[derive(Default)]
struct PendingHandshakes {
    next: u64,
    /// Keyed by arrival number, so the first is the oldest.
    places: BTreeMap<u64, PendingHandshake>,
}

struct PendingHandshake {
    address: IpAddr,
    is_of_host: bool,
    /// Dropping this notifies the connection.
    _held: oneshot::Sender<()>,
}

/// A slot, released on drop.
pub struct HandshakeSlot {
    greetings: Arc<HandshakeSlots>,
    number: u64,
    lost: oneshot::Receiver<()>,
}

impl HandshakeSlots {
    /// Takes a slot for a connection from `address`, possibly evicting another connection.
    /// `is_of_host` is true if the address belongs to a cluster host.
    pub fn enter(self: &Arc<Self>, address: IpAddr, is_of_host: bool) -> HandshakeSlot {
        let (held, lost) = oneshot::channel();
        let mut waiting = self.waiting();
        waiting.make_room(address, is_of_host);
        let number = waiting.next;
        waiting.next += 1;
        let place = PendingHandshake {
            address,
            is_of_host,
            _held: held,
        };
        waiting.places.insert(number, place);
        drop(waiting);
        HandshakeSlot {
            greetings: Arc::clone(self),
            number,
            lost,
        }
    }

    fn waiting(&self) -> MutexGuard<'_, PendingHandshakes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PendingHandshakes {
    fn make_room(&mut self, address: IpAddr, is_of_host: bool) {
        let own = |place: &PendingHandshake| place.address == address;
        if !is_of_host
            && self.places.values().filter(|place| own(place)).count() >= PLACES_OF_STRANGER
        {
            self.end_oldest(own);
        }
        if self.places.len() >= PLACES && !self.end_oldest(|place| !place.is_of_host) {
            self.end_oldest(|_| true);
        }
    }

    /// Evicts the oldest matching connection and returns whether there was one.
    fn end_oldest(&mut self, is_one: impl Fn(&PendingHandshake) -> bool) -> bool {
        let oldest = self.places.iter().find(|(_, place)| is_one(place));
        let oldest = oldest.map(|(number, _)| *number);
        oldest.is_some_and(|number| self.places.remove(&number).is_some())
    }
}

impl HandshakeSlot {
    /// Resolves when this connection is evicted.
    pub async fn lost(&mut self) {
        // The sender never sends; it is only dropped.
        let _ = (&mut self.lost).await;
    }
}

impl Drop for HandshakeSlot {
    fn drop(&mut self) {
        self.greetings.waiting().places.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));

    fn stranger(number: usize) -> IpAddr {
        IpAddr::from([
            192,
            0,
            2,
            u8::try_from(number % 250).expect("less than 250"),
        ])
    }

    fn is_lost(greeting: &mut HandshakeSlot) -> bool {
        !matches!(
            greeting.lost.try_recv(),
            Err(oneshot::error::TryRecvError::Empty)
        )
    }

    fn lost(greetings: &mut [HandshakeSlot]) -> Vec<usize> {
        let greetings = greetings.iter_mut().enumerate();
        let lost = greetings.filter_map(|(place, greeting)| is_lost(greeting).then_some(place));
        lost.collect()
    }

    #[test]
    fn one_stranger_gets_only_a_part_of_the_places() {
        let greetings = Arc::new(HandshakeSlots::default());
        let mut other = greetings.enter(stranger(2), false);
        let enter = |_| greetings.enter(stranger(1), false);
        let mut same: Vec<HandshakeSlot> = (0..PLACES_OF_STRANGER + 3).map(enter).collect();
        assert_eq!(lost(&mut same), [0, 1, 2]);
        assert!(!is_lost(&mut other));
    }

    #[test]
    fn strangers_lose_their_places_to_hosts_and_hosts_to_none_of_them() {
        let greetings = Arc::new(HandshakeSlots::default());
        let mut host = greetings.enter(HOST, true);
        let enter = |number| greetings.enter(stranger(number), false);
        let mut strangers: Vec<HandshakeSlot> = (0..PLACES).map(enter).collect();
        assert_eq!(lost(&mut strangers), [0]);
        let mut another = greetings.enter(HOST, true);
        assert_eq!(lost(&mut strangers), [0, 1]);
        assert!(!is_lost(&mut host) && !is_lost(&mut another));
        // A connection releases its slot when it authenticates or closes.
        drop(strangers);
        assert_eq!(greetings.waiting().places.len(), 2);
    }

    #[test]
    fn where_all_have_the_address_of_a_host_the_slowest_goes() {
        let greetings = Arc::new(HandshakeSlots::default());
        let mut all: Vec<HandshakeSlot> =
            (0..=PLACES).map(|_| greetings.enter(HOST, true)).collect();
        assert_eq!(lost(&mut all), [0]);
    }
}
