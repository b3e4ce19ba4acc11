//! Seeded pseudorandom numbers, so that the same command sends the same orders.

/// SplitMix64: small, and good enough for choosing books.
pub struct Random(u64);

impl Random {
    /// Creates an independent generator for index `place` of `seed`, so that an order does not
    /// depend on earlier orders.
    pub fn of(seed: u64, place: u64) -> Self {
        let mut random = Self(seed);
        let own = random.next().wrapping_add(place);
        Self(own)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number in `0..end`. `end` must not be 0.
    pub fn below(&mut self, end: u32) -> u32 {
        (self.next() % u64::from(end)) as u32
    }

    /// Picks one element of a non-empty slice.
    pub fn choose<'a, T>(&mut self, things: &'a [T]) -> &'a T {
        &things[self.below(things.len() as u32) as usize]
    }
}
