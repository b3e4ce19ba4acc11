//! Argument checks and error constructors for the interface.

use crate::bindings::exports::bookshop::shop::payment::PaymentError;
use checkout::bindings::bookshop::platform::call_error::{CallError, Overload};
use checkout::refusal::{self, check_length, incompatible};
use keys::bytes::Unreadable;

/// Service name used in errors.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Maximum length of an order ID, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// Maximum amount, in cents. It exceeds the cost of any order, yet millions of such amounts can be
/// summed without overflow.
const AMOUNT_MAX_CENTS: u64 = 10_000_000_000_000;

/// Retry delay when storage is full. Some payments must be settled first.
const PAUSE_MS: u64 = 1_000;

/// # Errors
/// The ID's length is outside the range that the interface specifies.
pub fn check_order_id(order_id: &str) -> Result<(), CallError> {
    check_length(SERVICE, "order-id", order_id, ORDER_ID_BYTES_MAX)
}

/// # Errors
/// The amount exceeds the limit.
pub fn check_amount(amount_cents: u64) -> Result<(), CallError> {
    if amount_cents <= AMOUNT_MAX_CENTS {
        return Ok(());
    }
    let message = format!("amount-cents is {amount_cents}, the limit is {AMOUNT_MAX_CENTS}");
    Err(incompatible(SERVICE, message))
}

/// Returns the error for an attempt that requests a second, different amount.
pub fn other_amount(held_cents: u64) -> PaymentError {
    let message = format!("this attempt already has a hold of {held_cents} cents");
    PaymentError::Call(incompatible(SERVICE, message))
}

/// Returns the error for storage that is filled with holds and pinned charges.
pub fn overloaded() -> PaymentError {
    PaymentError::Call(CallError::Overloaded(Overload {
        service: SERVICE.into(),
        retry_after_ms: PAUSE_MS,
    }))
}

/// Returns the error for unreadable stored data.
pub fn unreadable(_: Unreadable) -> CallError {
    refusal::unreadable(SERVICE)
}

impl From<CallError> for PaymentError {
    fn from(error: CallError) -> Self {
        Self::Call(error)
    }
}

impl From<Unreadable> for PaymentError {
    fn from(error: Unreadable) -> Self {
        Self::Call(unreadable(error))
    }
}
