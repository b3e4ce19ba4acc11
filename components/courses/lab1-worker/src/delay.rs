//! The duration of the simulated work.

use std::time::Duration;

/// Default delay.
const DEFAULT: Duration = Duration::from_secs(2);
/// Maximum duration of a call to any service.
const SECONDS_MAX: f64 = 3600.0;

/// Parses `delay-seconds` into nanoseconds.
///
/// # Errors
/// The value is not a number from 0 to 3600. The message is for the operator.
pub fn nanoseconds(configured: Option<&str>) -> Result<u64, String> {
    let delay = match configured {
        None => DEFAULT,
        Some(text) => {
            let seconds = text.parse().ok();
            let seconds = seconds.filter(|seconds| (0.0..=SECONDS_MAX).contains(seconds));
            let seconds = seconds.ok_or_else(|| {
                format!("config.delay-seconds is {text:?}; use a number from 0 to {SECONDS_MAX}")
            })?;
            Duration::from_secs_f64(seconds)
        }
    };
    Ok(u64::try_from(delay.as_nanos()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_two_seconds_or_what_is_configured() {
        let check = |text, expected| assert_eq!(nanoseconds(text), Ok(expected));
        check(None, 2_000_000_000);
        check(Some("0"), 0);
        check(Some("0.05"), 50_000_000);
        check(Some("3600"), 3_600_000_000_000);
    }

    #[test]
    fn what_is_no_time_is_refused_by_name() {
        for text in ["", "-1", "3601", "2s", "NaN", "inf"] {
            let error = nanoseconds(Some(text)).expect_err(text);
            assert!(error.contains("config.delay-seconds"), "{error}");
        }
    }
}
