//! Messages between replicas on different hosts.

use super::events::HostEvent;
use super::world::{Step, Stop, World, violated};
use bookshop_config::HostName;
use bookshop_replica::member::Input;
use bookshop_replica::wit;
use bookshop_storage::state::GroupId;

/// Maximum microseconds until a host's crash is detected, if it is detected at all.
const LOST_US: u64 = 1_000;
/// Maximum microseconds until a started host has completed its handshakes.
const FOUND_US: u64 = 3_000;

impl World<'_> {
    pub(super) fn send_peer(
        &mut self,
        host: usize,
        group: GroupId,
        to: &HostName,
        message: wit::Message,
    ) -> Step {
        let Some(to) = self.find_host(to) else {
            return violated(format!("a message is sent to unknown host {to}"));
        };
        let promises = &mut self.invariants.promises;
        promises
            .sends(group, &self.names[host], &message)
            .map_err(Stop::Violated)?;
        if message.snapshot.is_some() {
            self.offered(host, group, message.to);
        }
        for at in self.network.send(host, to, self.timeline.now()) {
            self.timeline.on(
                to,
                at,
                HostEvent::Peer(host, group, Box::new(message.clone())),
            );
        }
        Ok(())
    }

    pub(super) fn peer(
        &mut self,
        host: usize,
        from: usize,
        group: GroupId,
        message: wit::Message,
    ) -> Step {
        if self.hosts[host].node.is_none() {
            return Ok(());
        }
        self.report.messages += 1;
        let from = self.names[from].clone();
        self.step(host, group, Input::Message(from, message))
    }

    /// Reports that a host's connection to a peer was lost or restored.
    pub(super) fn of_peer(
        &mut self,
        host: usize,
        other: usize,
        input: fn(HostName) -> Input,
    ) -> Step {
        let groups: Vec<GroupId> = match &self.hosts[host].node {
            Some(node) => node.replicas.keys().copied().collect(),
            None => return Ok(()),
        };
        for group in groups {
            let other = self.names[other].clone();
            self.step(host, group, input(other))?;
        }
        Ok(())
    }

    /// Notifies the other hosts of a crash, except those that miss it.
    pub(super) fn mourn(&mut self, host: usize) {
        for other in 0..self.hosts.len() {
            if other != host && !self.random.chance(self.swarm.unnoticed) {
                self.soon_on(other, LOST_US, HostEvent::Lost(host));
            }
        }
    }

    /// Connects a started host with the others. Either side may miss the event.
    pub(super) fn greet(&mut self, host: usize) {
        let others = (0..self.hosts.len()).filter(|other| self.hosts[*other].node.is_some());
        for other in others.collect::<Vec<_>>() {
            for (one, found) in [(host, other), (other, host)] {
                if other != host && !self.random.chance(self.swarm.unnoticed) {
                    self.soon_on(one, FOUND_US, HostEvent::Found(found));
                }
            }
        }
    }

    /// Makes a host forge an acknowledgement or a vote on behalf of another host.
    pub(super) fn forge(&mut self) -> Step {
        self.again_after(self.swarm.forgery_us, super::events::SimEvent::Forge);
        let (liar, other) = (self.any_host(), self.any_host());
        let to = self.any_host();
        for group in self.groups() {
            let Some(replica) = self.hosts[to].replica(group) else {
                continue;
            };
            let roster = replica.member.roster();
            let named = roster.id_of(&self.names[other]).unwrap_or(0);
            if liar == other || liar == to || named == replica.member.id() {
                continue;
            }
            let term = replica.member.standing().term;
            let kind = if self.random.chance(500) {
                wit::MessageKind::AppendResponse
            } else {
                wit::MessageKind::VoteResponse
            };
            let message = wit::Message {
                kind,
                to: replica.member.id(),
                from: named,
                term,
                log_term: 0,
                index: replica.member.group().last_index(),
                commit: replica.applied,
                commit_term: 0,
                reject: false,
                reject_hint: 0,
                request_snapshot: 0,
                priority: 0,
                context: Vec::new(),
                entries: Vec::new(),
                snapshot: None,
            };
            self.soon_on(to, 300, HostEvent::Peer(liar, group, Box::new(message)));
        }
        Ok(())
    }
}
