//! Applied cluster files: the active revision and its history.

use crate::bindings::exports::bookshop::control::registry::{
    Component, Refusal, Revision, RevisionEntry, Value, Withdrawal,
};
use crate::{bounds, stored};
use keys::{Direction, Keys, prefix_end};

/// Number of revisions retained in the history.
const ENTRIES_MAX: u32 = 50;

/// Number of revisions whose files are retained: 6 MiB at the maximum size.
const VALUES_MAX: u32 = 16;

/// A cluster file to apply.
#[derive(Debug, Clone)]
pub struct Applied {
    pub config: String,
    pub components: Vec<Component>,
    pub by: String,
    pub summary: String,
    /// The withdrawal, if a host applies the file for that purpose.
    pub withdrawal: Option<Withdrawal>,
}

/// The revision history on top of a key-value store.
pub struct Registry<'a, K>(&'a K);

impl<'a, K: Keys> Registry<'a, K> {
    /// Opens the registry stored in `keys`.
    pub fn new(keys: &'a K) -> Self {
        Self(keys)
    }

    /// Returns the active revision number, or 0 if there is none.
    pub fn revision(&self) -> u64 {
        let bytes = self.0.get(stored::CURRENT);
        bytes.map_or(0, |bytes| {
            stored::read("the current revision", &bytes, |reader| reader.number())
        })
    }

    /// Returns the active revision with its file.
    pub fn current(&self) -> Option<Value> {
        self.at(self.revision())
    }

    /// Returns a revision with its file.
    pub fn at(&self, revision: u64) -> Option<Value> {
        let bytes = self.0.get(&stored::numbered(stored::VALUES, revision));
        bytes.map(|bytes| stored::read_value(&bytes))
    }

    /// Returns the latest revisions, newest first.
    pub fn history(&self, limit: u32) -> Vec<RevisionEntry> {
        let lines = self.newest(stored::ENTRIES, limit.min(ENTRIES_MAX));
        let entry = |(_, line): (_, Vec<u8>)| {
            let mut entry = stored::read_entry(&line);
            // The oldest files are deleted first, so only the newest revisions have one.
            entry.has_config = self.revision() - entry.revision < u64::from(VALUES_MAX);
            entry
        };
        lines.into_iter().map(entry).collect()
    }

    /// Like `history`, but includes each revision's withdrawal.
    pub fn revisions(&self, limit: u32) -> Vec<Revision> {
        let entries = self.history(limit).into_iter();
        entries.map(|entry| self.with_withdrawal(entry)).collect()
    }

    fn with_withdrawal(&self, entry: RevisionEntry) -> Revision {
        let key = stored::numbered(stored::WITHDRAWALS, entry.revision);
        Revision {
            revision: entry.revision,
            applied_by: entry.applied_by,
            applied_at_ms: entry.applied_at_ms,
            summary: entry.summary,
            has_config: entry.has_config,
            withdrawal: self.0.get(&key).map(|it| stored::read_withdrawal(&it)),
        }
    }

    /// Activates a file, replacing revision `base`.
    pub fn apply(&self, base: u64, mut applied: Applied, now_ms: u64) -> Result<u64, Refusal> {
        bounds::check(&mut applied)?;
        let current = self.revision();
        let is_same = |value: &Value| {
            value.config == applied.config && value.components == applied.components
        };
        if self.current().is_some_and(|value| is_same(&value)) {
            return Err(Refusal::Unchanged(current));
        }
        if base != current {
            return Err(Refusal::Superseded(current));
        }
        let revision = current + 1;
        let entry = RevisionEntry {
            revision,
            applied_by: applied.by.clone(),
            applied_at_ms: now_ms,
            summary: applied.summary,
            has_config: true,
        };
        let value = Value {
            revision,
            config: applied.config,
            components: applied.components,
            applied_by: applied.by,
            applied_at_ms: now_ms,
        };
        let key = |prefix| stored::numbered(prefix, revision);
        self.0.set(&key(stored::ENTRIES), &stored::entry(&entry));
        self.0.set(&key(stored::VALUES), &stored::value(&value));
        if let Some(withdrawal) = &applied.withdrawal {
            self.0
                .set(&key(stored::WITHDRAWALS), &stored::withdrawal(withdrawal));
        }
        self.0.set(stored::CURRENT, &stored::number(revision));
        self.forget(stored::ENTRIES, revision, ENTRIES_MAX);
        self.forget_withdrawals(revision);
        self.forget(stored::VALUES, revision, VALUES_MAX);
        Ok(revision)
    }

    /// Deletes the record that has dropped out of the newest `most`.
    fn forget(&self, prefix: &[u8], newest: u64, most: u32) {
        if let Some(oldest) = newest.checked_sub(most.into()) {
            self.0.delete(&stored::numbered(prefix, oldest));
        }
    }

    /// Deletes the withdrawals of all revisions that have left the history. There may be several,
    /// because an earlier host version that ignores withdrawals may have been the leader in
    /// between.
    fn forget_withdrawals(&self, newest: u64) {
        let oldest = newest.saturating_sub((ENTRIES_MAX - 1).into());
        let end = stored::numbered(stored::WITHDRAWALS, oldest);
        let forgotten = self.0.scan(
            stored::WITHDRAWALS,
            Some(&end),
            ENTRIES_MAX,
            Direction::Forward,
        );
        for (key, _) in forgotten {
            self.0.delete(&key);
        }
    }

    fn newest(&self, prefix: &[u8], limit: u32) -> Vec<(Vec<u8>, Vec<u8>)> {
        let end = prefix_end(prefix);
        self.0
            .scan(prefix, end.as_deref(), limit, Direction::Backward)
    }
}

#[cfg(test)]
mod tests;
