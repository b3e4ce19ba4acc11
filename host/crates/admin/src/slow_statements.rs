//! `GET /v1/slow-statements`: the slow SQL statements of all services, merged over all hosts.

use crate::{Admin, traces};
use bookshop_telemetry::statements::{SLOW_THRESHOLD, SlowStatement, SlowStatements};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Maximum number of statements in a merged response.
const LISTED_MAX: usize = 200;

/// The response to `GET /v1/slow-statements`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    threshold_ms: u64,
    /// The longest first.
    statements: Vec<Entry>,
    /// The hosts that did not respond.
    silent: Vec<String>,
}

/// One statement of one service.
#[derive(Debug, Serialize, Deserialize)]
struct Entry {
    service: String,
    /// The hosts on which the service waited for it.
    hosts: Vec<String>,
    #[serde(flatten)]
    runs: SlowStatement,
}

/// Lists the slow statements of all hosts, or of this host if `is_local`.
pub(crate) async fn list(admin: &Admin, is_local: bool) -> Report {
    let (others, silent) = match is_local {
        true => (Vec::new(), Vec::new()),
        false => traces::ask::<Report>(admin, "/v1/slow-statements?scope=host").await,
    };
    let own = admin.services.iter().flat_map(|slot| {
        let slow: &SlowStatements = slot.service.capabilities.get();
        slow.list().into_iter().map(|runs| Entry {
            service: slot.service.name.to_string(),
            hosts: vec![admin.host.to_string()],
            runs,
        })
    });
    let others = others.into_iter().flat_map(|report| report.statements);
    Report {
        threshold_ms: u64::try_from(SLOW_THRESHOLD.as_millis()).unwrap_or(u64::MAX),
        statements: merge(own.chain(others)),
        silent,
    }
}

fn merge(entries: impl Iterator<Item = Entry>) -> Vec<Entry> {
    let mut merged = BTreeMap::<(String, String), Entry>::new();
    for entry in entries {
        let key = (entry.service.clone(), entry.runs.sql.clone());
        if let Some(known) = merged.get_mut(&key) {
            known.runs.merge(&entry.runs);
            known.hosts.extend(entry.hosts);
            known.hosts.sort_unstable();
        } else {
            merged.insert(key, entry);
        }
    }
    let mut entries: Vec<Entry> = merged.into_values().collect();
    entries.sort_by_key(|entry| Reverse(entry.runs.longest_us));
    entries.truncate(LISTED_MAX);
    entries
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(service: &str, host: &str, took_us: u64, at_ms: u64) -> Entry {
        Entry {
            service: service.to_owned(),
            hosts: vec![host.to_owned()],
            runs: SlowStatement {
                sql: "SELECT ?".to_owned(),
                count: 1,
                longest_us: took_us,
                last_us: took_us,
                last_at_ms: at_ms,
            },
        }
    }

    #[test]
    fn a_statement_of_one_service_is_merged_over_hosts() {
        let entries = [
            entry("shop", "beta", 60, 2),
            entry("blog", "beta", 70, 3),
            entry("shop", "alpha", 90, 1),
        ];
        let [shop, blog] = &merge(entries.into_iter())[..] else {
            panic!("two services have two entries");
        };
        assert_eq!(shop.hosts, ["alpha", "beta"]);
        let runs = &shop.runs;
        assert_eq!((runs.count, runs.longest_us, runs.last_us), (2, 90, 60));
        assert_eq!(blog.runs.count, 1);
    }

    #[test]
    fn only_the_longest_statements_are_listed() {
        let entries = (0..=LISTED_MAX as u64).map(|us| entry(&us.to_string(), "alpha", us, 0));
        let listed = merge(entries);
        assert_eq!(listed.len(), LISTED_MAX);
        assert_eq!(listed.last().map(|it| it.runs.longest_us), Some(1));
    }
}
