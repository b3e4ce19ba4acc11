//! Storage format of the courier's response to an order. The order ID is in the key.

use crate::bindings::bookshop::shop::shipping_rates::Postage;
use crate::bindings::exports::bookshop::shop::fulfilment::{Leg, State};
use checkout::bindings::bookshop::shop::types::ShippingMethod;
use keys::Pin;
use keys::bytes::{Reader, Unreadable, Writer};

/// Current format version.
const FORM: u64 = 2;

/// The previous format version, which has no shipping cost.
const WITHOUT_POSTAGE: u64 = 1;

/// Every entry is padded to this size, which holds a delivered parcel with its postage.
pub const ENTRY_BYTES: usize = 72;

/// The courier's response.
#[derive(Debug, Clone, PartialEq)]
pub enum Said {
    /// The courier accepted the parcel.
    Taken(Parcel),
    /// The courier refused the parcel. Holds a message for the customer.
    Refused(String),
}

/// A parcel accepted by the courier.
#[derive(Debug, Clone, PartialEq)]
pub struct Parcel {
    /// The courier's tracking number.
    pub tracking_number: String,
    /// The shipping speed.
    pub shipping_method: ShippingMethod,
    /// The legs so far, oldest first.
    pub legs: Vec<Leg>,
    /// The shipping cost, if known.
    pub postage: Option<Postage>,
}

impl Parcel {
    /// Returns the next state, or `None` if the parcel has been delivered.
    pub fn next(&self) -> Option<State> {
        match self.legs.last()?.state {
            State::Announced => Some(State::PickedUp),
            State::PickedUp => Some(State::OutForDelivery),
            State::OutForDelivery => Some(State::Delivered),
            State::Delivered => None,
        }
    }
}

impl Said {
    /// Encodes the response together with its pin.
    pub fn to_bytes(&self, pin: Pin) -> Vec<u8> {
        let mut writer = Writer::with_capacity(ENTRY_BYTES);
        writer.number(FORM);
        match self {
            Self::Taken(parcel) => {
                writer.flag(true);
                writer.text(&parcel.tracking_number);
                writer.number(parcel.shipping_method as u64);
                writer.list(&parcel.legs, |writer, leg| {
                    writer.number(leg.state as u64);
                    writer.number(leg.at_ms);
                });
                writer.option(parcel.postage, |writer, postage| {
                    writer.number(postage.parcels.into());
                    writer.number(postage.cents.into());
                });
            }
            Self::Refused(reason) => {
                writer.flag(false);
                writer.text(reason);
            }
        }
        pin.finish(writer, ENTRY_BYTES)
    }

    /// Decodes the output of [`Said::to_bytes`].
    ///
    /// # Errors
    /// The bytes are not in this format.
    pub fn from_bytes(bytes: &[u8]) -> Result<(Self, Pin), Unreadable> {
        let mut reader = Reader::new(bytes);
        Ok((Self::read(&mut reader)?, Pin::read(reader)))
    }

    fn read(reader: &mut Reader) -> Result<Self, Unreadable> {
        let form = reader.number()?;
        if ![WITHOUT_POSTAGE, FORM].contains(&form) {
            return Err(Unreadable);
        }
        if !reader.flag()? {
            return Ok(Self::Refused(reader.text()?.into()));
        }
        Ok(Self::Taken(Parcel {
            tracking_number: reader.text()?.into(),
            shipping_method: match reader.number()? {
                0 => ShippingMethod::Standard,
                1 => ShippingMethod::Express,
                2 => ShippingMethod::NextDay,
                _ => return Err(Unreadable),
            },
            legs: reader.list(|reader| {
                Ok(Leg {
                    state: match reader.number()? {
                        0 => State::Announced,
                        1 => State::PickedUp,
                        2 => State::OutForDelivery,
                        3 => State::Delivered,
                        _ => return Err(Unreadable),
                    },
                    at_ms: reader.number()?,
                })
            })?,
            postage: match form {
                WITHOUT_POSTAGE => None,
                _ => reader.option(|reader| {
                    Ok(Postage {
                        parcels: reader.small()?,
                        cents: reader.small()?,
                    })
                })?,
            },
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_courier_said_is_read_as_it_was_written_and_has_the_same_size() {
        let states = [
            State::Announced,
            State::PickedUp,
            State::OutForDelivery,
            State::Delivered,
        ];
        let parcel = |shipping_method, postage| {
            Said::Taken(Parcel {
                tracking_number: "BK0000000001".into(),
                shipping_method,
                legs: states
                    .map(|state| Leg {
                        state,
                        at_ms: 1 << 41,
                    })
                    .into(),
                postage,
            })
        };
        let postage = Postage {
            parcels: 2,
            cents: u32::MAX,
        };
        for said in [
            parcel(ShippingMethod::Standard, None),
            parcel(ShippingMethod::Express, None),
            parcel(ShippingMethod::NextDay, Some(postage)),
            Said::Refused("No.".into()),
        ] {
            let pin = Pin::default().pinned(u64::MAX);
            let bytes = said.to_bytes(pin);
            assert_eq!(bytes.len(), ENTRY_BYTES);
            assert_eq!(Said::from_bytes(&bytes), Ok((said, pin)));
            assert!(Said::from_bytes(&bytes[..4]).is_err());
        }
    }

    #[test]
    fn a_parcel_from_before_postage_was_known_is_read() {
        let mut writer = Writer::with_capacity(64);
        writer.number(WITHOUT_POSTAGE);
        writer.flag(true);
        writer.text("BK0000000001");
        writer.number(2);
        writer.list(&[300], |writer, at_ms| {
            writer.number(3);
            writer.number(*at_ms);
        });
        let parcel = Parcel {
            tracking_number: "BK0000000001".into(),
            shipping_method: ShippingMethod::NextDay,
            legs: vec![Leg {
                state: State::Delivered,
                at_ms: 300,
            }],
            postage: None,
        };
        assert_eq!(
            Said::from_bytes(&writer.finish()),
            Ok((Said::Taken(parcel), Pin::default()))
        );
    }
}
