//! Describes what a new cluster file changes, and which changes are not allowed.
//!
//! This module does no I/O. It turns two parsed files and their component digests into a list of
//! changes. [`keys`] flattens each section, and [`refusal`] decides what is rejected.

use crate::registry::Component;
use bookshop_config::{Config, HostName, ServiceConfig};
use serde::{Deserialize, Serialize};
use std::fmt;

mod keys;
mod refusal;
mod stored_state;

pub use refusal::{DataLossPolicy, refusals};
pub use stored_state::StoredService;

const BEGINS_EMPTY: &str = "it begins empty";

/// A cluster file with its components.
#[derive(Debug, Clone, Copy)]
pub struct Side<'a> {
    /// The file.
    pub config: &'a Config,
    /// The components of its services.
    pub components: &'a [Component],
}

/// One change. Displays as a line: `~ service fraud-detection: limits.memory 32MiB → 64MiB`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The section that changes: `cluster`, `telemetry`, `chaos`, `host alpha`, `service database`.
    pub section: String,
    /// The changed key, or `None` if the whole section is added or removed.
    pub key: Option<String>,
    /// The old value, if any.
    pub before: Option<String>,
    /// The new value, if any.
    pub after: Option<String>,
    /// Any consequence beyond hosts applying the change.
    pub effect: Option<String>,
}

/// The kind of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sign {
    /// The section is added.
    Added,
    /// The section is removed.
    Removed,
    /// A key has changed.
    Changed,
}

impl Change {
    /// Returns the kind of the change.
    #[must_use]
    pub fn sign(&self) -> Sign {
        match (&self.key, &self.after) {
            (Some(_), _) => Sign::Changed,
            (None, Some(_)) => Sign::Added,
            (None, None) => Sign::Removed,
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            section,
            key,
            before,
            after,
            effect,
        } = self;
        let shown = |value: &Option<String>| match (value, key.as_deref()) {
            (None, _) => "unset".to_owned(),
            // Show the short form of the digest.
            (Some(digest), Some(keys::COMPONENT)) => digest.chars().take(12).collect(),
            (Some(value), _) => value.clone(),
        };
        let is_hidden = |value: &Option<String>| value.as_deref() == Some(keys::HIDDEN);
        match (self.sign(), key) {
            (Sign::Changed, Some(key)) if is_hidden(before) && is_hidden(after) => {
                write!(f, "~ {section}: {key} changed")?;
            }
            (Sign::Changed, Some(key)) => {
                write!(f, "~ {section}: {key} {} → {}", shown(before), shown(after))?;
            }
            (Sign::Removed, _) => write!(f, "- {section}")?,
            (Sign::Added | Sign::Changed, _) => write!(f, "+ {section} ({})", shown(after))?,
        }
        match effect {
            Some(effect) => write!(f, "; {effect}"),
            None => Ok(()),
        }
    }
}

/// Returns all differences: cluster-wide settings first, then hosts, then services.
#[must_use]
pub fn difference(before: Side<'_>, after: Side<'_>) -> Vec<Change> {
    let mut changes = Vec::new();
    compare(
        "cluster",
        &keys::cluster(before.config),
        &keys::cluster(after.config),
        |_| None,
        &mut changes,
    );
    compare(
        "telemetry",
        &keys::telemetry(before.config),
        &keys::telemetry(after.config),
        |_| None,
        &mut changes,
    );
    compare(
        "chaos",
        &keys::chaos(before.config),
        &keys::chaos(after.config),
        |_| None,
        &mut changes,
    );
    hosts(before.config, after.config, &mut changes);
    services(before, after, &mut changes);
    changes
}

/// Corrects changes that claim a service starts empty when hosts still have its state.
pub fn note_kept_state(changes: &mut [Change], is_kept: impl Fn(&str) -> bool) {
    for change in changes {
        let name = change.section.rsplit(' ').next().unwrap_or_default();
        if change.effect.as_deref() == Some(BEGINS_EMPTY) && is_kept(name) {
            change.effect = Some("it continues with the data that hosts still have".into());
        }
    }
}

/// Formats changes for the history, one per line, truncated to `bytes_max`.
#[must_use]
pub fn summary(changes: &[Change], bytes_max: usize) -> String {
    let mut summary = String::new();
    for (index, change) in changes.iter().enumerate() {
        let line = change.to_string();
        if index > 0 {
            summary.push('\n');
        }
        let rest = format!("… and {} more", changes.len() - index);
        // Reserve space for the line, the next newline and the count of remaining changes.
        if summary.len() + line.len() + 1 + rest.len() > bytes_max {
            summary.push_str(&rest);
            return summary;
        }
        summary.push_str(&line);
    }
    summary
}

/// Removes `config` values, which may be secrets, from a summary.
#[must_use]
pub fn hide_values(summary: &str) -> String {
    let line = |line: &str| {
        let value = line
            .starts_with("~ service ")
            .then(|| line.find(&format!(": {}", keys::CONFIG)))
            .flatten()
            .and_then(|key| Some(key + line[key..].find('"')?));
        match value {
            Some(value) => {
                let key = line[..value].trim_end().trim_end_matches(" unset →");
                format!("{key} changed")
            }
            None => line.to_owned(),
        }
    };
    let lines: Vec<String> = summary.split('\n').map(line).collect();
    lines.join("\n")
}

/// Adds a change for each key whose value differs.
fn compare(
    section: &str,
    before: &[(String, String)],
    after: &[(String, String)],
    effect: impl Fn(&str) -> Option<String>,
    changes: &mut Vec<Change>,
) {
    let of = |keys: &[(String, String)], key: &str| {
        let found = keys.iter().find(|(name, _)| name == key);
        found.map(|(_, value)| value.clone())
    };
    let is_new = |(key, _): &&(String, String)| of(before, key).is_none();
    for (key, _) in before.iter().chain(after.iter().filter(is_new)) {
        let (was, is) = (of(before, key), of(after, key));
        if was != is {
            changes.push(Change {
                section: section.to_owned(),
                key: Some(key.clone()),
                before: was.map(|value| keys::shown(key, value)),
                after: is.map(|value| keys::shown(key, value)),
                effect: effect(key),
            });
        }
    }
}

fn hosts(before: &Config, after: &Config, changes: &mut Vec<Change>) {
    for host in &before.hosts {
        let section = format!("host {}", host.name);
        match after.host(host.name.as_str()) {
            Some(other) => compare(
                &section,
                &keys::host(host),
                &keys::host(other),
                |_| None,
                changes,
            ),
            None => changes.push(Change {
                section,
                key: None,
                before: Some(host.reached_at()),
                after: None,
                effect: Some("it leaves; stop it once the others run this revision".into()),
            }),
        }
    }
    let is_new = |name: &HostName| before.host(name.as_str()).is_none();
    for host in after.hosts.iter().filter(|host| is_new(&host.name)) {
        changes.push(Change {
            section: format!("host {}", host.name),
            key: None,
            before: None,
            after: Some(host.reached_at()),
            effect: Some("it joins; start it with this file".into()),
        });
    }
}

fn services(before: Side<'_>, after: Side<'_>, changes: &mut Vec<Change>) {
    for service in &before.config.services {
        let section = section(service);
        let Some(other) = after.config.service(service.name.as_str()) else {
            changes.push(Change {
                section,
                key: None,
                before: Some(placed(service)),
                after: None,
                effect: service.replicated.as_ref().map(|_| keeps_nothing(service)),
            });
            continue;
        };
        let effect = |key: &str| match key {
            keys::HOSTS => moves(service, other),
            keys::REPLICAS if other.replicated.is_none() => Some(keeps_nothing(service)),
            keys::REPLICAS if service.replicated.is_none() => Some(BEGINS_EMPTY.into()),
            _ => None,
        };
        let (was, is) = (keys::service(before, service), keys::service(after, other));
        compare(&section, &was, &is, effect, changes);
    }
    let is_new = |service: &&ServiceConfig| before.config.service(service.name.as_str()).is_none();
    for service in after.config.services.iter().filter(is_new) {
        changes.push(Change {
            section: section(service),
            key: None,
            before: None,
            after: Some(placed(service)),
            effect: service.replicated.as_ref().map(|_| BEGINS_EMPTY.to_owned()),
        });
    }
}

fn section(service: &ServiceConfig) -> String {
    format!("{} {}", service.noun(), service.name)
}

fn placed(service: &ServiceConfig) -> String {
    format!("on {}", keys::names(&service.hosts))
}

fn keeps_nothing(service: &ServiceConfig) -> String {
    format!("its data is lost on {}", keys::names(&service.hosts))
}

/// Describes the effect of changing a service's hosts.
fn moves(before: &ServiceConfig, after: &ServiceConfig) -> Option<String> {
    let without = |these: &ServiceConfig, those: &ServiceConfig| -> Vec<HostName> {
        let others = these
            .hosts
            .iter()
            .filter(|host| !those.hosts.contains(host));
        others.cloned().collect()
    };
    let (new, gone) = (without(after, before), without(before, after));
    let is_replicated = before.replicated.is_some() && after.replicated.is_some();
    let (starts, ends) = if is_replicated {
        ("fetches its state and joins", "leaves its group")
    } else {
        ("starts it", "stops it")
    };
    let said = [(new, starts), (gone, ends)]
        .into_iter()
        .filter(|(hosts, _)| !hosts.is_empty())
        .map(|(hosts, verb)| {
            let each: Vec<String> = hosts.iter().map(|host| format!("{host} {verb}")).collect();
            each.join(", ")
        });
    let said: Vec<String> = said.collect();
    (!said.is_empty()).then(|| said.join(", "))
}

#[cfg(test)]
mod tests;
