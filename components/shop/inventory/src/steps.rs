//! Builders for transaction conditions and operations, and the keys they use.

use crate::bindings::bookshop::shop::database::{
    Addition, Condition, Entry, Operation, OperationResult, Pair, Test,
};
use crate::bindings::exports::bookshop::shop::inventory::Guard;

/// Key prefix of stock counts, followed by the book ID.
pub const STOCK: &str = "stock/";

/// Key prefix of book pairs sold together, followed by both IDs separated by a slash.
pub const TOGETHER: &str = "sold-together/";

/// Returns the key of a book's available stock.
pub fn stock_key(book_id: &str) -> String {
    format!("{STOCK}{book_id}")
}

/// Returns the key of an order's reservation.
pub fn reservation_key(order_id: &str) -> String {
    format!("reservation/{order_id}")
}

/// Returns the key that counts the orders containing both books. The argument order does not
/// matter.
pub fn together_key(one: &str, other: &str) -> String {
    format!("{TOGETHER}{}/{}", one.min(other), one.max(other))
}

/// Builds the condition that the guard's key is unchanged.
pub fn unchanged(guard: &Guard) -> Condition {
    condition(&guard.key, Test::AtRevision(guard.revision))
}

/// Builds a condition on a key.
pub fn condition(key: &str, test: Test) -> Condition {
    let key = key.into();
    Condition { key, test }
}

/// Adds a signed amount to an integer.
pub fn add(key: String, amount: i64) -> Operation {
    Operation::Add(Addition { key, amount })
}

/// Reads a key.
pub fn get(key: &str) -> Operation {
    Operation::Get(key.into())
}

/// Sets a key's value.
pub fn set(key: &str, value: Vec<u8>) -> Operation {
    let key = key.into();
    Operation::Set(Pair { key, value })
}

/// Returns the results of the get operations, in order.
pub fn read(results: Vec<OperationResult>) -> impl Iterator<Item = Option<Entry>> {
    results.into_iter().filter_map(|result| match result {
        OperationResult::Got(entry) => Some(entry),
        OperationResult::Set | OperationResult::Deleted(_) | OperationResult::Added(_) => None,
    })
}
