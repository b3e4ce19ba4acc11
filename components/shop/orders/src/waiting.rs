//! Approved orders that are waiting for queue capacity, in decision order.
//!
//! Each is a key without a value: the prefix, the decision time (eight big-endian bytes), and the
//! order ID. The order itself stays in the book.

use keys::{Direction, Keys, prefix_end};

/// Key prefix.
const PREFIX: u8 = b'w';

/// Offset of the order ID in a key.
const ID_AT: usize = 9;

/// The waiting orders.
pub struct Waiting<'a, K>(&'a K);

impl<'a, K: Keys> Waiting<'a, K> {
    /// Opens the list stored in `keys`.
    pub fn new(keys: &'a K) -> Self {
        Self(keys)
    }

    /// Returns whether no order is waiting.
    pub fn is_empty(&self) -> bool {
        self.0
            .first(&[PREFIX], prefix_end(&[PREFIX]).as_deref())
            .is_none()
    }

    /// Adds an order that was decided at `decided_at_ms`.
    pub fn add(&self, decided_at_ms: u64, order_id: &str) {
        let mut key = vec![PREFIX];
        key.extend(decided_at_ms.to_be_bytes());
        key.extend(order_id.as_bytes());
        self.0.set(&key, b"");
    }

    /// Removes and returns the first `count` orders.
    pub fn take(&self, count: u32) -> Vec<String> {
        let end = prefix_end(&[PREFIX]);
        let first = self
            .0
            .scan(&[PREFIX], end.as_deref(), count, Direction::Forward);
        let take = |(key, _): (Vec<u8>, _)| {
            self.0.delete(&key);
            let id = key.get(ID_AT..).unwrap_or_default();
            String::from_utf8_lossy(id).into_owned()
        };
        first.into_iter().map(take).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use keys::Memory;

    #[test]
    fn who_was_decided_first_goes_first() {
        let keys = Memory::default();
        let waiting = Waiting::new(&keys);
        assert!(waiting.is_empty());
        for (at_ms, id) in [(300, "c"), (7, "a"), (300, "b"), (7, "a")] {
            waiting.add(at_ms, id);
        }
        assert_eq!(waiting.take(2), ["a", "b"]);
        assert!(!waiting.is_empty());
        assert_eq!(waiting.take(2), ["c"]);
        assert!(waiting.is_empty());
    }
}
