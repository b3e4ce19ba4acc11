//! Log filter options and their conversion to a request query.

use crate::cli::failure::Failure;
use bookshop_config::{ServiceName, duration};
use bookshop_os::Os;
use clap::Args;
use std::fmt::Write;
use std::time::Duration;
use time::{Date, Month, PrimitiveDateTime, Time};

#[derive(Debug, Args)]
pub(super) struct Wanted {
    /// Show only lines since this time: a duration such as 10min, or a full or partial UTC
    /// timestamp
    #[arg(long, value_name = "WHEN", value_parser = since)]
    since: Option<Since>,
    /// Show only lines of this severity or higher
    #[arg(long, value_name = "LEVEL", value_parser = ["trace", "debug", "info", "warn", "error"])]
    level: Option<String>,
    /// Show only lines whose message or fields contain this text, ignoring case
    #[arg(long, value_name = "TEXT")]
    grep: Option<String>,
}

/// A start time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Since {
    /// Relative to now.
    Ago(Duration),
    /// Absolute, in Unix milliseconds.
    Moment(u64),
}

impl Wanted {
    /// Returns whether a start time is set, which also determines the number of lines.
    #[must_use]
    pub(crate) fn has_begin(&self) -> bool {
        self.since.is_some()
    }

    /// Returns the query parameters to append to a request.
    ///
    /// # Errors
    /// The search string is too long.
    pub(super) fn query(&self, services: &[ServiceName], os: &Os) -> Result<String, Failure> {
        /// The maximum length of a log line.
        const TEXT_BYTES_MAX: usize = 8 << 10;
        let mut query = String::new();
        if !services.is_empty() {
            let names: Vec<&str> = services.iter().map(ServiceName::as_str).collect();
            query = format!("&service={}", names.join(","));
        }
        if let Some(level) = &self.level {
            query.push_str("&level=");
            query.push_str(level);
        }
        if let Some(since) = self.since {
            let since_ms = match since {
                Since::Ago(time) => os.clock.wall().saturating_sub(time).as_millis(),
                Since::Moment(wall_ms) => wall_ms.into(),
            };
            query.push_str(&format!("&since_ms={since_ms}"));
        }
        if let Some(text) = &self.grep {
            if text.len() > TEXT_BYTES_MAX {
                return Err(Failure::usage(
                    "the --grep text is longer than any log line",
                ));
            }
            query.push_str("&grep=");
            for byte in text.bytes() {
                match byte.is_ascii_alphanumeric() {
                    true => query.push(char::from(byte)),
                    // Writing to a string cannot fail.
                    false => drop(write!(query, "%{byte:02X}")),
                }
            }
        }
        Ok(query)
    }
}

fn since(text: &str) -> Result<Since, String> {
    if let Ok(time) = duration::parse(text) {
        return Ok(Since::Ago(time));
    }
    moment(text).map(Since::Moment).ok_or_else(|| {
        "expected a duration such as 10min or 2h, or a UTC time such as 2026-12-18T18:19".to_owned()
    })
}

/// Parses a UTC date with an optional, possibly partial, time.
fn moment(text: &str) -> Option<u64> {
    let (day, time) = match text.trim_end_matches('Z').split_once(['T', ' ']) {
        Some((day, time)) => (day, time),
        None => (text, "00:00"),
    };
    let mut day = day.splitn(3, '-');
    let year = day.next()?.parse().ok()?;
    let month = Month::try_from(day.next()?.parse::<u8>().ok()?).ok()?;
    let day = Date::from_calendar_date(year, month, day.next()?.parse().ok()?).ok()?;
    let (time, milliseconds) = time.split_once('.').unwrap_or((time, "0"));
    let mut parts = time.splitn(3, ':');
    let mut part = || parts.next().map_or(Some(0), |part| part.parse::<u8>().ok());
    let time = Time::from_hms(part()?, part()?, part()?).ok()?;
    let seconds = PrimitiveDateTime::new(day, time).assume_utc();
    let seconds = u64::try_from(seconds.unix_timestamp()).ok()?;
    // `.5` is 500 ms.
    let milliseconds = format!("{milliseconds:0<3}");
    let milliseconds = milliseconds.get(..3)?.parse::<u64>().ok()?;
    Some(seconds * 1000 + milliseconds)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_telemetry::timestamp;

    #[test]
    fn a_time_ago_and_the_moment_of_a_line_are_understood() {
        assert_eq!(since("10min"), Ok(Since::Ago(Duration::from_secs(600))));
        let check = |text: &str, expected: &str| {
            let moment = moment(text).map(timestamp);
            assert_eq!(moment.as_deref(), Some(expected), "{text}");
        };
        check("2026-12-18T18:19:09.123Z", "2026-12-18T18:19:09.123Z");
        check("2026-12-18 18:19", "2026-12-18T18:19:00.000Z");
        check("2026-12-18T18:19:09.5", "2026-12-18T18:19:09.500Z");
        check("2026-12-18", "2026-12-18T00:00:00.000Z");
        for text in [
            "",
            "10",
            "yesterday",
            "2026-13-01",
            "2026-12-18T25:00",
            "1960-01-01",
            "2026-12-18T1:2:3.x",
        ] {
            assert!(since(text).is_err(), "{text}");
        }
    }

    #[test]
    fn any_text_can_be_looked_for() {
        let wanted = Wanted {
            since: Some(Since::Moment(7)),
            level: Some("warn".into()),
            grep: Some("a&b=ü 1".into()),
        };
        let services = ["payment", "host"].map(|name| name.parse().expect("a name"));
        let query = wanted
            .query(&services, &Os::real())
            .expect("the search string is short");
        assert_eq!(
            query,
            "&service=payment,host&level=warn&since_ms=7&grep=a%26b%3D%C3%BC%201"
        );
    }
}
