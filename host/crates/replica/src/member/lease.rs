//! Read leases: a leader reuses a majority's confirmation for a short time.
//!
//! A later leader is elected after that confirmation was requested, and commits nothing until the
//! lease has expired. A lease therefore stays valid even if its holder steps down.
//!
//! Followers can apply an entry before the leader does, because the leader's disk need not be among
//! the majority. The leader suspends its lease while it has announced more than it has published.

use crate::wit;
use std::time::Duration;

/// A new leader waits this fraction of a lease longer, because its clock may run faster.
const DRIFT_DIVISOR: u32 = 8;

/// A group's lease settings. The default is no leases.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LeasePolicy {
    /// The length of a lease. Must be the same on all replicas.
    pub length: Duration,
    /// Whether this replica takes leases. It honours those of others in any case.
    pub is_used: bool,
}

/// One replica's lease, and its wait for those of earlier leaders. Times are monotonic.
#[derive(Default)]
pub(super) struct Lease {
    policy: LeasePolicy,
    /// The read index request that will start a lease, and when it was made.
    request: Option<(u64, Duration)>,
    expires_at: Duration,
    /// The end that queries go by: `expires_at`, or zero while the lease is suspended.
    granted_until: Duration,
    /// The highest commit index that this replica has sent to another.
    announced: u64,
    /// When all leases of earlier leaders have expired, until that time has passed.
    blocked_until: Option<Duration>,
}

impl Lease {
    pub(super) fn new(policy: LeasePolicy) -> Self {
        Self {
            policy,
            ..Self::default()
        }
    }

    /// Records a read index request of a serving leader.
    pub(super) fn request(&mut self, number: u64, now: Duration) {
        self.request = self.policy.is_used.then_some((number, now));
    }

    /// Records the response to a request.
    pub(super) fn confirm(&mut self, number: u64) {
        if let Some((_, requested_at)) = self.request.take_if(|(it, _)| *it == number) {
            self.expires_at = requested_at + self.policy.length;
        }
    }

    /// Records a message that this replica is about to send.
    pub(super) fn announce(&mut self, message: &wit::Message) {
        let index = match message.kind {
            wit::MessageKind::ReadIndexResponse => message.index,
            _ => message.commit,
        };
        self.announced = self.announced.max(index);
    }

    /// Grants or suspends the lease for a state at the index `published`. Returns the lease's new
    /// end if it has changed.
    pub(super) fn update(&mut self, published: u64, now: Duration) -> Option<Duration> {
        let is_valid = self.announced <= published && now < self.expires_at;
        let end = if is_valid {
            self.expires_at
        } else {
            Duration::ZERO
        };
        (std::mem::replace(&mut self.granted_until, end) != end).then_some(end)
    }

    /// Forgets the pending request, because another leader may answer it.
    pub(super) fn step_down(&mut self) {
        self.request = None;
    }

    pub(super) fn is_held(&self, now: Duration) -> bool {
        now < self.granted_until
    }

    /// Starts the wait of a replica that has just been elected.
    pub(super) fn elected(&mut self, now: Duration) {
        let length = self.policy.length;
        self.blocked_until = (!length.is_zero()).then(|| now + length + length / DRIFT_DIVISOR);
    }

    /// Returns the end of that wait, if it is in progress.
    pub(super) fn blocked_until(&self) -> Option<Duration> {
        self.blocked_until
    }

    /// Ends the wait if it is over. Returns whether the replica may step Raft.
    pub(super) fn unblock(&mut self, now: Duration) -> bool {
        self.blocked_until.take_if(|until| *until <= now);
        self.blocked_until.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    fn lease(is_used: bool) -> Lease {
        let length = ms(80);
        Lease::new(LeasePolicy { length, is_used })
    }

    #[test]
    fn a_lease_counts_from_its_request() {
        let mut lease = lease(true);
        lease.request(7, ms(100));
        lease.confirm(6);
        assert_eq!(lease.update(0, ms(101)), None);
        lease.confirm(7);
        assert_eq!(lease.update(0, ms(102)), Some(ms(180)));
        assert!(lease.is_held(ms(179)) && !lease.is_held(ms(180)));
    }

    #[test]
    fn the_response_of_another_leader_starts_no_lease() {
        let mut lease = lease(true);
        lease.request(7, ms(100));
        lease.step_down();
        lease.confirm(7);
        assert_eq!(lease.update(0, ms(101)), None);
    }

    #[test]
    fn a_lease_is_suspended_while_a_follower_may_be_ahead() {
        let mut lease = lease(true);
        lease.request(7, ms(100));
        lease.confirm(7);
        assert_eq!(lease.update(66, ms(101)), Some(ms(180)));
        lease.announced = 67;
        assert_eq!(lease.update(66, ms(102)), Some(Duration::ZERO));
        assert!(!lease.is_held(ms(102)));
        assert_eq!(lease.update(67, ms(103)), Some(ms(180)));
    }

    #[test]
    fn a_replica_that_takes_no_leases_still_waits_for_those_of_others() {
        let mut lease = lease(false);
        lease.request(7, ms(100));
        lease.confirm(7);
        assert_eq!(lease.update(0, ms(100)), None);
        lease.elected(ms(100));
        assert!(!lease.unblock(ms(189)) && lease.unblock(ms(190)));
    }
}
