//! The customer's view of orders, using `orders`, `fulfilment` and `order-execution`.

use crate::bindings::bookshop::shop::{fulfilment, order_execution, orders};
use crate::known::{self, Known};
use crate::refusal::Refusal;

/// Fetches an order's state. Shipment data is missing if `fulfilment` does not respond.
///
/// # Errors
/// [`Refusal::UnknownOrder`], or the failure of the call to `orders`.
pub fn known(order_id: &str) -> Result<Known, Refusal> {
    let record = orders::get(order_id).map_err(|error| Refusal::of_call("orders", error))?;
    let record = record.ok_or(Refusal::UnknownOrder)?;
    let shipment = match known::may_be_shipped(known::status(&record)) {
        true => fulfilment::track(order_id),
        false => Ok(None),
    };
    Ok(Known { record, shipment })
}

/// Cancels an order and returns its new state.
///
/// # Errors
/// See [`known`]. Also fails if it is too late to cancel, or `order-execution` did not respond.
pub fn cancel(order_id: &str) -> Result<Known, Refusal> {
    // Look the order up first, so that a missing order is reported as unknown rather than as
    // closed.
    known(order_id)?;
    order_execution::cancel(order_id)?;
    known(order_id)
}
