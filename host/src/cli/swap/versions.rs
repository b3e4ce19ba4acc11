//! A service's current and previous components.

use crate::cli::admin::Admin;
use crate::cli::cluster_state::WITHIN;
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style, TextStyle};
use crate::cli::table::{Cell, Table};
use bookshop_admin::control::ControlStatus;
use bookshop_control::registry::{Component, HostProgress, Outcome, RevisionEntry, Value};
use bookshop_os::Os;
use bookshop_runtime::short_digest;
use serde::Serialize;

/// A component that a service used in one or more revisions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Version {
    /// The component's digest.
    pub digest: String,
    /// The component's size.
    pub bytes: u64,
    /// The first revision that used it.
    pub revision: u64,
    /// The author of that revision.
    pub by: String,
    /// Time of that revision, in Unix milliseconds.
    pub at_ms: u64,
    /// Whether it is active.
    pub is_current: bool,
    /// Its current share of the calls, if it is a canary.
    pub percent: Option<u32>,
    /// Whether it ever received all calls.
    pub was_in_force: bool,
    /// Reasons why hosts could not run it or rolled it back.
    pub failures: Vec<String>,
}

/// Returns a service's components in the retained revisions, newest first.
///
/// # Errors
/// The host does not respond.
pub(super) async fn versions(
    state: &ControlStatus,
    service: &str,
    admin: &Admin,
    os: &Os,
) -> Result<Vec<Version>, Failure> {
    let mut revisions = Vec::new();
    for entry in state.history.iter().filter(|it| it.has_config) {
        let path = format!("/v1/control/revisions/{}", entry.revision);
        let value: Value = admin.get(os, &path, WITHIN).await?;
        let component = value
            .components
            .into_iter()
            .find(|it| it.service == service);
        revisions.extend(component.map(|component| (entry.clone(), component)));
    }
    Ok(collected(&revisions, &state.standings))
}

/// Derives the versions from the revisions, which are newest first and paired with the service's
/// component.
fn collected(revisions: &[(RevisionEntry, Component)], standings: &[HostProgress]) -> Vec<Version> {
    let mut versions: Vec<Version> = Vec::new();
    // Indexes of the versions in the next newer revision.
    let mut newer: Vec<usize> = Vec::new();
    for (place, (entry, component)) in revisions.iter().enumerate() {
        let mut these = Vec::new();
        for named in component.named() {
            let canary = component.canary.as_ref();
            let is_canary = canary.is_some_and(|it| it.digest == named.digest);
            let known = newer
                .iter()
                .find(|it| versions[**it].digest == named.digest);
            let index = known.copied().unwrap_or_else(|| {
                versions.push(Version {
                    digest: named.digest.clone(),
                    bytes: named.bytes,
                    revision: entry.revision,
                    by: String::new(),
                    at_ms: 0,
                    is_current: place == 0 && !is_canary,
                    percent: canary
                        .map(|it| it.percent)
                        .filter(|_| place == 0 && is_canary),
                    was_in_force: false,
                    failures: failures(standings, entry.revision),
                });
                versions.len() - 1
            });
            let version = &mut versions[index];
            // The oldest revision in the run is the one that introduced the version.
            version.revision = entry.revision;
            version.by.clone_from(&entry.applied_by);
            version.at_ms = entry.applied_at_ms;
            version.was_in_force |= !is_canary;
            these.push(index);
        }
        if let Some((next, after)) = place.checked_sub(1).map(|place| &revisions[place])
            && let Some(withdrawal) = &next.withdrawal
            && withdrawal.service == component.service
        {
            for index in &these {
                let version = &mut versions[*index];
                if after.named().all(|it| it.digest != version.digest)
                    && version.failures.is_empty()
                {
                    version.failures.push(withdrawal.to_string());
                }
            }
        }
        newer = these;
    }
    versions.sort_by_key(|version| std::cmp::Reverse(version.revision));
    versions
}

fn failures(standings: &[HostProgress], revision: u64) -> Vec<String> {
    let failed = |standing: &HostProgress| match &standing.outcome {
        Outcome::Failed(reason) if standing.revision == revision => {
            Some(format!("{}: {reason}", standing.host))
        }
        Outcome::Failed(_) | Outcome::Running | Outcome::Ready => None,
    };
    standings.iter().filter_map(failed).collect()
}

/// Formats the versions as a table.
pub(super) fn table(versions: &[Version], now_ms: u64, style: Style) -> String {
    let mut table = Table::new(&[">REVISION", "SHA-256", ">SIZE", "BY", "WHEN", "STATE"]);
    for version in versions {
        let state = match (version.failures.as_slice(), version) {
            (
                [],
                Version {
                    percent: Some(percent),
                    ..
                },
            ) => Cell::new(TextStyle::Warn, format!("canary, {percent} % of the calls")),
            (
                [],
                Version {
                    is_current: true, ..
                },
            ) => Cell::new(TextStyle::Good, "active"),
            (
                [],
                Version {
                    was_in_force: false,
                    ..
                },
            ) => "former canary".into(),
            ([], _) => "before".into(),
            (failures, _) => Cell::new(TextStyle::Bad, format!("failed: {}", failures.join("; "))),
        };
        let seconds = now_ms.saturating_sub(version.at_ms) / 1_000;
        table.row([
            version.revision.to_string().into(),
            short_digest(&version.digest).into(),
            output::size(version.bytes).into(),
            version.by.as_str().into(),
            format!("{} ago", output::uptime(seconds)).into(),
            state,
        ]);
    }
    table.lines(style).join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_control::registry::Canary;
    use expect_test::{Expect, expect};
    use serde_json::json;

    /// Returns a revision whose component and optional canary have digests made by repeating a
    /// string.
    fn revision(
        number: u64,
        by: &str,
        digit: &str,
        canary: Option<(&str, u32)>,
        summary: &str,
    ) -> (RevisionEntry, Component) {
        let entry = json!({ "revision": number, "applied_by": by, "applied_at_ms": number * 1_000, "summary": summary, "has_config": true });
        let entry = serde_json::from_value(entry).expect("an entry");
        let canary = canary.map(|(digit, percent)| Canary {
            digest: digit.repeat(32),
            bytes: 4096,
            percent,
            then: vec![100],
            every_ms: 1_000,
        });
        let component = Component {
            service: "a".into(),
            digest: digit.repeat(32),
            bytes: 2048,
            canary,
        };
        (entry, component)
    }

    #[track_caller]
    fn check(
        revisions: &[(RevisionEntry, Component)],
        standings: &[HostProgress],
        expected: Expect,
    ) {
        let versions = collected(revisions, standings);
        expected.assert_eq(&table(&versions, 10_000, Style::PLAIN));
    }

    #[test]
    fn versions_are_listed_with_what_became_of_each() {
        let failed = HostProgress {
            host: "beta".into(),
            revision: 3,
            outcome: Outcome::Failed("it exports no function check".into()),
            at_ms: 0,
        };
        let revisions = [
            revision(5, "ann", "ab", None, ""),
            revision(4, "ann", "ab", None, ""),
            revision(3, "bob", "cd", None, ""),
            revision(1, "ann", "ef", None, ""),
        ];
        check(
            &revisions,
            &[failed],
            expect![[r#"
            REVISION  SHA-256          SIZE  BY   WHEN     STATE
                   4  abababababab  2.0 KiB  ann  6 s ago  active
                   3  cdcdcdcdcdcd  2.0 KiB  bob  7 s ago  failed: beta: it exports no function check
                   1  efefefefefef  2.0 KiB  ann  9 s ago  before"#]],
        );
    }

    #[test]
    fn a_canary_is_listed_beside_what_is_in_force() {
        let revisions = [
            revision(2, "ann", "ef", Some(("ab", 5)), ""),
            revision(1, "ann", "ef", None, ""),
        ];
        check(
            &revisions,
            &[],
            expect![[r#"
                REVISION  SHA-256          SIZE  BY   WHEN     STATE
                       2  abababababab  4.0 KiB  ann  8 s ago  canary, 5 % of the calls
                       1  efefefefefef  2.0 KiB  ann  9 s ago  active"#]],
        );
    }

    #[test]
    fn a_canary_that_got_all_calls_is_in_force_and_nothing_failed() {
        let revisions = [
            revision(
                3,
                "host:beta",
                "ab",
                None,
                "a: abab, which was the canary, gets all calls",
            ),
            revision(2, "ann", "ef", Some(("ab", 50)), ""),
            revision(1, "ann", "ef", None, ""),
        ];
        check(
            &revisions,
            &[],
            expect![[r#"
            REVISION  SHA-256          SIZE  BY   WHEN     STATE
                   2  abababababab  2.0 KiB  ann  8 s ago  active
                   1  efefefefefef  2.0 KiB  ann  9 s ago  before"#]],
        );
    }

    #[test]
    fn what_hosts_took_back_says_why() {
        let revisions = [
            revision(
                6,
                "host:beta",
                "ef",
                None,
                "a: as before, since on beta: 3 of 9 calls failed",
            ),
            revision(5, "ann", "cd", None, ""),
            revision(
                4,
                "host:beta",
                "ef",
                None,
                "a: the canary is withdrawn, since on beta: 3 of 5 calls failed",
            ),
            revision(3, "host:alpha", "ef", Some(("ab", 25)), ""),
            revision(2, "ann", "ef", Some(("ab", 5)), ""),
            revision(1, "ann", "ef", None, ""),
        ];
        check(
            &revisions,
            &[],
            expect![[r#"
                REVISION  SHA-256          SIZE  BY         WHEN     STATE
                       6  efefefefefef  2.0 KiB  host:beta  4 s ago  active
                       5  cdcdcdcdcdcd  2.0 KiB  ann        5 s ago  failed: a: rolled back by beta: 3 of 9 calls failed
                       2  abababababab  4.0 KiB  ann        8 s ago  failed: a: canary withdrawn by beta: 3 of 5 calls failed
                       1  efefefefefef  2.0 KiB  ann        9 s ago  before"#]],
        );
    }
}
