//! Durability invariants. Log entries reported as durable survive any crash of their host. No entry
//! counts as committed unless it is on a majority of disks, and no replica applies an entry that
//! its own disk lacks.

use bookshop_replica::wit::Members;
use bookshop_storage::state::GroupId;
use std::collections::BTreeMap;

/// The term at each index of a log.
pub(crate) type Terms = BTreeMap<u64, u64>;

/// A change to a log.
#[derive(Debug, Clone)]
pub(crate) struct Change {
    /// The group.
    pub group: GroupId,
    /// The replica's ID.
    pub replica: u64,
    /// If set, all entries are dropped, and the log counts as having everything through this index.
    pub restart: Option<u64>,
    /// Indexes and terms. They replace any existing entries from the first index on.
    pub entries: Vec<(u64, u64)>,
}

impl Change {
    /// Applies the change.
    pub(crate) fn apply(&self, terms: &mut Terms) {
        if self.restart.is_some() {
            terms.clear();
        }
        if let Some((first, _)) = self.entries.first() {
            drop(terms.split_off(first));
        }
        terms.extend(self.entries.iter().copied());
    }

    fn first(&self) -> Option<u64> {
        let first = self.entries.first().map(|(index, _)| *index);
        if self.restart.is_some() {
            Some(0)
        } else {
            first
        }
    }
}

#[derive(Default)]
struct Disk {
    terms: Terms,
    /// Everything up to here is in the state store.
    start: u64,
    /// From this index on, the disk may hold unsynced changes.
    uncertain: Option<u64>,
}

/// The synced contents of all replicas' logs.
#[derive(Default)]
pub(crate) struct DurableLogs(BTreeMap<(GroupId, u64), Disk>);

impl DurableLogs {
    fn disk(&mut self, group: GroupId, replica: u64) -> &mut Disk {
        self.0.entry((group, replica)).or_default()
    }

    /// Records a change that is written but not yet synced.
    pub(crate) fn orders(&mut self, change: &Change) {
        let disk = self.disk(change.group, change.replica);
        let first = change.first();
        disk.uncertain = [disk.uncertain, first].into_iter().flatten().min();
    }

    /// Records that a snapshot is being installed, so a restart may drop the whole log.
    pub(crate) fn may_restart(&mut self, group: GroupId, replica: u64) {
        self.disk(group, replica).uncertain = Some(0);
    }

    /// Records that all pending changes were synced.
    pub(crate) fn synced(&mut self, changes: &[Change]) {
        for change in changes {
            let disk = self.disk(change.group, change.replica);
            change.apply(&mut disk.terms);
            disk.start = disk.start.max(change.restart.unwrap_or(0));
            disk.uncertain = None;
        }
    }

    /// Returns the first durable entry that a host has lost, if any.
    #[must_use]
    pub(crate) fn lost(
        &self,
        group: GroupId,
        replica: u64,
        start: u64,
        found: &Terms,
    ) -> Option<u64> {
        let disk = self.0.get(&(group, replica))?;
        let certain = disk.uncertain.unwrap_or(u64::MAX);
        let mut kept = disk.terms.range(start + 1..);
        let lost = kept.find(|(index, term)| **index < certain && found.get(index) != Some(term));
        lost.map(|(index, _)| *index)
    }

    /// Records the log that a host found at startup.
    pub(crate) fn found(&mut self, group: GroupId, replica: u64, start: u64, found: &Terms) {
        let disk = self.disk(group, replica);
        disk.terms.clone_from(found);
        disk.start = disk.start.max(start);
        disk.uncertain = None;
    }

    fn has(&self, group: GroupId, replica: u64, index: u64, term: u64) -> bool {
        let disk = self.0.get(&(group, replica));
        disk.is_some_and(|disk| disk.start >= index || disk.terms.get(&index) == Some(&term))
    }

    /// Checks that a replica may apply an entry.
    ///
    /// # Errors
    /// The entry is not on the replica's disk.
    pub(crate) fn applies(
        &self,
        group: GroupId,
        replica: u64,
        index: u64,
        term: u64,
    ) -> Result<(), String> {
        if self.has(group, replica, index, term) {
            return Ok(());
        }
        Err(format!(
            "replica {replica} of group {} applies entry {index} of term {term}, which is not on its disk",
            group.0
        ))
    }

    /// Checks an entry when it first counts as committed.
    ///
    /// # Errors
    /// The entry is not on a majority of disks, or on both majorities during a membership change.
    pub(crate) fn commits(
        &self,
        group: GroupId,
        members: &Members,
        index: u64,
        term: u64,
    ) -> Result<(), String> {
        for voters in [&members.voters, &members.outgoing] {
            let has = |replica: &&u64| self.has(group, **replica, index, term);
            let having = voters.iter().filter(has).count();
            if having * 2 <= voters.len() && !voters.is_empty() {
                return Err(format!(
                    "entry {index} of term {term} of group {} counts as committed, but is on only {having} of {} disks",
                    group.0,
                    voters.len()
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GROUP: GroupId = GroupId(0);

    fn change(replica: u64, entries: &[(u64, u64)]) -> Change {
        Change {
            group: GROUP,
            replica,
            restart: None,
            entries: entries.to_vec(),
        }
    }

    #[test]
    fn what_was_synced_must_be_found_and_what_was_not_may_be() {
        let mut durable = DurableLogs::default();
        let first = change(1, &[(2, 1), (3, 1), (4, 1)]);
        durable.orders(&first);
        durable.synced(&[first]);
        let lost = |durable: &DurableLogs, start, found: &[(u64, u64)]| {
            durable.lost(GROUP, 1, start, &found.iter().copied().collect())
        };
        assert_eq!(lost(&durable, 1, &[(2, 1), (3, 1), (4, 1)]), None);
        assert_eq!(lost(&durable, 1, &[(2, 1), (3, 1)]), Some(4));
        assert_eq!(lost(&durable, 4, &[]), None);
        durable.orders(&change(1, &[(3, 2)]));
        assert_eq!(lost(&durable, 1, &[(2, 1), (3, 2)]), None);
        assert_eq!(lost(&durable, 1, &[(3, 2)]), Some(2));
    }

    #[test]
    fn a_majority_is_more_than_half_of_each_kind() {
        let mut durable = DurableLogs::default();
        let mut members = bookshop_replica::roster::Roster::empty().members;
        members.voters = vec![1, 2, 3];
        durable.synced(&[change(1, &[(2, 1)])]);
        assert!(durable.commits(GROUP, &members, 2, 1).is_err());
        durable.synced(&[change(2, &[(2, 2)])]);
        assert!(durable.commits(GROUP, &members, 2, 1).is_err());
        durable.synced(&[change(3, &[(2, 1)])]);
        assert!(durable.commits(GROUP, &members, 2, 1).is_ok());
        assert!(durable.applies(GROUP, 2, 2, 1).is_err());
        members.outgoing = vec![1, 2, 4];
        assert!(durable.commits(GROUP, &members, 2, 1).is_err());
    }
}
