//! What the interface's errors are made of.

use crate::bindings::exports::bookshop::shop::payment::PaymentError;
use checkout::bindings::bookshop::platform::call_error::{CallError, Overload};
use checkout::refusal::{self, check_length, incompatible};
use keys::bytes::Unreadable;

/// The service's name, as errors have it.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Longest identity of an order, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// The largest amount, in cents: more than any order costs, and little enough that millions of them can be summed up.
const AMOUNT_MAX_CENTS: u64 = 10_000_000_000_000;

/// When to come back while there is no room: some payments have to be settled first.
const PAUSE_MS: u64 = 1_000;

/// # Errors
/// The identity has not the size that the interface says.
pub fn check_order_id(order_id: &str) -> Result<(), CallError> {
    check_length(SERVICE, "order-id", order_id, ORDER_ID_BYTES_MAX)
}

/// # Errors
/// Nobody has so much money.
pub fn check_amount(amount_cents: u64) -> Result<(), CallError> {
    if amount_cents <= AMOUNT_MAX_CENTS {
        return Ok(());
    }
    let message = format!("amount-cents is {amount_cents}, it may be {AMOUNT_MAX_CENTS}");
    Err(incompatible(SERVICE, message))
}

/// One attempt at an order asks for one amount.
pub fn other_amount(held_cents: u64) -> PaymentError {
    let message = format!("this attempt at the order has {held_cents} cents held already");
    PaymentError::Call(incompatible(SERVICE, message))
}

/// All room is taken by holds and pinned charges.
pub fn overloaded() -> PaymentError {
    PaymentError::Call(CallError::Overloaded(Overload {
        service: SERVICE.into(),
        retry_after_ms: PAUSE_MS,
    }))
}

/// What is kept cannot be read.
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
