//! A group's current state, and any number of earlier snapshots.

use super::held::Holders;
use super::holes::{Holes, successor};
use super::{Base, Chunk, Layer, ReadError, Scan};
use bytes::Bytes;
use std::mem;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

/// A group's state in three layers: recent writes, over the frozen writes being folded, over the
/// store.
///
/// A clone is an immutable snapshot, and costs a few reference counts.
#[derive(Clone)]
pub struct View {
    recent: Layer,
    frozen: Layer,
    base: Base,
    holes: Holes,
}

impl View {
    /// Creates a view of the stored state.
    #[must_use]
    pub fn new(base: Base) -> Self {
        Self {
            recent: Layer::new(),
            frozen: Layer::new(),
            base,
            holes: Holes::default(),
        }
    }

    /// Returns the value of `key`.
    ///
    /// # Errors
    /// See [`Base::get`], for keys that are not in memory.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        match self.written(key) {
            Some(written) => Ok(written.clone()),
            None => self.base.get(key),
        }
    }

    /// Returns the last write to `key` that is in memory.
    pub(super) fn written(&self, key: &[u8]) -> Option<&Option<Bytes>> {
        self.recent.get(key).or_else(|| self.frozen.get(key))
    }

    pub(super) fn holders(&self) -> Option<Arc<Holders>> {
        self.base.holders()
    }

    /// Lazily iterates from `low` (inclusive) to `high` (exclusive), or to the end. With `reverse`,
    /// iterates in descending order.
    ///
    /// # Errors
    /// Each item fails as [`Base::get`] does. Iteration ends after an error.
    pub fn scan(&self, low: &[u8], high: Option<&[u8]>, reverse: bool) -> Scan<'_> {
        let parts = (&self.recent, &self.frozen, &self.base);
        Scan::new(parts, &self.holes, low, high, reverse)
    }

    /// Iterates over the pairs after `after`, or over all pairs.
    pub(super) fn scan_after(&self, after: Option<&Bytes>) -> Scan<'_> {
        // A key's immediate successor is the key followed by a zero byte.
        let low = after.map_or_else(Vec::new, |after| [after, &[0][..]].concat());
        self.scan(&low, None, false)
    }

    /// Returns the pairs after `after`, or from the start: as many as fit in `bytes_max`, but at
    /// least one. `size_of` measures a pair, since its size depends on the wire format.
    ///
    /// # Errors
    /// See [`Base::get`].
    pub fn chunk(
        &self,
        after: Option<&Bytes>,
        bytes_max: usize,
        size_of: impl Fn(&[u8], &[u8]) -> usize,
    ) -> Result<Chunk, ReadError> {
        Chunk::read(self, after, bytes_max, size_of)
    }

    /// Applies writes in order. A value of `None` deletes the key.
    pub fn apply(&mut self, writes: impl IntoIterator<Item = (Bytes, Option<Bytes>)>) {
        for (key, value) in writes {
            if value.is_some() {
                self.holes.fill(&key);
                self.recent.insert(key.into(), value);
            } else {
                self.recent.insert(key.clone().into(), None);
                self.deleted(key);
            }
        }
    }

    /// Records an empty range around a deleted key, if its neighbours were deleted too.
    fn deleted(&mut self, key: Bytes) {
        let next = successor(&key);
        if self.holes.around(&key).is_some() {
            return self.holes.dig(key, next);
        }
        let before = self.gone_before(&key);
        let after = self.gone_after(&next);
        if before.is_some() || after.is_some() {
            self.holes.dig(before.unwrap_or(key), after.unwrap_or(next));
        }
    }

    /// Returns the start of the known-empty range just before `key`.
    fn gone_before(&self, key: &[u8]) -> Option<Bytes> {
        let hole = self.holes.before(key);
        let written = self
            .recent
            .range::<_, [u8]>((Unbounded, Excluded(key)))
            .next_back();
        let (first, end) = match (hole, written) {
            (Some((first, end)), Some((written, _))) if **written < **end => {
                (first.clone(), end.clone())
            }
            (Some((first, end)), None) => (first.clone(), end.clone()),
            (_, Some((written, None))) => (written.to_bytes(), successor(written)),
            (_, Some((_, Some(_)))) | (None, None) => return None,
        };
        self.is_empty(&end, key).then_some(first)
    }

    /// Returns the end of the known-empty range that starts at `key`.
    fn gone_after(&self, key: &[u8]) -> Option<Bytes> {
        let hole = self.holes.after(key);
        let written = self
            .recent
            .range::<_, [u8]>((Included(key), Unbounded))
            .next();
        let (first, end) = match (hole, written) {
            (Some((first, end)), Some((written, _))) if **written >= **first => {
                (first.clone(), end.clone())
            }
            (Some((first, end)), None) => (first.clone(), end.clone()),
            (_, Some((written, None))) => (written.to_bytes(), successor(written)),
            (_, Some((_, Some(_)))) | (None, None) => return None,
        };
        self.is_empty(key, &first).then_some(end)
    }

    /// Whether a quick check shows that `low..high` is empty.
    fn is_empty(&self, low: &[u8], high: &[u8]) -> bool {
        low >= high || self.scan(low, Some(high), false).finds_nothing()
    }

    /// Undoes a freeze after a failed fold, merging the frozen writes back into the recent ones.
    pub fn unfreeze(&mut self) {
        let frozen = mem::take(&mut self.frozen);
        let recent = mem::take(&mut self.recent);
        // `recent` has the later write to any key, and the left side of a union wins.
        self.recent = recent.union(frozen);
    }

    /// Returns the index of the last entry in this view's base.
    #[must_use]
    pub fn checkpoint(&self) -> u64 {
        self.base.applied()
    }

    /// Returns the applied writes that are not frozen.
    #[must_use]
    pub fn recent(&self) -> &Layer {
        &self.recent
    }

    /// Freezes the recent writes for folding into the store, and returns them. Reads are
    /// unaffected.
    ///
    /// # Panics
    /// If a layer is already frozen, which is a bug in the caller.
    pub fn freeze(&mut self) -> Layer {
        assert!(
            self.frozen.is_empty(),
            "a layer is frozen while another is being folded"
        );
        self.frozen = mem::take(&mut self.recent);
        self.holes.freeze();
        self.frozen.clone()
    }

    /// Follows a freeze of `origin`, from which this view differs by the writes in `own`. Only those
    /// stay recent.
    pub fn freeze_with(&mut self, origin: &Self, own: Layer) {
        self.frozen = origin.frozen.clone();
        self.recent = own;
        self.holes.freeze();
    }

    /// Switches to `base`, which now contains the frozen layer. Returns that layer because freeing
    /// it is slow: drop it on another thread.
    pub fn folded(&mut self, base: Base) -> Layer {
        self.base = base;
        self.holes.folded();
        mem::take(&mut self.frozen)
    }
}

#[cfg(test)]
impl View {
    /// Counts the tombstones that a scan steps over before the first pair from `low` on, or before
    /// the last pair with `reverse`.
    pub(super) fn passed(&self, low: &[u8], reverse: bool) -> usize {
        self.scan(low, None, reverse).passed()
    }
}
