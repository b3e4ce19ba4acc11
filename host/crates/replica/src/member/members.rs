//! Membership changes and leadership transfer.

use super::{Member, MemberError, Output};
use crate::consensus::Consensus;
use crate::founding::Founding;
use crate::keyspace::ROSTER;
use crate::roster;
use crate::time::ClockReading;
use crate::wit::{self, ChangeKind, MemberChange};
use bookshop_config::HostName;
use bytes::Bytes;

/// A membership change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Adds a learner on the given host. If the host already had a replica, that replica was lost
    /// with its disk.
    Add(HostName),
    /// Promotes the host's learner, which has caught up, to voter. Any replica that it replaces
    /// loses its vote.
    Promote(HostName),
    /// Removes the host's replicas.
    Remove(HostName),
    /// Removes the host's replicas and prevents the host from rejoining until it is added
    /// explicitly.
    KeepOut(HostName),
    /// Assigns a founding to a group from an earlier version. The members do not change.
    Identify(Founding),
}

/// The reason a membership change cannot start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// Another replica is the leader, or there is no leader.
    #[error("this replica is not the leader")]
    NotLeading,
    /// Only one change can run at a time.
    #[error("another membership change is in progress")]
    Busy,
    /// The group has no such replica.
    #[error("the group has no such replica on that host")]
    Unknown,
    /// At least one voter must remain.
    #[error("the group would be left without a voter")]
    Last,
}

impl<C: Consensus> Member<C> {
    /// Checks whether a change can start now.
    ///
    /// # Errors
    /// See [`ChangeError`].
    pub fn check_change(&self, change: &Change) -> Result<(), ChangeError> {
        self.plan(change).map(|_| ())
    }

    /// Proposes a change. A change that cannot start is dropped, and
    /// [`check_change`](Self::check_change) gives the reason.
    pub(super) fn change(&mut self, change: &Change) {
        let Ok((changes, added)) = self.plan(change) else {
            return;
        };
        let index = self.group.reserve();
        let added = added.as_ref().map(|(id, host)| (*id, host));
        self.news.push(wit::Event::Change(wit::ChangeProposal {
            term: self.standing.term,
            index,
            changes,
            context: roster::added(added).into(),
        }));
    }

    #[allow(
        clippy::type_complexity,
        reason = "the parts of a proposal, used only twice in this file"
    )]
    fn plan(
        &self,
        change: &Change,
    ) -> Result<(Vec<MemberChange>, Option<(u64, HostName)>), ChangeError> {
        if !self.group.leads() {
            return Err(ChangeError::NotLeading);
        }
        if self.roster.is_joint() || self.group.is_changing() {
            return Err(ChangeError::Busy);
        }
        let members = &self.roster.members;
        let of = |host: &HostName| -> Vec<u64> {
            let hosts = self.roster.hosts.iter();
            hosts
                .filter(|(_, known)| *known == host)
                .map(|(id, _)| *id)
                .collect()
        };
        let to = |kind| move |id: u64| MemberChange { kind, id };
        match change {
            Change::Add(host) => {
                // Abandon any learner from an earlier attempt. A voter keeps its vote until its
                // replacement has caught up.
                let given_up = of(host)
                    .into_iter()
                    .filter(|id| members.learners.contains(id));
                let mut changes: Vec<_> = given_up.map(to(ChangeKind::Remove)).collect();
                let id = self.roster.next_id;
                changes.push(to(ChangeKind::AddLearner)(id));
                Ok((changes, Some((id, host.clone()))))
            }
            Change::Identify(founding) => {
                // Every host version raises the next ID past an ID in the context, and drops the
                // host of an ID that is not a member.
                let host = self.roster.hosts.get(&self.id());
                let host = host.filter(|_| !self.roster.founding().is_assigned());
                let last = founding.id(self.roster.next_id - 1);
                let context = (last, host.ok_or(ChangeError::Unknown)?.clone());
                Ok((vec![to(ChangeKind::AddVoter)(self.id())], Some(context)))
            }
            Change::Promote(host) => {
                let ids = of(host);
                let learner = ids.iter().rev().find(|id| members.learners.contains(id));
                let learner = *learner.ok_or(ChangeError::Unknown)?;
                let others = ids.into_iter().filter(|id| *id != learner);
                let mut changes = vec![to(ChangeKind::AddVoter)(learner)];
                changes.extend(others.map(to(ChangeKind::Remove)));
                Ok((changes, None))
            }
            Change::Remove(host) | Change::KeepOut(host) => {
                let ids = of(host);
                if ids.is_empty() {
                    return Err(ChangeError::Unknown);
                }
                if members.voters.iter().all(|voter| ids.contains(voter)) {
                    return Err(ChangeError::Last);
                }
                let is_kept_out = matches!(change, Change::KeepOut(_));
                let kept_out = is_kept_out.then(|| (roster::KEPT_OUT, host.clone()));
                let changes = ids.into_iter().map(to(ChangeKind::Remove));
                Ok((changes.collect(), kept_out))
            }
        }
    }

    /// Leaves a joint configuration as soon as possible.
    pub(super) fn leave_joint(&mut self) {
        if !self.group.leads() || !self.roster.is_joint() || self.group.is_changing() {
            return;
        }
        let index = self.group.reserve();
        self.news.push(wit::Event::Change(wit::ChangeProposal {
            term: self.standing.term,
            index,
            changes: Vec::new(),
            context: Vec::new(),
        }));
    }

    pub(super) fn peer_lost(&mut self, host: &HostName) {
        for id in self.others_on(host) {
            self.group.reconnect(id);
            self.news.push(wit::Event::PeerLost(id));
        }
    }

    pub(super) fn peer_found(&mut self, host: &HostName) {
        for id in self.others_on(host) {
            self.group.reconnect(id);
            self.news.push(wit::Event::PeerFound(id));
            // The peer may have restarted and lost track of a snapshot that it was about to fetch.
            self.news.push(wit::Event::SnapshotSent((id, false)));
        }
    }

    /// Returns the IDs of a host's current and former replicas, excluding this one.
    fn others_on(&self, host: &HostName) -> Vec<u64> {
        let known = self.roster.hosts.iter();
        let others = known.filter(|(id, known)| *known == host && **id != self.identity.id);
        others.map(|(id, _)| *id).collect()
    }

    /// Applies a committed membership change.
    pub(super) fn changed(
        &mut self,
        changed: wit::Changed,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        let wit::Changed {
            index,
            members,
            context,
        } = changed;
        self.roster.change(members, context.into())?;
        self.group.set_members(self.identity.id, &self.roster);
        self.group
            .set(Bytes::from_static(ROSTER), &self.roster.to_bytes());
        self.note_change(index, outputs);
        Ok(())
    }

    /// Stops starting new work, and transfers leadership once nothing is in flight.
    pub(super) fn transfer(&mut self, now: ClockReading, to: &HostName) {
        let successor = self.roster.id_of(to);
        let successor = successor.filter(|id| self.roster.members.voters.contains(id));
        if let Some(id) = successor
            && self.group.leads()
            && id != self.id()
        {
            // A successor that has not taken over by then is not going to.
            let until = now.monotonic.saturating_add(self.timing.election * 2);
            self.successor = Some((id, until));
            self.group.set_closing(true);
        }
    }

    pub(super) fn hand_over(&mut self, now: ClockReading) {
        let Some((id, until)) = self.successor else {
            return;
        };
        if now.monotonic >= until {
            self.successor = None;
            self.is_handing = false;
            self.group.set_closing(false);
        } else if !self.is_handing && (!self.group.is_busy() || self.group.is_full()) {
            // On a full disk, in-flight entries may never finish here, and the other replicas can
            // complete them.
            self.is_handing = true;
            self.news.push(wit::Event::Transfer(id));
        }
    }
}
