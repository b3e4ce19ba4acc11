//! The information that hosts exchange about their replicas before the replicas can communicate.

use super::founding::{Founding, Lineage, number};
use super::identity::Birth;
use bookshop_config::{Config, GroupName, HostName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A host's report on its replica of one service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaReport {
    /// The replica's lifecycle stage, or `None` if the host has no replica.
    pub birth: Option<ReportedBirth>,
    /// The group's intended founders, or its current hosts.
    pub hosts: Vec<String>,
    /// The leader's host, if known.
    pub leader: Option<String>,
    /// The replica's ID, or 0 if it has none.
    #[serde(default)]
    pub id: u64,
    /// The known members, voters and learners, by ID with their hosts. Empty if the replica is not
    /// participating.
    #[serde(default)]
    pub members: BTreeMap<u64, String>,
    /// The ID for the next member.
    #[serde(default)]
    pub next_id: u64,
    /// State hashes at selected log indexes: the first half of each hash, in hex.
    #[serde(default)]
    pub hashes: BTreeMap<u64, String>,
    /// The lineage of the replica's founding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lineage: Option<Lineage>,
}

impl ReplicaReport {
    /// Returns the founding that the replica belongs to.
    #[must_use]
    pub fn founding(&self) -> Founding {
        Founding::of_replica(self.id, self.next_id)
    }

    /// Whether an operator made this replica's founding the successor of `founding`.
    #[must_use]
    pub(crate) fn replaces(&self, founding: Founding) -> bool {
        let mut predecessors = self.lineage.iter().flat_map(|it| &it.predecessors);
        self.birth == Some(ReportedBirth::Started) && predecessors.any(|it| it.fits(founding))
    }

    /// Whether this report proves that `other` is no longer a member. Reported members are
    /// committed, and IDs are never reused.
    #[must_use]
    pub fn has_lost(&self, other: &Self) -> bool {
        let was_removed = self.birth == Some(ReportedBirth::Started)
            && self.founding().fits(other.founding())
            && !self.members.is_empty()
            && number(other.id) < number(self.next_id)
            && !self.members.contains_key(&other.id);
        was_removed || self.replaces(other.founding())
    }

    /// Whether the two replicas are active in different foundings, neither of which replaces the
    /// other.
    #[must_use]
    pub fn conflicts_with(&self, other: &Self) -> bool {
        let (own, theirs) = (self.founding(), other.founding());
        [self.birth, other.birth] == [Some(ReportedBirth::Started); 2]
            && !own.fits(theirs)
            && !self.replaces(theirs)
            && !other.replaces(own)
    }
}

/// A host's response to a replica that is deciding whether to found, join or resume its group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Survey {
    /// The host's replica.
    pub replica: ReplicaReport,
    /// `None` if the host runs a version without foundings.
    pub host: Option<HostFacts>,
}

/// How current a host's cluster file is, and how it lays out a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFacts {
    /// `None` if the file has no such group.
    pub layout: Option<Layout>,
    /// The newest revision that the host has seen, or 0.
    pub revision: u64,
    /// Whether the host started with an empty data directory.
    pub is_new: bool,
}

/// The settings that a group's founders must agree on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// The hosts of the replicas, in ID order.
    pub hosts: Vec<String>,
    /// Whether the group is a store or a service, and the argument that partitions it.
    pub kind: (String, Option<String>),
}

impl Layout {
    /// Returns the layout of `group` in a cluster file, or `None` if the file has no such group.
    #[must_use]
    pub fn of(config: &Config, group: &str) -> Option<Self> {
        let name: GroupName = group.parse().ok()?;
        let service = config.service(name.service.as_str())?;
        let by = service.partitions().map(|it| it.by.clone());
        service.groups().any(|it| it == name).then(|| Self {
            hosts: service
                .hosts_of(&name)
                .iter()
                .map(ToString::to_string)
                .collect(),
            kind: (service.noun().into(), by),
        })
    }

    /// Whether the layout places a replica on `host`.
    #[must_use]
    pub fn has(&self, host: &HostName) -> bool {
        self.hosts.iter().any(|it| it == host.as_str())
    }
}

/// See [`Birth`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReportedBirth {
    /// The replica exists and is waiting for the other founders.
    Prepared,
    /// The replica participates in the group.
    Started,
    /// The replica no longer participates.
    Removed,
}

impl From<Birth> for ReportedBirth {
    fn from(birth: Birth) -> Self {
        match birth {
            Birth::Prepared => Self::Prepared,
            Birth::Started => Self::Started,
            Birth::Removed | Birth::Void => Self::Removed,
        }
    }
}
