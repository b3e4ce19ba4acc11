//! Read leases: a leader reuses a majority's confirmation for a short time.
//!
//! A later leader is elected after that confirmation was requested, and commits nothing until the
//! lease has expired. A lease therefore stays valid even if its holder steps down, and is never
//! revoked.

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

    /// Records the response to a request. Returns the end of the lease that it starts, if any.
    pub(super) fn confirm(&mut self, number: u64) -> Option<Duration> {
        let (_, requested_at) = self.request.take_if(|(it, _)| *it == number)?;
        self.expires_at = requested_at + self.policy.length;
        Some(self.expires_at)
    }

    /// Forgets the pending request, because another leader may answer it.
    pub(super) fn step_down(&mut self) {
        self.request = None;
    }

    pub(super) fn is_held(&self, now: Duration) -> bool {
        now < self.expires_at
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
        assert_eq!(lease.confirm(6), None);
        assert!(!lease.is_held(ms(100)));
        assert_eq!(lease.confirm(7), Some(ms(180)));
        assert!(lease.is_held(ms(179)) && !lease.is_held(ms(180)));
    }

    #[test]
    fn the_response_of_another_leader_starts_no_lease() {
        let mut lease = lease(true);
        lease.request(7, ms(100));
        lease.step_down();
        assert_eq!(lease.confirm(7), None);
    }

    #[test]
    fn a_replica_that_takes_no_leases_still_waits_for_those_of_others() {
        let mut lease = lease(false);
        lease.request(7, ms(100));
        assert_eq!(lease.confirm(7), None);
        lease.elected(ms(100));
        assert!(!lease.unblock(ms(189)) && lease.unblock(ms(190)));
    }
}
