//! Scans a view in key order by merging its three parts. Newer parts shadow older ones.

use super::base::{BaseRange, Pair};
use super::holes::Holes;
use super::{Base, Key, Layer, ReadError};
use bytes::Bytes;
use std::cmp::Ordering;
use std::ops::Bound;

/// Maximum tombstones that a quick emptiness check skips.
const SHORT: usize = 8;

/// A view's parts, newest first.
type Parts<'a> = (&'a Layer, &'a Layer, &'a Base);

/// An ordered iterator over the pairs of a [`View`](super::View).
pub struct Scan<'a> {
    parts: Parts<'a>,
    holes: &'a Holes,
    /// The end of the range that the scan moves towards. Stored only if there are holes.
    far: Option<Box<[u8]>>,
    recent: LayerCursor<'a>,
    frozen: LayerCursor<'a>,
    base: BaseRange<'a>,
    /// The next pair of `base`, once fetched.
    base_head: Option<Pair<'a>>,
    is_base_ended: bool,
    reverse: bool,
    is_ended: bool,
}

/// A peekable iterator over a layer's writes in the range.
struct LayerCursor<'a> {
    range: Option<
        imbl::ordmap::RangedIter<'a, Key, Option<Bytes>, imbl::shared_ptr::DefaultSharedPtr>,
    >,
    head: Option<(&'a Key, &'a Option<Bytes>)>,
}

impl<'a> LayerCursor<'a> {
    fn new(layer: &'a Layer, low: &[u8], high: Option<&[u8]>, reverse: bool) -> Self {
        let bounds = (
            Bound::Included(low),
            high.map_or(Bound::Unbounded, Bound::Excluded),
        );
        let mut layered = Self {
            range: (!layer.is_empty()).then(|| layer.range::<_, [u8]>(bounds)),
            head: None,
        };
        layered.advance(reverse);
        layered
    }

    fn advance(&mut self, reverse: bool) {
        self.head = self.range.as_mut().and_then(|range| {
            if reverse {
                range.next_back()
            } else {
                range.next()
            }
        });
    }

    fn key(&self) -> Option<&'a [u8]> {
        self.head.map(|(key, _)| key.as_ref())
    }
}

impl<'a> Scan<'a> {
    pub(super) fn new(
        parts: Parts<'a>,
        holes: &'a Holes,
        low: &[u8],
        high: Option<&[u8]>,
        reverse: bool,
    ) -> Self {
        let (recent, frozen, base) = parts;
        // Maps may reject a range that ends before its start, so treat it as empty.
        let high = high.map(|high| high.max(low));
        let far = if reverse { Some(low) } else { high };
        Self {
            parts,
            holes,
            far: far.filter(|_| !holes.is_empty()).map(Box::from),
            recent: LayerCursor::new(recent, low, high, reverse),
            frozen: LayerCursor::new(frozen, low, high, reverse),
            base: base.range(low, high),
            base_head: None,
            is_base_ended: false,
            reverse,
            is_ended: false,
        }
    }

    /// Whether the range is empty. Returns false if a quick check is inconclusive or a read fails.
    pub(super) fn finds_nothing(mut self) -> bool {
        for _ in 0..SHORT {
            match self.pass() {
                Ok(ScanStep::End) => return true,
                Ok(ScanStep::Hidden(key)) => self.leap(&key),
                Ok(ScanStep::Pair(..)) | Err(_) => return false,
            }
        }
        false
    }

    #[cfg(test)]
    pub(super) fn passed(mut self) -> usize {
        let mut passed = 0;
        while let ScanStep::Hidden(key) = self.pass().unwrap() {
            passed += 1;
            self.leap(&key);
        }
        passed
    }

    /// After a tombstone, jumps to the other side of the hole that contains it, if any.
    fn leap(&mut self, key: &[u8]) {
        let Some((first, end)) = self.holes.around(key) else {
            return;
        };
        let far = self.far.take();
        *self = if self.reverse {
            let low = far.as_deref().unwrap_or_default();
            Self::new(self.parts, self.holes, low, Some(first), true)
        } else {
            Self::new(self.parts, self.holes, end, far.as_deref(), false)
        };
    }

    /// Fetches the base's next pair if needed.
    fn fill(&mut self) -> Result<(), ReadError> {
        if self.base_head.is_none() && !self.is_base_ended {
            self.base_head = self.base.next(self.reverse).transpose()?;
            self.is_base_ended = self.base_head.is_none();
        }
        Ok(())
    }

    /// Returns the next key in scan direction, and which parts contain it.
    fn next_key(&self) -> Option<(&[u8], [bool; 3])> {
        let keys = [
            self.recent.key(),
            self.frozen.key(),
            self.base_head.as_ref().map(Pair::key),
        ];
        let first = keys.iter().flatten().copied().reduce(|first, key| {
            let order = if self.reverse {
                first.cmp(key)
            } else {
                key.cmp(first)
            };
            if order == Ordering::Less { key } else { first }
        })?;
        Some((first, keys.map(|key| key == Some(first))))
    }

    /// Consumes the next key from all parts that contain it.
    fn pass(&mut self) -> Result<ScanStep, ReadError> {
        self.fill()?;
        let Some((_, [in_recent, in_frozen, in_base])) = self.next_key() else {
            return Ok(ScanStep::End);
        };
        let written = if in_recent {
            self.recent.head
        } else if in_frozen {
            self.frozen.head
        } else {
            None
        };
        let passed = match (written, &self.base_head) {
            (Some((key, Some(value))), _) => ScanStep::Pair(key.to_bytes(), value.clone()),
            (Some((key, None)), _) => ScanStep::Hidden(key.clone()),
            (None, Some(pair)) => ScanStep::Pair(
                Bytes::copy_from_slice(pair.key()),
                Bytes::copy_from_slice(pair.value()?),
            ),
            (None, None) => ScanStep::End,
        };
        if in_recent {
            self.recent.advance(self.reverse);
        }
        if in_frozen {
            self.frozen.advance(self.reverse);
        }
        if in_base {
            self.base_head = None;
        }
        Ok(passed)
    }

    fn step(&mut self) -> Result<Option<(Bytes, Bytes)>, ReadError> {
        loop {
            match self.pass()? {
                ScanStep::Pair(key, value) => return Ok(Some((key, value))),
                ScanStep::Hidden(key) => self.leap(&key),
                ScanStep::End => return Ok(None),
            }
        }
    }
}

/// The result of one scan step.
enum ScanStep {
    /// A pair.
    Pair(Bytes, Bytes),
    /// A tombstone.
    Hidden(Key),
    /// The end of the range.
    End,
}

impl Iterator for Scan<'_> {
    type Item = Result<(Bytes, Bytes), ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.is_ended {
            return None;
        }
        let next = self.step().transpose();
        self.is_ended = !matches!(next, Some(Ok(_)));
        next
    }
}
