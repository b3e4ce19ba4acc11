//! Key ranges in which a view is known to be empty, because adjacent keys were deleted.
//!
//! A workload that repeatedly reads and deletes the first of many keys, such as a queue or session
//! expiry, would otherwise skip every tombstone since the last checkpoint on each scan. A range
//! describes the whole view, regardless of which layer a key is in.
//!
//! Dropping a range changes no result, but makes every scan skip its tombstones again. A range is
//! therefore kept while any of its tombstones is in memory. Each range requires a write since the
//! last checkpoint, which bounds their number.

use bytes::{BufMut, Bytes, BytesMut};
use imbl::OrdMap;
use std::ops::Bound::{Excluded, Included, Unbounded};

/// Ranges checked for staleness per added range. More than one, so that they are removed faster
/// than they are added.
const SWEPT_PER_DIG: usize = 2;

/// Non-overlapping empty ranges, by first key.
#[derive(Clone, Default)]
pub(super) struct Holes {
    stretches: OrdMap<Bytes, EmptyRange>,
    /// The number of the layer that receives writes.
    layer: u64,
    /// Layers below this one are in the store, which has no tombstones.
    folded_below: u64,
    /// The first key of the range that the sweep checked last.
    swept: Bytes,
}

#[derive(Clone)]
struct EmptyRange {
    /// The exclusive end.
    end: Bytes,
    /// The newest layer with a tombstone in this range.
    layer: u64,
}

/// Returns the immediate successor of `key`.
pub(super) fn successor(key: &[u8]) -> Bytes {
    let mut next = BytesMut::with_capacity(key.len() + 1);
    next.put_slice(key);
    next.put_u8(0);
    next.freeze()
}

impl Holes {
    /// Whether there are no ranges.
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.stretches.is_empty()
    }

    /// Returns the last range that starts at or before `key`.
    pub(super) fn before(&self, key: &[u8]) -> Option<(&Bytes, &Bytes)> {
        if self.is_empty() {
            return None;
        }
        let mut before = self.stretches.range::<_, [u8]>((Unbounded, Included(key)));
        before.next_back().map(|(first, it)| (first, &it.end))
    }

    /// Returns the first range that starts after `key`.
    pub(super) fn after(&self, key: &[u8]) -> Option<(&Bytes, &Bytes)> {
        if self.is_empty() {
            return None;
        }
        let mut after = self.stretches.range::<_, [u8]>((Excluded(key), Unbounded));
        after.next().map(|(first, it)| (first, &it.end))
    }

    /// Returns the range that contains `key`.
    pub(super) fn around(&self, key: &[u8]) -> Option<(&Bytes, &Bytes)> {
        self.before(key).filter(|(_, end)| key < end.as_ref())
    }

    /// Marks `first..end` as empty, merging it with the ranges that it touches.
    pub(crate) fn dig(&mut self, first: Bytes, end: Bytes) {
        let (mut first, mut end) = (first, end);
        while let Some((low, high)) = self.before(&end)
            && *high >= first
        {
            let (low, high) = (low.clone(), high.clone());
            self.stretches.remove(&low);
            first = first.min(low);
            end = end.max(high);
        }
        let layer = self.layer;
        self.stretches.insert(first, EmptyRange { end, layer });
        self.sweep();
    }

    /// Records that `key` now has a value.
    pub(super) fn fill(&mut self, key: &[u8]) {
        let Some(first) = self.around(key).map(|(first, _)| first.clone()) else {
            return;
        };
        let stretch = self.stretches.remove(&first);
        let Some(EmptyRange { end, layer }) = stretch.filter(|it| !self.is_stale(it)) else {
            return;
        };
        if first.as_ref() < key {
            let end = Bytes::copy_from_slice(key);
            self.stretches.insert(first, EmptyRange { end, layer });
        }
        let next = successor(key);
        if next < end {
            self.stretches.insert(next, EmptyRange { end, layer });
        }
    }

    /// Records that writes now go to a new layer.
    pub(super) fn freeze(&mut self) {
        self.layer += 1;
    }

    /// Records that all layers except the current one are in the store.
    pub(super) fn folded(&mut self) {
        self.folded_below = self.layer;
    }

    /// Whether none of the range's tombstones is still in memory.
    fn is_stale(&self, stretch: &EmptyRange) -> bool {
        stretch.layer < self.folded_below
    }

    /// Drops stale ranges a few at a time. Dropping them all at a checkpoint would stall the
    /// group's thread.
    fn sweep(&mut self) {
        for _ in 0..SWEPT_PER_DIG {
            let rest = (Excluded(&self.swept[..]), Unbounded);
            let next = self.stretches.range::<_, [u8]>(rest).next();
            let Some((first, stretch)) = next.or_else(|| self.stretches.iter().next()) else {
                return;
            };
            let is_stale = self.is_stale(stretch);
            self.swept = first.clone();
            if is_stale {
                self.stretches.remove(&self.swept);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(steps: &str, expected: &str) {
        let mut holes = Holes::default();
        for step in steps.split_whitespace() {
            match (step, step.split_once('-')) {
                ("FREEZE", _) => holes.freeze(),
                ("FOLDED", _) => holes.folded(),
                (_, Some((first, end))) => {
                    holes.dig(first.to_owned().into(), end.to_owned().into());
                }
                (key, None) => holes.fill(key.as_bytes()),
            }
        }
        let shown: Vec<String> = holes
            .stretches
            .iter()
            .map(|(first, it)| format!("{}-{}", first.escape_ascii(), it.end.escape_ascii()))
            .collect();
        assert_eq!(shown.join(" "), expected, "{steps}");
    }

    #[test]
    fn stretches_that_meet_become_one() {
        check("b-d", "b-d");
        check("b-d f-h", "b-d f-h");
        check("b-d d-h", "b-h");
        check("d-h b-d", "b-h");
        check("b-d f-h c-g", "b-h");
        check("b-d f-h j-k a-z", "a-z");
        check("a-z c-d", "a-z");
    }

    #[test]
    fn a_pair_in_a_stretch_parts_it() {
        check("b-h e", r"b-e e\x00-h");
        check("b-h b", r"b\x00-h");
        check("b-h h", "b-h");
        check("b-h a", "b-h");
        check(r"b-h e e", r"b-e e\x00-h");
    }

    #[test]
    fn a_stretch_goes_once_its_deleted_keys_have_left_memory() {
        check("b-d FREEZE f-h", "b-d f-h");
        check("b-d FREEZE FOLDED f-h", "f-h");
        check("b-d FREEZE FOLDED c", "");
        check("b-d FREEZE d-e FOLDED f-h", "b-e f-h");
        check("b-d FREEZE FOLDED d-e", "b-e");
    }

    #[test]
    fn stale_stretches_do_not_pile_up() {
        const EACH: u32 = 5_000;
        let mut holes = Holes::default();
        for checkpoint in 0..20 {
            for number in checkpoint * EACH..(checkpoint + 1) * EACH {
                let scattered = number.wrapping_mul(2_654_435_761).to_be_bytes();
                let key = |tail: u8| Bytes::from([&scattered[..], &[tail]].concat());
                holes.dig(key(1), key(3));
            }
            let kept = holes.stretches.len();
            assert!((1..=3).contains(&(kept / EACH as usize)), "{kept}");
            holes.freeze();
            holes.folded();
        }
    }
}
