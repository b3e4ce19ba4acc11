//! Progress of distributing a service's slices among its partitions.

use super::GroupSummary;
use bookshop_config::{GroupName, ServiceConfig};
use bookshop_services::group::GroupStatus;
use bookshop_types::slice::{SLICES, Slice};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Slice counts of one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slices {
    /// Number of slices that the partition serves.
    pub owned: usize,
    /// Number of slices assigned to it by the cluster file.
    pub wanted: usize,
}

impl Slices {
    /// Reads the counts from the most up-to-date replica.
    pub(super) fn of<'a>(
        service: &ServiceConfig,
        name: &GroupName,
        replicas: impl Iterator<Item = &'a GroupStatus>,
    ) -> Option<Self> {
        let count = service.partitions()?.count;
        let newest = replicas.max_by_key(|status| status.position);
        let wanted = Slice::all().filter(|slice| slice.home(count) == name.place());
        Some(Self {
            owned: newest.and_then(|status| status.slices).unwrap_or(0),
            wanted: wanted.count(),
        })
    }
}

/// Returns the services whose slices are still moving, each with a progress message.
#[must_use]
pub fn unsettled(groups: &[GroupSummary]) -> BTreeMap<&str, String> {
    let mut missing: BTreeMap<&str, usize> = BTreeMap::new();
    for group in groups {
        if let Some(slices) = group.slices.filter(|it| it.owned < it.wanted) {
            let service = GroupName::service_of(&group.service);
            *missing.entry(service).or_default() += slices.wanted - slices.owned;
        }
    }
    let line = |count| format!("{count} of its {SLICES} slices have yet to reach their partitions");
    let missing = missing.into_iter();
    missing
        .map(|(service, count)| (service, line(count)))
        .collect()
}
