//! What a group shows to those who only read: its committed state, and how far it is.

use super::keyspace::Meta;
use super::slices::{Record, Stage};
use crate::storage::state::View;
use crate::values::partition::Slice;
use arc_swap::ArcSwapOption;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::watch;

/// The committed state at one moment.
#[derive(Clone)]
pub struct Snapshot {
    /// The state.
    pub view: View,
    /// What is known of it as a whole.
    pub meta: Meta,
    /// The last entry in it.
    pub index: u64,
    /// Which partition it is of, if the service is divided.
    pub partition: Option<u32>,
}

/// What cannot be read counts as absent here; the group stops its host when it meets that.
impl Snapshot {
    /// What the partition has of a slice.
    #[must_use]
    pub fn stage(&self, slice: Slice) -> Option<Stage> {
        Some(self.record(slice)?.stage)
    }

    /// What a query of `slice` sees; none if that is not served here.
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

    /// One for each state that calls see here: the whole one, or the slices that the partition owns.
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

/// A handle to the newest snapshot of a group; clones show the same one.
#[derive(Clone)]
pub struct Published {
    newest: Arc<ArcSwapOption<Snapshot>>,
    /// Whether somebody looked who did not ask first, since the last time.
    was_seen: Arc<AtomicBool>,
    position: watch::Sender<u64>,
    /// Where the positions of all groups of the service add up, if it has several.
    sum: Option<watch::Sender<u64>>,
}

impl Default for Published {
    fn default() -> Self {
        Self {
            newest: Arc::default(),
            was_seen: Arc::default(),
            position: watch::Sender::new(0),
            sum: None,
        }
    }
}

impl Published {
    /// That of one of several groups of a service, whose positions add up to that of `whole`.
    #[must_use]
    pub fn part_of(whole: &Self) -> Self {
        Self {
            sum: Some(whole.position.clone()),
            ..Self::default()
        }
    }

    /// That of the whole service: itself, or the sum of which it is a part, which has a position and shows no state.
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

    /// The newest snapshot that is shown; none before the group is recovered. Of a group with several replicas it may be a moment older than what those
    /// see who [ask](Self::asked) first.
    #[must_use]
    pub fn newest(&self) -> Option<Arc<Snapshot>> {
        self.was_seen.store(true, Ordering::Relaxed);
        self.newest.load_full()
    }

    /// The same, for whoever has asked the group, which has shown what is new enough.
    #[must_use]
    pub fn asked(&self) -> Option<Arc<Snapshot>> {
        self.newest.load_full()
    }

    /// Whether somebody would see a newer snapshot without asking: waits for one, or has looked since this was asked last.
    #[must_use]
    pub fn is_watched(&self) -> bool {
        let is_waited_for = |position: &watch::Sender<u64>| position.receiver_count() > 0;
        self.was_seen.swap(false, Ordering::Relaxed)
            || is_waited_for(&self.position)
            || self.sum.as_ref().is_some_and(is_waited_for)
    }

    /// Shows a newer one.
    pub fn publish(&self, snapshot: Snapshot) {
        let index = snapshot.index;
        self.newest.store(Some(Arc::new(snapshot)));
        self.moved(index);
    }

    /// Shows none any more.
    pub fn clear(&self) {
        self.newest.store(None);
    }

    /// Says how far the group is, which those who wait for it see, and shows no newer state.
    pub fn moved(&self, index: u64) {
        let before = self.position.send_replace(index);
        if let Some(sum) = &self.sum {
            // What this group has added so far is part of it.
            sum.send_modify(|sum| *sum = *sum - before + index);
        }
    }

    /// Where the group is, and waiting for it to go on.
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
        let whole = Published::default();
        let groups = [(); 2].map(|()| Published::part_of(&whole));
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
