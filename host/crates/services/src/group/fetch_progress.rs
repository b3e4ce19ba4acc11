//! The progress, as shown to operators, of a replica that lags so far that it fetches a snapshot.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A snapshot transfer in progress.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchProgress {
    /// The source host.
    pub from: String,
    /// Bytes received so far.
    pub bytes: u64,
    /// The approximate total, once known.
    pub total_bytes: Option<u64>,
    /// The reason the transfer is stalled, or why the last attempt failed before a retry.
    pub problem: Option<String>,
}

impl FetchProgress {
    /// Returns the progress in percent. The counts are approximate, so it is capped at 99.
    #[must_use]
    pub fn percent(&self) -> Option<u64> {
        let total = self.total_bytes.filter(|total| *total > 0)?;
        let percent = u128::from(self.bytes) * 100 / u128::from(total);
        Some(u64::try_from(percent).unwrap_or(99).min(99))
    }
}

/// Formats the suffix of a replica's status, such as `fetching, 43 %`.
impl fmt::Display for FetchProgress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("fetching")?;
        match self.percent() {
            Some(percent) => write!(formatter, ", {percent} %"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_shown_in_percent_as_soon_as_that_is_known_and_is_never_done() {
        let check = |bytes, total_bytes, expected: &str| {
            let fetching = FetchProgress {
                bytes,
                total_bytes,
                ..FetchProgress::default()
            };
            assert_eq!(fetching.to_string(), expected);
        };
        check(5, None, "fetching");
        check(5, Some(0), "fetching");
        check(0, Some(200), "fetching, 0 %");
        check(87, Some(200), "fetching, 43 %");
        check(u64::MAX, Some(200), "fetching, 99 %");
    }
}
