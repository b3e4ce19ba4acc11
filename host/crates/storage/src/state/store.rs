//! The state of all groups as of their last checkpoints, in one file.

use super::error::{Fault, OpenError, ReadError, StoreError, guarded};
use super::held::{Holders, Write, missing};
use super::open::{Access, Contents, FILE, make_if_missing, open_file};
use super::pages::Pages;
use super::staging::UnusedTables;
use super::value::{SEAL_BYTES, seal, unseal};
use super::{Base, GroupId, Layer, identity};
use bookshop_os::{BlockDisk, BlockFile};
use redb::{Database, ReadableDatabase, TableDefinition, WriteTransaction};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Maximum groups per host, each with a table. Far more than a host can serve.
pub(super) const GROUPS_MAX: usize = 4096;
/// Maximum length of a group name in bytes. Names come from the configuration, whose limit is
/// lower.
const NAME_BYTES_MAX: usize = 1024;

/// A single-row table with the commit count.
pub(super) const COMMITS: TableDefinition<&str, u64> = TableDefinition::new("commits");
/// The key of the row in [`COMMITS`].
pub(super) const COUNT: &str = "count";
/// Each group's applied index followed by its name, checksummed like any value.
pub(super) const GROUPS: TableDefinition<u32, &[u8]> = TableDefinition::new("groups");

/// A group in the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Group {
    /// The group's number in this store.
    pub id: GroupId,
    /// The group's name.
    pub name: String,
    /// The index of the last folded entry, or 0 if none. If the group's log starts later than the
    /// next index, data was lost.
    pub applied: u64,
}

/// One group's changes to write at a checkpoint.
#[derive(Clone)]
pub struct Fold {
    /// The group.
    pub group: GroupId,
    /// The index of the last entry whose writes are in `layer`.
    pub applied: u64,
    /// The writes since the last checkpoint.
    pub layer: Layer,
}

/// A host's state store. Clones share it. It closes, without writing anything, when the last handle
/// and the last [`Base`] are dropped.
#[derive(Clone)]
pub struct Store(pub(super) Arc<Inner>);

/// State shared by handles and snapshots.
pub(super) struct Inner {
    database: Database,
    pub(super) pages: Pages,
    pub(super) path: PathBuf,
    file: Arc<dyn BlockFile>,
    /// The groups as of the last durable commit.
    groups: Mutex<Vec<Group>>,
    writer: Mutex<Writer>,
    pub(super) unused: Mutex<UnusedTables>,
    pub(super) holders: Mutex<BTreeMap<GroupId, Arc<Holders>>>,
}

pub(super) struct Writer {
    /// The number of commits in redb.
    pub(super) count: u64,
    /// The groups as of the last commit, while it is not known to be durable.
    unsettled: Option<Vec<Group>>,
}

impl Store {
    /// Opens or creates the store in `folder`. Reads every page in use, at about one second per
    /// gigabyte. If the last commit may not be on disk, it also rewrites those pages.
    ///
    /// # Errors
    /// See [`OpenError`].
    pub fn open(disk: &dyn BlockDisk, folder: &Path) -> Result<Self, OpenError> {
        let path = folder.join(FILE);
        make_if_missing(disk, folder, &path)?;
        open_file(disk, &path, Access::ReadWrite)
    }

    /// Opens the store in `folder` read-only. The host must not be running.
    ///
    /// # Errors
    /// See [`open`](Self::open). [`OpenError::Io`] if there is no store.
    pub fn open_to_look(disk: &dyn BlockDisk, folder: &Path) -> Result<Self, OpenError> {
        open_file(disk, &folder.join(FILE), Access::ReadOnly)
    }

    /// Returns all groups by number, as of the last durable commit.
    #[must_use]
    pub fn groups(&self) -> Vec<Group> {
        self.0.groups().clone()
    }

    /// Returns the ID of the group `name`, durably adding the group if it is new.
    ///
    /// # Errors
    /// See [`StoreError`]. A retry may succeed.
    ///
    /// # Panics
    /// If the name is longer than 1024 bytes. The configuration's limit is lower.
    pub fn register(&self, name: &str) -> Result<GroupId, StoreError> {
        assert!(
            name.len() <= NAME_BYTES_MAX,
            "the name of a group is too long"
        );
        let fail = |fault: Fault| fault.writing(&self.0.path);
        let mut writer = self.0.writer();
        self.0.settle(&mut writer).map_err(fail)?;
        let mut groups = self.groups();
        if let Some(group) = groups.iter().find(|group| group.name == name) {
            return Ok(group.id);
        }
        if groups.len() >= GROUPS_MAX {
            return Err(StoreError::TooManyGroups {
                path: self.0.path.clone(),
                groups_max: GROUPS_MAX,
            });
        }
        let id = GroupId(groups.last().map_or(0, |last| last.id.0 + 1));
        let group = Group {
            id,
            name: name.to_owned(),
            applied: 0,
        };
        groups.push(group.clone());
        let commit = self.0.commit(&mut writer, groups, |transaction| {
            self.0.write_group(transaction, &group)?;
            let table =
                transaction.open_table(TableDefinition::<&[u8], &[u8]>::new(&table_name(id)));
            table.map(drop).map_err(|error| self.0.pages.explain(error))
        });
        commit.map_err(fail)?;
        Ok(id)
    }

    /// Returns a group's current stored state. After [`StoreError::Full`], this may include writes
    /// that are not yet durable. With the same layer on top, reads give the same results.
    ///
    /// # Errors
    /// [`ReadError::Damaged`] and [`ReadError::Failed`].
    ///
    /// # Panics
    /// If the group does not exist. IDs come from [`register`](Self::register).
    pub fn base(&self, group: GroupId) -> Result<Base, ReadError> {
        self.0.assert_known(group);
        self.0
            .snapshot(group)
            .map_err(|fault| fault.reading(&self.0.path))
    }

    /// Durably and atomically writes the groups' changes since their last checkpoints. Blocks until
    /// done, so run it on a dedicated thread. Readers continue concurrently.
    ///
    /// The state of each [held view](super::HeldView) is committed first. After an error, a group
    /// may therefore be at the index of such a view.
    ///
    /// # Errors
    /// - [`StoreError::Full`]: the disk is full. The same or a later fold succeeds once there is
    ///   space. Until then, the next point applies.
    /// - [`StoreError::Failed`], [`StoreError::Damaged`]: after the store is reopened, either all
    ///   or none of the changes exist.
    ///
    /// # Panics
    /// If a group is unknown or its applied index goes backwards. Both are bugs in the caller.
    pub fn fold(&self, folds: &[Fold]) -> Result<(), StoreError> {
        let mut writer = self.0.writer();
        let result = self.0.settle(&mut writer).and_then(|()| {
            if folds.is_empty() {
                return Ok(());
            }
            let stored = folds.iter().map(|fold| self.0.fold_held(&mut writer, fold));
            let stored = stored.collect::<Result<Vec<_>, Fault>>()?;
            let mut groups = self.groups();
            let folded: Vec<(&Fold, Group)> = folds
                .iter()
                .map(|fold| (fold, advance(&mut groups, fold.group, fold.applied)))
                .collect();
            self.0.commit(&mut writer, groups, |transaction| {
                for ((fold, group), stored) in folded.iter().zip(&stored) {
                    let writes = missing(fold.layer.iter(), stored.as_ref());
                    self.0.write_fold(transaction, group, writes)?;
                }
                Ok(())
            })?;
            folds.iter().for_each(|fold| self.0.release(fold.group));
            Ok(())
        });
        result.map_err(|fault| fault.writing(&self.0.path))
    }

    /// Whether `folds` would change nothing, and [`sweep`](Self::sweep) has nothing to do either.
    #[must_use]
    pub fn has_all(&self, folds: &[Fold]) -> bool {
        let groups = self.0.groups();
        let is_there = |fold: &Fold| {
            let known = groups.iter().find(|group| group.id == fold.group);
            fold.layer.is_empty() && known.is_some_and(|group| group.applied == fold.applied)
        };
        folds.iter().all(is_there) && !self.0.is_untidy()
    }

    /// Returns the SHA-256 of a group's applied index and all its pairs, which is equal on
    /// consistent replicas.
    ///
    /// # Errors
    /// See [`base`](Self::base).
    ///
    /// # Panics
    /// See [`base`](Self::base).
    pub fn hash(&self, group: GroupId) -> Result<[u8; 32], ReadError> {
        self.base(group)?.hash()
    }
}

impl Store {
    /// Wraps a newly opened database to which nothing has been written.
    pub(super) fn new(
        database: Database,
        pages: Pages,
        path: &Path,
        file: Arc<dyn BlockFile>,
        contents: Contents,
    ) -> Self {
        Self(Arc::new(Inner {
            database,
            pages,
            path: path.to_owned(),
            file,
            groups: Mutex::new(contents.groups),
            writer: Mutex::new(Writer {
                count: contents.count,
                unsettled: None,
            }),
            unused: Mutex::new(contents.unused),
            holders: Mutex::default(),
        }))
    }

    /// Flushes the writes left by recovery, and acknowledges the newest commit if necessary.
    pub(super) fn begin(&self, is_acknowledged: bool) -> Result<(), Fault> {
        let mut writer = self.0.writer();
        if !is_acknowledged {
            writer.unsettled = Some(self.groups());
        }
        self.0.settle(&mut writer)
    }
}

/// Advances a group's applied index and returns the updated group.
pub(super) fn advance(groups: &mut [Group], id: GroupId, applied: u64) -> Group {
    let group = groups
        .iter_mut()
        .find(|group| group.id == id)
        .expect("groups are registered before anything is written for them");
    assert!(
        applied >= group.applied,
        "group {} goes back from {} to {applied}",
        group.name,
        group.applied,
    );
    group.applied = applied;
    group.clone()
}

/// Returns the name of a group's state table. `staging` names the other tables.
pub(super) fn table_name(group: GroupId) -> String {
    format!("group {}", group.0)
}

/// Passes a table's definition to `work`.
pub(super) fn table<T>(
    name: &str,
    work: impl FnOnce(TableDefinition<'_, &'static [u8], &'static [u8]>) -> T,
) -> T {
    work(TableDefinition::new(name))
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.pages.seal();
    }
}

impl Inner {
    pub(super) fn groups(&self) -> MutexGuard<'_, Vec<Group>> {
        self.groups.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Commits the writes of `work`, and returns once the commit is durable and counted. `groups`
    /// then becomes the current list.
    pub(super) fn commit(
        &self,
        writer: &mut Writer,
        groups: Vec<Group>,
        work: impl FnOnce(&WriteTransaction) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let count = writer.count + 1;
        guarded(|| {
            let explain = |error: redb::Error| self.pages.explain(error);
            let transaction = self
                .database
                .begin_write()
                .map_err(|error| explain(error.into()))?;
            work(&transaction)?;
            write_count(&transaction, count).map_err(explain)?;
            transaction.commit().map_err(|error| explain(error.into()))
        })?;
        writer.count = count;
        writer.unsettled = Some(groups);
        self.settle(writer)
    }

    /// Commits a change that affects no group's row.
    pub(super) fn change(
        &self,
        work: impl FnOnce(&WriteTransaction) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let mut writer = self.writer();
        self.settle(&mut writer)?;
        let groups = self.groups().clone();
        self.commit(&mut writer, groups, work)
    }

    /// Ensures that the last commit is durable and counted. From then on, a file without that
    /// commit is corrupt.
    pub(super) fn settle(&self, writer: &mut Writer) -> Result<(), Fault> {
        self.pages.settle()?;
        if let Some(groups) = &writer.unsettled {
            identity::write_witness(self.file.as_ref(), writer.count)
                .map_err(|error| self.pages.fail_unless_passing(error))?;
            self.groups().clone_from(groups);
            writer.unsettled = None;
        }
        Ok(())
    }

    pub(super) fn write_group(
        &self,
        transaction: &WriteTransaction,
        group: &Group,
    ) -> Result<(), Fault> {
        let mut value = group.applied.to_le_bytes().to_vec();
        value.extend_from_slice(group.name.as_bytes());
        let mut stored = vec![0; SEAL_BYTES + value.len()];
        seal(group.id, b"", &value, &mut stored);
        let write = || -> Result<(), redb::Error> {
            let mut table = transaction.open_table(GROUPS)?;
            table.insert(group.id.0, stored.as_slice())?;
            Ok(())
        };
        write().map_err(|error| self.pages.explain(error))
    }

    pub(super) fn write_fold<'a>(
        &self,
        transaction: &WriteTransaction,
        group: &Group,
        writes: impl Iterator<Item = Write<'a>>,
    ) -> Result<(), Fault> {
        self.write_group(transaction, group)?;
        let name = table_name(group.id);
        let definition = TableDefinition::<&[u8], &[u8]>::new(&name);
        let explain = |error: redb::Error| self.pages.explain(error);
        let mut table = transaction
            .open_table(definition)
            .map_err(|error| explain(error.into()))?;
        for (key, value) in writes {
            match value {
                Some(value) => self.insert(&mut table, group.id, key, value)?,
                None => {
                    let removed = table.remove(&key[..]);
                    removed.map_err(|error| explain(error.into()))?;
                }
            }
            // The transaction will be aborted, so stop buffering more in memory.
            if self.pages.is_stashing() {
                return Err(Fault::Full);
            }
        }
        Ok(())
    }

    /// Writes a pair, unless the disk is full.
    pub(super) fn insert(
        &self,
        table: &mut redb::Table<'_, &'static [u8], &'static [u8]>,
        group: GroupId,
        key: &[u8],
        value: &[u8],
    ) -> Result<(), Fault> {
        table
            .insert_reserve(key, SEAL_BYTES + value.len())
            .map(|mut room| seal(group, key, value, room.as_mut()))
            .map_err(|error| self.pages.explain(error))?;
        if self.pages.is_stashing() {
            return Err(Fault::Full);
        }
        Ok(())
    }

    /// Returns a snapshot of a group's current data.
    pub(super) fn snapshot(self: &Arc<Self>, group: GroupId) -> Result<Base, Fault> {
        let (applied, table) = guarded(|| self.base(group))?;
        Ok(Base::new(group, applied, table, self.clone()))
    }

    pub(super) fn assert_known(&self, group: GroupId) {
        let groups = self.groups();
        let known = groups.binary_search_by_key(&group, |known| known.id);
        assert!(known.is_ok(), "group {} was never registered", group.0);
    }

    fn base(&self, group: GroupId) -> Result<(u64, super::base::Table), Fault> {
        let open = || -> Result<_, redb::Error> {
            let transaction = self.database.begin_read()?;
            let stored = transaction.open_table(GROUPS)?.get(group.0)?;
            let table = transaction.open_table(TableDefinition::new(&table_name(group)))?;
            Ok((stored, table))
        };
        let (stored, table) = open().map_err(|error| self.pages.explain(error))?;
        let stored =
            stored.ok_or_else(|| Fault::Damaged(format!("group {} is missing", group.0)))?;
        let group = read_group(group.0, stored.value())?;
        Ok((group.applied, table))
    }
}

pub(super) fn write_count(transaction: &WriteTransaction, count: u64) -> Result<(), redb::Error> {
    transaction.open_table(COMMITS)?.insert(COUNT, count)?;
    Ok(())
}

pub(super) fn read_group(id: u32, stored: &[u8]) -> Result<Group, Fault> {
    let id = GroupId(id);
    let damaged = || Fault::Damaged(format!("the name of group {} is unreadable", id.0));
    let value = unseal(id, b"", stored)?;
    let (applied, name) = value.split_first_chunk::<8>().ok_or_else(damaged)?;
    Ok(Group {
        id,
        name: str::from_utf8(name).map_err(|_| damaged())?.to_owned(),
        applied: u64::from_le_bytes(*applied),
    })
}
