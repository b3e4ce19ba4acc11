//! Probabilities for the shop's simulated partners, such as card networks.
//!
//! The outcome depends only on the input, so the same call gets the same result on every host and
//! after every crash.

/// A fraction of all cases, from 0 to 1.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Rate(f64);

impl Rate {
    /// Parses a configuration value. Returns `None` unless it is a number from 0 to 1.
    pub fn read(text: &str) -> Option<Self> {
        let rate = text.parse().ok()?;
        (0.0..=1.0).contains(&rate).then_some(Self(rate))
    }

    /// Returns whether a case falls within the fraction. The strings in `case` must identify it
    /// uniquely.
    pub fn hits(self, case: &[&str]) -> bool {
        // Use the top 53 bits of the hash, which fit in a float's mantissa.
        let place = (hash(case) >> 11) as f64 / (1_u64 << 53) as f64;
        place < self.0
    }
}

/// FNV-1a followed by the MurmurHash3 finalizer, since FNV mixes the high bits poorly for short
/// strings.
fn hash(texts: &[&str]) -> u64 {
    let mut hash = 0xcbf2_9ce4_8422_2325_u64;
    for text in texts {
        // This byte never occurs in UTF-8, so it separates the strings unambiguously.
        for byte in text.bytes().chain([u8::MAX]) {
            hash = (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
        }
    }
    for factor in [0xff51_afd7_ed55_8ccd, 0xc4ce_b9fe_1a85_ec53] {
        hash = (hash ^ (hash >> 33)).wrapping_mul(factor);
    }
    hash ^ (hash >> 33)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_from_0_to_1() {
        for text in ["0", "0.25", "1", "1e-3"] {
            assert!(Rate::read(text).is_some(), "{text}");
        }
        for text in ["-0.1", "1.01", "NaN", "inf", "half", ""] {
            assert!(Rate::read(text).is_none(), "{text}");
        }
    }

    #[test]
    fn as_many_cases_are_hit_as_the_rate_says_and_always_the_same() {
        let hits = |text: &str| {
            let rate = Rate::read(text).expect("the rate is valid");
            let hits = |case: &u32| rate.hits(&["order", &case.to_string()]);
            (0..10_000).filter(hits).count()
        };
        assert_eq!((hits("0"), hits("1")), (0, 10_000));
        for (text, expected) in [("0.01", 100), ("0.5", 5_000), ("0.9", 9_000)] {
            assert!(
                hits(text).abs_diff(expected) < 150,
                "{text}: {}",
                hits(text)
            );
        }
        let half = Rate::read("0.5").expect("the rate is valid");
        let hits = ["1", "2", "3", "4", "5", "6"].map(|case| half.hits(&[case]));
        assert_eq!(hits, [false, false, false, true, true, true]);
    }

    #[test]
    fn texts_do_not_run_into_each_other() {
        assert_ne!(hash(&["ab", "c"]), hash(&["a", "bc"]));
    }
}
