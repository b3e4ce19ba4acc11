//! Slots for connections that have not yet authenticated.
//!
//! Any client that can reach the peer port can take a slot. A cluster host presents its certificate
//! within milliseconds, so at the limit a new connection evicts the oldest one. Connections from
//! unknown addresses are evicted first.

use bookshop_listener::slots::{Slot, Slots};
use std::net::IpAddr;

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
pub struct HandshakeSlots(Slots<Origin>);

/// A slot, released on drop.
pub struct HandshakeSlot(Slot<Origin>);

struct Origin {
    address: IpAddr,
    is_of_host: bool,
}

impl HandshakeSlots {
    /// Takes a slot for a connection from `address`, possibly evicting another connection.
    /// `is_of_host` is true if the address belongs to a cluster host.
    pub fn enter(&self, address: IpAddr, is_of_host: bool) -> HandshakeSlot {
        let mut slots = self.0.lock();
        let is_same = |other: &Origin| other.address == address;
        if !is_of_host && slots.count(is_same) >= PLACES_OF_STRANGER {
            slots.evict_oldest(is_same);
        }
        if slots.occupants().len() >= PLACES && !slots.evict_oldest(|other| !other.is_of_host) {
            slots.evict_oldest(|_| true);
        }
        HandshakeSlot(slots.take(Origin {
            address,
            is_of_host,
        }))
    }
}

impl HandshakeSlot {
    /// Resolves when this connection is evicted.
    pub async fn lost(&mut self) {
        self.0.evicted().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::pin;
    use std::task::{Context, Waker};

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
        let mut context = Context::from_waker(Waker::noop());
        pin!(greeting.lost()).poll(&mut context).is_ready()
    }

    fn lost(greetings: &mut [HandshakeSlot]) -> Vec<usize> {
        let greetings = greetings.iter_mut().enumerate();
        let lost = greetings.filter_map(|(place, greeting)| is_lost(greeting).then_some(place));
        lost.collect()
    }

    #[test]
    fn one_stranger_gets_only_a_part_of_the_places() {
        let greetings = HandshakeSlots::default();
        let mut other = greetings.enter(stranger(2), false);
        let enter = |_| greetings.enter(stranger(1), false);
        let mut same: Vec<HandshakeSlot> = (0..PLACES_OF_STRANGER + 3).map(enter).collect();
        assert_eq!(lost(&mut same), [0, 1, 2]);
        assert!(!is_lost(&mut other));
    }

    #[test]
    fn strangers_lose_their_places_to_hosts_and_hosts_to_none_of_them() {
        let greetings = HandshakeSlots::default();
        let mut host = greetings.enter(HOST, true);
        let enter = |number| greetings.enter(stranger(number), false);
        let mut strangers: Vec<HandshakeSlot> = (0..PLACES).map(enter).collect();
        assert_eq!(lost(&mut strangers), [0]);
        let mut another = greetings.enter(HOST, true);
        assert_eq!(lost(&mut strangers), [0, 1]);
        assert!(!is_lost(&mut host) && !is_lost(&mut another));
        // A connection releases its slot when it authenticates or closes.
        drop(strangers);
        assert_eq!(greetings.0.lock().occupants().len(), 2);
    }

    #[test]
    fn where_all_have_the_address_of_a_host_the_slowest_goes() {
        let greetings = HandshakeSlots::default();
        let mut all: Vec<HandshakeSlot> =
            (0..=PLACES).map(|_| greetings.enter(HOST, true)).collect();
        assert_eq!(lost(&mut all), [0]);
    }
}
