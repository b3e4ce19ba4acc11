//! States that other hosts may get: what is kept for those that need one. [`fetch`](mod@fetch) gets one from there.
//!
//! A state that was offered is kept as a view, which costs nothing but what changes meanwhile. It is fetched in parts, each of which begins after a key, so a broken transfer goes on where it was.

use crate::os::Os;
use crate::replica::network::{Chunk, ChunkError, ChunkRequest, SnapshotSource};
use crate::replica::part;
use crate::storage::state::View;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

mod fetch;

pub use fetch::{Fetch, Staged, fetch};

/// States of one service that were offered and not asked for yet: one for each of two that lag behind at different entries. A leader offers again and again, and the
/// others are as good as gone.
const OFFERED_MAX: usize = 2;
/// States of one service that are being fetched. A group has fewer other replicas, so nobody who fetches one loses it to the offers that follow.
const FETCHED_MAX: usize = 8;
/// How long one is kept after it was last asked for.
pub const PIN_TIME: Duration = Duration::from_secs(60);

struct Pin {
    index: u64,
    view: View,
    used: Duration,
    /// Whether anybody has asked for a part of it.
    is_fetched: bool,
}

type Kept = BTreeMap<String, Vec<Pin>>;

/// The states that others may fetch. Clones share them.
#[derive(Clone)]
pub struct Pins {
    pins: Arc<Mutex<Kept>>,
    os: Os,
}

impl Pins {
    /// None so far.
    #[must_use]
    pub fn new(os: Os) -> Self {
        Self {
            pins: Arc::default(),
            os,
        }
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.pins.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps a state. Of those that nobody has asked for the oldest makes room.
    pub fn pin(&self, service: &str, index: u64, view: View, now: Duration) {
        let mut kept = self.kept();
        let pins = kept.entry(service.to_owned()).or_default();
        if let Some(pin) = pins.iter_mut().find(|pin| pin.index == index) {
            pin.used = now;
            return;
        }
        pins.push(Pin {
            index,
            view,
            used: now,
            is_fetched: false,
        });
        let_go(pins, false, OFFERED_MAX);
    }

    /// Drops all states of a service.
    pub fn clear(&self, service: &str) {
        self.kept().remove(service);
    }

    /// Lets go of what nobody has asked for lately.
    pub fn expire(&self, now: Duration) {
        for pins in self.kept().values_mut() {
            pins.retain(|pin| now.saturating_sub(pin.used) < PIN_TIME);
        }
    }

    /// Whether somebody fetches a state of a service, or did a moment ago and catches up with what came meanwhile.
    #[must_use]
    pub fn is_fetched(&self, service: &str) -> bool {
        let kept = self.kept();
        let mut pins = kept.get(service).into_iter().flatten();
        pins.any(|pin| pin.is_fetched)
    }

    /// A state that is kept.
    ///
    /// # Errors
    /// [`ChunkError`]: it is not, or not any more.
    pub fn view(&self, service: &str, index: u64) -> Result<View, ChunkError> {
        let now = self.os.clock.monotonic();
        let mut kept = self.kept();
        let pins = kept.get_mut(service).ok_or(ChunkError::NotServing)?;
        let pin = pins.iter_mut().find(|pin| pin.index == index);
        let pin = pin.ok_or(ChunkError::Gone)?;
        (pin.used, pin.is_fetched) = (now, true);
        let view = pin.view.clone();
        let_go(pins, true, FETCHED_MAX);
        Ok(view)
    }

    /// A part of a state that is kept, as it is sent.
    ///
    /// # Errors
    /// As [`view`](Self::view).
    pub fn part(&self, service: &str, request: &ChunkRequest) -> Result<Bytes, ChunkError> {
        let view = self.view(service, request.index)?;
        // A state that cannot be read is nothing to be sent; this host notices on its own.
        part::read(&view, request).map_err(|_| ChunkError::NotServing)
    }
}

impl SnapshotSource for Pins {
    fn chunk<'a>(&'a self, service: &'a str, request: ChunkRequest) -> Chunk<'a> {
        Box::pin(async move { self.part(service, &request) })
    }
}

/// Lets go of what was not used for the longest time, if there is more of a kind than may be.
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
    use crate::storage::state::Base;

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
        // Two of them fetch, each another one.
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
