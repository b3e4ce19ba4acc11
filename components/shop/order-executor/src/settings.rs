//! Configuration of order execution.

use checkout::Misconfigured;
use std::ops::RangeInclusive;

/// The settings.
///
/// | key | default | range | |
/// |---|---|---|---|
/// | `workers` | 16 | 0 to 256 | orders executed concurrently on each host; with 0, orders wait in the queue and can only be cancelled |
/// | `processing-seconds` | 0.05..0.3 | 0 to 3,600 | duration of the simulated work on an order: a number, or a range written with `..` |
/// | `failure-rate` | 0 | 0 to 1 | fraction of attempts that fail after the work and are retried |
/// | `recovery-seconds` | 60 | 1 to 86,400 | interval between scans for orphaned orders |
#[derive(Debug, Clone, PartialEq)]
pub struct Settings {
    /// Number of orders executed concurrently.
    pub workers: usize,
    /// Duration of the work, in seconds.
    pub processing_s: RangeInclusive<f64>,
    /// Fraction of attempts that fail.
    pub failure_rate: f64,
    /// Interval between recovery scans.
    pub recovery_ms: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            workers: 16,
            processing_s: 0.05..=0.3,
            failure_rate: 0.0,
            recovery_ms: 60_000,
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
            let number = |range| number(value, range);
            let allowed = match key.as_str() {
                "workers" => whole(value, 0..=256)
                    .map(|workers| settings.workers = workers as usize)
                    .ok_or("an integer from 0 to 256"),
                "processing-seconds" => span(value)
                    .map(|processing_s| settings.processing_s = processing_s)
                    .ok_or("a number from 0 to 3600, or an ascending range such as 0.05..0.3"),
                "failure-rate" => number(0.0..=1.0)
                    .map(|failure_rate| settings.failure_rate = failure_rate)
                    .ok_or("a number from 0 to 1"),
                "recovery-seconds" => whole(value, 1..=86_400)
                    .map(|seconds| settings.recovery_ms = seconds * 1_000)
                    .ok_or("an integer from 1 to 86400"),
                _ => Err(
                    "omitted: the keys are workers, processing-seconds, failure-rate and recovery-seconds",
                ),
            };
            allowed.map_err(|allowed| Misconfigured::new(key, value, allowed))?;
        }
        Ok(settings)
    }
}

fn whole(value: &str, range: RangeInclusive<u64>) -> Option<u64> {
    value.parse().ok().filter(|number| range.contains(number))
}

/// Parses a number within `range`. This also rejects infinity and `NaN`.
fn number(value: &str, range: RangeInclusive<f64>) -> Option<f64> {
    value
        .trim()
        .parse()
        .ok()
        .filter(|number| range.contains(number))
}

fn span(value: &str) -> Option<RangeInclusive<f64>> {
    let (least, most) = value.split_once("..").unwrap_or((value, value));
    let (least, most) = (number(least, 0.0..=3_600.0)?, number(most, 0.0..=3_600.0)?);
    (least <= most).then_some(least..=most)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(key: &str, value: &str) -> Result<Settings, String> {
        let settings = Settings::read(&[(key.into(), value.into())]);
        settings.map_err(|error| error.to_string())
    }

    #[test]
    fn each_key_sets_its_value_and_has_bounds() {
        let default = Settings::default;
        assert_eq!(Settings::read(&[]), Ok(default()));
        let check = |key, value, expected, bad: &[&str]| {
            assert_eq!(read(key, value), Ok(expected));
            for value in bad {
                let error = read(key, value).expect_err(value);
                assert!(error.starts_with(&format!("{key} = {value:?}")), "{error}");
            }
        };
        let workers = Settings {
            workers: 256,
            ..default()
        };
        check("workers", "256", workers, &["257", "-1", "1.5", ""]);
        let bad = [
            "", "..", "1..", "3..2", "-1..1", "0..3601", "NaN", "inf", "1..2..3",
        ];
        let processing_s = 5.0..=30.0;
        let slow = Settings {
            processing_s,
            ..default()
        };
        check("processing-seconds", "5..30", slow, &bad);
        let processing_s = 0.0..=0.0;
        let fast = Settings {
            processing_s,
            ..default()
        };
        check("processing-seconds", "0", fast, &bad);
        let failing = Settings {
            failure_rate: 0.5,
            ..default()
        };
        check(
            "failure-rate",
            "0.5",
            failing,
            &["1.1", "-0.1", "NaN", "half"],
        );
        let recovery_ms = 1_000;
        let eager = Settings {
            recovery_ms,
            ..default()
        };
        check("recovery-seconds", "1", eager, &["0", "86401", "0.5"]);
        let error = read("worker", "1").expect_err("no such key");
        assert!(error.contains("the keys are workers, "), "{error}");
    }
}
