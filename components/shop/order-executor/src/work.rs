//! The simulated work on an order: its duration, and whether it fails.

use crate::settings::Settings;
use order_execution::Work;

/// Returns the work for one attempt. It is derived from the random order ID and the attempt's
/// token, so it needs no other source of randomness.
pub fn of(settings: &Settings, order_id: &str, token: u64) -> Work {
    let seed = order_id
        .bytes()
        .fold(token, |seed, byte| mixed(seed ^ u64::from(byte)));
    let (least, most) = (settings.processing_s.start(), settings.processing_s.end());
    let seconds = least + (most - least) * fraction(mixed(seed));
    Work {
        duration_ms: (seconds * 1_000.0) as u64,
        fails: fraction(mixed(!seed)) < settings.failure_rate,
    }
}

/// Maps bits to a fraction from 0 (inclusive) to 1 (exclusive).
fn fraction(bits: u64) -> f64 {
    (bits >> 11) as f64 / (1_u64 << 53) as f64
}

/// One SplitMix64 step: a bijection in which every output bit depends on every input bit.
fn mixed(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_failures_are_spread_as_configured() {
        let settings = Settings {
            processing_s: 5.0..=30.0,
            failure_rate: 0.25,
            ..Settings::default()
        };
        let works: Vec<_> = (0..10_000)
            .map(|token| of(&settings, "1b4e28ba", token))
            .collect();
        let mean_ms = works.iter().map(|work| work.duration_ms).sum::<u64>() / 10_000;
        assert!((17_000..18_000).contains(&mean_ms), "{mean_ms}");
        assert!(
            works
                .iter()
                .all(|work| (5_000..30_000).contains(&work.duration_ms))
        );
        let failures = works.iter().filter(|work| work.fails).count();
        assert!((2_300..2_700).contains(&failures), "{failures}");
        let never = Settings::default();
        assert!((0..10_000).all(|token| !of(&never, "1b4e28ba", token).fails));
    }
}
