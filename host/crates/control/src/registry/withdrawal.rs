//! The record of a component that a host withdrew from the cluster because it regressed. Stored as
//! a field of the withdrawing revision.
//!
//! Older hosts record a withdrawal only in the revision's summary, and parse it from there. The
//! summary's wording is therefore a stored format, which only this file knows.

use super::{BY_HOST, RevisionEntry};
use serde::{Deserialize, Serialize};
use std::fmt;

/// Separates the withdrawn component from the withdrawing host in a summary.
const SINCE_ON: &str = ", since on ";
/// Marks the rollback of a component that was receiving all calls.
const AS_BEFORE: &str = "as before";
/// Marks the withdrawal of a canary.
const CANARY: &str = "the canary";

/// A withdrawn component and the reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Withdrawal {
    /// The component's service.
    pub service: String,
    /// The host that detected the regression.
    pub host: String,
    /// Whether the component was a canary. Otherwise the previous component has been restored.
    pub canary: bool,
    /// The regression that the host observed.
    pub reason: String,
}

/// The human-readable form.
impl fmt::Display for Withdrawal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            service,
            host,
            canary,
            reason,
        } = self;
        let what = match canary {
            true => "canary withdrawn",
            false => "rolled back",
        };
        write!(formatter, "{service}: {what} by {host}: {reason}")
    }
}

impl Withdrawal {
    /// Returns the summary for the withdrawing revision.
    pub(super) fn summary(&self) -> String {
        let Self {
            service,
            host,
            canary,
            reason,
        } = self;
        let what = match canary {
            true => format!("{CANARY} is withdrawn"),
            false => AS_BEFORE.to_owned(),
        };
        format!("{service}: {what}{SINCE_ON}{host}: {reason}")
    }

    /// Parses a withdrawal from a revision's author and summary. Returns `None` if the revision
    /// withdrew nothing.
    fn recognised(by: &str, summary: &str) -> Option<Self> {
        let host = by.strip_prefix(BY_HOST)?;
        let (what, reason) = summary.split_once(&format!("{SINCE_ON}{host}: "))?;
        let (service, what) = what.split_once(": ")?;
        let canary = what.starts_with(CANARY);
        (canary || what == AS_BEFORE).then(|| Self {
            service: service.to_owned(),
            host: host.to_owned(),
            canary,
            reason: reason.to_owned(),
        })
    }
}

/// A revision entry as sent by the registry or by a host of any version.
#[derive(Deserialize)]
pub(super) struct WireRevisionEntry {
    revision: u64,
    #[serde(alias = "applied-by")]
    applied_by: String,
    #[serde(alias = "applied-at-ms")]
    applied_at_ms: u64,
    summary: String,
    #[serde(alias = "has-config")]
    has_config: bool,
    #[serde(default)]
    withdrawal: Option<Withdrawal>,
}

impl From<WireRevisionEntry> for RevisionEntry {
    fn from(told: WireRevisionEntry) -> Self {
        let recognised = || Withdrawal::recognised(&told.applied_by, &told.summary);
        Self {
            withdrawal: told.withdrawal.or_else(recognised),
            revision: told.revision,
            applied_by: told.applied_by,
            applied_at_ms: told.applied_at_ms,
            summary: told.summary,
            has_config: told.has_config,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Parses the withdrawal of a revision that has only an author and a summary.
    fn told(by: &str, summary: &str) -> Option<Withdrawal> {
        let entry = json!({ "revision": 7, "applied-by": by, "applied-at-ms": 5, "summary": summary, "has-config": true });
        let entry: RevisionEntry = serde_json::from_value(entry).expect("an entry");
        entry.withdrawal
    }

    #[track_caller]
    fn check(by: &str, summary: &str, expected: Option<&str>) {
        let said = told(by, summary).map(|withdrawal| withdrawal.to_string());
        assert_eq!(said.as_deref(), expected);
    }

    #[test]
    fn what_the_first_hosts_wrote_is_recognised() {
        check(
            "host:beta",
            "fraud-detection: as before, since on beta: 3 of 9 calls failed since it runs, and 0.00 % before",
            Some(
                "fraud-detection: rolled back by beta: 3 of 9 calls failed since it runs, and 0.00 % before",
            ),
        );
        check(
            "host:beta",
            "a: the canary 74de49524866 is withdrawn, since on beta: calls take 9 µs",
            Some("a: canary withdrawn by beta: calls take 9 µs"),
        );
        let step = "a: the canary 74de49524866 gets 25 % of the calls";
        check("host:beta", step, None);
        let last = "a: 74de49524866, which was the canary, gets all calls";
        check("host:beta", last, None);
        // Only hosts withdraw components, whatever a user writes in a summary.
        check("ann", "a: as before, since on beta: slow", None);
        check("host:beta", "~ service a: limits.time 1s → 2s", None);
    }

    #[test]
    fn what_is_written_is_recognised_by_hosts_that_know_only_summaries() {
        for canary in [false, true] {
            let withdrawal = Withdrawal {
                service: "a".into(),
                host: "beta".into(),
                canary,
                reason: "slow, since on beta: no, really".into(),
            };
            let summary = withdrawal.summary();
            assert!(summary.contains(", since on ") && summary.starts_with("a: "));
            assert_eq!(told("host:beta", &summary), Some(withdrawal));
        }
    }

    #[test]
    fn the_field_goes_before_the_words() {
        let entry = json!({
            "revision": 7, "applied_by": "host:beta", "applied_at_ms": 5, "has_config": true,
            "summary": "in other words",
            "withdrawal": { "service": "a", "host": "beta", "canary": false, "reason": "slow" },
        });
        let entry: RevisionEntry = serde_json::from_value(entry).expect("an entry");
        let said = entry.withdrawal.as_ref().map(ToString::to_string);
        assert_eq!(said.as_deref(), Some("a: rolled back by beta: slow"));
        // The field survives serialization.
        let again = serde_json::to_value(&entry).expect("JSON");
        assert_eq!(again["withdrawal"]["reason"], "slow");
    }
}
