//! Group membership: requested changes, and those that the leader makes automatically.

use super::ReplicaTask;
use bookshop_config::HostName;
use bookshop_replica::founding::{Founding, number};
use bookshop_replica::member::{Change, ChangeError, Input, MemberError};
use bookshop_replica::roster::Roster;
use bookshop_replica::wit;
use bookshop_services::group::{MemberStatus, Membership, Positions};
use std::time::Duration;
use tokio::sync::oneshot;

/// Maximum lag, in entries, of a learner that is promoted. Allows for entries committed during the
/// change.
pub const BEHIND_MAX: u64 = 1_000;
/// Timeout of a membership change, which needs a quorum and may wait for another change.
const CHANGE_TIME: Duration = Duration::from_secs(10);
/// Maximum pending changes. An operator normally makes them sequentially.
const CHANGES_MAX: usize = 16;
const NO_MAJORITY: &str = "too few of the other voters are responding to continue without it; start them and let them catch up, or remove them first";

/// A pending change with a waiting requester.
pub(super) struct PendingChange {
    change: Change,
    /// The ID assigned if the change adds a replica.
    id: Option<u64>,
    until: Duration,
    reply: oneshot::Sender<Result<(), String>>,
}

impl ReplicaTask {
    pub(super) fn begin_change(
        &mut self,
        change: Change,
        reply: oneshot::Sender<Result<(), String>>,
    ) -> Result<(), MemberError> {
        let (name, roster) = (&self.parts.name, self.member.roster());
        let refusal = match &change {
            _ if self.changing.len() >= CHANGES_MAX => {
                Some("too many membership changes are already pending".to_owned())
            }
            Change::Add(host) if !self.parts.origin.hosts.contains(host) => Some(format!(
                "the configuration of {} does not place {name} on {host}; first change the file there and restart that host",
                self.parts.host
            )),
            Change::Add(host) => roster.id_of(host).map(|id| {
                format!(
                    "{host} already has a replica of {name}, number {}",
                    number(id)
                )
            }),
            Change::Promote(_) | Change::Remove(_) | Change::KeepOut(_) | Change::Identify(_) => {
                None
            }
        };
        if let Some(refusal) = refusal {
            // The caller may be gone.
            let _ = reply.send(Err(refusal));
            return Ok(());
        }
        let until = self.now().monotonic + CHANGE_TIME;
        self.changing.push(PendingChange {
            change,
            id: None,
            until,
            reply,
        });
        self.next_upkeep = Duration::ZERO;
        Ok(())
    }

    /// Starts the changes that can start, and responds to those that have finished.
    pub(super) fn look_at_changes(&mut self, now: Duration) -> Result<(), MemberError> {
        for mut changing in std::mem::take(&mut self.changing) {
            let roster = self.member.roster();
            let is_done = match (&changing.change, changing.id) {
                (_, None) => false,
                (Change::Add(host), Some(id)) => roster.id_of(host) == Some(id),
                (Change::Identify(_), Some(_)) => roster.founding().is_assigned(),
                (Change::Promote(host), Some(_)) => {
                    let id = roster.id_of(host);
                    id.is_some_and(|id| roster.members.voters.contains(&id))
                }
                (Change::Remove(host) | Change::KeepOut(host), Some(_)) => {
                    roster.id_of(host).is_none()
                }
            };
            if is_done {
                let _ = changing.reply.send(Ok(()));
                continue;
            }
            if changing.id.is_none() {
                let id = roster.next_id;
                match self.member.check_change(&changing.change) {
                    // Wait, because a replica that is catching up may be promoted in time.
                    Ok(()) if self.loses_majority(&changing.change) => {
                        if now >= changing.until {
                            let _ = changing.reply.send(Err(NO_MAJORITY.into()));
                            continue;
                        }
                    }
                    Ok(()) => {
                        changing.id = Some(id);
                        self.step(Input::Change(changing.change.clone()))?;
                    }
                    Err(ChangeError::Busy) => {}
                    Err(
                        error
                        @ (ChangeError::NotLeading | ChangeError::Unknown | ChangeError::Last),
                    ) => {
                        let _ = changing.reply.send(Err(error.to_string()));
                        continue;
                    }
                }
            } else if !self.member.group().leads() {
                let lost = "this replica is no longer the leader; check `bookshop-host group members` to see whether the change was made";
                let _ = changing.reply.send(Err(lost.into()));
                continue;
            }
            if now >= changing.until {
                let late = "the change timed out: a majority of the members must be reachable; it may still be made later";
                let _ = changing.reply.send(Err(late.into()));
                continue;
            }
            self.changing.push(changing);
        }
        Ok(())
    }

    /// Returns whether the remaining responsive voters would be too few to commit anything,
    /// including a change that undoes this one.
    fn loses_majority(&mut self, change: &Change) -> bool {
        let (Change::Remove(host) | Change::KeepOut(host)) = change else {
            return false;
        };
        let Ok(status) = self.member.status() else {
            return true;
        };
        let roster = self.member.roster();
        let voters = roster.members.voters.iter();
        let staying = voters.filter(|id| roster.hosts.get(id) != Some(host));
        let answers = |id: &&u64| {
            status
                .progress
                .iter()
                .any(|it| it.id == **id && it.is_active)
        };
        2 * staying.clone().filter(answers).count() <= staying.count()
    }

    /// Adds a replica for a host that currently has none.
    pub(super) fn join(
        &mut self,
        host: HostName,
        reply: oneshot::Sender<Result<u64, String>>,
    ) -> Result<(), MemberError> {
        let name = &self.parts.name;
        let change = Change::Add(host.clone());
        let checked = if !self.parts.origin.hosts.contains(&host) {
            Err(format!("{host} is not a host of this service"))
        } else if self.member.roster().kept_out.contains(&host) {
            Err(format!(
                "{host} was removed from the group of {name}; add it again with `bookshop-host group add {name} {host}`"
            ))
        } else {
            self.member
                .check_change(&change)
                .map_err(|error| error.to_string())
        };
        let checked = match checked {
            Ok(()) => match self.unused_number(&host) {
                Some(id) => {
                    let _ = reply.send(Ok(id));
                    return Ok(());
                }
                None => Ok(()),
            },
            Err(reason) => Err(reason),
        };
        if let Err(reason) = checked {
            let _ = reply.send(Err(reason));
            return Ok(());
        }
        self.parts.group_log().with("peer", &host).info(
            None,
            &format!(
                "{host} has no state of {}: it gets a new replica",
                self.parts.name
            ),
        );
        self.joining
            .push((host, self.member.roster().next_id, reply));
        self.next_upkeep = Duration::ZERO;
        self.step(Input::Change(change))
    }

    /// Returns an unused ID that the host already has, because an operator added it or a response
    /// was lost. An empty learner has promised nothing, so its ID is safe to reuse.
    fn unused_number(&mut self, host: &HostName) -> Option<u64> {
        let roster = self.member.roster();
        let id = roster.id_of(host)?;
        let is_learner = roster.members.learners.contains(&id);
        let progress = self.member.status().ok()?.progress;
        let has_nothing = progress.iter().any(|it| it.id == id && it.matched == 0);
        (is_learner && has_nothing).then_some(id)
    }

    /// Responds to hosts that have joined, promotes learners that have caught up, and removes
    /// members that are no longer configured.
    pub(super) fn look_at_members(&mut self) -> Result<(), MemberError> {
        let roster = self.member.roster();
        self.joining.retain(|(_, _, reply)| !reply.is_closed());
        let joined = |it: &mut (HostName, u64, _)| roster.id_of(&it.0) == Some(it.1);
        for (_, id, reply) in self.joining.extract_if(.., joined) {
            let _ = reply.send(Ok(id));
        }
        if !self.member.group().leads() {
            return Ok(());
        }
        if !roster.founding().is_assigned() {
            let change = Change::Identify(Founding::draw_migrated(self.parts.os.entropy.next()));
            return self.step(Input::Change(change));
        }
        // If no configured host votes yet, one of them has to be promoted first.
        if self.leads_elsewhere(roster) && self.has_configured_voter(roster) {
            return self.hand_to_configured();
        }
        if roster.members.learners.is_empty() {
            return self.follow_configuration();
        }
        let Ok(status) = self.member.status() else {
            return Ok(());
        };
        let roster = self.member.roster();
        let has_caught_up = |it: &&wit::Progress| {
            let is_near = it.matched > 0 && it.matched + BEHIND_MAX >= status.last;
            roster.members.learners.contains(&it.id) && it.is_active && is_near && !it.is_snapshot
        };
        let ready = status.progress.iter().find(has_caught_up);
        let Some(host) = ready.and_then(|it| roster.hosts.get(&it.id)).cloned() else {
            return Ok(());
        };
        let change = Change::Promote(host);
        if self.member.check_change(&change).is_ok() {
            self.step(Input::Change(change))?;
        }
        Ok(())
    }

    /// Returns whether this host leads a service that the configuration places only on other hosts.
    fn leads_elsewhere(&self, roster: &Roster) -> bool {
        let origin = &self.parts.origin;
        origin.is_configured && !roster.is_joint() && !origin.hosts.contains(&self.parts.host)
    }

    fn has_configured_voter(&self, roster: &Roster) -> bool {
        let mut hosts = roster
            .members
            .voters
            .iter()
            .filter_map(|id| roster.hosts.get(id));
        hosts.any(|host| self.parts.origin.hosts.contains(host))
    }

    /// Transfers leadership to a configured host, because new replicas may have no connection to
    /// this one.
    fn hand_to_configured(&mut self) -> Result<(), MemberError> {
        let Ok(status) = self.member.status() else {
            return Ok(());
        };
        let roster = self.member.roster();
        let could_lead = |host: &&HostName| {
            let id = roster.id_of(host);
            let voter = id.filter(|id| roster.members.voters.contains(id));
            let is_reachable = |it: &wit::Progress| Some(it.id) == voter && it.is_active;
            status.progress.iter().any(is_reachable)
        };
        let successor = self.parts.origin.hosts.iter().find(could_lead).cloned();
        match successor.filter(|_| self.handover.is_none()) {
            Some(successor) => {
                // The result is ignored: the transfer is retried until it succeeds.
                let (reply, _) = oneshot::channel();
                self.transfer(successor, reply)
            }
            None => Ok(()),
        }
    }

    /// Removes members that this host's configuration does not list, once all listed hosts are
    /// voters.
    fn follow_configuration(&mut self) -> Result<(), MemberError> {
        let (origin, roster) = (&self.parts.origin, self.member.roster());
        let votes = |host: &HostName| {
            let id = roster.id_of(host);
            id.is_some_and(|id| roster.members.voters.contains(&id))
        };
        let mut wanted = origin
            .hosts
            .iter()
            .filter(|host| !roster.kept_out.contains(*host));
        if !origin.is_configured || roster.is_joint() || !wanted.all(votes) {
            return Ok(());
        }
        let unwanted = roster
            .hosts
            .values()
            .filter(|host| !origin.hosts.contains(host));
        let unwanted: Vec<HostName> = unwanted.cloned().collect();
        // Removing a responsive voter before one that is down would cost the group its quorum.
        let keeps_quorum = |host: &HostName| !self.loses_majority(&Change::Remove(host.clone()));
        let Some(host) = unwanted.into_iter().find(keeps_quorum) else {
            return Ok(());
        };
        let change = Change::Remove(host.clone());
        if self.member.check_change(&change).is_ok() {
            let line = format!(
                "the configuration no longer places {} on {host}: removing its replica",
                self.parts.name
            );
            self.parts.group_log().with("peer", &host).info(None, &line);
            self.step(Input::Change(change))?;
        }
        Ok(())
    }

    /// Publishes the membership to other hosts when it changes.
    pub(super) fn show_members(&mut self) {
        let roster = self.member.roster();
        if self.shown.as_ref() != Some(roster) {
            self.parts.discovery.has_members(&self.parts.name, roster);
            self.shown = Some(roster.clone());
        }
        if roster.has_lost(self.member.id()) && !self.is_leaving {
            self.leaves("it was removed from the group");
        }
        if self.parts.discovery.is_removed(&self.parts.name) {
            self.leaves("its service was removed from the cluster");
            // The other replicas leave too.
            self.was_asked_to_hand_over = true;
        }
    }

    pub(super) fn membership(&mut self) -> Membership {
        let status = self.member.status().ok();
        let roster = self.member.roster();
        let status = status.filter(|_| self.member.group().leads());
        let members = roster.hosts.iter().map(|(id, host)| {
            let progress = status.as_ref().and_then(|status| {
                let progress = status.progress.iter().find(|it| it.id == *id)?;
                Some((progress, status.last))
            });
            let kind = if roster.members.voters.contains(id) {
                "voter"
            } else if roster.members.learners.contains(id) {
                "learner"
            } else {
                "leaving"
            };
            MemberStatus {
                id: number(*id),
                host: host.to_string(),
                kind: kind.into(),
                matched: progress.map(|(it, _)| it.matched),
                lag: progress.map(|(it, last)| last.saturating_sub(it.matched)),
                active: progress.map(|(it, _)| it.is_active),
                is_fetching: progress.map(|(it, _)| it.is_snapshot),
            }
        });
        Membership {
            leads: self.member.group().leads(),
            members: members.collect(),
            kept_out: roster.kept_out.iter().map(ToString::to_string).collect(),
        }
    }

    pub(super) fn positions(&self) -> Positions {
        let (log_first, log_last) = self.member.kept();
        let (view, _, applied) = self.member.group().committed();
        Positions {
            applied,
            checkpoint: view.checkpoint(),
            log_first,
            log_last,
        }
    }
}
