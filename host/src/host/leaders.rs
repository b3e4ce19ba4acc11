//! Has each partition of a service led by a host of its own again, after the others have led what one could not: else a host that was away once would
//! have nothing to do, and the others twice as much.

use crate::config::HostName;
use crate::os::Os;
use crate::os::clock::sleep;
use crate::services::{Services, Slot};
use crate::transport::peers::{Health, Peers};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How often it is looked who leads what.
const LOOK: Duration = Duration::from_secs(1);
/// How long a host has to be there before it is given anything back: one that comes and goes should lead nothing.
const STEADY: Duration = Duration::from_secs(10);

/// The task's means.
pub struct Leaders {
    /// What runs here.
    pub services: Arc<Services>,
    /// What is known of the other hosts.
    pub peers: Arc<Peers>,
    /// The outside.
    pub os: Os,
}

impl Leaders {
    /// Looks after them for as long as the host runs.
    pub async fn run(self) {
        let clock = self.os.clock.as_ref();
        // Since when each of the other hosts has been there.
        let mut since: BTreeMap<usize, Duration> = BTreeMap::new();
        loop {
            sleep(clock, LOOK).await;
            let now = clock.monotonic();
            for index in self.peers.indexes() {
                if self.peers.get(index).view().health == Health::Up {
                    since.entry(index).or_insert(now);
                } else {
                    since.remove(&index);
                }
            }
            let is_steady = |index: &usize| {
                let since = since.get(index);
                since.is_some_and(|since| now.saturating_sub(*since) >= STEADY)
            };
            // A swap gathers the partitions on one host on purpose.
            let is_spread = |slot: &&Slot| slot.groups.len() > 1 && !slot.is_swapping();
            for slot in self.services.iter().filter(is_spread) {
                for (name, group) in slot.service.config.groups().zip(&slot.groups) {
                    let hosts = slot.service.config.hosts_of(&name);
                    let home = hosts.first().and_then(|home| self.home(slot, home));
                    if let Some(home) = home.filter(is_steady)
                        && group.serves()
                    {
                        // Where it is refused, as to a host that was removed, it is tried again: it costs a look.
                        let _ = group.transfer(self.peers.get(home).name.clone()).await;
                    }
                }
            }
        }
    }

    /// The place of another host, if the service runs there.
    fn home(&self, slot: &Slot, host: &HostName) -> Option<usize> {
        let index = self.peers.find(host.as_str())?;
        let may_serve = self.peers.get(index).may_serve(slot.service.id);
        may_serve.then_some(index)
    }
}
