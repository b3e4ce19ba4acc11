//! The writes of a log entry under construction, layered over the state that the entry applies to.

use super::bytes::InvalidRecord;
use super::entry::Write;
use super::keyspace::Meta;
use bookshop_storage::state::{ReadError, View};
use bytes::Bytes;
use std::collections::BTreeMap;

/// The state differs from what this host wrote. The host must stop.
#[derive(Debug, thiserror::Error)]
pub enum DraftError {
    /// The state cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The state contains a record that no host could have written.
    #[error("the state contains a group record that cannot be decoded")]
    Unreadable(#[from] InvalidRecord),
}

/// The writes of an entry under construction.
pub struct Draft<'a> {
    view: &'a View,
    writes: BTreeMap<Bytes, Option<Bytes>>,
    /// The state's metadata after the entry.
    pub meta: Meta,
}

impl<'a> Draft<'a> {
    /// Creates an empty draft over `view`.
    #[must_use]
    pub fn new(view: &'a View, meta: Meta) -> Self {
        Self {
            view,
            writes: BTreeMap::new(),
            meta,
        }
    }

    /// Returns the value of a key, including the draft's writes.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn get(&self, key: &Bytes) -> Result<Option<Bytes>, DraftError> {
        match self.writes.get(key) {
            Some(written) => Ok(written.clone()),
            None => Ok(self.view.get(key)?),
        }
    }

    /// Sets a key.
    pub fn set(&mut self, key: Bytes, value: Bytes) {
        self.writes.insert(key, Some(value));
    }

    /// Deletes a key.
    pub fn delete(&mut self, key: Bytes) {
        self.writes.insert(key, None);
    }

    /// Adds a batch of writes.
    pub fn extend(&mut self, writes: impl IntoIterator<Item = Write>) {
        self.writes.extend(writes);
    }

    /// Returns up to `limit` pairs whose key starts with `prefix`, skipping keys that the draft has
    /// written.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn first(&self, prefix: u8, limit: usize) -> Result<Vec<(Bytes, Bytes)>, DraftError> {
        let mut found = Vec::new();
        for pair in self.view.scan(&[prefix], Some(&[prefix + 1]), false) {
            if found.len() == limit {
                break;
            }
            let (key, value) = pair?;
            if !self.writes.contains_key(&key) {
                found.push((key, value));
            }
        }
        Ok(found)
    }

    /// Returns the writes in key order, including the metadata record.
    #[must_use]
    pub fn finish(mut self) -> (Vec<Write>, Meta) {
        let meta = (
            Bytes::from_static(super::keyspace::META),
            Some(self.meta.to_bytes()),
        );
        self.writes.extend([meta]);
        (self.writes.into_iter().collect(), self.meta)
    }
}
