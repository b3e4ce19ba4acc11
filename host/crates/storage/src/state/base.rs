//! A group's state as of a checkpoint: an immutable snapshot of its table in the store.

use super::error::{Fault, ReadError, guarded};
use super::hash::PairHash;
use super::held::Holders;
use super::store::Inner;
use super::value::unseal;
use super::{GroupId, value};
use bytes::Bytes;
use redb::ReadOnlyTable;
use std::ops::Bound;
use std::sync::Arc;

/// A group's table. Each value is prefixed with its checksum.
pub(super) type Table = ReadOnlyTable<&'static [u8], &'static [u8]>;

/// A group's stored state at the time this was taken, unaffected by later checkpoints. A clone
/// costs one reference count, and any number of threads may read.
///
/// Its pages cannot be reused while it lives, so the file grows by whatever later checkpoints
/// change. Do not hold one longer than needed.
#[derive(Clone)]
pub struct Base(Option<Arc<Snapshot>>);

struct Snapshot {
    group: GroupId,
    applied: u64,
    table: Table,
    holders: Arc<Holders>,
    // Declared last: the table is released before the store closes.
    store: Arc<Inner>,
}

impl Base {
    /// Returns an empty state at index 0.
    #[must_use]
    pub fn empty() -> Self {
        Self(None)
    }

    pub(super) fn new(group: GroupId, applied: u64, table: Table, store: Arc<Inner>) -> Self {
        Self(Some(Arc::new(Snapshot {
            group,
            applied,
            table,
            holders: store.holders(group),
            store,
        })))
    }

    pub(super) fn holders(&self) -> Option<Arc<Holders>> {
        Some(Arc::clone(&self.0.as_ref()?.holders))
    }

    /// Returns the index of the last entry included.
    #[must_use]
    pub fn applied(&self) -> u64 {
        self.0.as_ref().map_or(0, |snapshot| snapshot.applied)
    }

    /// Returns the value of `key`.
    ///
    /// # Errors
    /// - [`ReadError::Damaged`]: the file is corrupt.
    /// - [`ReadError::Failed`]: the disk failed, now or earlier.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        let Some(snapshot) = &self.0 else {
            return Ok(None);
        };
        let found = guarded(|| {
            let stored = snapshot.table.get(key);
            match stored.map_err(|error| snapshot.store.pages.explain(error))? {
                Some(stored) => {
                    let value = unseal(snapshot.group, key, stored.value())?;
                    Ok(Some(Bytes::copy_from_slice(value)))
                }
                None => Ok(None),
            }
        });
        found.map_err(|fault| fault.reading(&snapshot.store.path))
    }

    /// Iterates from `low` (inclusive) to `high` (exclusive), or to the end.
    ///
    /// # Errors
    /// Each item fails as [`get`](Self::get) does. Iteration ends after an error.
    pub fn range(&self, low: &[u8], high: Option<&[u8]>) -> BaseRange<'_> {
        let Some(snapshot) = &self.0 else {
            return BaseRange::ended(None);
        };
        let bounds = (
            Bound::Included(low),
            high.map_or(Bound::Unbounded, Bound::Excluded),
        );
        let range = guarded(|| {
            snapshot
                .table
                .range::<&[u8]>(bounds)
                .map_err(|error| snapshot.store.pages.explain(error))
        });
        match range {
            Ok(range) => BaseRange {
                snapshot: Some(snapshot),
                range: Some(range),
                fault: None,
            },
            Err(fault) => BaseRange {
                snapshot: Some(snapshot),
                range: None,
                fault: Some(fault),
            },
        }
    }

    /// Returns the SHA-256 of the applied index and all pairs, which is equal on consistent
    /// replicas.
    ///
    /// # Errors
    /// See [`get`](Self::get).
    pub fn hash(&self) -> Result<[u8; 32], ReadError> {
        let mut hash = PairHash::new(self.applied());
        let mut range = self.range(&[], None);
        while let Some(pair) = range.next(false) {
            let pair = pair?;
            hash.pair(pair.key(), pair.value()?);
        }
        Ok(hash.finish())
    }
}

/// An ordered, double-ended iterator over the pairs of a [`Base`].
pub struct BaseRange<'a> {
    snapshot: Option<&'a Arc<Snapshot>>,
    range: Option<redb::Range<'static, &'static [u8], &'static [u8]>>,
    fault: Option<Fault>,
}

/// A pair borrowed in place. Nothing is copied or verified until it is accessed.
pub struct Pair<'a> {
    snapshot: &'a Arc<Snapshot>,
    key: redb::AccessGuard<'static, &'static [u8]>,
    stored: redb::AccessGuard<'static, &'static [u8]>,
}

impl<'a> BaseRange<'a> {
    fn ended(fault: Option<Fault>) -> Self {
        Self {
            snapshot: None,
            range: None,
            fault,
        }
    }

    /// Returns the next pair from the front or the back.
    pub fn next(&mut self, from_back: bool) -> Option<Result<Pair<'a>, ReadError>> {
        let snapshot = self.snapshot?;
        let pair = match self.fault.take() {
            Some(fault) => Err(fault),
            None => {
                let range = self.range.as_mut()?;
                let next = guarded(|| {
                    let next = if from_back {
                        range.next_back()
                    } else {
                        range.next()
                    };
                    next.transpose()
                        .map_err(|error| snapshot.store.pages.explain(error))
                });
                match next {
                    Ok(pair) => Ok(pair?),
                    Err(fault) => Err(fault),
                }
            }
        };
        if pair.is_err() {
            self.range = None;
        }
        Some(match pair {
            Ok((key, stored)) => Ok(Pair {
                snapshot,
                key,
                stored,
            }),
            Err(fault) => Err(fault.reading(&snapshot.store.path)),
        })
    }
}

impl Pair<'_> {
    /// Returns the key.
    #[must_use]
    pub fn key(&self) -> &[u8] {
        self.key.value()
    }

    /// Returns the value after verifying its checksum.
    ///
    /// # Errors
    /// See [`Base::get`].
    pub fn value(&self) -> Result<&[u8], ReadError> {
        value::unseal(self.snapshot.group, self.key.value(), self.stored.value())
            .map_err(|fault| fault.reading(&self.snapshot.store.path))
    }
}
