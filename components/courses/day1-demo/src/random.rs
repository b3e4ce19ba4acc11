//! Seeded pseudo-random number generator: SplitMix64, by Steele, Lea and Flood (2014).
//!
//! Used instead of `wasi:random`, which is not reproducible. Good enough for delays, but not for
//! secrets.

use std::ops::RangeInclusive;

/// A pseudo-random number generator.
#[derive(Debug, Clone)]
pub struct Random(u64);

impl Random {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns the next number, uniformly distributed over `range`.
    pub fn within(&mut self, range: RangeInclusive<u32>) -> u32 {
        let count = u64::from(range.end() - range.start()) + 1;
        // The high half of the product is less than `count`, and avoids modulo bias.
        let below = (u128::from(self.next()) * u128::from(count)) >> 64;
        range.start() + below as u32
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first outputs of the reference implementation for this seed.
    #[test]
    fn it_is_the_published_sequence() {
        let mut random = Random::new(1_234_567);
        let numbers = [random.next(), random.next(), random.next()];
        let published = [
            6_457_827_717_110_365_317,
            3_203_168_211_198_807_973,
            9_817_491_932_198_370_423,
        ];
        assert_eq!(numbers, published);
    }

    #[test]
    fn both_ends_of_a_range_occur_and_nothing_beyond() {
        let mut random = Random::new(1);
        let numbers: Vec<u32> = (0..1_000).map(|_| random.within(10..=50)).collect();
        assert_eq!(numbers.iter().min(), Some(&10));
        assert_eq!(numbers.iter().max(), Some(&50));
        assert_eq!(Random::new(2).within(7..=7), 7);
    }
}
