//! Membership changes as they affect a group's entries.

use super::super::roster::Roster;
use super::{Cause, Group, PendingEntry};
use bytes::Bytes;

impl Group {
    /// Whether a membership change is uncommitted.
    #[must_use]
    pub(crate) fn is_changing(&self) -> bool {
        let mut pending = self.pending.iter();
        pending.any(|pending| pending.cause == Cause::Members)
    }

    /// Reserves the next index for a membership change.
    ///
    /// # Panics
    /// If this replica is not the leader.
    pub fn reserve(&mut self) -> u64 {
        assert!(self.leads(), "only a leader proposes entries");
        let (index, meta) = (self.last_index() + 1, self.speculative_meta());
        self.pending.push_back(PendingEntry {
            index,
            bytes: 0,
            meta,
            writes: Vec::new(),
            cause: Cause::Members,
            answers: Vec::new(),
        });
        index
    }

    /// Sets one of the group's internal keys, as the effect of an entry that has no writes.
    pub fn set(&mut self, key: Bytes, value: &Bytes) {
        let write = (key, Some(value.clone()));
        for view in self.copies() {
            view.apply([write.clone()]);
        }
        self.committed.apply([write]);
    }

    /// Sets the group's members, among which this replica has the ID `own`.
    pub(crate) fn set_members(&mut self, own: u64, roster: &Roster) {
        self.is_alone = roster.is_alone(own);
        self.readers.set_members(own, &roster.hosts);
    }
}
