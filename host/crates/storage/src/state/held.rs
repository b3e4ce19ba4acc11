//! Views that outlive checkpoints, such as a snapshot that is being sent or hashed.
//!
//! A plain [`View`] keeps its writes in memory for as long as it lives. For a held view, the next
//! [fold](super::Store::fold) commits the state at the view's index on its way, and the view then
//! reads that commit instead.

use super::error::Fault;
use super::store::{Fold, Inner, Writer, advance};
use super::{GroupId, Key, View, ViewHash};
use bytes::Bytes;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// A group's committed state as of one entry.
pub struct HeldView(Arc<Held>);

struct Held {
    index: u64,
    view: Mutex<View>,
}

/// The held views of one table. A group that gets another table also gets a new list, because the
/// earlier views may belong to another history.
#[derive(Default)]
pub(super) struct Holders(Mutex<Vec<Weak<Held>>>);

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl HeldView {
    /// Holds `view`, which must be the committed state as of entry `index`. The next fold frees its
    /// memory, at the cost of one more commit.
    #[must_use]
    pub fn new(view: View, index: u64) -> Self {
        let holders = view.holders().filter(|_| view.checkpoint() < index);
        let held = Self::in_memory(view, index);
        if let Some(holders) = holders {
            let mut all = lock(&holders.0);
            all.retain(|it| it.strong_count() > 0);
            all.push(Arc::downgrade(&held.0));
        }
        held
    }

    /// Holds a view whose writes stay in memory.
    #[must_use]
    pub fn in_memory(view: View, index: u64) -> Self {
        let view = Mutex::new(view);
        Self(Arc::new(Held { index, view }))
    }

    /// Returns the index of the last entry included.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.0.index
    }

    /// Returns the state, for brief use.
    #[must_use]
    pub fn view(&self) -> View {
        lock(&self.0.view).clone()
    }

    /// Starts hashing the state. The result equals [`Store::hash`](super::Store::hash) once
    /// everything up to its index is folded.
    #[must_use]
    pub fn hash(self) -> ViewHash {
        ViewHash::new(self)
    }
}

impl Inner {
    /// Returns the list of a group's current table.
    pub(super) fn holders(&self, group: GroupId) -> Arc<Holders> {
        Arc::clone(lock(&self.holders).entry(group).or_default())
    }

    fn held(&self, group: GroupId) -> Vec<HeldView> {
        let holders = self.holders(group);
        let all = lock(&holders.0);
        all.iter().filter_map(Weak::upgrade).map(HeldView).collect()
    }

    /// Commits the state of each view that is held before the end of `fold`. Returns the last one.
    pub(super) fn fold_held(
        self: &Arc<Self>,
        writer: &mut Writer,
        fold: &Fold,
    ) -> Result<Option<View>, Fault> {
        let mut held = self.held(fold.group);
        held.sort_by_key(HeldView::index);
        let mut stored = None;
        for held in held.iter().filter(|it| it.index() < fold.applied) {
            let mut groups = self.groups().clone();
            if (groups.iter()).any(|it| it.id == fold.group && it.applied < held.index()) {
                let (view, group) = (held.view(), advance(&mut groups, fold.group, held.index()));
                let writes = fold.layer.keys();
                let writes = writes.filter_map(|key| Some((key, view.written(key)?)));
                self.commit(writer, groups, |transaction| {
                    self.write_fold(transaction, &group, missing(writes, stored.as_ref()))
                })?;
                stored = Some(view);
            }
            self.release(fold.group);
        }
        Ok(stored)
    }

    /// Frees the memory of the views that are held at the group's stored index.
    pub(super) fn release(self: &Arc<Self>, group: GroupId) {
        let held = self.held(group);
        // After a read error, the views stay in memory. Other readers report it.
        if !held.is_empty()
            && let Ok(base) = self.snapshot(group)
        {
            for held in held.iter().filter(|it| it.index() == base.applied()) {
                // The reader need not wait while the writes are freed.
                let earlier = std::mem::replace(&mut *lock(&held.0.view), View::new(base.clone()));
                drop(earlier);
            }
        }
    }
}

/// A key and its new value, or `None` for a deletion.
pub(super) type Write<'a> = (&'a Key, &'a Option<Bytes>);

/// Omits the writes that were committed with the view `stored`.
pub(super) fn missing<'a>(
    writes: impl Iterator<Item = Write<'a>>,
    stored: Option<&View>,
) -> impl Iterator<Item = Write<'a>> {
    writes.filter(move |(key, value)| stored.and_then(|it| it.written(key)) != Some(*value))
}
