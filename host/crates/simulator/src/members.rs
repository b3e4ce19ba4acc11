//! Replica loss and replacement. A host loses its whole disk, or one of its replicas is removed
//! from its group. The host rejoins under new IDs, and its replicas become voters once they have
//! caught up.

use super::events::{HostEvent, SimEvent};
use super::host::SimHost;
use super::plan::{AnyMutant, HostMutant};
use super::world::{Step, Stop, World};
use bookshop_replica::founding::Founding;
use bookshop_replica::identity::{Birth, Identity};
use bookshop_replica::member::{Change, Input};
use bookshop_storage::state::{GroupId, StoreError};
use std::time::Duration;

/// How often a host that has lost its disk requests to rejoin.
const JOIN: Duration = Duration::from_millis(60);
/// How often leaders check which learners have caught up.
const LOOK: Duration = Duration::from_millis(150);
/// Maximum delay until a host learns that its replica was removed.
const KNOWS_US: u64 = 400_000;
/// Maximum lag of a learner that is promoted.
const BEHIND_MAX: u64 = 8;

impl World<'_> {
    /// Wipes a random host's disk, unless the groups are still recovering from an earlier loss.
    pub(super) fn wipe_some(&mut self) -> Step {
        self.again_after(self.swarm.wipe_us, SimEvent::Wipe);
        let host = self.any_host();
        if !self.is_complete() {
            return Ok(());
        }
        self.tell_of(host, || "the disk is lost".into());
        self.report.wipes += 1;
        for group in self.groups() {
            if let Some(replica) = self.hosts[host].replica(group) {
                let id = replica.member.id();
                self.hosts[host].former.insert(group, id);
            }
        }
        self.ended(host);
        let (disk_seed, seed) = (self.random.next(), self.random.next());
        self.hosts[host].wipe(disk_seed, seed);
        self.downgrade(host);
        if !self.phase.is_settling() {
            self.set_disk_faults(true);
        }
        Ok(())
    }

    /// Whether every group has exactly one voter per host, as known durably to the leader and all
    /// other replicas. A replica that has a change but does not know that it is committed could not
    /// be elected without the former voters.
    pub(super) fn is_complete(&self) -> bool {
        let is_leaving = |host: &SimHost| !host.removed.is_empty();
        !self.hosts.iter().any(is_leaving)
            && self.histories.keys().all(|group| {
                let mut replicas = self.hosts.iter().filter_map(|host| host.replica(*group));
                replicas.any(|replica| {
                    let roster = replica.member.roster();
                    let agrees = |host: &SimHost| {
                        let replica = host.replica(*group);
                        replica.is_some_and(|replica| {
                            replica.member.roster() == roster && replica.member.keeps_members()
                        })
                    };
                    let mut voters: Vec<_> = roster
                        .members
                        .voters
                        .iter()
                        .filter_map(|voter| roster.hosts.get(voter))
                        .collect();
                    voters.sort_unstable();
                    voters.dedup();
                    replica.member.standing().serves
                        && self.hosts.iter().all(agrees)
                        && !roster.is_joint()
                        && roster.members.learners.is_empty()
                        && voters.len() == self.hosts.len()
                        && roster.members.voters.len() == self.hosts.len()
                        && self.hosts.iter().all(|host| {
                            let here = host.replica(*group).map(|replica| replica.member.id());
                            here.is_some() && here == roster.id_of(&host.name)
                        })
                })
            })
    }

    fn leader_of(&self, group: GroupId) -> Option<usize> {
        self.hosts.iter().position(|host| {
            let replica = host.replica(group);
            host.paused_until <= self.timeline.now()
                && replica.is_some_and(|replica| replica.member.standing().serves)
        })
    }

    /// Simulates an operator who removes a random replica and lets its host rejoin once it notices.
    /// The replica may act as a member for a while.
    pub(super) fn remove_some(&mut self) -> Step {
        self.again_after(self.swarm.removal_us, SimEvent::Removal);
        let host = self.any_host();
        let groups = self.groups();
        let chosen = self.random.below(groups.len() as u64);
        let Some(group) = groups.get(chosen as usize).copied() else {
            return Ok(());
        };
        let Some(replica) = self.hosts[host].replica(group) else {
            return Ok(());
        };
        let id = replica.member.id();
        if !self.is_complete() || self.leader_of(group) == Some(host) {
            return Ok(());
        }
        self.report.removals += 1;
        self.hosts[host].removed.insert(group, id);
        self.soon_on(host, KNOWS_US, HostEvent::Leave(group));
        self.order_removal(host, group)
    }

    fn order_removal(&mut self, host: usize, group: GroupId) -> Step {
        let Some(leader) = self.leader_of(group) else {
            return Ok(());
        };
        // Simulated groups start without an identity, like those of earlier versions.
        let replica = self.hosts[leader].replica(group);
        if replica.is_some_and(|it| !it.member.roster().founding().is_assigned()) {
            self.tell_of(leader, || {
                format!("assigns a founding to group {}", group.0)
            });
            let change = Change::Identify(Founding::draw_migrated(self.random.next()));
            return self.elsewhere(leader, |world| {
                world.step(leader, group, Input::Change(change))
            });
        }
        let name = self.names[host].clone();
        self.tell_of(leader, || {
            format!("removes the replica of {name} from group {}", group.0)
        });
        let change = Input::Change(Change::Remove(name));
        self.elsewhere(leader, |world| world.step(leader, group, change))
    }

    /// Checks whether the host's replica was removed, as a leader would report, and retires it if
    /// so.
    pub(super) fn leave(&mut self, host: usize, group: GroupId) -> Step {
        let Some(id) = self.hosts[host].removed.get(&group).copied() else {
            return Ok(());
        };
        // Repeat until done, since the host may crash in between.
        self.soon_on(host, KNOWS_US, HostEvent::Leave(group));
        let Some(node) = &self.hosts[host].node else {
            return Ok(());
        };
        if node.missing.contains_key(&group) {
            // The host crashed after recording the removal, and is rejoining.
            return Ok(());
        }
        let is_at_rest = !node.is_syncing && !node.is_folding;
        let Some(leader) = self.leader_of(group) else {
            return Ok(());
        };
        if leader == host {
            // Transfer leadership first.
            let successor = self.names[(host + 1) % self.names.len()].clone();
            return self.step(host, group, Input::Transfer(successor));
        }
        let members = self.hosts[leader].replica(group);
        if members.is_none_or(|replica| replica.member.roster().hosts.contains_key(&id)) {
            // The request may have been lost with the previous leader.
            return self.order_removal(host, group);
        }
        let (true, Some(replica)) = (is_at_rest, self.hosts[host].replica(group)) else {
            return Ok(());
        };
        let identity = Identity {
            birth: Birth::Removed,
            ..replica.member.identity().clone()
        };
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        if node.log.set_state(group.0, &identity.to_bytes()).is_err() {
            // The disk is full. The replica continues unchanged until there is space.
            return Ok(());
        }
        if !self.flush(host)? {
            return Ok(());
        }
        self.gone(host, group, id);
        self.alive(host, self.timeline.now() + JOIN, HostEvent::Join);
        Ok(())
    }

    /// Retires a replica. Its waiting callers get no response.
    fn gone(&mut self, host: usize, group: GroupId, id: u64) {
        self.tell_of(host, || {
            format!("replica {id} of group {} stops participating", group.0)
        });
        let state = &mut self.hosts[host];
        state.removed.remove(&group);
        state.former.insert(group, id);
        state.unproven.remove(&group);
        if let Some(node) = &mut state.node
            && let Some(replica) = node.replicas.remove(&group)
        {
            node.touched.remove(&group);
            node.missing.insert(group, replica.name);
        }
        self.looks.forget_replica(host, group);
        self.impatient_of(host);
    }

    /// Requests a new ID for each group that the host has no replica of, and starts the replica
    /// once it has one.
    pub(super) fn join(&mut self, host: usize) -> Step {
        let missing = match &self.hosts[host].node {
            Some(node) => node.missing.clone(),
            None => return Ok(()),
        };
        if missing.is_empty() {
            return Ok(());
        }
        self.alive(host, self.timeline.now() + JOIN, HostEvent::Join);
        let name = self.names[host].clone();
        for (group, service) in missing {
            if let Some(id) = self.hosts[host].removed.get(&group).copied() {
                // The host crashed after recording the removal. Do not mistake the next replica for
                // the removed one.
                self.gone(host, group, id);
            }
            let Some(leader) = self.leader_of(group) else {
                continue;
            };
            let Some(replica) = self.hosts[leader].replica(group) else {
                continue;
            };
            let former = self.hosts[host].former.get(&group).copied().unwrap_or(0);
            let known = replica.member.roster().id_of(&name);
            match known.filter(|id| *id > former) {
                Some(id) => {
                    self.tell_of(host, || format!("is replica {id} of group {}", group.0));
                    self.begin_anew(host, group, &service, id)?;
                }
                None => {
                    let change = Input::Change(Change::Add(name.clone()));
                    self.elsewhere(leader, |world| world.step(leader, group, change))?;
                }
            }
        }
        Ok(())
    }

    /// Runs `act` on a host other than the one that is handling the current event.
    fn elsewhere(&mut self, host: usize, act: impl FnOnce(&mut Self) -> Step) -> Step {
        match act(self) {
            Err(Stop::Ended) => {
                self.ended(host);
                Ok(())
            }
            other => other,
        }
    }

    /// Invalidates the data of a previous replica. Returns whether that is durable.
    fn give_up_remains(
        &mut self,
        host: usize,
        group: GroupId,
        service: &str,
    ) -> Result<bool, Stop> {
        let keeps = self.plan.mutant == Some(AnyMutant::Host(HostMutant::KeepRemains));
        let former = self.hosts[host].former.get(&group).copied().unwrap_or(0);
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(false);
        };
        if keeps || node.is_folding {
            return Ok(keeps);
        }
        let void = Identity {
            birth: Birth::Void,
            ..Identity::added(service, former)
        };
        let void = void.to_bytes();
        if node.log.set_state(group.0, &void).is_err() || !self.flush(host)? {
            return Ok(false);
        }
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(false);
        };
        match node.store.forget(group) {
            Ok(()) => {}
            Err(StoreError::Full { .. }) => return Ok(false),
            Err(_) => return Err(Stop::Ended),
        }
        let is_void =
            node.log.restart(group.0, 0).is_ok() && node.log.set_state(group.0, &void).is_ok();
        Ok(is_void && self.flush(host)?)
    }

    fn begin_anew(&mut self, host: usize, group: GroupId, service: &str, id: u64) -> Step {
        if !self.give_up_remains(host, group, service)? {
            // The disk is full. Retry later.
            return Ok(());
        }
        let identity = Identity::added(service, id);
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        if node.log.set_state(group.0, &identity.to_bytes()).is_err() {
            // The disk is full. Retry later.
            return Ok(());
        }
        if !self.flush(host)? {
            return Ok(());
        }
        self.hosts[host].unproven.remove(&group);
        let state = &mut self.hosts[host];
        let Some(mut node) = state.node.take() else {
            return Ok(());
        };
        node.missing.remove(&group);
        let begun = node.begin_added(
            &*state,
            group,
            service,
            identity,
            self.plan,
            self.guests.engines(),
            &mut self.random,
        );
        state.node = Some(node);
        match begun {
            Ok(Some(begun)) => self.take_up(host, begun),
            Ok(None) => Ok(()),
            Err(_) if self.hosts[host].disk.is_down() => Err(Stop::Ended),
            Err(error) => self.not_started(host, &error),
        }
    }

    /// Makes leaders promote the learners that have caught up.
    pub(super) fn promote(&mut self) -> Step {
        self.timeline.after(LOOK, SimEvent::Promote);
        for group in self.groups() {
            let Some(leader) = self.leader_of(group) else {
                continue;
            };
            let Some(replica) = self.hosts[leader].replica_mut(group) else {
                continue;
            };
            if replica.member.roster().members.learners.is_empty() {
                continue;
            }
            let Ok(status) = replica.member.status() else {
                continue;
            };
            let roster = replica.member.roster();
            let ready = status.progress.iter().find(|progress| {
                roster.members.learners.contains(&progress.id)
                    && progress.is_active
                    && progress.matched > 0
                    && progress.matched + BEHIND_MAX >= status.last
            });
            let host = ready
                .and_then(|progress| roster.hosts.get(&progress.id))
                .cloned();
            if let Some(host) = host {
                self.tell_of(leader, || {
                    format!("promotes {host} to voter in group {}", group.0)
                });
                let change = Input::Change(Change::Promote(host));
                self.elsewhere(leader, |world| world.step(leader, group, change))?;
            }
        }
        Ok(())
    }
}

impl SimHost {
    /// Replaces the disk with an empty one.
    fn wipe(&mut self, disk_seed: u64, seed: u64) {
        self.disk = bookshop_os::fake::disk::SimDisk::new(disk_seed);
        let disk = std::sync::Arc::new(self.disk.clone());
        self.os = super::sim_os::os(&self.clock, seed, disk);
        self.unproven.clear();
        self.removed.clear();
    }
}
