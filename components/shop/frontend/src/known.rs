//! An order's combined state from several services, and the conclusions drawn from it.

use crate::bindings::bookshop::platform::call_error::CallError;
use crate::bindings::bookshop::shop::fulfilment::Shipment;
use crate::bindings::bookshop::shop::orders::{OrderRecord, Status};
use crate::bindings::bookshop::shop::types::Outcome;
use crate::shipment;

/// An order and its parcel.
pub struct Known {
    /// The order.
    pub record: OrderRecord,
    /// The order's parcel, if any, or the error if the lookup failed.
    pub shipment: Result<Option<Shipment>, CallError>,
}

/// The next stage of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// The order is executed, which is reported to `orders`.
    Execution,
    /// The parcel advances, which is reported to `fulfilment`.
    Delivery,
    /// The order is finished.
    Nothing,
}

/// Returns the latest status in an order's history.
pub fn status(record: &OrderRecord) -> Status {
    // The history is never empty. The fallback is the decision, which would be its first entry.
    let decided = match record.order.decision.outcome {
        Outcome::Approved(_) => Status::Approved,
        Outcome::Rejected(_) => Status::Rejected,
    };
    record
        .history
        .last()
        .map_or(decided, |change| change.status)
}

/// Returns whether an order with this status can have a parcel. Other orders need no lookup.
pub fn may_be_shipped(status: Status) -> bool {
    match status {
        Status::Approved | Status::Rejected | Status::Queued => false,
        Status::Processing | Status::Completed | Status::Failed => true,
    }
}

impl Known {
    /// Returns the parcel, if it exists and the lookup succeeded.
    pub fn parcel(&self) -> Option<&Shipment> {
        self.shipment.as_ref().ok().and_then(Option::as_ref)
    }

    /// Returns whether cancelling is worth trying. The order's execution may still be decided
    /// first.
    pub fn can_cancel(&self) -> bool {
        let is_open = matches!(status(&self.record), Status::Queued | Status::Processing);
        is_open && self.parcel().is_none()
    }

    /// Returns the next stage.
    pub fn next(&self) -> Next {
        match (status(&self.record), &self.shipment) {
            (Status::Rejected | Status::Failed, _) => Next::Nothing,
            (Status::Approved | Status::Queued | Status::Processing, _) => Next::Execution,
            (Status::Completed, Ok(Some(parcel))) if !shipment::is_delivered(parcel) => {
                Next::Delivery
            }
            (Status::Completed, Err(_)) => Next::Delivery,
            // The parcel was delivered, possibly so long ago that its record is gone.
            (Status::Completed, Ok(_)) => Next::Nothing,
        }
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;
    use crate::bindings::bookshop::shop::fulfilment::{Leg, State};
    use crate::bindings::bookshop::shop::orders::{Change, DecidedOrder};
    use crate::bindings::bookshop::shop::types::{Decision, ShippingMethod, VectorClock};

    const CLOCK: VectorClock = VectorClock {
        orchestrator: 1,
        transaction_verification: 0,
        fraud_detection: 0,
        suggestions: 0,
    };

    /// Returns an approved order that has reached `status`.
    pub fn order(status: Status) -> OrderRecord {
        let decision = Decision {
            order_id: "1-2".into(),
            outcome: Outcome::Approved(Vec::new()),
            clock: CLOCK,
            events: Vec::new(),
        };
        OrderRecord {
            order: DecidedOrder {
                decision,
                items: Vec::new(),
                shipping_method: ShippingMethod::Standard,
                assessment: None,
            },
            history: vec![Change {
                status,
                at_ms: 1000,
                service: "orders".into(),
                clock: CLOCK,
                reason: None,
            }],
        }
    }

    /// Returns a parcel that has passed through `states`.
    pub fn parcel(states: &[State]) -> Shipment {
        let leg = |state: &State| Leg {
            state: *state,
            at_ms: 2000,
        };
        Shipment {
            order_id: "1-2".into(),
            tracking_number: "BX1".into(),
            shipping_method: ShippingMethod::Standard,
            legs: states.iter().map(leg).collect(),
        }
    }

    #[track_caller]
    fn check(
        status: Status,
        shipment: Result<Option<Shipment>, CallError>,
        next: Next,
        can_cancel: bool,
    ) {
        let record = order(status);
        let known = Known { record, shipment };
        assert_eq!((known.next(), known.can_cancel()), (next, can_cancel));
    }

    #[test]
    fn an_order_can_be_cancelled_until_it_is_shipped() {
        check(Status::Approved, Ok(None), Next::Execution, false);
        check(Status::Queued, Ok(None), Next::Execution, true);
        check(Status::Processing, Ok(None), Next::Execution, true);
        let sent = parcel(&[State::Announced]);
        check(Status::Processing, Ok(Some(sent)), Next::Execution, false);
    }

    #[test]
    fn an_order_ends_when_it_is_given_up_or_delivered() {
        check(Status::Rejected, Ok(None), Next::Nothing, false);
        check(Status::Failed, Ok(None), Next::Nothing, false);
        let on_its_way = parcel(&[State::Announced, State::OutForDelivery]);
        check(
            Status::Completed,
            Ok(Some(on_its_way)),
            Next::Delivery,
            false,
        );
        let delivered = parcel(&[State::Announced, State::Delivered]);
        check(Status::Completed, Ok(Some(delivered)), Next::Nothing, false);
        check(Status::Completed, Ok(None), Next::Nothing, false);
    }

    #[test]
    fn an_order_whose_parcel_nobody_knows_of_now_is_not_at_its_end() {
        let unanswered = Err(CallError::Cancelled);
        check(Status::Completed, unanswered, Next::Delivery, false);
    }
}
