//! What the interface's errors are made of.

use crate::bindings::exports::bookshop::shop::fulfilment::ShippingError;
use checkout::bindings::bookshop::platform::call_error::{CallError, Overload};
use checkout::bindings::bookshop::shop::types::Item;
use checkout::refusal::{self, check_length, incompatible};
use keys::bytes::Unreadable;

/// The service's name, as errors have it.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Longest identity of an order, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// Longest basket, in lines: what an approved order may have.
const ITEMS_MAX: usize = 100;

/// When to come back while there is no room: some parcels have to arrive first.
const PAUSE_MS: u64 = 1_000;

/// # Errors
/// The identity has not the size that the interface says.
pub fn check_order_id(order_id: &str) -> Result<(), CallError> {
    check_length(SERVICE, "order-id", order_id, ORDER_ID_BYTES_MAX)
}

/// # Errors
/// Nothing is to be shipped, or more than any order has.
pub fn check_items(items: &[Item]) -> Result<(), CallError> {
    let lines = items.len();
    if (1..=ITEMS_MAX).contains(&lines) {
        return Ok(());
    }
    let message = format!("items has {lines} lines, it must have 1 to {ITEMS_MAX}");
    Err(incompatible(SERVICE, message))
}

/// All room is taken by parcels that are on their way or pinned.
pub fn overloaded() -> ShippingError {
    ShippingError::Call(CallError::Overloaded(Overload {
        service: SERVICE.into(),
        retry_after_ms: PAUSE_MS,
    }))
}

/// What is kept cannot be read.
pub fn unreadable(_: Unreadable) -> CallError {
    refusal::unreadable(SERVICE)
}

impl From<CallError> for ShippingError {
    fn from(error: CallError) -> Self {
        Self::Call(error)
    }
}

impl From<Unreadable> for ShippingError {
    fn from(error: Unreadable) -> Self {
        Self::Call(unreadable(error))
    }
}
