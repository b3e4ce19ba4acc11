//! The database record that holds the decision for an order during its execution.

use crate::order::{Item, Order, ShippingMethod};
use keys::bytes::{Reader, Unreadable, Writer, cut};

/// Key prefix of all records.
pub const KEY_PREFIX: &str = "execution/";

/// The reason shown in a cancelled order's history.
pub const CANCELLED: &str = "cancelled by the customer";

/// Format version of records.
const FORM: u64 = 1;

/// Maximum length of a stored reason, in bytes.
const REASON_BYTES_MAX: usize = 1_024;

/// Returns the key of an order's record.
pub fn key(order_id: &str) -> String {
    format!("{KEY_PREFIX}{order_id}")
}

/// An order's execution progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Token of the attempt that wrote the record. For [`State::Cancelled`], the token of the
    /// attempt in progress, or 0 if there was none.
    pub token: u64,
    /// The decision.
    pub state: State,
}

/// The decision for an order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum State {
    /// Undecided. Money and books may be reserved.
    Begun,
    /// This attempt was abandoned for this reason. Another may start.
    Postponed(String),
    /// The order will be executed. The record holds all required data, because the queue may have
    /// lost the order by then.
    Committed {
        /// The amount to charge, in cents.
        amount_cents: u64,
        /// The order.
        order: Order,
    },
    /// The order fails for this reason.
    Aborted(String),
    /// The order fails because the customer cancelled it.
    Cancelled,
    /// The order was committed, but the courier refused it for this reason. The customer is
    /// refunded.
    Refused(String),
    /// The order is paid and has been handed to the courier. Neither step is repeated from now on.
    Shipped,
}

impl State {
    /// Returns whether a participant may have a charge or a parcel pinned for the order.
    pub(crate) fn has_pins(&self) -> bool {
        match self {
            Self::Committed { .. } | Self::Shipped | Self::Refused(_) | Self::Aborted(_) => true,
            Self::Begun | Self::Postponed(_) | Self::Cancelled => false,
        }
    }
}

impl Record {
    /// Encodes the record for storage.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(64);
        writer.number(FORM);
        writer.number(self.token);
        let reason = |writer: &mut Writer, tag, reason| {
            writer.number(tag);
            writer.text(cut(reason, REASON_BYTES_MAX));
        };
        match &self.state {
            State::Begun => writer.number(0),
            State::Postponed(text) => reason(&mut writer, 1, text),
            State::Committed {
                amount_cents,
                order,
            } => {
                writer.number(2);
                writer.number(*amount_cents);
                write_order(&mut writer, order);
            }
            State::Aborted(text) => reason(&mut writer, 3, text),
            State::Cancelled => writer.number(4),
            State::Refused(text) => reason(&mut writer, 5, text),
            State::Shipped => writer.number(6),
        }
        writer.finish()
    }

    /// Decodes the output of [`Record::to_bytes`].
    ///
    /// # Errors
    /// The bytes are in another format, most likely from a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        let token = reader.number()?;
        let state = match reader.number()? {
            0 => State::Begun,
            1 => State::Postponed(reader.text()?.into()),
            2 => State::Committed {
                amount_cents: reader.number()?,
                order: read_order(&mut reader)?,
            },
            3 => State::Aborted(reader.text()?.into()),
            4 => State::Cancelled,
            5 => State::Refused(reader.text()?.into()),
            6 => State::Shipped,
            _ => return Err(Unreadable),
        };
        if !reader.rest().is_empty() {
            return Err(Unreadable);
        }
        Ok(Self { token, state })
    }
}

fn write_order(writer: &mut Writer, order: &Order) {
    writer.text(&order.id);
    writer.list(&order.items, |writer, item| {
        writer.text(&item.name);
        // Valid quantities are positive, but the cast also round-trips other values.
        writer.number(u64::from(item.quantity.cast_unsigned()));
    });
    writer.number(match order.shipping_method {
        ShippingMethod::Standard => 0,
        ShippingMethod::Express => 1,
        ShippingMethod::NextDay => 2,
    });
}

fn read_order(reader: &mut Reader<'_>) -> Result<Order, Unreadable> {
    Ok(Order {
        id: reader.text()?.into(),
        items: reader.list(|reader| {
            Ok(Item {
                name: reader.text()?.into(),
                quantity: reader.small::<u32>()?.cast_signed(),
            })
        })?,
        shipping_method: match reader.number()? {
            0 => ShippingMethod::Standard,
            1 => ShippingMethod::Express,
            2 => ShippingMethod::NextDay,
            _ => return Err(Unreadable),
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_state_is_read_as_it_was_written() {
        let order = Order {
            id: "1b4e".into(),
            items: vec![
                Item {
                    name: "Õ".into(),
                    quantity: 1_000_000,
                },
                Item {
                    name: String::new(),
                    quantity: -1,
                },
            ],
            shipping_method: ShippingMethod::NextDay,
        };
        for state in [
            State::Begun,
            State::Postponed("a".into()),
            State::Committed {
                amount_cents: u64::MAX,
                order,
            },
            State::Aborted("b".into()),
            State::Cancelled,
            State::Refused(String::new()),
            State::Shipped,
        ] {
            let record = Record { token: 300, state };
            let bytes = record.to_bytes();
            assert_eq!(Record::from_bytes(&bytes), Ok(record));
            let cut_off = &bytes[..bytes.len() - 1];
            assert_eq!(Record::from_bytes(cut_off), Err(Unreadable));
        }
    }

    #[test]
    fn another_form_is_unreadable_and_reasons_are_cut() {
        assert_eq!(Record::from_bytes(&[2, 7, 0]), Err(Unreadable));
        assert_eq!(Record::from_bytes(&[1, 7, 9]), Err(Unreadable));
        assert_eq!(Record::from_bytes(&[1, 7, 0, 0]), Err(Unreadable));
        let record = Record {
            token: 7,
            state: State::Aborted("é".repeat(1_000)),
        };
        assert_eq!(record.to_bytes().len(), 3 + 2 + REASON_BYTES_MAX);
    }
}
