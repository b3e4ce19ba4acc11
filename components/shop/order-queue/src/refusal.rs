//! Argument checks and error constructors for the interface.

use crate::bindings::exports::bookshop::shop::order_queue::{
    DeadError, EnqueueError, LeaseError, QueueError, QueuedOrder,
};
use crate::queue::PAGE_MAX;
use checkout::Misconfigured;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::refusal::{self, check_length, incompatible};
use keys::bytes::Unreadable;

/// Service name used in errors.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Maximum length of an order ID, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// Maximum key length, in bytes.
const KEY_BYTES_MAX: usize = 255;

/// Maximum length of a worker name, in bytes.
const WORKER_BYTES_MAX: usize = 128;

/// Maximum number of basket lines, the same as for an approved order.
const ITEMS_MAX: usize = 100;

/// Maximum total size of a basket's book names, in bytes, so that a single order cannot fill the
/// queue.
const NAMES_BYTES_MAX: usize = 16_384;

/// # Errors
/// The order exceeds the limits that the interface specifies.
pub fn check_order(order: &QueuedOrder) -> Result<(), CallError> {
    check_order_id(&order.order_id)?;
    let items = order.items.len();
    if items > ITEMS_MAX {
        let message = format!("order.items has {items} lines, the limit is {ITEMS_MAX}");
        return Err(incompatible(SERVICE, message));
    }
    let bytes: usize = order.items.iter().map(|item| item.name.len()).sum();
    if bytes > NAMES_BYTES_MAX {
        let message =
            format!("the names in order.items have {bytes} bytes, the limit is {NAMES_BYTES_MAX}");
        return Err(incompatible(SERVICE, message));
    }
    Ok(())
}

/// # Errors
/// The ID's length is outside the range that the interface specifies.
pub fn check_order_id(order_id: &str) -> Result<(), CallError> {
    check_length(SERVICE, "order-id", order_id, ORDER_ID_BYTES_MAX)
}

/// # Errors
/// The key's length is outside the range that the interface specifies.
pub fn check_key(key: &str) -> Result<(), CallError> {
    check_length(SERVICE, "key", key, KEY_BYTES_MAX)
}

/// # Errors
/// The name's length is outside the range that the interface specifies.
pub fn check_worker(worker: &str) -> Result<(), CallError> {
    check_length(SERVICE, "worker", worker, WORKER_BYTES_MAX)
}

/// # Errors
/// The limit is outside the range that the interface specifies.
pub fn check_limit(limit: u32) -> Result<(), CallError> {
    refusal::check_limit(SERVICE, limit, PAGE_MAX)
}

/// Returns the error for unreadable queue data.
pub fn unreadable(_: Unreadable) -> CallError {
    refusal::unreadable(SERVICE)
}

macro_rules! from_what_they_have_in_common {
    ($($error:ident)*) => { $(
        impl From<CallError> for $error {
            fn from(error: CallError) -> Self {
                Self::Call(error)
            }
        }

        impl From<Unreadable> for $error {
            fn from(error: Unreadable) -> Self {
                Self::Call(unreadable(error))
            }
        }
    )* };
}

from_what_they_have_in_common!(EnqueueError QueueError LeaseError DeadError);

macro_rules! from_misconfigured {
    ($($error:ident)*) => { $(
        impl From<Misconfigured> for $error {
            fn from(error: Misconfigured) -> Self {
                Self::Misconfigured(error.to_string())
            }
        }
    )* };
}

from_misconfigured!(EnqueueError QueueError LeaseError);

#[cfg(test)]
mod tests {
    use super::*;
    use checkout::bindings::bookshop::shop::types::{Item, ShippingMethod};

    fn order(lines: usize, name_bytes: usize) -> QueuedOrder {
        let item = Item {
            name: "x".repeat(name_bytes),
            quantity: 1,
        };
        QueuedOrder {
            order_id: "1-2".into(),
            items: vec![item; lines],
            shipping_method: ShippingMethod::Standard,
        }
    }

    #[test]
    fn arguments_have_bounds() {
        assert!(check_order(&order(100, 163)).is_ok());
        assert!(check_order(&order(101, 1)).is_err());
        assert!(check_order(&order(1, 16_384)).is_ok());
        assert!(check_order(&order(1, 16_385)).is_err());
        assert!(check_order_id(&"x".repeat(64)).is_ok());
        assert!(check_order_id(&"x".repeat(65)).is_err());
        assert!(check_key("").is_err() && check_key(&"x".repeat(256)).is_err());
        assert!(check_worker("").is_err() && check_worker(&"x".repeat(129)).is_err());
        assert!(check_limit(100).is_ok() && check_limit(101).is_err());
    }
}
