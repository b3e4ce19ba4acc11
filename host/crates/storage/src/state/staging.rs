//! Receives a group's state from another host. It is staged next to the current state, and one
//! commit swaps it in.
//!
//! A state is a table, and a group's current table is identified by its name (`store::table_name`).
//! A staged or replaced table has a different name, which is never reused while the store is open.
//! Dropping or installing a [`Staging`], or opening a store that has such tables, marks them as
//! unused, and [`Store::sweep`] frees them incrementally. Each operation therefore takes time
//! proportional only to its input, and a crash leaks nothing.

use super::error::{Fault, StoreError};
use super::held::lock;
use super::store::{Group, Inner, Store, advance, table, table_name};
use super::{Base, GroupId};
use bytes::Bytes;
use std::sync::{Arc, MutexGuard, PoisonError};

/// Bytes of keys and values per transaction, plus at most one pair. Other groups' checkpoints wait
/// for each transaction.
const BATCH_BYTES: usize = 4 << 20;
/// Limits on the pairs and on the value bytes that one [`Store::sweep`] step reads: about 10 ms.
const SWEEP_PAIRS: usize = 5_000;
const SWEEP_BYTES: usize = 16 << 20;

const STAGED: &str = "staged ";
const REPLACED: &str = "replaced ";

/// A group's state during its transfer. Dropping it without [`install`](Self::install) discards it.
pub struct Staging {
    group: GroupId,
    table: String,
    /// The last key written.
    last: Option<Bytes>,
    progress: Progress,
    store: Arc<Inner>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// No table exists yet.
    Empty,
    Staged,
    /// The table is the group's state, but the commit may be waiting for disk space.
    Committed,
}

/// Tables that belong to no group.
#[derive(Debug, Default)]
pub(super) struct UnusedTables {
    /// The number for the next table name.
    next: u64,
    tables: Vec<String>,
}

impl UnusedTables {
    /// Finds the unused tables in a newly opened store.
    pub(super) fn of(names: impl Iterator<Item = String>) -> Self {
        let tables = names.filter(|name| name.starts_with(STAGED) || name.starts_with(REPLACED));
        let tables: Vec<String> = tables.collect();
        let numbers = tables.iter().filter_map(|name| {
            let (_, number) = name.rsplit_once(' ')?;
            number.parse::<u64>().ok()
        });
        Self {
            next: numbers.max().map_or(0, |last| last.saturating_add(1)),
            tables,
        }
    }

    fn name(&mut self, kind: &str) -> String {
        let number = self.next;
        self.next += 1;
        format!("{kind}{number}")
    }
}

impl Store {
    /// Starts staging a new state for a group. Writes nothing yet.
    ///
    /// # Panics
    /// See [`base`](Self::base).
    #[must_use]
    pub fn stage(&self, group: GroupId) -> Staging {
        self.0.assert_known(group);
        Staging {
            group,
            table: self.0.unused().name(STAGED),
            last: None,
            progress: Progress::Empty,
            store: self.0.clone(),
        }
    }

    /// Durably and atomically discards all of a group's data, as if it were newly registered.
    /// Existing snapshots are unaffected.
    ///
    /// # Errors
    /// See [`Staging::install`]. The call may be retried.
    ///
    /// # Panics
    /// See [`base`](Self::base).
    pub fn forget(&self, group: GroupId) -> Result<(), StoreError> {
        let mut nothing = self.stage(group);
        let forgotten = nothing.take_place(&self.0, forget);
        forgotten.map_err(|fault| fault.writing(&self.0.path))
    }

    /// Frees a bounded part of the abandoned and replaced tables, and returns whether more remains.
    /// Space that snapshots still use is freed when they are dropped. Blocks like
    /// [`fold`](Self::fold). Call it after each fold until it returns false.
    ///
    /// # Errors
    /// See [`fold`](Self::fold). The call may be retried.
    pub fn sweep(&self) -> Result<bool, StoreError> {
        let swept = self.0.sweep();
        swept.map_err(|fault| fault.writing(&self.0.path))
    }
}

impl Staging {
    /// Adds pairs in key order, in one or more durable transactions. Blocks until done, while folds
    /// and readers continue concurrently.
    ///
    /// Pairs up to [`resume_after`](Self::resume_after) are skipped. After an error, the caller may
    /// repeat the call or make any other that resumes from there.
    ///
    /// # Errors
    /// See [`Store::fold`], except that some pairs may have been written: see
    /// [`resume_after`](Self::resume_after).
    ///
    /// # Panics
    /// If there are new pairs and the state is already installed.
    pub fn append(&mut self, pairs: &[(Bytes, Bytes)]) -> Result<(), StoreError> {
        let store = Arc::clone(&self.store);
        let is_new = |pair: &&(Bytes, Bytes)| self.last.as_ref().is_none_or(|last| *last < pair.0);
        let new: Vec<&(Bytes, Bytes)> = pairs.iter().filter(is_new).collect();
        let mut left = new.as_slice();
        assert!(
            left.is_empty() || self.progress != Progress::Committed,
            "a state is changed after it was installed"
        );
        while !left.is_empty() {
            let (batch, rest) = left.split_at(batch_pairs(left));
            self.progress = Progress::Staged;
            store
                .change(|transaction| {
                    let mut staged = table(&self.table, |it| transaction.open_table(it))
                        .map_err(|error| store.pages.explain(error))?;
                    for (key, value) in batch {
                        store.insert(&mut staged, self.group, key, value)?;
                    }
                    Ok(())
                })
                .map_err(|fault| fault.writing(&store.path))?;
            self.last = batch.last().map(|(key, _)| key.clone());
            left = rest;
        }
        Ok(())
    }

    /// Returns the last key written, after which an interrupted transfer resumes. It is lost when
    /// the store is closed.
    #[must_use]
    pub fn resume_after(&self) -> Option<Bytes> {
        self.last.clone()
    }

    /// Durably and atomically makes the staged data the group's state as of `applied`, and returns
    /// it. This replaces the previously folded data. Existing snapshots are unaffected.
    ///
    /// # Errors
    /// See [`Store::fold`]. After [`StoreError::Full`], nothing may be folded into the group until
    /// a retry has succeeded. The new state may already be in place: [`Store::base`] then finds it,
    /// and a restart may or may not.
    ///
    /// # Panics
    /// If the applied index goes backwards, which is a bug in the caller.
    pub fn install(&mut self, applied: u64) -> Result<Base, StoreError> {
        let store = Arc::clone(&self.store);
        self.put_in_place(&store, applied)
            .and_then(|()| store.snapshot(self.group))
            .map_err(|fault| fault.writing(&store.path))
    }

    /// Whether the staged state is already the group's, even if the installation then hit a full
    /// disk. The store then differs from the replica's state until the replica is notified.
    #[must_use]
    pub fn is_in_place(&self) -> bool {
        self.progress == Progress::Committed
    }

    fn put_in_place(&mut self, store: &Inner, applied: u64) -> Result<(), Fault> {
        self.take_place(store, |groups, group| advance(groups, group, applied))
    }

    fn take_place(
        &mut self,
        store: &Inner,
        change: impl FnOnce(&mut [Group], GroupId) -> Group,
    ) -> Result<(), Fault> {
        let mut writer = store.writer();
        store.settle(&mut writer)?;
        if self.progress == Progress::Committed {
            return Ok(());
        }
        let mut groups = store.groups().clone();
        let group = change(&mut groups, self.group);
        let replaced = store.unused().name(REPLACED);
        let name = table_name(self.group);
        let commits = writer.count;
        // From here on, a table may exist.
        self.progress = Progress::Staged;
        let committed = store.commit(&mut writer, groups, |transaction| {
            let rename = || -> Result<(), redb::Error> {
                // An empty state has no table yet.
                drop(table(&self.table, |it| transaction.open_table(it))?);
                table(&name, |old| {
                    table(&replaced, |new| transaction.rename_table(old, new))
                })?;
                table(&self.table, |old| {
                    table(&name, |new| transaction.rename_table(old, new))
                })?;
                Ok(())
            };
            rename().map_err(|error| store.pages.explain(error))?;
            store.write_group(transaction, &group)
        });
        if writer.count > commits {
            self.progress = Progress::Committed;
            store.unused().tables.push(replaced);
            lock(&store.holders).remove(&self.group);
        }
        committed
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        if self.progress == Progress::Staged {
            let table = std::mem::take(&mut self.table);
            self.store.unused().tables.push(table);
        }
    }
}

impl Inner {
    fn unused(&self) -> MutexGuard<'_, UnusedTables> {
        self.unused.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether there are tables to sweep.
    pub(super) fn is_untidy(&self) -> bool {
        !self.unused().tables.is_empty()
    }

    fn sweep(&self) -> Result<bool, Fault> {
        let Some(name) = self.unused().tables.last().cloned() else {
            return Ok(false);
        };
        let mut is_empty = false;
        self.change(|transaction| {
            let take = || -> Result<bool, redb::Error> {
                let mut unused = table(&name, |it| transaction.open_table(it))?;
                let mut bytes = 0;
                for _ in 0..SWEEP_PAIRS {
                    let Some((_, value)) = unused.pop_first()? else {
                        drop(unused);
                        return Ok(table(&name, |it| transaction.delete_table(it))?);
                    };
                    bytes += value.value().len();
                    if bytes > SWEEP_BYTES || self.pages.is_stashing() {
                        break;
                    }
                }
                Ok(false)
            };
            is_empty = take().map_err(|error| self.pages.explain(error))?;
            if self.pages.is_stashing() {
                return Err(Fault::Full);
            }
            Ok(())
        })?;
        let mut unused = self.unused();
        if is_empty {
            unused.tables.retain(|table| *table != name);
        }
        Ok(!unused.tables.is_empty())
    }
}

/// Resets a group's metadata to that of an empty group.
fn forget(groups: &mut [Group], id: GroupId) -> Group {
    let group = groups.iter_mut().find(|group| group.id == id);
    let group = group.expect("groups are registered before they are forgotten");
    group.applied = 0;
    group.clone()
}

/// Returns how many leading pairs go into one transaction, which is at least one.
fn batch_pairs(pairs: &[&(Bytes, Bytes)]) -> usize {
    let mut bytes = 0;
    let fitting = pairs.iter().take_while(|(key, value)| {
        let fits = bytes < BATCH_BYTES;
        bytes += key.len() + value.len();
        fits
    });
    fitting.count()
}
