//! Picks the host that swaps a replicated service last.
//!
//! Only a leader writes, so a new version must not lead before every replica can read what it
//! writes. With partitions, several hosts lead, and only one can be last. The others transfer their
//! partitions to it before they swap. `host/leaders` rebalances them afterwards.

use super::Rollout;
use bookshop_config::HostName;
use bookshop_services::Slot;
use std::time::Duration;

/// How long a host tries to transfer its partitions. A transfer fails permanently if the target is
/// not a voter in that partition.
const GATHER_MAX: Duration = Duration::from_secs(10);

impl Rollout {
    /// Returns the `ready` hosts that must swap before this one. `since` is when this host started
    /// transferring its partitions.
    pub(super) async fn gather<'a>(
        &self,
        slot: &Slot,
        mut ready: Vec<&'a HostName>,
        since: &mut Option<Duration>,
    ) -> Vec<&'a HostName> {
        let leads = |host: &HostName| {
            let mut groups = slot.groups.iter();
            groups.any(|group| group.standing().borrow().leader.as_ref() == Some(host))
        };
        if !leads(&self.host) {
            return Vec::new();
        }
        // Every host picks the same one: the first that leads and still runs the old version.
        let hosts = slot.service.config.hosts.iter();
        let mut earlier = hosts.take_while(|host| **host != self.host);
        let Some(last) = earlier.find(|host| ready.contains(host) && leads(host)) else {
            return ready;
        };
        let now = self.os.clock.monotonic();
        if now.saturating_sub(*since.get_or_insert(now)) >= GATHER_MAX {
            ready.retain(|host| !leads(host));
            return ready;
        }
        for group in slot.groups.iter().filter(|group| group.serves()) {
            // The next round retries a failed transfer.
            let _ = group.transfer(last.clone()).await;
        }
        ready
    }
}
