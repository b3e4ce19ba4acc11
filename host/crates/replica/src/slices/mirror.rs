//! Syncs one partition's copy of a slice to another's, a bounded amount per entry. Only differences
//! are written, so a second pass is fast.

use super::super::bytes::InvalidRecord;
use super::super::draft::{Draft, DraftError};
use super::super::keyspace::{DATA, MESSAGE, MIGRATED, MessageId, SESSION, SQL, TIMER};
use super::super::transaction::pair_bytes;
use super::super::{messages, sessions, timers};
use bookshop_storage::state::View;
use bookshop_types::slice::Slice;
use bytes::Bytes;

/// A sorted set of key prefixes.
pub(super) type Kinds = &'static [u8];
pub(super) const ALL: Kinds = &[DATA, MESSAGE, SQL, SESSION, TIMER, MIGRATED];
/// Data that triggers no work, and so can stay in two partitions for a long time.
pub(super) const INERT: Kinds = &[DATA, SQL, SESSION];
/// Sessions are left to expire.
pub(super) const DELETED: Kinds = &[DATA, MESSAGE, SQL, TIMER, MIGRATED];
pub(super) const NOTHING: Kinds = &[];

/// Fixed overhead per pair.
const PAIR_BYTES: usize = 64;
/// Comparing a byte is cheaper than replicating it by this factor.
const COMPARED_PER_WRITTEN: usize = 32;

/// The work limit for one entry. Commands wait while the entry is built.
pub(super) struct Budget {
    spent_bytes: usize,
    bytes_max: usize,
}

impl Budget {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            spent_bytes: 0,
            bytes_max,
        }
    }

    /// The first pair always fits, since it fit in the entry that wrote it.
    fn spend(&mut self, bytes: usize) -> bool {
        let is_first = self.spent_bytes == 0;
        self.spent_bytes += PAIR_BYTES + bytes;
        is_first || self.spent_bytes <= self.bytes_max
    }
}

pub(super) struct Mirror<'a> {
    pub slice: Slice,
    /// The state to copy from, or `None` to delete the slice.
    pub source: Option<&'a View>,
    /// The state underlying the draft.
    pub target: &'a View,
}

impl Mirror<'_> {
    /// Resumes at `cursor`. Returns the cursor for the next entry, or `None` when finished.
    pub(super) fn go_on(
        &self,
        kinds: Kinds,
        cursor: &[u8],
        draft: &mut Draft<'_>,
        budget: &mut Budget,
    ) -> Result<Option<Bytes>, DraftError> {
        for kind in kinds {
            let (first, end) = ([*kind, self.slice.byte()], [*kind, self.slice.byte() + 1]);
            let low = cursor.max(&first);
            if low < &end[..]
                && let Some(cursor) = self.range(low, &end, draft, budget)?
            {
                return Ok(Some(cursor));
            }
        }
        Ok(None)
    }

    fn range(
        &self,
        low: &[u8],
        end: &[u8],
        draft: &mut Draft<'_>,
        budget: &mut Budget,
    ) -> Result<Option<Bytes>, DraftError> {
        let source = self.source.map(|view| view.scan(low, Some(end), false));
        let mut source = source.into_iter().flatten().fuse();
        let mut target = self.target.scan(low, Some(end), false).fuse();
        let (mut wanted, mut present) = (None, None);
        loop {
            wanted = wanted.map(Ok).or_else(|| source.next()).transpose()?;
            present = present.map(Ok).or_else(|| target.next()).transpose()?;
            let keys = wanted.iter().chain(&present).map(|(key, _)| key);
            let Some(key) = keys.min().cloned() else {
                return Ok(None);
            };
            let [new, old] = [&mut wanted, &mut present]
                .map(|next| next.take_if(|(at, _)| *at == key).map(|(_, value)| value));
            let length = |value: &Option<Bytes>| value.as_ref().map_or(0, Bytes::len);
            let differs = new != old;
            // A timer's key appears in an entry up to three times.
            let written = usize::from(differs) * (3 * key.len() + length(&new));
            if !budget.spend(written + length(&old) / COMPARED_PER_WRITTEN) {
                return Ok(Some(key));
            }
            if differs {
                change(draft, key, old.as_ref(), new)?;
            }
        }
    }
}

/// Changes a pair and updates the group's counters and indexes for its kind.
fn change(
    draft: &mut Draft<'_>,
    key: Bytes,
    old: Option<&Bytes>,
    new: Option<Bytes>,
) -> Result<(), DraftError> {
    match (key[0], new) {
        (DATA | SQL, new) => {
            let room = |value: Option<&Bytes>| value.map_or(0, |value| pair_bytes(&key, value));
            let bytes = draft.meta.data_bytes + room(new.as_ref());
            draft.meta.data_bytes = bytes.saturating_sub(room(old));
            draft.extend([(key, new)]);
        }
        (MESSAGE, new) => {
            let id = MessageId::from_key(&key)?;
            messages::end(draft, id)?;
            if let Some(new) = new {
                messages::begin(draft, id, &messages::from_bytes(new)?);
            }
        }
        (SESSION, Some(new)) if old.is_none() => sessions::adopt(draft, &key[1..], new)?,
        // Each partition expires its sessions independently.
        (SESSION, _) => {}
        (TIMER, new) => {
            let name = str::from_utf8(&key[1..]).map_err(|_| InvalidRecord)?;
            timers::change(draft, name, new.map(timers::alarm).transpose()?)?;
        }
        (_, new) => draft.extend([(key, new)]),
    }
    Ok(())
}
