//! The shop's parcels. There is one per order, so nothing is shipped twice.
//!
//! Each parcel in transit has a timer, named after its order, that advances it by one leg. When
//! storage is full, the oldest parcels are evicted, except those that are in transit or pinned.

use crate::bindings::bookshop::shop::shipping_rates::Postage;
use crate::bindings::exports::bookshop::shop::fulfilment::{Leg, Shipment, ShippingError, State};
use crate::courier::Courier;
use crate::form::{ENTRY_BYTES, Parcel, Said};
use crate::refusal::overloaded;
use checkout::bindings::bookshop::shop::types::ShippingMethod;
use keys::bytes::Unreadable;
use keys::{Keys, Ledger, Pin, Retention, Timers, entry_bytes};

/// Key prefix of parcels, followed by the order ID.
const PARCEL: u8 = b'p';

/// The depot in a service's storage.
pub struct Depot<'a, K, T> {
    ledger: Ledger<'a, K>,
    timers: &'a T,
    now_ms: u64,
}

impl<'a, K: Keys, T: Timers> Depot<'a, K, T> {
    /// Opens the depot at time `now_ms`.
    pub fn open(keys: &'a K, timers: &'a T, now_ms: u64) -> Self {
        Self {
            ledger: Ledger::new(keys),
            timers,
            now_ms,
        }
    }

    /// Hands an order to the courier, or returns the courier's earlier response.
    pub fn ship(
        &self,
        courier: &Courier,
        order_id: &str,
        shipping_method: ShippingMethod,
    ) -> Result<Shipment, ShippingError> {
        match self.find(order_id)? {
            Some((said, _)) => answer(order_id, said),
            None => self.hand_over(courier, order_id, shipping_method, Pin::default()),
        }
    }

    /// Like `ship`, but pins the courier's response. Returns `None` if the order may have been
    /// shipped and evicted at this revision or a later one.
    pub fn ship_pinned(
        &self,
        courier: &Courier,
        order_id: &str,
        shipping_method: ShippingMethod,
        revision: u64,
    ) -> Result<Option<Shipment>, ShippingError> {
        if let Some((said, pin)) = self.find(order_id)? {
            self.replace(order_id, &said, pin.pinned(revision));
            return answer(order_id, said).map(Some);
        }
        if revision <= self.ledger.fence() {
            return Ok(None);
        }
        let pin = Pin::default().pinned(revision);
        let shipment = self.hand_over(courier, order_id, shipping_method, pin);
        shipment.map(Some)
    }

    /// Makes the courier's response evictable, unless it was pinned with a later revision.
    ///
    /// # Errors
    /// The stored record is in an unknown format.
    pub fn unpin(&self, order_id: &str, revision: u64) -> Result<(), Unreadable> {
        match self.find(order_id)? {
            Some((said, pin)) => self.replace(order_id, &said, pin.unpinned(revision)),
            None => self.ledger.raise_fence(revision),
        }
        Ok(())
    }

    fn hand_over(
        &self,
        courier: &Courier,
        order_id: &str,
        shipping_method: ShippingMethod,
        pin: Pin,
    ) -> Result<Shipment, ShippingError> {
        let bytes = entry_bytes(&key(order_id), &[0; ENTRY_BYTES]);
        if !self.ledger.make_room(bytes, retention) {
            return Err(overloaded());
        }
        let said = if courier.takes(order_id) {
            self.timers
                .set(order_id, courier.leg_ms(shipping_method), &[]);
            Said::Taken(Parcel {
                tracking_number: format!("BK{:010}", self.ledger.next_number() + 1),
                shipping_method,
                legs: vec![self.leg(State::Announced)],
                postage: None,
            })
        } else {
            Said::Refused("The courier refused the parcel.".into())
        };
        self.ledger.add(&key(order_id), &said.to_bytes(pin));
        answer(order_id, said)
    }

    /// Returns an order's parcel, if it has one.
    ///
    /// # Errors
    /// The stored record is in an unknown format.
    pub fn track(&self, order_id: &str) -> Result<Option<Shipment>, Unreadable> {
        Ok(match self.find(order_id)? {
            Some((Said::Taken(parcel), _)) => Some(shipment(order_id, parcel)),
            Some((Said::Refused(_), _)) | None => None,
        })
    }

    /// Returns an order's shipping cost, or `None` if it is unknown.
    ///
    /// # Errors
    /// The stored record is in an unknown format.
    pub fn cost(&self, order_id: &str) -> Result<Option<Postage>, Unreadable> {
        Ok(match self.find(order_id)? {
            Some((Said::Taken(parcel), _)) => parcel.postage,
            Some((Said::Refused(_), _)) | None => None,
        })
    }

    /// Records an order's shipping cost.
    ///
    /// # Errors
    /// The stored record is in an unknown format.
    pub fn note_cost(&self, order_id: &str, postage: Postage) -> Result<(), Unreadable> {
        // The parcel may have been evicted by now.
        if let Some((Said::Taken(mut parcel), pin)) = self.find(order_id)? {
            parcel.postage = Some(postage);
            self.replace(order_id, &Said::Taken(parcel), pin);
        }
        Ok(())
    }

    /// Advances an order's parcel by one leg. Returns the new state, or `None` if the parcel is not
    /// in transit.
    ///
    /// # Errors
    /// The stored record is in an unknown format.
    pub fn move_on(&self, courier: &Courier, order_id: &str) -> Result<Option<State>, Unreadable> {
        let Some((Said::Taken(mut parcel), pin)) = self.find(order_id)? else {
            return Ok(None);
        };
        let Some(state) = parcel.next() else {
            return Ok(None);
        };
        parcel.legs.push(self.leg(state));
        if parcel.next().is_some() {
            let leg_ms = courier.leg_ms(parcel.shipping_method);
            self.timers.set(order_id, leg_ms, &[]);
        }
        self.replace(order_id, &Said::Taken(parcel), pin);
        Ok(Some(state))
    }

    fn leg(&self, state: State) -> Leg {
        let at_ms = self.now_ms;
        Leg { state, at_ms }
    }

    fn replace(&self, order_id: &str, said: &Said, pin: Pin) {
        self.ledger.replace(&key(order_id), &said.to_bytes(pin));
    }

    fn find(&self, order_id: &str) -> Result<Option<(Said, Pin)>, Unreadable> {
        let bytes = self.ledger.get(&key(order_id));
        bytes.map(|bytes| Said::from_bytes(&bytes)).transpose()
    }
}

fn answer(order_id: &str, said: Said) -> Result<Shipment, ShippingError> {
    match said {
        Said::Taken(parcel) => Ok(shipment(order_id, parcel)),
        Said::Refused(reason) => Err(ShippingError::Refused(reason)),
    }
}

fn shipment(order_id: &str, parcel: Parcel) -> Shipment {
    Shipment {
        order_id: order_id.into(),
        tracking_number: parcel.tracking_number,
        shipping_method: parcel.shipping_method,
        legs: parcel.legs,
    }
}

fn retention(_key: &[u8], value: &[u8]) -> Retention {
    match Said::from_bytes(value) {
        Ok((Said::Taken(parcel), _)) if parcel.next().is_some() => Retention::Needed,
        Ok((_, pin)) => pin.retention(),
        Err(Unreadable) => Retention::Needed,
    }
}

fn key(order_id: &str) -> Vec<u8> {
    [&[PARCEL], order_id.as_bytes()].concat()
}

#[cfg(test)]
mod tests;
