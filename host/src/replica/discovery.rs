//! What a host tells others of its replica before the two can talk.

use super::founding::{Founding, Lineage, number};
use super::identity::Birth;
use crate::config::{Config, GroupName, HostName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a host says of its replica of one service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaReport {
    /// How far it is with coming into being; none if it has nothing at all.
    pub birth: Option<Born>,
    /// The hosts that it means to begin the group with, or that are in it.
    pub hosts: Vec<String>,
    /// The host that leads, as far as it knows.
    pub leader: Option<String>,
    /// The number of its replica; 0 if it has none.
    #[serde(default)]
    pub id: u64,
    /// The numbers of the members that it knows, those that vote first, with their hosts; none if it takes no part.
    #[serde(default)]
    pub members: BTreeMap<u64, String>,
    /// The number of the next member.
    #[serde(default)]
    pub next_id: u64,
    /// Of some entries the hash of the state, the first half, in hexadecimal.
    #[serde(default)]
    pub hashes: BTreeMap<u64, String>,
    /// Where its founding comes from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lineage: Option<Lineage>,
}

impl ReplicaReport {
    /// The founding that the replica belongs to.
    #[must_use]
    pub fn founding(&self) -> Founding {
        Founding::of_replica(self.id, self.next_id)
    }

    /// Whether an operator made its founding the successor of `founding`.
    #[must_use]
    pub fn replaces(&self, founding: Founding) -> bool {
        let mut predecessors = self.lineage.iter().flat_map(|it| &it.predecessors);
        self.birth == Some(Born::Started) && predecessors.any(|it| it.fits(founding))
    }

    /// Whether this report proves that `other` is no member any more. Reported members are committed, and no ID is used twice.
    #[must_use]
    pub fn has_lost(&self, other: &Self) -> bool {
        let was_removed = self.birth == Some(Born::Started)
            && self.founding().fits(other.founding())
            && !self.members.is_empty()
            && number(other.id) < number(self.next_id)
            && !self.members.contains_key(&other.id);
        was_removed || self.replaces(other.founding())
    }

    /// Whether both take part in foundings of which neither replaces the other.
    #[must_use]
    pub fn conflicts_with(&self, other: &Self) -> bool {
        let (own, theirs) = (self.founding(), other.founding());
        [self.birth, other.birth] == [Some(Born::Started); 2]
            && !own.fits(theirs)
            && !self.replaces(theirs)
            && !other.replaces(own)
    }
}

/// A host's answer to a replica that decides whether to found, join or resume its group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Survey {
    /// The host's replica.
    pub replica: ReplicaReport,
    /// None if the host runs a version without foundings.
    pub host: Option<HostFacts>,
}

/// How current a host's cluster file is, and how it lays out a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFacts {
    /// None if the file has no such group.
    pub layout: Option<Layout>,
    /// The newest revision that the host has seen, or 0.
    pub revision: u64,
    /// Whether the host started with an empty data directory.
    pub is_new: bool,
}

/// What the founders of a group must agree on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// The hosts of its replicas, in the order of their IDs.
    pub hosts: Vec<String>,
    /// Whether it is a store or a service, and the argument that partitions it.
    pub kind: (String, Option<String>),
}

impl Layout {
    /// The layout of `group` in a cluster file; none if the file has no such group.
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

    /// Whether `host` is to have a replica.
    #[must_use]
    pub fn has(&self, host: &HostName) -> bool {
        self.hosts.iter().any(|it| it == host.as_str())
    }
}

/// See [`Birth`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Born {
    /// It exists, and waits for all others.
    Prepared,
    /// It takes part.
    Started,
    /// It took part and does no more.
    Removed,
}

impl From<Birth> for Born {
    fn from(birth: Birth) -> Self {
        match birth {
            Birth::Prepared => Self::Prepared,
            Birth::Started => Self::Started,
            Birth::Removed | Birth::Void => Self::Removed,
        }
    }
}
