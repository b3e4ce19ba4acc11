//! The identity of a group: a random number that is drawn each time the group is founded, restored
//! or recovered.
//!
//! The founding is the upper part of every replica ID: `id = founding × 10⁹ + number`. Messages,
//! rosters, snapshots and backups all contain replica IDs, so they carry the founding without a new
//! format. A replica drops messages that are addressed to another ID, so even hosts that predate
//! foundings keep two of them apart.
//!
//! Groups created by earlier versions have IDs below 10⁹. Their leader assigns a founding by
//! raising the roster's next ID, and their original members keep their IDs.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Range;

pub mod decision;
#[cfg(test)]
mod tests;

/// Number of replica IDs per founding.
const IDS: u64 = 1_000_000_000;
/// Foundings assigned to groups created by earlier versions.
const MIGRATED: Range<u64> = 1..1_000_000_000;
/// Foundings of all other groups. The largest ID fits into 63 bits.
const NEW: Range<u64> = MIGRATED.end..9_000_000_000;
/// Maximum predecessors that a group remembers. A replica of an older founding is reported as a
/// conflict.
pub const PREDECESSORS_MAX: usize = 8;

/// The identity of one founding of a group. The default denotes a group from an earlier version
/// that has no founding yet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Founding(u64);

impl Founding {
    /// Derives a new founding from a random number.
    #[must_use]
    pub fn draw(random: u64) -> Self {
        Self::within(&NEW, random)
    }

    /// Derives a founding for a group from an earlier version, given a random number.
    #[must_use]
    pub fn draw_migrated(random: u64) -> Self {
        Self::within(&MIGRATED, random)
    }

    fn within(range: &Range<u64>, random: u64) -> Self {
        Self(range.start + random % (range.end - range.start))
    }

    /// Returns the founding of a replica ID.
    #[must_use]
    pub fn of(id: u64) -> Self {
        Self(id / IDS)
    }

    /// Returns the founding of replica `id`, whose roster has `next_id`.
    #[must_use]
    pub fn of_replica(id: u64, next_id: u64) -> Self {
        Self::of(if id < IDS { next_id } else { id })
    }

    /// Returns the ID in this founding that has the same [`number`] as `id`.
    #[must_use]
    pub fn id(self, id: u64) -> u64 {
        self.0 * IDS + number(id)
    }

    /// Whether the group has an identity.
    #[must_use]
    pub fn is_assigned(self) -> bool {
        self.0 != 0
    }

    /// Whether an earlier version founded the group.
    #[must_use]
    pub(crate) fn is_legacy(self) -> bool {
        self.0 < MIGRATED.end
    }

    /// Whether the two can be the same group. A replica that has not yet applied the migration
    /// matches every migrated founding.
    #[must_use]
    pub fn fits(self, other: Self) -> bool {
        let awaits_migration = !self.is_assigned() || !other.is_assigned();
        self == other || (awaits_migration && self.is_legacy() && other.is_legacy())
    }
}

impl fmt::Display for Founding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:010}", self.0)
    }
}

/// Returns a replica's number within its founding, as shown by the CLI and logs.
#[must_use]
pub fn number(id: u64) -> u64 {
    id % IDS
}

/// The origin of a founding. Every replica stores it and passes it to replicas that join.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The active revision when the group was founded, or 0. A removal in a later revision deletes
    /// the group.
    pub revision: u64,
    /// The foundings that an operator replaced with `restore` or `group recover`, newest first.
    /// Their replicas discard their state and join this founding.
    pub predecessors: Vec<Founding>,
}

impl Lineage {
    /// Returns the lineage of a founding that replaces `founding`, whose lineage is `self`.
    #[must_use]
    pub fn after(mut self, founding: Founding) -> Self {
        self.predecessors.insert(0, founding);
        self.predecessors.truncate(PREDECESSORS_MAX);
        self
    }
}
