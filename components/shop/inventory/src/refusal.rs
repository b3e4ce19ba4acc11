//! Argument checks and error constructors for the interface.

use crate::bindings::bookshop::shop::database::{AccessError, TransactionError};
use crate::bindings::exports::bookshop::shop::inventory::{Guard, InventoryError};
use checkout::bindings::bookshop::platform::call_error::{CallError, Overload};
use checkout::bindings::bookshop::shop::types::Item;
use checkout::refusal::{check_length, incompatible};

/// Service name used in errors.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Maximum length of an order ID, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// Maximum length of a database key, in bytes.
const KEY_BYTES_MAX: usize = 1_024;

/// Maximum number of basket lines, the same as for an approved order. A reservation fits in one
/// transaction even if all lines are different books.
const ITEMS_MAX: usize = 100;

/// Maximum total size of a basket's book names, in bytes. Matches the queue's limit.
const NAMES_BYTES_MAX: usize = 16_384;

/// Maximum copies per line, the same as for an approved order.
const QUANTITY_MAX: i32 = 1_000_000;

/// Retry delay after repeated write conflicts.
const PAUSE_MS: u64 = 50;

/// # Errors
/// The ID's length is outside the range that the interface specifies.
pub fn check_order_id(order_id: &str) -> Result<(), CallError> {
    check_length(SERVICE, "order-id", order_id, ORDER_ID_BYTES_MAX)
}

/// # Errors
/// The guard's key is not a valid database key.
pub fn check_guard(guard: &Guard) -> Result<(), CallError> {
    check_length(SERVICE, "guard.key", &guard.key, KEY_BYTES_MAX)
}

/// # Errors
/// The basket exceeds the limits of an approved order.
pub fn check_items(items: &[Item]) -> Result<(), CallError> {
    let lines = items.len();
    if !(1..=ITEMS_MAX).contains(&lines) {
        let message = format!("items has {lines} lines, it must have 1 to {ITEMS_MAX}");
        return Err(incompatible(SERVICE, message));
    }
    let bytes: usize = items.iter().map(|item| item.name.len()).sum();
    if bytes > NAMES_BYTES_MAX {
        let message =
            format!("the names in items have {bytes} bytes, the limit is {NAMES_BYTES_MAX}");
        return Err(incompatible(SERVICE, message));
    }
    let is_allowed = |item: &&Item| !(1..=QUANTITY_MAX).contains(&item.quantity);
    if let Some(Item { quantity, .. }) = items.iter().find(is_allowed) {
        let message = format!("a quantity is {quantity}, it must be 1 to {QUANTITY_MAX}");
        return Err(incompatible(SERVICE, message));
    }
    Ok(())
}

/// Returns the error for an order that already has a reservation for different books. One of the
/// two calls must refer to another order.
pub fn other_books(order_id: &str) -> InventoryError {
    let message = format!("order {order_id} already has a reservation for different books");
    InventoryError::Call(incompatible(SERVICE, message))
}

/// Returns the error for repeated conflicts between reading and writing.
pub fn overtaken() -> InventoryError {
    InventoryError::Call(CallError::Overloaded(Overload {
        service: SERVICE.into(),
        retry_after_ms: PAUSE_MS,
    }))
}

/// Returns the error for a database value that this service did not write.
pub fn foreign(key: &str) -> InventoryError {
    InventoryError::Unusable(format!("inventory cannot read the database value at {key}"))
}

impl From<CallError> for InventoryError {
    fn from(error: CallError) -> Self {
        Self::Call(error)
    }
}

impl From<AccessError> for InventoryError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Call(error) => Self::Call(error),
            AccessError::OutOfBounds(breach) => out_of_bounds(&breach),
            AccessError::Unusable(text) => Self::Unusable(text),
        }
    }
}

impl From<TransactionError> for InventoryError {
    fn from(error: TransactionError) -> Self {
        match error {
            TransactionError::Call(error) => Self::Call(error),
            TransactionError::OutOfBounds(breach) => out_of_bounds(&breach),
            TransactionError::Unusable(text) => Self::Unusable(text),
            TransactionError::Insufficient(shortage) => Self::Unusable(format!(
                "{} would drop below 0, although it was checked beforehand",
                shortage.key
            )),
            TransactionError::Overflow(key) => {
                Self::Unusable(format!("the number at database key {key} is too large"))
            }
            TransactionError::NotANumber(key) => foreign(&key),
        }
    }
}

fn out_of_bounds(breach: &impl std::fmt::Debug) -> InventoryError {
    InventoryError::Unusable(format!("the database rejected a call: {breach:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_have_bounds() {
        let items = |lines: usize, name_bytes: usize, quantity| {
            let item = Item {
                name: "x".repeat(name_bytes),
                quantity,
            };
            check_items(&vec![item; lines]).is_ok()
        };
        assert!(items(1, 16_384, 1) && items(100, 163, 1_000_000));
        assert!(!items(0, 1, 1) && !items(101, 1, 1));
        assert!(!items(1, 16_385, 1));
        assert!(!items(1, 1, 0) && !items(1, 1, -1) && !items(1, 1, 1_000_001));
        assert!(check_order_id(&"x".repeat(64)).is_ok() && check_order_id("").is_err());
        assert!(check_order_id(&"x".repeat(65)).is_err());
        let guard = |key_bytes| {
            let key = "x".repeat(key_bytes);
            check_guard(&Guard { key, revision: 1 }).is_ok()
        };
        assert!(guard(1_024) && !guard(1_025) && !guard(0));
    }
}
