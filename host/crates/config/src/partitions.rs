//! Partitions of a replicated service: the `partitions`, `by` and `across` keys of
//! `[service.NAME.replicated]`, and group names.
//!
//! Each partition is a separate group with a separate leader.
//! [`values::partition`](bookshop_values::partition) maps calls to partitions.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use super::error::{InvalidValue, KeyLocation, LocatedValue};
use super::kind::Kind;
use super::name::{ServiceName, is_kebab};
use super::replicated::{Query, read_functions};
use super::section::Section;
use super::{Config, HostName, Replicated, ServiceConfig};
use bookshop_types::interface::FunctionName;

/// How a service is partitioned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Partitions {
    /// Number of partitions: 1 to 64.
    pub count: u32,
    /// The partition key: an argument, or a field of a record argument.
    pub by: String,
    /// Queries that are sent to all partitions.
    pub across: Vec<Query>,
}

impl Partitions {
    /// Returns whether `function` is sent to all partitions. This is a linear search, so avoid it
    /// on the per-call path.
    #[must_use]
    pub fn is_across(&self, function: &FunctionName) -> bool {
        self.across.iter().any(|query| query.matches(function))
    }

    /// Returns `None` if the service is not partitioned, or after reporting a problem.
    pub(super) fn read(section: &Section<'_>, queries: &[Query]) -> Option<Self> {
        let count: u32 = section.count("partitions");
        let by = section.text("by", |text| match is_kebab(text) {
            true => Ok(text.to_owned()),
            false => Err(Kind::Name.invalid(text, None)),
        });
        let across = read_functions(section, "across");
        for LocatedValue { value, place } in &across {
            if !queries.iter().any(|query| query.covers(value)) {
                let message = format!(
                    "\"{value}\" is not in queries; only read-only functions can be sent to all partitions, so add it to queries or remove it here"
                );
                section.problem(place, message);
            }
        }
        let is_written = |key| section.place_if_present(key);
        if is_written("partitions").is_none() {
            if let Some(place) = is_written("by").or_else(|| is_written("across")) {
                let message = "the service is not partitioned; write partitions = 8, for example, or remove this key";
                section.problem(&place, message);
            }
            return None;
        }
        if count > 1 && is_written("by").is_none() {
            let place: KeyLocation =
                is_written("partitions").unwrap_or_else(|| section.place.clone());
            let message = "by is missing: it names the argument that selects a call's partition; add by = \"order-id\", for example";
            section.problem(&place, message);
        }
        Some(Self {
            count,
            by: by?.value,
            across: across.into_iter().map(|at| at.value).collect(),
        })
    }
}

/// The name of a group: its service, plus its partition if the service is partitioned. Displays as
/// `orders` or `orders:3`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupName {
    /// The service.
    pub service: ServiceName,
    /// The zero-based partition index.
    pub partition: Option<u32>,
}

impl GroupName {
    /// Returns the service part of a group name.
    #[must_use]
    pub fn service_of(group: &str) -> &str {
        group.split_once(':').map_or(group, |(service, _)| service)
    }

    /// Returns the group's index among the groups of its service.
    #[must_use]
    pub fn place(&self) -> u32 {
        self.partition.unwrap_or(0)
    }
}

impl fmt::Display for GroupName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.partition {
            Some(partition) => write!(formatter, "{}:{}", self.service, partition + 1),
            None => write!(formatter, "{}", self.service),
        }
    }
}

impl FromStr for GroupName {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let service: ServiceName = Self::service_of(text).parse()?;
        let partition = text.split_once(':').map(|(_, number)| {
            let partition = number.parse().ok().and_then(|it: u32| it.checked_sub(1));
            partition.ok_or_else(|| InvalidValue(format!(
                "{text:?} is not a partition; write SERVICE:NUMBER as shown by `status`, for example \"{service}:1\""
            )))
        });
        Ok(Self {
            partition: partition.transpose()?,
            service,
        })
    }
}

impl ServiceConfig {
    /// Returns the service's groups in partition order. Empty if the service is not replicated.
    pub fn groups(&self) -> impl Iterator<Item = GroupName> {
        let partitions = self.replicated.as_ref().map_or(0, Replicated::groups);
        (0..partitions).map(move |partition| GroupName {
            service: self.name.clone(),
            partition: self.partitions().map(|_| partition),
        })
    }

    /// Returns the partitioning, if any.
    #[must_use]
    pub fn partitions(&self) -> Option<&Partitions> {
        self.replicated.as_ref()?.partitions.as_ref()
    }

    /// Returns the hosts of a group in order of leadership preference. Successive partitions start
    /// with successive hosts.
    #[must_use]
    pub fn hosts_of(&self, group: &GroupName) -> Vec<HostName> {
        let mut hosts = self.hosts.clone();
        let first = group.place() as usize % hosts.len().max(1);
        hosts.rotate_left(first);
        hosts
    }
}

impl Config {
    /// Returns the replicated services whose partitioning does not match the stored `groups`, each
    /// with the reason and a fix.
    pub fn misdivided<'a>(
        &self,
        groups: impl Iterator<Item = &'a str>,
    ) -> BTreeMap<String, String> {
        let mut groups: Vec<&str> = groups.collect();
        // Sort so that the last partition, which gives the count, comes last.
        groups.sort_by_key(|group| group.parse::<GroupName>().ok());
        let misfit = |group: &str| {
            let service = self.service(GroupName::service_of(group))?;
            let is_divided = service.replicated.as_ref()?.partitions.is_some();
            let reason = match group.parse::<GroupName>() {
                Ok(name) if service.groups().any(|it| it == name) => return None,
                Ok(name) => match (name.partition.map(|last| last + 1), is_divided) {
                    (Some(count), true) => format!("has {count} partitions, and that number cannot be reduced; write partitions = {count}, or more"),
                    (Some(count), false) => format!("is partitioned; write partitions = {count}, and restore the previous value of by"),
                    (None, _) => "was written without by, so its keys cannot be assigned to partitions; remove partitions, by and across, or create a partitioned service under another name and copy the data through its functions".to_owned(),
                },
                Err(_) => format!("has a group {group} of a kind that this version cannot read; run the version that wrote it"),
            };
            let name = service.name.to_string();
            let reason = format!("the state of service {name} {reason}");
            Some((name, reason))
        };
        groups.into_iter().filter_map(misfit).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_are_named_after_service_and_partition() {
        for (text, partition) in [
            ("orders", None),
            ("orders:1", Some(0)),
            ("orders:64", Some(63)),
        ] {
            let name: GroupName = text.parse().expect(text);
            assert_eq!(
                (name.service.as_str(), name.partition),
                ("orders", partition)
            );
            assert_eq!(name.to_string(), text);
        }
        for wrong in ["Orders", "orders:", "orders:0", "orders:1-of-8"] {
            assert!(wrong.parse::<GroupName>().is_err(), "{wrong}");
        }
    }
}
