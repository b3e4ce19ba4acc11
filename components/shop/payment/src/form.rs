//! Storage format of a payment. The order ID is in the key.

use crate::bindings::exports::bookshop::shop::payment::State;
use keys::bytes::{Reader, Unreadable, Writer};
use keys::{Pin, Retention};

/// Format version.
const FORM: u64 = 1;

/// Every payment is padded to this size, which holds any state that it can reach.
pub const PAYMENT_BYTES: usize = 48;

/// The payment state of an order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Payment {
    /// The latest attempt seen for the order.
    pub token: u64,
    /// The current or past hold, or `None` if the attempt was aborted before any hold.
    pub charge: Option<Charge>,
    /// Whether the order's coordinator still needs the payment.
    pub pin: Pin,
}

/// An amount held or charged through a network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Charge {
    /// The amount in cents.
    pub amount_cents: u64,
    /// The network.
    pub network: String,
    /// The charge's state.
    pub state: State,
    /// The time at which the charge entered that state.
    pub at_ms: u64,
}

impl Payment {
    /// Encodes the payment.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(PAYMENT_BYTES);
        writer.number(FORM);
        writer.number(self.token);
        writer.option(self.charge.as_ref(), |writer, charge| {
            writer.number(charge.amount_cents);
            writer.text(&charge.network);
            writer.number(charge.state as u64);
            writer.number(charge.at_ms);
        });
        self.pin.finish(writer, PAYMENT_BYTES)
    }

    /// Decodes the output of [`Payment::to_bytes`].
    ///
    /// # Errors
    /// The bytes are not in this format.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        let token = reader.number()?;
        let charge = reader.option(|reader| {
            Ok(Charge {
                amount_cents: reader.number()?,
                network: reader.text()?.into(),
                state: match reader.number()? {
                    0 => State::Prepared,
                    1 => State::Committed,
                    2 => State::Aborted,
                    3 => State::Refunded,
                    _ => return Err(Unreadable),
                },
                at_ms: reader.number()?,
            })
        })?;
        let pin = Pin::read(reader);
        Ok(Self { token, charge, pin })
    }

    /// A hold is always needed. A charge is needed while it is pinned, because it may have to be
    /// refunded.
    pub fn retention(&self) -> Retention {
        match self.charge.as_ref().map(|charge| charge.state) {
            Some(State::Prepared) => Retention::Needed,
            Some(State::Committed | State::Refunded) => self.pin.retention(),
            Some(State::Aborted) | None => Retention::Evictable(self.pin.revision),
        }
    }

    /// Returns whether a network holds money that has been neither charged nor released.
    pub fn is_open(&self) -> bool {
        let charge = self.charge.as_ref();
        charge.is_some_and(|charge| charge.state == State::Prepared)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_state_is_read_as_it_was_written_and_has_the_same_size() {
        let states = [
            State::Prepared,
            State::Committed,
            State::Aborted,
            State::Refunded,
        ];
        let charges = states.map(|state| Charge {
            amount_cents: u64::MAX,
            network: "bora".into(),
            state,
            at_ms: 1_000,
        });
        for charge in charges.into_iter().map(Some).chain([None]) {
            let (token, pin) = (300, Pin::default().pinned(u64::MAX));
            let payment = Payment { token, charge, pin };
            let bytes = payment.to_bytes();
            assert_eq!(bytes.len(), PAYMENT_BYTES);
            assert_eq!(Payment::from_bytes(&bytes), Ok(payment));
            assert!(Payment::from_bytes(&bytes[..3]).is_err());
        }
    }

    #[test]
    fn a_payment_of_a_version_without_pins_is_read() {
        let payment = Payment::from_bytes(b"\x01\x07\x01\x64\x04bora\x01\x09")
            .expect("the payment is readable");
        let charge = payment.charge.expect("the payment has a charge");
        assert_eq!((charge.amount_cents, charge.state), (100, State::Committed));
        assert_eq!((payment.token, payment.pin), (7, Pin::default()));
    }
}
