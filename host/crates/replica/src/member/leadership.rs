//! Role changes: when a replica starts and stops serving as the leader.

use super::{Member, MemberError, Output};
use crate::consensus::Consensus;
use crate::event::Event;
use crate::mutant::Mutant;
use crate::role::{Role, RoleStatus};
use crate::time::ClockReading;
use crate::wit;

/// The index of the first entry that this replica appended as the leader of its term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TermStart {
    NotLeader,
    /// The replica was just elected, and the entry is not in the log window yet.
    Unknown,
    At(u64),
}

impl<C: Consensus> Member<C> {
    pub(super) fn stand(
        &mut self,
        now: ClockReading,
        standing: wit::Standing,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        let is_same = self.standing.term == standing.term;
        let led = self.standing.role == wit::Role::Leader;
        let leads = standing.role == wit::Role::Leader;
        self.standing = standing;
        if led && !(leads && is_same) {
            self.term_start = TermStart::NotLeader;
            self.lease.step_down();
            self.successor = None;
            self.is_handing = false;
            // Update this first, because a redirected caller looks here for the new leader.
            self.tell(false, outputs);
            self.forget_commands(outputs);
            self.group_step(now, Event::Follows, outputs)?;
        }
        if leads && !(led && is_same) {
            self.term_start = TermStart::Unknown;
            if !self.has(Mutant::IgnoreLease) {
                self.lease.elected(now.monotonic);
            }
        }
        Ok(())
    }

    /// Starts serving once the first entry of this term is applied, and with it all entries of
    /// earlier terms.
    pub(super) fn serve(
        &mut self,
        now: ClockReading,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        if self.term_start == TermStart::Unknown {
            self.term_start = TermStart::At(self.engine.window().last());
        }
        let is_applied = |first| self.group.committed().2 >= first || self.has(Mutant::ServeEarly);
        if let TermStart::At(first) = self.term_start
            && is_applied(first)
            && !self.group.leads()
        {
            self.group_step(now, Event::Leads, outputs)?;
            self.leave_joint();
        }
        Ok(())
    }

    /// Reports this replica's role if it has changed.
    pub(super) fn tell(&mut self, serves: bool, outputs: &mut Vec<Output>) {
        let standing = RoleStatus {
            role: match self.standing.role {
                wit::Role::Follower => Role::Follower,
                wit::Role::PreCandidate | wit::Role::Candidate => Role::Candidate,
                wit::Role::Leader => Role::Leader,
                wit::Role::Learner => Role::Learner,
            },
            serves,
            term: self.standing.term,
            leader: self.roster.hosts.get(&self.standing.leader).cloned(),
            has_others: !self.roster.is_alone(self.identity.id),
        };
        if standing != self.told {
            self.told = standing.clone();
            outputs.push(Output::Standing(standing));
        }
    }
}
