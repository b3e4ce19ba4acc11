//! Changes that a new cluster file may not make to a running cluster, with their locations in the
//! file.

use super::StoredService;
use bookshop_config::builtin::CONTROL;
use bookshop_config::{Config, Problem, ServiceConfig};
use bookshop_os::disk::resolved;
use std::path::Path;
use toml::de::{DeTable, DeValue};

/// Whether a change may lose stored data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DataLossPolicy {
    /// No data may be lost.
    Refused,
    /// The operator has accepted data loss.
    Accepted,
}

/// Returns the problems that prevent changing `before` to `after`, whose source is `text`.
///
/// `kept_in` is the hosts' actual data directory, if known, which may differ from the one in
/// `before`. `stored` is the state that the hosts have.
#[must_use]
pub fn refusals(
    before: &Config,
    after: &Config,
    text: &str,
    losses: DataLossPolicy,
    kept_in: Option<&Path>,
    stored: &[StoredService],
) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut refuse = |path: &[&str], message: String| {
        problems.push(problem(after, text, path, message));
    };
    let (was, is) = (&before.cluster, &after.cluster);
    if was.name != is.name {
        let message = format!(
            "a running cluster cannot be renamed, because its name is in the hosts' certificates; write name = \"{}\"",
            was.name
        );
        refuse(&["cluster", "name"], message);
    }
    // The hosts may already have been stopped, moved and restarted in the new directory.
    let is_there = kept_in.is_some_and(|folder| resolved(&is.data) == folder);
    if was.data != is.data && !is_there {
        let message = format!(
            "the data directory of running hosts cannot change from {}; to move it, stop all hosts, move the directory, and start them with this file",
            kept_in.unwrap_or(&was.data).display()
        );
        refuse(&["cluster", "data"], message);
    }
    if was.control && !is.control {
        refuse(
            &["cluster", "control"],
            "control cannot be turned off once enabled; write control = true".into(),
        );
    }
    for service in stored {
        let (noun, name) = (service.kind.as_str(), service.name.as_str());
        if let Some(heir) = service.heir(after) {
            if let Some(message) = stranded(service, heir) {
                refuse(&[noun, name, "hosts"], message);
            }
            if let Some(message) = divided(service, heir, after) {
                refuse(&["service", name, "replicated", "partitions"], message);
            }
            continue;
        }
        // Removing the implicit `control` service is already rejected above.
        let is_control = was.control && name == CONTROL;
        if losses == DataLossPolicy::Refused && !service.is_being_removed && !is_control {
            let what = match after.service(name) {
                None => "is no longer in the file".to_owned(),
                Some(other) if other.noun() != noun => {
                    let mut nouns = [noun, other.noun()];
                    nouns.sort_unstable();
                    format!("has changed between {}", nouns.join(" and "))
                }
                Some(_) => "is no longer replicated".to_owned(),
            };
            let message = format!(
                "{what}, so all its data would be lost; make a backup (`bookshop-host backup`), then pass --accept-data-loss"
            );
            refuse(&[noun, name], message);
        }
    }
    problems
}

/// Checks that existing partitions and the partition key are preserved.
fn divided(stored: &StoredService, after: &ServiceConfig, file: &Config) -> Option<String> {
    let groups = stored.groups.keys().map(String::as_str);
    if let Some((_, reason)) = file.misdivided(groups).pop_first() {
        return Some(reason);
    }
    let by = stored.by.as_ref()?;
    (*by != after.partitions()?.by).then(|| {
        format!("changing the partition key would route calls to partitions that do not hold their data; write by = \"{by}\"")
    })
}

/// Checks that each group keeps at least one host that has its state, which it needs in order to
/// move.
fn stranded(stored: &StoredService, after: &ServiceConfig) -> Option<String> {
    let stays = |host: &String| after.hosts.iter().any(|it| it.as_str() == host);
    let mut holders = stored.groups.values();
    let holders = holders.find(|hosts| !hosts.is_empty() && !hosts.iter().any(stays))?;
    let hosts: Vec<&str> = holders.iter().map(String::as_str).collect();
    Some(format!(
        "none of the hosts that have its state ({}) remains; change the hosts in two steps, keeping one of them each time",
        hosts.join(", ")
    ))
}

fn problem(config: &Config, text: &str, path: &[&str], message: String) -> Problem {
    let place = place(text, path);
    Problem {
        file: config.path.clone(),
        line: place.map(|(line, _)| line),
        column: place.map(|(_, column)| column),
        key: Some(path.join(".")),
        message,
    }
}

/// Returns the one-based line and column of a key, or of the nearest enclosing table in the file,
/// if any.
fn place(text: &str, path: &[&str]) -> Option<(usize, usize)> {
    let document = DeTable::parse(text).ok()?;
    let (mut table, mut offset) = (document.get_ref(), None);
    for name in path {
        let Some((key, value)) = table.get_key_value(*name) else {
            break;
        };
        offset = Some(key.span().start);
        let DeValue::Table(inner) = value.get_ref() else {
            break;
        };
        table = inner;
    }
    let before = text.get(..offset?)?;
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    let column = before[line_start..].chars().count() + 1;
    Some((before.matches('\n').count() + 1, column))
}
