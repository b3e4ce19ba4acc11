//! JSON representation of a parcel.

use crate::bindings::bookshop::shop::fulfilment::{Leg, Shipment, State};
use crate::timestamp;
use serde::Serialize;

/// The parcel in the JSON of an order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Parcel<'a> {
    tracking_number: &'a str,
    legs: Vec<Step>,
}

#[derive(Serialize)]
struct Step {
    state: &'static str,
    at: String,
}

impl<'a> From<&'a Shipment> for Parcel<'a> {
    fn from(shipment: &'a Shipment) -> Self {
        Self {
            tracking_number: &shipment.tracking_number,
            legs: shipment.legs.iter().map(Step::from).collect(),
        }
    }
}

impl From<&Leg> for Step {
    fn from(leg: &Leg) -> Self {
        let state = match leg.state {
            State::Announced => "announced",
            State::PickedUp => "picked-up",
            State::OutForDelivery => "out-for-delivery",
            State::Delivered => "delivered",
        };
        Self {
            state,
            at: timestamp::format(leg.at_ms),
        }
    }
}

/// Returns whether the parcel has been delivered.
pub fn is_delivered(shipment: &Shipment) -> bool {
    let has_it = |leg: &Leg| leg.state == State::Delivered;
    shipment.legs.iter().any(has_it)
}
