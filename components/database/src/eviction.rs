//! Evicts keys that the shop can do without, so that they never take the room that carrying out orders needs.
//!
//! Eviction looks at a window of such keys, oldest first, and moves the window on. That approximates evicting the oldest of all without an index.

use crate::bindings::exports::bookshop::shop::database::AccessError;
use crate::stored::{self, Stored};
use crate::totals::Totals;
use keys::{Direction, Keys, prefix_end};

/// What expendable keys begin with, in the order of keys: lists of purchases, and counts of books that were sold together.
const EXPENDABLE: [&str; 2] = ["purchase/", "together/"];

/// Where the last key of the previous window is kept.
const CURSOR: &[u8] = b"e";

/// Keys that one call looks at, and evicts at most.
const WINDOW: usize = 64;

/// What a key takes beside its name and value, about: its revisions, and the host's bookkeeping.
pub const KEY_OVERHEAD_BYTES: u64 = 80;

/// Whether a key may be evicted.
pub fn is_expendable(key: &str) -> bool {
    EXPENDABLE.iter().any(|prefix| key.starts_with(prefix))
}

/// By how many bytes the keys exceed three quarters of `bytes_max`. The history does not count, because it makes room by itself.
pub fn excess(totals: &Totals, bytes_max: u64) -> u64 {
    let overhead = totals.keys.saturating_mul(KEY_OVERHEAD_BYTES);
    let bytes = totals.bytes.saturating_add(overhead);
    bytes.saturating_sub(bytes_max - bytes_max / 4)
}

/// The next expendable keys in a circle.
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

/// Makes the next window begin after this key.
pub fn move_past<K: Keys>(key: &str, keys: &K) {
    keys.set(CURSOR, &stored::line_key(key));
}
