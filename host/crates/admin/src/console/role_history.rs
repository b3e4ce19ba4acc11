//! Records role changes of this host's replicas, from which the console draws elections.
//!
//! Each host records its own replicas from startup. An election is too short to observe by polling.

use crate::Admin;
use bookshop_os::Os;
use bookshop_os::task::{self, Task};
use bookshop_replica::role::RoleStatus;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::watch;

/// Steps retained per service. An election takes about three steps per host, so this covers the
/// last ten elections.
const STEPS_MAX: usize = 32;

/// A replica's role change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RoleChange {
    /// The replicated service.
    pub service: String,
    /// The host of the replica.
    pub host: String,
    /// Time of the change, in Unix microseconds on that host's clock.
    pub at_us: u64,
    /// `leader`, `follower`, `candidate`, `learner` or `removed`.
    pub role: String,
    /// Whether the replica is the leader and accepts commands.
    pub serves: bool,
    /// The latest term known to the replica.
    pub term: u64,
    /// The leader known to the replica.
    pub leader: Option<String>,
}

/// The steps of this host's replicas by service, oldest first.
#[derive(Default)]
pub(super) struct RoleHistory(Mutex<BTreeMap<String, VecDeque<RoleChange>>>);

impl RoleHistory {
    fn add(&self, step: RoleChange) {
        let mut services = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let steps = services.entry(step.service.clone()).or_default();
        if steps.len() == STEPS_MAX {
            steps.pop_front();
        }
        steps.push_back(step);
    }

    /// Returns all retained steps, in order within each service.
    #[must_use]
    pub(super) fn steps(&self) -> Vec<RoleChange> {
        let services = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        services.values().flatten().cloned().collect()
    }
}

/// Starts a recording task for each replica on this host.
#[must_use]
pub(super) fn start(admin: &Arc<Admin>) -> Vec<Task<()>> {
    let replicas = admin.services.iter().flat_map(|slot| {
        let groups = slot.service.config.groups().zip(&slot.groups);
        groups.map(|(name, group)| (name.to_string(), group.standing()))
    });
    let follow = |(service, standing)| task::spawn(follow(Arc::clone(admin), service, standing));
    replicas.map(follow).collect()
}

async fn follow(admin: Arc<Admin>, service: String, mut standing: watch::Receiver<RoleStatus>) {
    loop {
        let now = standing.borrow_and_update().clone();
        let host = admin.host.as_str();
        admin
            .console
            .record
            .add(step(&service, host, &now, &admin.os));
        if standing.changed().await.is_err() {
            return;
        }
    }
}

fn step(service: &str, host: &str, standing: &RoleStatus, os: &Os) -> RoleChange {
    RoleChange {
        service: service.to_owned(),
        host: host.to_owned(),
        at_us: u64::try_from(os.clock.wall().as_micros()).unwrap_or(u64::MAX),
        role: standing.role.to_string(),
        serves: standing.serves,
        term: standing.term,
        leader: standing.leader.as_ref().map(ToString::to_string),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_steps_of_each_service_are_kept() {
        let record = RoleHistory::default();
        record.add(step("audit", "alpha", &RoleStatus::default(), &Os::real()));
        for term in 0..300 {
            let standing = RoleStatus {
                term,
                ..RoleStatus::default()
            };
            record.add(step("orders", "alpha", &standing, &Os::real()));
        }
        let steps = record.steps();
        assert_eq!(steps.len(), 1 + STEPS_MAX);
        assert_eq!(steps[0].service, "audit", "other services do not evict it");
        assert_eq!(steps.last().map(|step| step.term), Some(299));
        assert_eq!(steps[1].term, 300 - STEPS_MAX as u64);
    }
}
