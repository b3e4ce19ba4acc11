//! Decides whether this host should receive requests: the rule behind `/readyz` and
//! `status --ready`.
//!
//! A host is ready when its services are loaded and its groups have leaders. A service or group
//! that has never served does not count against a host that serves others. Otherwise every host
//! would become unready simultaneously, and a load balancer would drop the whole application.

use crate::Admin;
use bookshop_config::GroupName;
use bookshop_replica::role::Role;
use bookshop_services::group::GroupHandle;
use bookshop_services::{Slot, State};
use bookshop_transport::peers::Health;
use bookshop_types::slice::Slice;
use std::sync::atomic::Ordering;

/// Returns the reasons why this host is not ready. Empty if it is ready.
#[must_use]
pub fn waits(admin: &Admin) -> Vec<String> {
    let was_ready = admin.was_ready.load(Ordering::Relaxed);
    let undelivered = admin.rollout.borrow().undelivered.clone();
    let mut waits = Vec::new();
    for slot in admin.services.iter() {
        let name = &*slot.service.name;
        if let State::Failed { reason } = &*slot.state()
            && !undelivered.iter().any(|it| it == name)
        {
            waits.push(format!("{name} could not be loaded: {reason}"));
        }
        waits.extend(awaited(slot, |name, group| {
            is_unfounded(admin, slot, name, group) && (was_ready || is_addition(admin, slot))
        }));
    }
    admin
        .was_ready
        .fetch_or(waits.is_empty(), Ordering::Relaxed);
    waits
}

/// Returns what has yet to start on this host. `run` waits until this is empty before it reports
/// that the cluster is up.
pub(super) fn starting(admin: &Admin) -> Vec<String> {
    let slots = admin.services.iter();
    slots.flat_map(|slot| awaited(slot, |_, _| false)).collect()
}

/// Returns this host's groups that have not been founded.
pub(super) fn unfounded(admin: &Admin) -> Vec<String> {
    let mut names = Vec::new();
    for slot in admin.services.iter() {
        let groups = slot.service.config.groups().zip(&slot.groups);
        let unfounded = groups.filter(|(name, group)| is_unfounded(admin, slot, name, group));
        names.extend(unfounded.map(|(name, _)| name.to_string()));
    }
    names
}

/// Returns what a service is waiting for before it can accept all calls here, ignoring `exempt`
/// groups.
fn awaited(slot: &Slot, exempt: impl Fn(&GroupName, &GroupHandle) -> bool) -> Vec<String> {
    if matches!(&*slot.state(), State::Starting) {
        return vec![format!("{} is starting", slot.service.name)];
    }
    let is_led = |group: &GroupHandle| {
        let standing = group.standing().borrow().clone();
        match standing.role {
            Role::Leader => standing.serves,
            Role::Follower | Role::Candidate | Role::Learner => standing.leader.is_some(),
            Role::Removed => true,
        }
    };
    // A new partition has no leader until the last host has restarted with it, and no call needs it
    // until it has a slice.
    let is_needed = |partition| Slice::all().any(|slice| slot.locate(Some(slice)) == partition);
    let groups = slot.service.config.groups().zip(&slot.groups);
    groups
        .filter(|(name, group)| !is_led(group) && name.partition.is_none_or(is_needed))
        .filter(|(name, group)| !exempt(name, group))
        .map(|(name, _)| format!("{name} has no leader"))
        .collect()
}

/// Returns whether the group has never had a leader, as far as this host and its peers know.
fn is_unfounded(admin: &Admin, slot: &Slot, name: &GroupName, group: &GroupHandle) -> bool {
    // The founding members start at entry 1, in term 1. The first election raises both.
    let heard = *admin.peers.lead(slot.service.id, name.place()).borrow();
    let own = group.published().asked();
    !group.knows_leader()
        && !group.is_removed()
        && own.is_none_or(|state| state.index <= 1)
        && heard.term.max(group.standing().borrow().term) <= 1
        && heard.leader.is_none()
}

/// Returns whether the service is being added to a cluster that is already serving, as opposed to
/// the first start of all hosts.
fn is_addition(admin: &Admin, slot: &Slot) -> bool {
    let hosts = slot.service.config.hosts.iter();
    let mut peers = hosts.filter_map(|host| admin.peers.find(host.as_str()));
    let serves = || {
        let mut groups = admin.services.iter().flat_map(|slot| &slot.groups);
        groups.any(GroupHandle::knows_leader)
    };
    peers.any(|index| {
        let view = admin.peers.get(index).view();
        view.lacks(slot.service.id) || (matches!(view.health, Health::Down { .. }) && serves())
    })
}
