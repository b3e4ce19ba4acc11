//! A portable deterministic random number generator (SplitMix64), and byte mutations.

/// A seeded random number generator.
pub struct Random(u64);

/// Byte sequences that are significant in the fuzzed formats: boundary values, varint
/// continuations, quotes and brackets.
const TELLING: [&[u8]; 14] = [
    &[0x00],
    &[0x01],
    &[0x7f],
    &[0x80],
    &[0xff],
    &[0xff, 0xff, 0xff, 0xff, 0x0f],
    &[0xff, 0xff, 0xff, 0xff, 0x07],
    &[0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x01],
    &[0xed, 0xa0, 0x80],
    &[0xf4, 0x90, 0x80, 0x80],
    b"\"",
    b"[[",
    b"{\"",
    b"\n",
];

impl Random {
    /// Creates the generator for one execution.
    pub fn new(seed: u64, execution: u64) -> Self {
        let mut random = Self(seed);
        Self(random.next() ^ execution.wrapping_mul(0xd134_2543_de82_ef95))
    }

    /// Returns the next random number.
    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below `count`, which must not be 0.
    pub fn below(&mut self, count: usize) -> usize {
        (self.next() % count as u64) as usize
    }

    /// Returns a random element of `list`.
    pub fn pick<'list, T>(&mut self, list: &'list [T]) -> &'list T {
        &list[self.below(list.len())]
    }

    /// Returns `count` random bytes.
    pub fn bytes(&mut self, count: usize) -> Vec<u8> {
        (0..count).map(|_| self.next() as u8).collect()
    }

    /// Applies one random corruption to `bytes`.
    pub fn mutate(&mut self, bytes: &mut Vec<u8>) {
        let at = self.below(bytes.len() + 1);
        let end = at + self.below(bytes.len() - at + 1);
        match self.below(6) {
            0 => bytes.truncate(at),
            1 => {
                bytes.drain(at..end);
            }
            2 => {
                let again = bytes[at..end].to_vec();
                bytes.splice(at..at, again);
            }
            3 => {
                let telling = self.pick(&TELLING).to_vec();
                bytes.splice(at..at, telling);
            }
            4 => {
                let telling = self.pick(&TELLING).to_vec();
                let end = bytes.len().min(at + telling.len());
                bytes.splice(at..end, telling);
            }
            _ => {
                if let Some(byte) = bytes.get_mut(at) {
                    *byte ^= 1 << self.below(8);
                }
            }
        }
    }
}
