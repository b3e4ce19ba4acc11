//! Random per-seed storage limits, small enough that a few orders fill them.

use bookshop_simulator::Random;
use std::collections::BTreeMap;

/// The smallest limit of each service: enough for two or three orders, plus the stock in the
/// database. The queue keeps its configured limit, because its model predicts every result.
const SMALLEST: [(&str, u64); 4] = [
    ("orders", 2 << 10),
    ("payment", 1 << 10),
    ("fulfilment", 1 << 10),
    ("database", 24 << 10),
];

/// Draws a limit in bytes for each service: the smallest, twice or four times that, or the
/// configured one.
pub fn draw(random: &mut Random) -> BTreeMap<&'static str, u64> {
    let limit = |(service, bytes): (&'static str, u64)| match random.below(5) {
        0 | 1 => Some((service, bytes)),
        2 => Some((service, 2 * bytes)),
        3 => Some((service, 4 * bytes)),
        _ => None,
    };
    SMALLEST.into_iter().filter_map(limit).collect()
}
