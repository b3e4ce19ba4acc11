//! Argument checks and error constructors for the interface.

use crate::bindings::exports::bookshop::shop::fulfilment::ShippingError;
use checkout::bindings::bookshop::platform::call_error::{CallError, Overload};
use checkout::bindings::bookshop::shop::types::Item;
use checkout::refusal::{self, check_length, incompatible};
use keys::bytes::Unreadable;

/// Service name used in errors.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Maximum length of an order ID, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// Maximum number of basket lines, the same as for an approved order.
const ITEMS_MAX: usize = 100;

/// Retry delay when storage is full. Some parcels must be delivered first.
const PAUSE_MS: u64 = 1_000;

/// # Errors
/// The ID's length is outside the range that the interface specifies.
pub fn check_order_id(order_id: &str) -> Result<(), CallError> {
    check_length(SERVICE, "order-id", order_id, ORDER_ID_BYTES_MAX)
}

/// # Errors
/// There are no items, or more than any order can have.
pub fn check_items(items: &[Item]) -> Result<(), CallError> {
    let lines = items.len();
    if (1..=ITEMS_MAX).contains(&lines) {
        return Ok(());
    }
    let message = format!("items has {lines} lines, it must have 1 to {ITEMS_MAX}");
    Err(incompatible(SERVICE, message))
}

/// Returns the error for storage that is filled with in-transit or pinned parcels.
pub fn overloaded() -> ShippingError {
    ShippingError::Call(CallError::Overloaded(Overload {
        service: SERVICE.into(),
        retry_after_ms: PAUSE_MS,
    }))
}

/// Returns the error for unreadable stored data.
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
