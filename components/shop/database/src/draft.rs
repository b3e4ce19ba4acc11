//! Buffers a call's writes. Reads see the buffered writes, but nothing is stored until all checks
//! have passed.
//!
//! A component's writes take effect even if it returns an error, so writing must wait until the
//! call can no longer fail.

use crate::bindings::exports::bookshop::shop::database::{self as shop, AccessError};
use crate::bounds;
use crate::eviction::{self, KEY_OVERHEAD_BYTES};
use crate::history::{self, Mark};
use crate::stored::{Stored, Value};
use crate::totals::Totals;
use keys::{Bytes, Keys};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// Uncommitted changes.
pub struct Draft<'a, K> {
    keys: &'a K,
    totals: Totals,
    /// The revision that the changes will get.
    revision: u64,
    /// The accessed keys, in the order in which the history lists them.
    looked_at: BTreeMap<String, LookedAt>,
    /// Size of the call's result so far, in bytes.
    returned_bytes: u64,
}

/// The original and current state of an accessed key.
struct LookedAt {
    before: Option<Stored>,
    now: Option<Stored>,
    is_changed: bool,
}

impl LookedAt {
    /// Returns whether there is anything to write. A key created and deleted within the call has no
    /// effect.
    fn has_effect(&self) -> bool {
        self.is_changed && (self.before.is_some() || self.now.is_some())
    }
}

impl<'a, K: Keys> Draft<'a, K> {
    /// Creates an empty draft on top of the stored state.
    pub fn new(totals: Totals, keys: &'a K) -> Self {
        Self {
            keys,
            totals,
            revision: totals.revision.saturating_add(1),
            looked_at: BTreeMap::new(),
            returned_bytes: 0,
        }
    }

    /// Returns a key's current record.
    ///
    /// # Errors
    /// [`AccessError::Unusable`].
    pub fn get(&mut self, key: &str) -> Result<Option<&Stored>, AccessError> {
        Ok(self.look_at(key)?.now.as_ref())
    }

    /// Returns a key's current value.
    ///
    /// # Errors
    /// [`AccessError::Unusable`].
    pub fn value(&mut self, key: &str) -> Result<Option<Bytes>, AccessError> {
        let stored = self.get(key)?.cloned();
        let keys = self.keys;
        stored.map(|it| it.value.read(key, keys)).transpose()
    }

    /// Returns a key's current entry and counts it towards the size of the call's result.
    ///
    /// # Errors
    /// [`AccessError::OutOfBounds`] if the result gets too large, or [`AccessError::Unusable`].
    pub fn entry(&mut self, key: String) -> Result<Option<shop::Entry>, AccessError> {
        let Some(stored) = self.get(&key)?.cloned() else {
            return Ok(None);
        };
        let cost = bounds::cost(&key, stored.value.bytes());
        self.returned_bytes = self.returned_bytes.saturating_add(cost);
        // Check before reading: the values that a transaction can name may exceed an instance's
        // memory.
        bounds::call_bytes(self.returned_bytes)?;
        stored.into_entry(key, self.keys).map(Some)
    }

    /// Sets a key's value.
    ///
    /// # Errors
    /// [`AccessError::Unusable`].
    pub fn set(&mut self, key: &str, value: Bytes) -> Result<(), AccessError> {
        let revision = self.revision;
        let looked_at = self.look_at(key)?;
        let value = Value::Here(value);
        looked_at.is_changed = true;
        looked_at.now = Some(match looked_at.now.take() {
            None => Stored {
                created: revision,
                revision,
                version: 1,
                value,
            },
            Some(now) => Stored {
                created: now.created,
                revision,
                version: now
                    .version
                    .saturating_add(u64::from(now.revision != revision)),
                value,
            },
        });
        Ok(())
    }

    /// Deletes a key. Returns whether it had a value.
    ///
    /// # Errors
    /// [`AccessError::Unusable`].
    pub fn delete(&mut self, key: &str) -> Result<bool, AccessError> {
        let looked_at = self.look_at(key)?;
        let had = looked_at.now.take().is_some();
        looked_at.is_changed |= had;
        Ok(had)
    }

    /// Writes all changes and returns the new totals. A draft without effects does not advance the
    /// revision.
    ///
    /// # Errors
    /// [`AccessError::OutOfBounds`] if the call is too large, or [`AccessError::Unusable`]. Nothing
    /// is written in either case.
    pub fn commit(mut self, changes_max: u64) -> Result<Totals, AccessError> {
        let (totals, marks, call_bytes) = self.summary();
        bounds::call_bytes(call_bytes)?;
        if marks.is_empty() {
            return Ok(totals);
        }
        let usage = self.keys.usage();
        let excess = eviction::excess(&totals, usage.bytes_max);
        let mut cursor = None;
        let (mut totals, marks, _) = if excess > 0 {
            cursor = self.evict(excess)?;
            self.summary()
        } else {
            (totals, marks, call_bytes)
        };
        if marks.is_empty() {
            return Ok(totals);
        }
        totals.revision = self.revision;
        // History growth must not cause the host to reject this call.
        let growth = call_bytes + (marks.len() as u64 + 2) * KEY_OVERHEAD_BYTES;
        let is_tight = usage.is_tight() || usage.bytes.saturating_add(growth) > usage.bytes_max;
        let changes_max = if is_tight { 0 } else { changes_max };
        history::add(&marks, &mut totals, changes_max, self.keys)?;
        for (key, looked_at) in &self.looked_at {
            if looked_at.has_effect() {
                looked_at.write(key, self.keys);
            }
        }
        if let Some(key) = cursor {
            eviction::move_past(&key, self.keys);
        }
        totals.save(self.keys);
        Ok(totals)
    }

    /// Evicts up to `excess` bytes of expendable keys: stored keys first, then those that this call
    /// would create. Returns the last stored key examined.
    fn evict(&mut self, mut excess: u64) -> Result<Option<String>, AccessError> {
        let mut window = eviction::window(self.keys)?;
        let last = window.last().map(|(key, _)| key.clone());
        window.sort_by_key(|(_, stored)| stored.revision);
        let created = self
            .looked_at
            .iter()
            .filter(|(key, it)| it.before.is_none() && eviction::is_expendable(key));
        window.extend(created.filter_map(|(key, it)| Some((key.clone(), it.now.clone()?))));
        for (key, stored) in window {
            if excess > 0 && self.delete(&key)? {
                excess = excess
                    .saturating_sub(key.len() as u64 + stored.value.bytes() + KEY_OVERHEAD_BYTES);
            }
        }
        Ok(last)
    }

    /// Returns the new totals, the history marks, and the number of bytes that the call writes and
    /// returns.
    fn summary(&self) -> (Totals, Vec<Mark>, u64) {
        let mut totals = self.totals;
        let mut marks = Vec::new();
        let mut call_bytes = self.returned_bytes;
        for (key, looked_at) in &self.looked_at {
            if !looked_at.has_effect() {
                continue;
            }
            let bytes = |stored: &Stored| stored.value.bytes().saturating_add(key.len() as u64);
            if let Some(before) = &looked_at.before {
                totals.keys = totals.keys.saturating_sub(1);
                totals.bytes = totals.bytes.saturating_sub(bytes(before));
            }
            if let Some(now) = &looked_at.now {
                totals.keys = totals.keys.saturating_add(1);
                totals.bytes = totals.bytes.saturating_add(bytes(now));
            }
            let written = looked_at.now.as_ref().map_or(0, |now| now.value.bytes());
            call_bytes = call_bytes.saturating_add(bounds::cost(key, written));
            marks.push(Mark {
                key: key.clone(),
                is_deleted: looked_at.now.is_none(),
            });
        }
        (totals, marks, call_bytes)
    }

    fn look_at(&mut self, key: &str) -> Result<&mut LookedAt, AccessError> {
        match self.looked_at.entry(key.into()) {
            Entry::Occupied(entry) => Ok(entry.into_mut()),
            Entry::Vacant(entry) => {
                let before = Stored::find(key, self.keys)?;
                Ok(entry.insert(LookedAt {
                    now: before.clone(),
                    before,
                    is_changed: false,
                }))
            }
        }
    }
}

impl LookedAt {
    fn write<K: Keys>(&self, key: &str, keys: &K) {
        match (&self.before, &self.now) {
            (before, Some(now)) => now.write(key, before.as_ref(), keys),
            (Some(before), None) => before.delete(key, keys),
            (None, None) => {}
        }
    }
}
