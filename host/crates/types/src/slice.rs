//! The slices of a partitioned service, and the partition that owns each slice.
//!
//! A key's slice is the first eight bytes of its SHA-256, read as a big-endian number, modulo 64.
//! Stored data is placed by this rule, so it must never change.

use sha2::{Digest, Sha256};
use std::sync::LazyLock;

/// The number of slices in every partitioned service, and therefore the maximum number of
/// partitions.
pub const SLICES: u8 = 64;

/// Each slice's partition, for 1 to 64 partitions. Each added partition takes its share one slice
/// at a time from the partition that has the most.
static HOMES: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| {
    let mut homes = vec![0; SLICES.into()];
    let mut shares = vec![SLICES];
    let mut all = vec![homes.clone()];
    for new in 1..SLICES {
        let share = SLICES / (new + 1);
        for _ in 0..share {
            let others = homes.iter_mut().filter(|home| **home != new);
            if let Some(home) = others.max_by_key(|home| shares[usize::from(**home)]) {
                shares[usize::from(*home)] -= 1;
                *home = new;
            }
        }
        shares.push(share);
        all.push(homes.clone());
    }
    all
});

/// A part of a service's state that its calls see as the whole state. It can therefore move to
/// another partition, whatever the service stores in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slice(u8);

impl Slice {
    /// Returns the slice that `text` belongs to.
    #[must_use]
    pub fn of(text: &str) -> Self {
        Self(Sha256::digest(text)[7] % SLICES)
    }

    /// Returns the slice whose [byte](Self::byte) starts `key`.
    #[must_use]
    pub fn of_key(key: &[u8]) -> Option<Self> {
        key.first().copied().filter(|it| *it < SLICES).map(Self)
    }

    /// Iterates over all slices in order.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..SLICES).map(Self)
    }

    /// Returns the prefix byte of the slice's keys.
    #[must_use]
    pub fn byte(self) -> u8 {
        self.0
    }

    /// Returns the slice's index.
    #[must_use]
    pub fn index(self) -> usize {
        self.0.into()
    }

    /// Returns the slice's zero-based partition when there are `count` partitions. Adding
    /// partitions either leaves the slice in place or moves it to a new partition.
    #[must_use]
    pub fn home(self, count: u32) -> u32 {
        HOMES[count.clamp(1, SLICES.into()) as usize - 1][self.index()].into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These numbers locate all stored data, so no version may change them.
    #[test]
    fn a_key_stays_in_its_slice_for_ever() {
        let slices = ["", "17", "-17", "order-1", "Öö"].map(Slice::of);
        assert_eq!(slices.map(Slice::byte), [20, 23, 2, 12, 40]);
        assert_eq!(slices.map(|slice| slice.home(8)), [3, 2, 0, 5, 7]);
    }

    #[test]
    fn partitions_have_equal_shares_and_only_a_new_one_takes_slices() {
        for count in 2..=64 {
            for partition in 0..count {
                let share = Slice::all().filter(|it| it.home(count) == partition);
                let even = 64 / count as usize;
                assert!((even..=even + 1).contains(&share.count()), "{count}");
            }
            for slice in Slice::all() {
                assert!([slice.home(count - 1), count - 1].contains(&slice.home(count)));
            }
        }
    }

    #[test]
    fn keys_are_spread_evenly() {
        let mut counts = [0_u32; 8];
        for number in 0..8000 {
            counts[Slice::of(&format!("order-{number}")).home(8) as usize] += 1;
        }
        assert!(
            counts.iter().all(|count| (850..1150).contains(count)),
            "{counts:?}"
        );
    }
}
