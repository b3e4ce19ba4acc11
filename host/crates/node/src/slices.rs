//! Drives slice rebalancing. Sends the progress of all partitions to those that this host leads,
//! until the service's slices are spread across all of them.

use bookshop_call::dispatch::ServiceId;
use bookshop_control::registry::{Outcome, Registry, RegistryError};
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_replica::draft::DraftError;
use bookshop_replica::published::PublishedState;
use bookshop_replica::slices::moves::Siblings;
use bookshop_services::group::GroupHandle;
use bookshop_services::{Services, Slot};
use bookshop_types::error_chain::chain;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// Bytes copied per log entry. Commands of the partition wait a millisecond or two for each.
const STEP_BYTES: usize = 256 << 10;
/// Pause between two steps.
const STEP_PAUSE: Duration = Duration::from_millis(4);
/// Pause while a partition has no leader, or a host might still roll it back.
const WAIT_PAUSE: Duration = Duration::from_millis(100);
/// Pause while nothing needs to move. Only `group recover` changes that.
const SETTLED_PAUSE: Duration = Duration::from_secs(5);

/// Dependencies of the slice rebalancing task.
pub(crate) struct SliceRebalancer {
    /// The services of this host.
    pub services: Arc<Services>,
    /// The client of the `control` registry, if enabled.
    pub registry: Option<Registry>,
    /// Access to the operating system.
    pub os: Os,
}

impl SliceRebalancer {
    /// Rebalances one service for as long as the host runs.
    pub(crate) async fn run(self, service: ServiceId) {
        let Some(slot) = self.services.get(service) else {
            return;
        };
        // No new move starts until all hosts have adopted the partitions. Moves in progress still
        // finish, because calls wait for them.
        let count = AtomicU32::new(1);
        let adopted = async {
            while !self.is_adopted(slot).await {
                sleep(self.os.clock.as_ref(), WAIT_PAUSE).await;
            }
            count.store(slot.partitions(), Ordering::Relaxed);
        };
        let moving = async {
            loop {
                if let Err(error) = self.settle(slot, &count).await {
                    let line = format!("its slices cannot be moved: {}", chain(&error));
                    slot.service.log.warn(&line);
                }
                sleep(self.os.clock.as_ref(), SETTLED_PAUSE).await;
            }
        };
        tokio::join!(adopted, moving);
    }

    async fn settle(&self, slot: &Slot, count: &AtomicU32) -> Result<(), DraftError> {
        // While their position is watched, replicas publish each entry immediately.
        let _watch = slot
            .service
            .published
            .as_ref()
            .map(PublishedState::position);
        loop {
            let shown = slot.groups.iter().map(|group| group.published().asked());
            let count = count.load(Ordering::Relaxed);
            let siblings = Arc::new(Siblings::new(shown, count, STEP_BYTES)?);
            if siblings.are_settled() {
                return Ok(());
            }
            for group in slot.groups.iter().filter(|group| group.serves()) {
                group.show(Arc::clone(&siblings)).await;
            }
            let can_move = count > 1 && slot.groups.iter().all(GroupHandle::knows_leader);
            let pause = if can_move { STEP_PAUSE } else { WAIT_PAUSE };
            sleep(self.os.clock.as_ref(), pause).await;
        }
    }

    /// Returns whether all hosts of the service have permanently adopted all partitions. A host
    /// with a revision on trial may still roll back to fewer.
    async fn is_adopted(&self, slot: &Slot) -> bool {
        // A group starts only once all its hosts have it.
        let has_begun = |group: &GroupHandle| group.knows_leader() || group.is_removed();
        if !slot.groups.iter().all(has_begun) {
            return false;
        }
        let Some(registry) = &self.registry else {
            return true;
        };
        let (hosts, name) = (&slot.service.config.hosts, &*slot.service.name);
        let is_adopted = async {
            let standings = registry.standings().await?;
            let mut own = standings
                .iter()
                .filter(|it| hosts.iter().any(|host| host.as_str() == it.host));
            if !own.all(|standing| standing.outcome == Outcome::Running) {
                return Ok(false);
            }
            // A newer revision may have lowered the count again before the new partitions were
            // founded.
            let active = registry
                .config_at(registry.lifecycle().await?.revision, Path::new(""))
                .await?;
            let service = active.as_ref().and_then(|config| config.service(name));
            Ok::<_, RegistryError>(
                service.is_none_or(|it| it.groups().count() >= slot.groups.len()),
            )
        };
        is_adopted.await.unwrap_or(false)
    }
}
