//! The known leaders of replicated groups, learned from local replicas, from probes, and from
//! non-leaders that refused a command.

use bookshop_call::dispatch::ServiceId;
use bookshop_replica::role::RoleStatus;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tokio::sync::watch;

/// A replica's report of its group's leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderReport {
    /// The newest term that the replica knows.
    pub term: u64,
    /// The leader in that term, if known.
    pub leader: Option<String>,
}

impl From<&RoleStatus> for LeaderReport {
    fn from(standing: &RoleStatus) -> Self {
        Self {
            term: standing.term,
            leader: standing.leader.as_ref().map(ToString::to_string),
        }
    }
}

/// The latest known leader of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct KnownLeader {
    /// The newest reported term.
    pub term: u64,
    /// The leader's index in the configuration, which may be this host's. `None` until a leader is
    /// reported.
    pub leader: Option<usize>,
    /// The time of the report, on this host's monotonic clock.
    pub since: Duration,
}

impl KnownLeader {
    /// Returns whether a report has new information: a newer term, or the current term's leader.
    fn is_older_than(&self, term: u64, leader: Option<usize>) -> bool {
        term > self.term || (term == self.term && self.leader.is_none() && leader.is_some())
    }

    /// Applies a report and returns whether it was new.
    fn learn(&mut self, term: u64, leader: Option<usize>, now: Duration) -> bool {
        let is_news = self.is_older_than(term, leader);
        if is_news {
            *self = Self {
                term,
                leader,
                since: now,
            };
        }
        is_news
    }
}

/// The known leaders of all partitions of all services.
pub(crate) struct LeaderTable(Vec<Vec<watch::Sender<KnownLeader>>>);

impl LeaderTable {
    /// Creates the table with no known leaders. `services` yields each service's number of groups.
    pub(super) fn new(services: impl Iterator<Item = usize>) -> Self {
        let unknown = |groups| (0..groups).map(|_| watch::Sender::default()).collect();
        Self(services.map(unknown).collect())
    }

    /// Applies a report about a service's partition.
    pub(super) fn learn(
        &self,
        service: ServiceId,
        partition: u32,
        term: u64,
        leader: Option<usize>,
        now: Duration,
    ) {
        // Check under the read lock first, because reports are frequent and rarely new.
        if let Some(groups) = self.0.get(service.0 as usize)
            && let Some(lead) = groups.get(partition as usize)
            && lead.borrow().is_older_than(term, leader)
        {
            lead.send_if_modified(|lead| lead.learn(term, leader, now));
        }
    }

    /// Subscribes to a partition's leader.
    pub(super) fn watch(&self, service: ServiceId, partition: u32) -> watch::Receiver<KnownLeader> {
        self.0[service.0 as usize][partition as usize].subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_newer_term_or_its_leader_is_news() {
        let mut lead = KnownLeader::default();
        let mut check = |term, leader, expected, now: (u64, Option<usize>)| {
            let is_news = lead.learn(term, leader, Duration::from_secs(term));
            assert_eq!(is_news, expected, "{term} {leader:?}");
            assert_eq!((lead.term, lead.leader), now);
        };
        check(0, None, false, (0, None));
        check(2, Some(1), true, (2, Some(1)));
        // Stale reports are ignored.
        check(1, Some(0), false, (2, Some(1)));
        check(2, None, false, (2, Some(1)));
        // An election starts and completes.
        check(3, None, true, (3, None));
        check(2, Some(1), false, (3, None));
        check(3, Some(0), true, (3, Some(0)));
    }
}
