//! Generates order IDs.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

static ORDERS: AtomicU64 = AtomicU64::new(0);

/// Returns a new order ID made of the time and a counter.
pub fn new_order_id() -> String {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .expect("the clock is past 1970");
    format!(
        "{:x}-{:x}",
        now.as_micros(),
        ORDERS.fetch_add(1, Ordering::Relaxed)
    )
}
