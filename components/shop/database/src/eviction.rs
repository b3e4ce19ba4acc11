//! Evicts non-essential keys, so that they never use up the capacity needed to execute orders.
//!
//! Eviction takes the oldest keys within a window and then advances the window. This approximates
//! oldest-first eviction without an index.

use crate::bindings::exports::bookshop::shop::database::AccessError;
use crate::stored::{self, Stored};
use crate::totals::Totals;
use keys::{Direction, Keys, prefix_end};

/// Prefixes of expendable keys, in key order: purchase lists, and counts of books sold together.
const EXPENDABLE: [&str; 2] = ["purchase/", "sold-together/"];

/// Storage key that holds the last key of the previous window.
const CURSOR: &[u8] = b"e";

/// Maximum number of keys that one call examines and evicts.
const WINDOW: usize = 64;

/// Approximate per-key overhead beyond name and value: revisions and the host's bookkeeping.
pub const KEY_OVERHEAD_BYTES: u64 = 80;

/// Returns whether a key may be evicted.
pub fn is_expendable(key: &str) -> bool {
    EXPENDABLE.iter().any(|prefix| key.starts_with(prefix))
}

/// Returns the bytes by which the keys exceed three quarters of `bytes_max`. The history is
/// excluded, because it compacts itself.
pub fn excess(totals: &Totals, bytes_max: u64) -> u64 {
    let overhead = totals.keys.saturating_mul(KEY_OVERHEAD_BYTES);
    let bytes = totals.bytes.saturating_add(overhead);
    bytes.saturating_sub(bytes_max - bytes_max / 4)
}

/// Returns the next window of expendable keys, wrapping around at the end.
///
/// # Errors
/// [`AccessError::Unusable`].
pub fn window<K: Keys>(keys: &K) -> Result<Vec<(String, Stored)>, AccessError> {
    let mut cursor = keys.get(CURSOR).unwrap_or_default();
    cursor.push(0);
    let mut window = Vec::new();
    for is_wrapped in [false, true] {
        for prefix in EXPENDABLE {
            let low = stored::line_key(prefix);
            let high = prefix_end(&low).unwrap_or_else(stored::lines_end);
            let (low, high) = match is_wrapped {
                false => (low.max(cursor.clone()), high),
                true => (low, high.min(cursor.clone())),
            };
            let limit = (WINDOW - window.len()) as u32;
            for (key, line) in keys.scan(&low, Some(&high), limit, Direction::Forward) {
                window.push((stored::key_of(&key)?, Stored::from_line(&line)?));
            }
        }
    }
    Ok(window)
}

/// Makes the next window start after `key`.
pub fn move_past<K: Keys>(key: &str, keys: &K) {
    keys.set(CURSOR, &stored::line_key(key));
}
