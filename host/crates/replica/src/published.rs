//! The data that a group publishes to readers: its committed state and its log position.

use super::keyspace::Meta;
use super::slices::{Record, Stage};
use arc_swap::ArcSwapOption;
use bookshop_storage::state::View;
use bookshop_types::slice::Slice;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;

/// The committed state at one moment.
#[derive(Clone)]
pub struct Snapshot {
    /// The state.
    pub view: View,
    /// The state's metadata.
    pub meta: Meta,
    /// The index of the last entry included.
    pub index: u64,
    /// The partition number, if the service is partitioned.
    pub partition: Option<u32>,
}

/// Unreadable data is treated as absent here. The group stops its host when it encounters such
/// data.
impl Snapshot {
    /// Returns the stage of a slice in this partition.
    #[must_use]
    pub fn stage(&self, slice: Slice) -> Option<Stage> {
        Some(self.record(slice)?.stage)
    }

    /// Returns the snapshot that a query in `slice` sees, or `None` if this partition does not
    /// serve the slice.
    #[must_use]
    pub fn confined(self: Arc<Self>, slice: Option<Slice>) -> Option<Arc<Self>> {
        let Some(slice) = slice else {
            return Some(self);
        };
        let meta = self.record(slice)?.confine(self.meta, slice)?;
        Some(Arc::new(Self {
            meta,
            ..Self::clone(&self)
        }))
    }

    /// Returns the metadata of each state that calls see here: the whole state, or each slice that
    /// the partition owns.
    #[must_use]
    pub fn states(&self) -> Vec<Meta> {
        let Some(partition) = self.partition else {
            return vec![self.meta];
        };
        let records = Record::read_all(&self.view, partition).unwrap_or_default();
        let confine = |(slice, record): (Slice, Record)| record.confine(self.meta, slice);
        Slice::all().zip(records).filter_map(confine).collect()
    }

    fn record(&self, slice: Slice) -> Option<Record> {
        Record::read(&self.view, self.partition?, slice).ok()
    }
}

/// A shared handle to the newest snapshot of a group.
#[derive(Clone)]
pub struct PublishedState {
    newest: Arc<ArcSwapOption<Snapshot>>,
    /// Whether a reader took the snapshot without a read index since the last check.
    was_seen: Arc<AtomicBool>,
    /// The end of the leader's read lease, in microseconds of monotonic time.
    lease_end_us: Arc<AtomicU64>,
    position: watch::Sender<u64>,
    /// The sum of the positions of all of the service's groups, if it has several.
    sum: Option<watch::Sender<u64>>,
}

impl Default for PublishedState {
    fn default() -> Self {
        Self {
            newest: Arc::default(),
            was_seen: Arc::default(),
            lease_end_us: Arc::default(),
            position: watch::Sender::new(0),
            sum: None,
        }
    }
}

impl PublishedState {
    /// Creates the handle for one of a service's groups, whose positions sum to that of `whole`.
    #[must_use]
    pub fn part_of(whole: &Self) -> Self {
        Self {
            sum: Some(whole.position.clone()),
            ..Self::default()
        }
    }

    /// Returns the handle for the whole service: this one, or the sum that it is part of, which has
    /// a position but no state.
    #[must_use]
    pub fn whole(&self) -> Self {
        match &self.sum {
            None => self.clone(),
            Some(sum) => Self {
                position: sum.clone(),
                ..Self::default()
            },
        }
    }

    /// Returns the newest published snapshot, or `None` before the group is recovered. With several
    /// replicas, it may be slightly older than what a reader sees after [requesting a read
    /// index](Self::asked).
    #[must_use]
    pub fn newest(&self) -> Option<Arc<Snapshot>> {
        self.was_seen.store(true, Ordering::Relaxed);
        self.newest.load_full()
    }

    /// Returns the newest snapshot for a reader that obtained a read index or found a lease, after
    /// which the group has published a recent enough state.
    #[must_use]
    pub fn asked(&self) -> Option<Arc<Snapshot>> {
        self.newest.load_full()
    }

    /// Lets readers skip the read index until the monotonic time `end`.
    pub fn grant_lease(&self, end: Duration) {
        let end_us = u64::try_from(end.as_micros()).unwrap_or(0);
        self.lease_end_us.store(end_us, Ordering::Release);
    }

    /// Whether a reader that arrived before the monotonic time `now` may skip the read index.
    #[must_use]
    pub fn has_lease(&self, now: Duration) -> bool {
        now < Duration::from_micros(self.lease_end_us.load(Ordering::Acquire))
    }

    /// Whether any reader would see a newer snapshot without a read index: one is waiting for a
    /// change, or has read since the last call.
    #[must_use]
    pub fn is_watched(&self) -> bool {
        let is_waited_for = |position: &watch::Sender<u64>| position.receiver_count() > 0;
        self.was_seen.swap(false, Ordering::Relaxed)
            || is_waited_for(&self.position)
            || self.sum.as_ref().is_some_and(is_waited_for)
    }

    /// Publishes a newer snapshot.
    pub fn publish(&self, snapshot: Snapshot) {
        let index = snapshot.index;
        self.newest.store(Some(Arc::new(snapshot)));
        self.moved(index);
    }

    /// Withdraws the published snapshot.
    pub fn clear(&self) {
        self.newest.store(None);
    }

    /// Publishes the group's position to waiters, without publishing a newer state.
    pub fn moved(&self, index: u64) {
        let before = self.position.send_replace(index);
        if let Some(sum) = &self.sum {
            // The sum already includes this group's previous position.
            sum.send_modify(|sum| *sum = *sum - before + index);
        }
    }

    /// Subscribes to the group's position.
    #[must_use]
    pub fn position(&self) -> watch::Receiver<u64> {
        self.position.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_position_of_a_service_goes_on_with_each_of_its_groups() {
        let whole = PublishedState::default();
        let groups = [(); 2].map(|()| PublishedState::part_of(&whole));
        let position = || *whole.position().borrow();
        for (group, index, expected) in [(0, 5, 5), (1, 7, 12), (0, 6, 13), (0, 6, 13), (1, 9, 15)]
        {
            groups[group].moved(index);
            assert_eq!(position(), expected);
        }
        assert!(!groups[0].is_watched());
        let _waiting = whole.position();
        assert!(groups[0].is_watched());
    }
}
