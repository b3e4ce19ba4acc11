//! Snapshots pinned for other hosts to fetch. [`fetch`](mod@fetch) is the receiving side.
//!
//! An offered snapshot is a held view, which costs only disk space after the next checkpoint. It is
//! fetched in chunks that each start after a key, so an interrupted transfer can resume.

use bookshop_os::Os;
use bookshop_replica::network::{ChunkError, ChunkFuture, ChunkRequest, SnapshotSource};
use bookshop_replica::snapshot_chunk;
use bookshop_storage::state::{HeldView, View};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

mod fetch;

pub use fetch::{Fetch, StagedSnapshot, fetch};

/// Maximum snapshots per service that were offered but not yet requested: one each for two replicas
/// that lag at different entries. A leader repeats its offers, so older ones are obsolete.
const OFFERED_MAX: usize = 2;
/// Maximum snapshots per service that are being fetched. A group has fewer other replicas than
/// this, so later offers never evict a snapshot in use.
const FETCHED_MAX: usize = 8;
/// How long a snapshot stays pinned after its last use.
pub const PIN_TIME: Duration = Duration::from_secs(60);

struct Pin {
    state: HeldView,
    used: Duration,
    /// Whether any chunk has been requested.
    is_fetched: bool,
}

type PinsByGroup = BTreeMap<String, Vec<Pin>>;

/// The snapshots that other hosts may fetch. Shared by all clones.
#[derive(Clone)]
pub struct Pins {
    pins: Arc<Mutex<PinsByGroup>>,
    os: Os,
}

impl Pins {
    /// Creates an empty set.
    #[must_use]
    pub fn new(os: Os) -> Self {
        Self {
            pins: Arc::default(),
            os,
        }
    }

    fn kept(&self) -> MutexGuard<'_, PinsByGroup> {
        self.pins.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Pins a snapshot. At the limit, evicts the oldest snapshot that has not been requested.
    pub fn pin(&self, service: &str, index: u64, view: View, now: Duration) {
        let mut kept = self.kept();
        let pins = kept.entry(service.to_owned()).or_default();
        if let Some(pin) = pins.iter_mut().find(|pin| pin.state.index() == index) {
            pin.used = now;
            return;
        }
        pins.push(Pin {
            state: HeldView::new(view, index),
            used: now,
            is_fetched: false,
        });
        let_go(pins, false, OFFERED_MAX);
    }

    /// Drops all snapshots of a service.
    pub fn clear(&self, service: &str) {
        self.kept().remove(service);
    }

    /// Drops the snapshots that have not been used recently.
    pub fn expire(&self, now: Duration) {
        for pins in self.kept().values_mut() {
            pins.retain(|pin| now.saturating_sub(pin.used) < PIN_TIME);
        }
    }

    /// Returns whether a replica is fetching a snapshot of the service, or did so recently and may
    /// still be catching up.
    #[must_use]
    pub(crate) fn is_fetched(&self, service: &str) -> bool {
        let kept = self.kept();
        let mut pins = kept.get(service).into_iter().flatten();
        pins.any(|pin| pin.is_fetched)
    }

    /// Returns a pinned snapshot.
    ///
    /// # Errors
    /// [`ChunkError`] if the snapshot is not pinned.
    pub fn view(&self, service: &str, index: u64) -> Result<View, ChunkError> {
        let now = self.os.clock.monotonic();
        let mut kept = self.kept();
        let pins = kept.get_mut(service).ok_or(ChunkError::NotServing)?;
        let pin = pins.iter_mut().find(|pin| pin.state.index() == index);
        let pin = pin.ok_or(ChunkError::Gone)?;
        (pin.used, pin.is_fetched) = (now, true);
        let view = pin.state.view();
        let_go(pins, true, FETCHED_MAX);
        Ok(view)
    }

    /// Returns an encoded chunk of a pinned snapshot.
    ///
    /// # Errors
    /// As for [`view`](Self::view).
    pub fn part(&self, service: &str, request: &ChunkRequest) -> Result<Bytes, ChunkError> {
        let view = self.view(service, request.index)?;
        // Unreadable state cannot be served. This host detects the read error separately.
        snapshot_chunk::read(&view, request).map_err(|_| ChunkError::NotServing)
    }
}

impl SnapshotSource for Pins {
    fn chunk<'a>(&'a self, service: &'a str, request: ChunkRequest) -> ChunkFuture<'a> {
        Box::pin(async move { self.part(service, &request) })
    }
}

/// Evicts the least recently used snapshot of a kind if that kind exceeds `max`.
fn let_go(pins: &mut Vec<Pin>, is_fetched: bool, max: usize) {
    let of_kind = |(_, pin): &(usize, &Pin)| pin.is_fetched == is_fetched;
    if pins.iter().enumerate().filter(of_kind).count() > max {
        let oldest = pins.iter().enumerate().filter(of_kind);
        let oldest = oldest.min_by_key(|(_, pin)| pin.used).map(|(at, _)| at);
        oldest.map(|at| pins.swap_remove(at));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_storage::state::Base;

    #[test]
    fn who_fetches_a_state_does_not_lose_it_to_the_offers_that_follow() {
        let pins = Pins::new(Os::real());
        let offer = |index: u64| {
            let now = pins.os.clock.monotonic();
            pins.pin("orders", index, View::new(Base::empty()), now);
        };
        let has = |index| pins.view("orders", index).map(drop);
        offer(1);
        offer(2);
        assert!(!pins.is_fetched("orders"));
        // Two replicas fetch different snapshots.
        assert_eq!((has(1), has(2)), (Ok(()), Ok(())));
        assert!(pins.is_fetched("orders") && !pins.is_fetched("queue"));
        for index in 3..100 {
            offer(index);
        }
        assert_eq!((has(1), has(2)), (Ok(()), Ok(())));
        assert_eq!(has(97), Err(ChunkError::Gone));
        assert_eq!((has(98), has(99)), (Ok(()), Ok(())));
        assert_eq!(has(100), Err(ChunkError::Gone));
        let later = pins.os.clock.monotonic() + PIN_TIME;
        pins.expire(later);
        assert_eq!(has(1), Err(ChunkError::Gone));
    }
}
