//! Handles messages from other replicas, including snapshots offered to a replica that lags too far
//! behind.

use super::{Member, MemberError, Output, Save, boot};
use crate::consensus::Consensus;
use crate::event::Action;
use crate::identity::Position;
use crate::mutant::Mutant;
use crate::roster::{MEMBERS_MAX, Roster};
use crate::wit;
use bookshop_config::HostName;
use bookshop_storage::state::View;
use bytes::Bytes;

/// The action to take with a fetched snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InstallDecision {
    /// Install it now.
    Now,
    /// Install it once there is a leader.
    Later,
    /// Discard it. It is no newer than the current state or a pending snapshot.
    Never,
}

impl<C: Consensus> Member<C> {
    pub(super) fn message(
        &mut self,
        from: HostName,
        message: wit::Message,
        outputs: &mut Vec<Output>,
    ) {
        // Possibly addressed to the replica that this host had before it lost its disk.
        if message.to != self.identity.id {
            return;
        }
        match self
            .roster
            .hosts
            .get(&message.from)
            .or_else(|| self.met.get(&message.from))
        {
            Some(known) if *known == from || self.has(Mutant::TrustStrangers) => {}
            // A host may not send on behalf of another host's replica.
            Some(_) => return,
            None if self.met.len() >= MEMBERS_MAX => return,
            // A member that this replica does not know yet. Responses to it need an address.
            None => {
                self.met.insert(message.from, from);
            }
        }
        self.group.hear(&message);
        if self.must_ignore(&message) {
            return;
        }
        let Some(offered) = &message.snapshot else {
            self.news.push(wit::Event::Message(message));
            return;
        };
        let is_here = offered.index <= self.group.committed().2
            || self.engine.window().term(offered.index) == Some(offered.term);
        if is_here {
            // Raft does not need the content to see that it is up to date and to respond.
            self.news.push(wit::Event::Message(message));
            return;
        }
        // Raft receives the offer once the content has arrived. Any offer in between is the same or
        // newer, so one fetch at a time is enough.
        if self.offer.is_some() {
            return;
        }
        let Some(from) = self.host_of(message.from) else {
            return;
        };
        let at = Position {
            index: offered.index,
            term: offered.term,
        };
        self.offer = Some(message);
        outputs.push(Output::Fetch { from, at });
    }

    /// Decides what to do with a fetched snapshot.
    pub fn wants(&mut self, at: Position) -> InstallDecision {
        let Some(offer) = &mut self.offer else {
            return InstallDecision::Never;
        };
        let snapshot = offer.snapshot.as_ref();
        let is_offered = snapshot.is_some_and(|offer| offer.index == at.index);
        let is_newer = self.group.committed().2 < at.index;
        if !is_offered || !is_newer || self.standing.role == wit::Role::Leader {
            return InstallDecision::Never;
        }
        if self.standing.term > offer.term {
            // A new leader was elected during the transfer, which is common for a large state. The
            // snapshot is still valid: it is committed, so every later leader has it too (Ongaro
            // 2014, section 3.6.3). But Raft accepts it only from the leader of the current term.
            if self.standing.leader == 0 {
                return InstallDecision::Later;
            }
            (offer.term, offer.from) = (self.standing.term, self.standing.leader);
        }
        InstallDecision::Now
    }

    /// Returns the record to persist before installing a fetched snapshot, so that recovery can
    /// handle a crash during the installation.
    pub fn installing(&mut self, at: Position) -> Bytes {
        self.identity.installing = Some(at);
        self.identity.to_bytes()
    }

    pub(super) fn installed(
        &mut self,
        message: wit::Message,
        view: View,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        let Some(snapshot) = message.snapshot.clone() else {
            return Ok(());
        };
        if snapshot.index <= self.group.committed().2 {
            // The replica caught up from the log during the fetch. The state store is now older,
            // and the next checkpoint includes everything that is missing.
            return Ok(());
        }
        self.roster = boot::roster(&view)?.unwrap_or_else(Roster::empty);
        self.marked = None;
        self.group.set_members(self.identity.id, &self.roster);
        self.group.replace(view, snapshot.index)?;
        if self.engine.window().term(snapshot.index) == Some(snapshot.term) {
            // The log contains the snapshot's entry and continues past it. Raft keeps the log and
            // only advances the commit index.
            self.identity.installing = None;
        } else {
            let at = Position {
                index: snapshot.index,
                term: snapshot.term,
            };
            self.engine.window_mut().restart(snapshot);
            self.restarting = Some((at, message.term));
            if self.broken.is_some() {
                self.restart_log(outputs);
            }
        }
        self.offer_state();
        if self.broken.is_none() {
            self.news.push(wit::Event::Message(message));
        }
        outputs.push(Output::Group(Action::Publish));
        Ok(())
    }

    /// Restarts the log after an installed snapshot, if Raft failed before it could request that.
    pub(super) fn restart_log(&mut self, outputs: &mut Vec<Output>) {
        let Some((at, term)) = self.restarting.take() else {
            return;
        };
        (self.identity.start, self.identity.installing) = (at, None);
        if term > self.identity.hard.term {
            (self.identity.hard.term, self.identity.hard.vote) = (term, 0);
        }
        outputs.push(Output::Save(Save {
            token: self.saves.order(),
            identity: Some(self.identity.to_bytes()),
            restart: Some(at.index),
            entries: Vec::new(),
        }));
    }
}
