//! The invariant of read leases. Clients rarely query a replaced leader just before its lease
//! expires, so the simulator checks every commit instead.

use super::world::{Step, World, violated};
use bookshop_storage::state::GroupId;

impl World<'_> {
    /// Checks that every replica with a lease has published what `host` has committed.
    pub(super) fn check_leases(&self, host: usize, group: GroupId) -> Step {
        let Some(committer) = self.hosts[host].replica(group) else {
            return Ok(());
        };
        let committed = committer.member.group().committed().2;
        for (holder, name) in self.hosts.iter().zip(&self.names) {
            if let Some(replica) = holder.replica(group)
                && replica.published.has_lease(holder.now().monotonic)
                && let Some(shown) = replica.published.asked()
                && shown.index < committed
            {
                return violated(format!(
                    "{name} holds a lease on {} at entry {}, although {} has committed entry {committed}",
                    replica.name, shown.index, self.names[host]
                ));
            }
        }
        Ok(())
    }
}
