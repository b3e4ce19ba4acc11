//! Log matching: an index and a term identify the same entry on every replica, with the same
//! predecessor.

use super::at;
use bookshop_config::HostName;
use bookshop_replica::wit::EntryKind;
use bookshop_storage::state::GroupId;
use bytes::Bytes;
use std::collections::BTreeMap;

/// An entry in some replica's log.
#[derive(Debug, Clone)]
pub(crate) struct LoggedEntry {
    /// The entry's kind.
    pub kind: EntryKind,
    /// The payload.
    pub data: Bytes,
    /// The term of the preceding entry, if any replica had it.
    before: Option<u64>,
}

/// All entries that have ever been in a log.
#[derive(Default)]
pub(crate) struct Entries(BTreeMap<(GroupId, u64, u64), LoggedEntry>);

/// An entry's position in a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EntryPosition {
    /// The log index.
    pub index: u64,
    /// The Raft term.
    pub term: u64,
    /// The term of the preceding entry, if the replica has it.
    pub before: Option<u64>,
}

impl Entries {
    /// Records that a replica has an entry in its log.
    ///
    /// # Errors
    /// Another replica has a different entry at that position.
    pub(crate) fn has(
        &mut self,
        group: GroupId,
        host: &HostName,
        place: EntryPosition,
        kind: EntryKind,
        data: &Bytes,
    ) -> Result<(), String> {
        let EntryPosition {
            index,
            term,
            before,
        } = place;
        let known = self
            .0
            .entry((group, index, term))
            .or_insert_with(|| LoggedEntry {
                kind,
                data: data.clone(),
                before,
            });
        known.before = known.before.or(before);
        if known.kind != kind || known.data != *data {
            return Err(format!(
                "{} has a different entry {index} of term {term} than another replica",
                at(group, host)
            ));
        }
        if before.is_some() && known.before != before {
            return Err(format!(
                "{} has entry {index} of term {term} after one of term {before:?}, but another replica has it after one of term {:?}",
                at(group, host),
                known.before
            ));
        }
        Ok(())
    }

    /// Returns the entry with this index and term.
    #[must_use]
    pub(crate) fn get(&self, group: GroupId, index: u64, term: u64) -> Option<&LoggedEntry> {
        self.0.get(&(group, index, term))
    }
}
