//! The shop's payment book. There is one payment per order, so no customer is charged twice.
//!
//! The oldest payments are evicted when storage is full, except holds and pinned charges. The
//! totals are retained.

use crate::bindings::exports::bookshop::shop::payment::{
    Charge as Told, PaymentError, State, Sums, Vote,
};
use crate::form::{Charge, PAYMENT_BYTES, Payment};
use crate::networks::{Networks, Reply};
use crate::refusal::{other_amount, overloaded};
use crate::sums;
use keys::bytes::Unreadable;
use keys::{Keys, Ledger, Pin, Retention, entry_bytes};

/// Key prefix of payments, followed by the order ID.
const PAYMENT: u8 = b'p';

/// The book in a service's storage.
pub struct Book<'a, K> {
    keys: &'a K,
    ledger: Ledger<'a, K>,
    now_ms: u64,
    /// Logs requests to a network other than holds.
    say: &'a dyn Fn(&str),
}

impl<'a, K: Keys> Book<'a, K> {
    /// Opens the book at time `now_ms`.
    pub fn open(keys: &'a K, now_ms: u64, say: &'a dyn Fn(&str)) -> Self {
        Self {
            keys,
            ledger: Ledger::new(keys),
            now_ms,
            say,
        }
    }

    /// Places a hold for the amount, unless one already exists.
    pub fn prepare(
        &self,
        networks: &Networks,
        order_id: &str,
        amount_cents: u64,
        token: u64,
    ) -> Result<Vote, PaymentError> {
        let known = self.find(order_id)?;
        let pin = Pin {
            is_pinned: false,
            ..self.pin_of(known.as_ref())
        };
        self.hold(networks, order_id, amount_cents, (token, pin), known)
    }

    /// Like `prepare`, but pins the payment. Returns `None` if the order may have been finished at
    /// this revision or a later one.
    pub fn prepare_pinned(
        &self,
        networks: &Networks,
        order_id: &str,
        amount_cents: u64,
        (token, revision): (u64, u64),
    ) -> Result<Option<Vote>, PaymentError> {
        let known = self.find(order_id)?;
        let pin = self.pin_of(known.as_ref()).pinned(revision);
        if !pin.is_pinned {
            return Ok(None);
        }
        let vote = self.hold(networks, order_id, amount_cents, (token, pin), known);
        vote.map(Some)
    }

    /// Makes the payment evictable, unless it was pinned with a later revision.
    pub fn unpin(&self, order_id: &str, revision: u64) -> Result<(), Unreadable> {
        let Some(mut payment) = self.find(order_id)? else {
            self.ledger.raise_fence(revision);
            return Ok(());
        };
        let before = payment.pin;
        payment.pin = before.unpinned(revision);
        // A late `prepare` made this hold after its attempt was aborted, and nothing else would
        // cancel it.
        if payment.is_open() && before.is_pinned && !payment.pin.is_pinned {
            return self.step(order_id, payment, State::Aborted);
        }
        self.write(order_id, &payment);
        Ok(())
    }

    /// Returns a payment's pin. An unknown order may have been evicted, so its pin starts at the
    /// fence.
    fn pin_of(&self, known: Option<&Payment>) -> Pin {
        let unknown = || Pin::default().unpinned(self.ledger.fence());
        known.map_or_else(unknown, |payment| payment.pin)
    }

    fn make_room(&self, order_id: &str) -> bool {
        let bytes = entry_bytes(&key(order_id), &[0; PAYMENT_BYTES]);
        self.ledger.make_room(bytes, |_, value| {
            Payment::from_bytes(value).map_or(Retention::Needed, |payment| payment.retention())
        })
    }

    fn hold(
        &self,
        networks: &Networks,
        order_id: &str,
        amount_cents: u64,
        (token, pin): (u64, Pin),
        known: Option<Payment>,
    ) -> Result<Vote, PaymentError> {
        if let Some(vote) = standing(known.as_ref(), amount_cents, token)? {
            // The later attempt takes over the hold.
            if let Some(Payment { charge, .. }) = known.filter(Payment::is_open) {
                self.write(order_id, &Payment { token, charge, pin });
            }
            return Ok(vote);
        }
        if known.is_none() && !self.make_room(order_id) {
            return Err(overloaded());
        }
        let let_go = |network: &str| self.let_go(order_id, network, "it timed out");
        match networks.hold(order_id, token, let_go) {
            Reply::Declined => Ok(Vote::No("The card was declined.".into())),
            Reply::Nobody(said) => Err(PaymentError::NoNetwork(said)),
            Reply::Held(network) => {
                if let Some(old) = known.filter(Payment::is_open).and_then(|it| it.charge) {
                    self.let_go(order_id, &old.network, "the order's amount has changed");
                    let from = Some(State::Prepared);
                    sums::step(self.keys, from, State::Aborted, old.amount_cents)?;
                }
                let charge = Some(Charge {
                    amount_cents,
                    network: network.into(),
                    state: State::Prepared,
                    at_ms: self.now_ms,
                });
                sums::step(self.keys, None, State::Prepared, amount_cents)?;
                self.write(order_id, &Payment { token, charge, pin });
                Ok(Vote::Yes(network.into()))
            }
        }
    }

    /// Charges the held amount.
    pub fn commit(&self, order_id: &str) -> Result<(), PaymentError> {
        let payment = self.find(order_id)?.ok_or(PaymentError::NotPaid)?;
        match payment.charge.as_ref().map(|charge| charge.state) {
            Some(State::Prepared) => Ok(self.step(order_id, payment, State::Committed)?),
            Some(State::Committed | State::Refunded) => Ok(()),
            Some(State::Aborted) | None => Err(PaymentError::NotPaid),
        }
    }

    /// Releases the hold of this or an earlier attempt, and refuses those attempts from now on.
    pub fn abort(&self, order_id: &str, token: u64) -> Result<(), PaymentError> {
        let Some(payment) = self.find(order_id)? else {
            // Nothing is held. An abort must not wait for capacity, because that would block a
            // worker that could free some.
            if self.make_room(order_id) {
                let (charge, pin) = (None, self.pin_of(None));
                self.write(order_id, &Payment { token, charge, pin });
            }
            return Ok(());
        };
        if token < payment.token {
            return Err(PaymentError::StaleToken);
        }
        let payment = Payment { token, ..payment };
        match payment.charge.as_ref().map(|charge| charge.state) {
            Some(State::Prepared) => Ok(self.step(order_id, payment, State::Aborted)?),
            Some(State::Aborted) | None => {
                self.write(order_id, &payment);
                Ok(())
            }
            Some(State::Refunded) => Ok(()),
            Some(State::Committed) => Err(PaymentError::StaleToken),
        }
    }

    /// Refunds the charge.
    pub fn refund(&self, order_id: &str) -> Result<(), PaymentError> {
        let payment = self.find(order_id)?.ok_or(PaymentError::NotPaid)?;
        match payment.charge.as_ref().map(|charge| charge.state) {
            Some(State::Committed) => Ok(self.step(order_id, payment, State::Refunded)?),
            Some(State::Refunded) => Ok(()),
            Some(State::Prepared | State::Aborted) | None => Err(PaymentError::NotPaid),
        }
    }

    /// Returns the payment for an order.
    ///
    /// # Errors
    /// The stored payment is in an unknown format.
    pub fn get(&self, order_id: &str) -> Result<Option<Told>, Unreadable> {
        let charge = self.find(order_id)?.and_then(|payment| payment.charge);
        Ok(charge.map(|charge| Told {
            order_id: order_id.into(),
            amount_cents: charge.amount_cents,
            network: charge.network,
            state: charge.state,
            at_ms: charge.at_ms,
        }))
    }

    /// Returns the totals of all payments.
    ///
    /// # Errors
    /// The stored totals are in an unknown format.
    pub fn totals(&self) -> Result<Sums, Unreadable> {
        sums::read(self.keys)
    }

    /// Moves an existing charge to the state `to`.
    fn step(&self, order_id: &str, payment: Payment, to: State) -> Result<(), Unreadable> {
        let Payment { token, charge, pin } = payment;
        let charge = charge.ok_or(Unreadable)?;
        sums::step(self.keys, Some(charge.state), to, charge.amount_cents)?;
        let charge = Some(Charge {
            state: to,
            at_ms: self.now_ms,
            ..charge
        });
        self.write(order_id, &Payment { token, charge, pin });
        Ok(())
    }

    fn find(&self, order_id: &str) -> Result<Option<Payment>, Unreadable> {
        let bytes = self.ledger.get(&key(order_id));
        bytes.map(|bytes| Payment::from_bytes(&bytes)).transpose()
    }

    fn write(&self, order_id: &str, payment: &Payment) {
        let (key, value) = (key(order_id), payment.to_bytes());
        if self.ledger.get(&key).is_some() {
            self.ledger.replace(&key, &value);
        } else {
            self.ledger.add(&key, &value);
        }
    }

    fn let_go(&self, order_id: &str, network: &str, why: &str) {
        (self.say)(&format!(
            "order {order_id}: {network} (simulated) is asked to release any hold: {why}"
        ));
    }
}

/// Returns the vote implied by the stored payment, or `None` if the networks must be contacted.
fn standing(
    known: Option<&Payment>,
    amount_cents: u64,
    token: u64,
) -> Result<Option<Vote>, PaymentError> {
    let Some(payment) = known else {
        return Ok(None);
    };
    if token < payment.token {
        return Err(PaymentError::StaleToken);
    }
    let is_later = token > payment.token;
    let Some(charge) = &payment.charge else {
        return if is_later {
            Ok(None)
        } else {
            Err(PaymentError::StaleToken)
        };
    };
    let is_same = charge.amount_cents == amount_cents;
    match charge.state {
        State::Committed => Ok(Some(Vote::Yes(charge.network.clone()))),
        State::Prepared if is_same => Ok(Some(Vote::Yes(charge.network.clone()))),
        State::Prepared if !is_later => Err(other_amount(charge.amount_cents)),
        State::Prepared => Ok(None),
        State::Aborted if is_later => Ok(None),
        State::Aborted | State::Refunded => Err(PaymentError::StaleToken),
    }
}

fn key(order_id: &str) -> Vec<u8> {
    [&[PAYMENT], order_id.as_bytes()].concat()
}

#[cfg(test)]
mod tests;
