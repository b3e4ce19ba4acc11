//! What a host tells others of its replica before the two can talk.

use super::identity::Birth;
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
}

impl ReplicaReport {
    /// Whether what it says shows that `id` was a member, and is none any more: its word is of what is committed, and no number is used twice.
    #[must_use]
    pub fn has_lost(&self, id: u64) -> bool {
        self.birth == Some(Born::Started)
            && !self.members.is_empty()
            && id < self.next_id
            && !self.members.contains_key(&id)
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
