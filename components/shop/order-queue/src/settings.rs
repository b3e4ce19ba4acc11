//! The queue's configuration.

use checkout::Misconfigured;
use std::ops::RangeInclusive;

/// Maximum backoff between two attempts, in milliseconds.
pub const BACKOFF_MAX_MS: u64 = 60_000;

/// The queue's settings. The interface documents what they mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// The lease duration.
    pub lease_ms: u64,
    /// Number of leases that an order gets before it is dead.
    pub attempts_max: u32,
    /// The backoff after the first failed attempt.
    pub backoff_ms: u64,
    /// Maximum number of orders in the queue, including dead ones.
    pub depth_max: u64,
    /// Whether only one lease may be outstanding at a time.
    pub exclusive: bool,
    /// The waiting time after which an order is promoted to the next priority.
    pub promote_after_ms: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            lease_ms: 30_000,
            attempts_max: 5,
            backoff_ms: 500,
            depth_max: 100_000,
            exclusive: false,
            promote_after_ms: 600_000,
        }
    }
}

impl Settings {
    /// Reads a service's settings. Missing keys use their defaults.
    ///
    /// # Errors
    /// A key is unknown, or a value is out of range.
    pub fn read(configuration: &[(String, String)]) -> Result<Self, Misconfigured> {
        let mut settings = Self::default();
        for (key, value) in configuration {
            let number = |range| number(key, value, range);
            match key.as_str() {
                "lease-seconds" => settings.lease_ms = number(1..=86_400)? * 1_000,
                "attempts-max" => settings.attempts_max = number(1..=1_000)? as u32,
                "backoff-ms" => settings.backoff_ms = number(1..=BACKOFF_MAX_MS)?,
                "depth-max" => settings.depth_max = number(1..=1_000_000)?,
                "exclusive" => settings.exclusive = flag(key, value)?,
                "promote-after-seconds" => {
                    settings.promote_after_ms = number(1..=31_536_000)? * 1_000;
                }
                _ => {
                    let known = "omitted: the keys are lease-seconds, attempts-max, backoff-ms, depth-max, exclusive and promote-after-seconds";
                    return Err(Misconfigured::new(key, value, known));
                }
            }
        }
        Ok(settings)
    }

    /// Returns the backoff after `attempts` failed attempts.
    pub fn backoff_after_ms(&self, attempts: u32) -> u64 {
        // After sixteen doublings, even one millisecond exceeds the maximum backoff.
        let doublings = attempts.saturating_sub(1).min(16);
        (self.backoff_ms << doublings).min(BACKOFF_MAX_MS)
    }
}

fn number(key: &str, value: &str, range: RangeInclusive<u64>) -> Result<u64, Misconfigured> {
    let number = value.parse().ok().filter(|number| range.contains(number));
    number.ok_or_else(|| {
        let allowed = format!("an integer from {} to {}", range.start(), range.end());
        Misconfigured::new(key, value, &allowed)
    })
}

fn flag(key: &str, value: &str) -> Result<bool, Misconfigured> {
    value
        .parse()
        .map_err(|_| Misconfigured::new(key, value, "true or false"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(key: &str, value: &str) -> Result<Settings, Misconfigured> {
        Settings::read(&[(key.into(), value.into())])
    }

    #[test]
    fn each_key_sets_its_value_and_has_bounds() {
        let default = Settings::default;
        assert_eq!(Settings::read(&[]), Ok(default()));
        let check = |key, least: (&str, Settings), most: (&str, Settings), bad: &[&str]| {
            assert_eq!(read(key, least.0), Ok(least.1));
            assert_eq!(read(key, most.0), Ok(most.1));
            for bad in bad {
                let error = read(key, bad)
                    .expect_err("the value is out of range")
                    .to_string();
                assert!(error.contains(&format!("{key} = {bad:?}")), "{error}");
            }
        };
        let with = |change: fn(&mut Settings)| {
            let mut settings = default();
            change(&mut settings);
            settings
        };
        check(
            "lease-seconds",
            ("1", with(|it| it.lease_ms = 1_000)),
            ("86400", with(|it| it.lease_ms = 86_400_000)),
            &["0", "86401", "-1", "1.5", "soon", ""],
        );
        check(
            "attempts-max",
            ("1", with(|it| it.attempts_max = 1)),
            ("1000", with(|it| it.attempts_max = 1_000)),
            &["0", "1001", "4294967297"],
        );
        check(
            "backoff-ms",
            ("1", with(|it| it.backoff_ms = 1)),
            ("60000", with(|it| it.backoff_ms = 60_000)),
            &["0", "60001"],
        );
        check(
            "depth-max",
            ("1", with(|it| it.depth_max = 1)),
            ("1000000", with(|it| it.depth_max = 1_000_000)),
            &["0", "1000001"],
        );
        check(
            "exclusive",
            ("false", default()),
            ("true", with(|it| it.exclusive = true)),
            &["yes", "1", "TRUE"],
        );
        check(
            "promote-after-seconds",
            ("1", with(|it| it.promote_after_ms = 1_000)),
            (
                "31536000",
                with(|it| it.promote_after_ms = 31_536_000 * 1_000),
            ),
            &["0", "31536001"],
        );
    }

    #[test]
    fn a_key_that_there_is_none_of_is_named() {
        let error = read("lease-second", "30").expect_err("the key is misspelt");
        assert!(error.to_string().contains("lease-second = \"30\""));
    }

    #[test]
    fn the_wait_doubles_until_it_is_a_minute() {
        let settings = Settings::default();
        let waits = [1, 2, 3, 7, 8, 1_000].map(|attempts| settings.backoff_after_ms(attempts));
        assert_eq!(waits, [500, 1_000, 2_000, 32_000, 60_000, 60_000]);
        let patient = Settings {
            backoff_ms: BACKOFF_MAX_MS,
            ..settings
        };
        assert_eq!(patient.backoff_after_ms(u32::MAX), BACKOFF_MAX_MS);
    }
}
