//! Per-call limits, and the errors for exceeding them.

use crate::bindings::exports::bookshop::shop::database::{
    AccessError, Bounded, Breach, ChangesError, SwapError, TransactionError,
};
use keys::bytes::Unreadable;

/// Maximum key length, in bytes.
const KEY_BYTES_MAX: u64 = 1_024;

/// Maximum value size, in bytes. One such value fits into a call with its overhead, but two do not.
const VALUE_BYTES_MAX: u64 = 512 << 10;

/// Maximum number of conditions in a transaction, and of operations in each of its lists.
const STEPS_MAX: u64 = 128;

/// Maximum number of pairs per load.
const PAIRS_MAX: u64 = 1_000;

/// Maximum number of entries or changes per page.
const PAGE_MAX: u64 = 1_000;

/// Maximum bytes that one call writes or returns. This leaves space for overhead below 1 MiB, the
/// host's default limit for both.
pub const CALL_BYTES_MAX: u64 = 768 << 10;

/// Returns the bytes charged for a key and its value. The key is also stored in a separate row and
/// in the history.
pub fn cost(key: &str, value_bytes: u64) -> u64 {
    value_bytes.saturating_add(3 * key.len() as u64)
}

/// Checks that a key is neither empty nor too long.
pub fn key(key: &str) -> Result<(), AccessError> {
    within(Bounded::KeyBytes, key.len() as u64, 1, KEY_BYTES_MAX)
}

/// Checks the length of a prefix, range bound or cursor.
pub fn part_of_key(part: &str) -> Result<(), AccessError> {
    within(Bounded::KeyBytes, part.len() as u64, 0, KEY_BYTES_MAX)
}

/// Checks the size of a value.
pub fn value(value: &[u8]) -> Result<(), AccessError> {
    let bytes = value.len() as u64;
    within(Bounded::ValueBytes, bytes, 0, VALUE_BYTES_MAX)
}

/// Checks the number of conditions.
pub fn conditions(count: usize) -> Result<(), AccessError> {
    within(Bounded::Conditions, count as u64, 0, STEPS_MAX)
}

/// Checks the number of operations.
pub fn operations(count: usize) -> Result<(), AccessError> {
    within(Bounded::Operations, count as u64, 0, STEPS_MAX)
}

/// Checks the number of pairs.
pub fn pairs(count: usize) -> Result<(), AccessError> {
    within(Bounded::Pairs, count as u64, 0, PAIRS_MAX)
}

/// Checks that a page size is neither zero nor too large.
pub fn limit(limit: u32) -> Result<usize, AccessError> {
    within(Bounded::Limit, limit.into(), 1, PAGE_MAX)?;
    Ok(limit as usize)
}

/// Checks the number of bytes that a call writes or returns.
pub fn call_bytes(bytes: u64) -> Result<(), AccessError> {
    within(Bounded::CallBytes, bytes, 0, CALL_BYTES_MAX)
}

fn within(what: Bounded, actual: u64, least: u64, most: u64) -> Result<(), AccessError> {
    if (least..=most).contains(&actual) {
        return Ok(());
    }
    Err(AccessError::OutOfBounds(Breach {
        what,
        actual,
        least,
        most,
    }))
}

/// Returns the error for stored data that is not in this version's format.
pub fn unusable(what: &str) -> AccessError {
    AccessError::Unusable(format!(
        "{what} in storage cannot be read; run the version of this component that wrote it"
    ))
}

/// Maps a decoding error to [`unusable`].
pub fn unreadable(what: &'static str) -> impl FnOnce(Unreadable) -> AccessError {
    move |Unreadable| unusable(what)
}

impl From<AccessError> for SwapError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Call(error) => Self::Call(error),
            AccessError::OutOfBounds(breach) => Self::OutOfBounds(breach),
            AccessError::Unusable(text) => Self::Unusable(text),
        }
    }
}

impl From<AccessError> for TransactionError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Call(error) => Self::Call(error),
            AccessError::OutOfBounds(breach) => Self::OutOfBounds(breach),
            AccessError::Unusable(text) => Self::Unusable(text),
        }
    }
}

impl From<AccessError> for ChangesError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Call(error) => Self::Call(error),
            AccessError::OutOfBounds(breach) => Self::OutOfBounds(breach),
            AccessError::Unusable(text) => Self::Unusable(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(least_and_most: [Result<(), AccessError>; 2], beyond: Result<(), AccessError>) {
        assert_eq!(least_and_most, [Ok(()), Ok(())]);
        assert!(matches!(beyond, Err(AccessError::OutOfBounds(_))));
    }

    #[test]
    fn each_bound_is_within_what_is_allowed() {
        let text = |bytes: usize| "k".repeat(bytes);
        let page = |count| limit(count).map(drop);
        check([key("k"), key(&text(1_024))], key(&text(1_025)));
        check([key("k"), key("é")], key(""));
        check(
            [part_of_key(""), part_of_key(&text(1_024))],
            part_of_key(&text(1_025)),
        );
        check(
            [value(b""), value(&[0; 512 << 10])],
            value(&[0; (512 << 10) + 1]),
        );
        check([conditions(0), conditions(128)], conditions(129));
        check([operations(0), operations(128)], operations(129));
        check([pairs(0), pairs(1_000)], pairs(1_001));
        check([page(1), page(1_000)], page(1_001));
        check([page(1), page(2)], page(0));
        check(
            [call_bytes(0), call_bytes(768 << 10)],
            call_bytes((768 << 10) + 1),
        );
    }

    #[test]
    fn a_breach_says_what_was_asked_and_what_is_allowed() {
        let breach = Breach {
            what: Bounded::Limit,
            actual: 0,
            least: 1,
            most: 1_000,
        };
        assert_eq!(limit(0), Err(AccessError::OutOfBounds(breach)));
    }
}
