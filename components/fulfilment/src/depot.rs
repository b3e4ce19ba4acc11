//! The parcels of the shop: one for each order, so nothing is sent twice.
//!
//! Each parcel that is on its way has a timer, by the name of its order, that takes it one leg further. In bounded room: the oldest parcels go, but none
//! that is on its way.

use crate::bindings::bookshop::shop::shipping_rates::Postage;
use crate::bindings::exports::bookshop::shop::fulfilment::{Leg, Shipment, ShippingError, State};
use crate::courier::Courier;
use crate::form::{Parcel, Said};
use crate::refusal::overloaded;
use checkout::bindings::bookshop::shop::types::ShippingMethod;
use keys::bytes::Unreadable;
use keys::{Keys, Ledger, Timers};

/// What the keys of parcels begin with; the order's identity follows.
const PARCEL: u8 = b'p';

/// The depot in a service's storage.
pub struct Depot<'a, K, T> {
    ledger: Ledger<'a, K>,
    timers: &'a T,
    now_ms: u64,
}

impl<'a, K: Keys, T: Timers> Depot<'a, K, T> {
    /// Opens the depot at this time.
    pub fn open(keys: &'a K, timers: &'a T, now_ms: u64) -> Self {
        Self {
            ledger: Ledger::new(keys, keys.usage().bytes_to_fill()).keeping(is_on_its_way),
            timers,
            now_ms,
        }
    }

    /// Gives the books of an order to the courier, unless he was asked before.
    pub fn ship(
        &self,
        courier: &Courier,
        order_id: &str,
        shipping_method: ShippingMethod,
    ) -> Result<Shipment, ShippingError> {
        if let Some(said) = self.find(order_id)? {
            return answer(order_id, said);
        }
        if self.ledger.is_stuck() {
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
            Said::Refused("The courier does not take the parcel.".into())
        };
        self.ledger.add(&key(order_id), &said.to_bytes());
        answer(order_id, said)
    }

    /// The parcel of an order; none if there is none.
    ///
    /// # Errors
    /// Something else wrote it.
    pub fn track(&self, order_id: &str) -> Result<Option<Shipment>, Unreadable> {
        Ok(match self.find(order_id)? {
            Some(Said::Taken(parcel)) => Some(shipment(order_id, parcel)),
            Some(Said::Refused(_)) | None => None,
        })
    }

    /// What it costs to send an order; none if that is not known.
    ///
    /// # Errors
    /// Something else wrote it.
    pub fn cost(&self, order_id: &str) -> Result<Option<Postage>, Unreadable> {
        Ok(match self.find(order_id)? {
            Some(Said::Taken(parcel)) => parcel.postage,
            Some(Said::Refused(_)) | None => None,
        })
    }

    /// Notes what it costs to send an order.
    ///
    /// # Errors
    /// Something else wrote the parcel.
    pub fn note_cost(&self, order_id: &str, postage: Postage) -> Result<(), Unreadable> {
        // By now it may be so old that it has made room for others.
        if let Some(Said::Taken(mut parcel)) = self.find(order_id)? {
            parcel.postage = Some(postage);
            let said = Said::Taken(parcel);
            self.ledger.replace(&key(order_id), &said.to_bytes());
        }
        Ok(())
    }

    /// A leg of an order's parcel is over. Returns where it got to; none if it is not on its way.
    ///
    /// # Errors
    /// Something else wrote it.
    pub fn move_on(&self, courier: &Courier, order_id: &str) -> Result<Option<State>, Unreadable> {
        let Some(Said::Taken(mut parcel)) = self.find(order_id)? else {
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
        let said = Said::Taken(parcel);
        self.ledger.replace(&key(order_id), &said.to_bytes());
        Ok(Some(state))
    }

    fn leg(&self, state: State) -> Leg {
        let at_ms = self.now_ms;
        Leg { state, at_ms }
    }

    fn find(&self, order_id: &str) -> Result<Option<Said>, Unreadable> {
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

/// Whether an entry must not go.
fn is_on_its_way(key: &[u8], value: &[u8]) -> bool {
    let is_moving = |said| matches!(said, Said::Taken(parcel) if parcel.next().is_some());
    key.first() == Some(&PARCEL) && Said::from_bytes(value).is_ok_and(is_moving)
}

fn key(order_id: &str) -> Vec<u8> {
    [&[PARCEL], order_id.as_bytes()].concat()
}

#[cfg(test)]
mod tests;
