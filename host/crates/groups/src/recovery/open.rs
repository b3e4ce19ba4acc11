//! Opens the log and the state store of a host, and checks that they match.

use super::RecoveryError;
use bookshop_os::BlockDisk;
use bookshop_replica::identity::{self, Birth, Identity, Position};
use bookshop_replica::member::{Record, decode_record};
use bookshop_storage::state::{self, GroupId, Store};
use bookshop_storage::wal::{self, Log, TornTail};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// The locations of a host's log and state store.
pub struct Files<'a> {
    /// The disk that holds both.
    pub blocks: &'a Arc<dyn BlockDisk>,
    /// The directory of the log.
    pub log: PathBuf,
    /// The directory of the state store.
    pub state: PathBuf,
    /// Segment size and other settings of the log.
    pub log_options: wal::Options,
}

/// The opened log and state store, with their groups.
pub struct OpenedStorage {
    /// The state store.
    pub store: Store,
    /// The write-ahead log.
    pub log: Log,
    /// Every group that the state store names.
    pub groups: Vec<StoredGroup>,
    /// The incomplete end of the log that recovery discarded, if any.
    pub cut: Option<TornTail>,
}

/// A group as found on disk.
pub struct StoredGroup {
    /// The group's number on this host.
    pub id: GroupId,
    /// The group's name in the cluster.
    pub name: String,
    /// The replica's identity record, or `None` if this host has no replica of the group.
    pub identity: Option<Identity>,
    /// The last entry in the state store, or 0 before the first checkpoint.
    pub applied: u64,
    /// The group's log records, in order.
    pub records: Vec<Record>,
    /// Whether the replica's data was discarded.
    pub is_void: bool,
}

/// The log's content, by group.
#[derive(Default)]
struct LogContents {
    entries: BTreeMap<u32, Vec<Record>>,
    identities: BTreeMap<u32, Bytes>,
}

impl LogContents {
    fn take(&mut self, record: wal::Record<'_>) {
        match record {
            wal::Record::Entry {
                group,
                index,
                payload,
            } => {
                let entries = self.entries.entry(group).or_default();
                // An entry replaces all entries from its index onward.
                entries.truncate(entries.partition_point(|(at, _)| *at < index));
                entries.push((index, Bytes::copy_from_slice(payload)));
            }
            wal::Record::State { group, bytes } => {
                let bytes = Bytes::copy_from_slice(bytes);
                // Old segments may hold far more entries than the replica retains.
                if let Ok(identity) = Identity::from_bytes(bytes.clone())
                    && let Some(entries) = self.entries.get_mut(&group)
                {
                    let start = identity.start.index;
                    entries.drain(..entries.partition_point(|(at, _)| *at <= start));
                }
                self.identities.insert(group, bytes);
            }
        }
    }
}

impl OpenedStorage {
    /// Registers the groups that are new to this host.
    pub fn add(&mut self, names: &[String], files: &Files<'_>) -> Result<(), RecoveryError> {
        for name in names {
            if self.groups.iter().any(|found| found.name == *name) {
                continue;
            }
            let id = self.store.register(name);
            let id = id.map_err(|source| RecoveryError::Store {
                folder: files.state.clone(),
                source,
            })?;
            self.groups.push(StoredGroup {
                id,
                name: name.clone(),
                identity: None,
                applied: 0,
                records: Vec::new(),
                is_void: false,
            });
        }
        Ok(())
    }
}

impl Files<'_> {
    /// Returns whether both directories are empty.
    pub(crate) fn are_missing(&self) -> Result<bool, RecoveryError> {
        for folder in [&self.log, &self.state] {
            let files = self
                .blocks
                .list(folder)
                .map_err(|source| RecoveryError::Look {
                    folder: folder.clone(),
                    source,
                })?;
            if !files.is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Opens the log and the state store, with all existing groups and one for each of `services`.
    pub fn open(&self, services: &[&str]) -> Result<OpenedStorage, RecoveryError> {
        let store_error = |source| RecoveryError::Store {
            folder: self.state.clone(),
            source,
        };
        let store = Store::open(self.blocks.as_ref(), &self.state).map_err(|source| {
            RecoveryError::State {
                folder: self.state.clone(),
                source,
            }
        })?;
        for service in services {
            store.register(service).map_err(store_error)?;
        }
        let known = store.groups();
        let must_have: Vec<(u32, u64)> = known
            .iter()
            .map(|group| (group.id.0, group.applied))
            .collect();
        let log_options = wal::Options {
            elsewhere: identity::elsewhere,
            ..self.log_options.clone()
        };
        let mut logged = LogContents::default();
        let (mut log, recovery) = Log::open(
            Arc::clone(self.blocks),
            &self.log,
            &log_options,
            &must_have,
            &mut |record| logged.take(record),
        )
        .map_err(|source| RecoveryError::Log {
            folder: self.log.clone(),
            source,
        })?;
        let groups = known
            .into_iter()
            .map(|group| self.compare(group, &mut logged, &store, &mut log))
            .collect::<Result<_, _>>()?;
        log.sync().map_err(|source| RecoveryError::Write {
            folder: self.log.clone(),
            source,
        })?;
        if let Some(group) = logged.identities.keys().chain(logged.entries.keys()).next() {
            return Err(self.strange(format!(
                "it has entries of service number {group}, which is not in the state store"
            )));
        }
        Ok(OpenedStorage {
            groups,
            store,
            log,
            cut: recovery.cut,
        })
    }

    fn not_appended(&self, error: &wal::AppendError) -> RecoveryError {
        let folder = self.log.clone();
        if *error == wal::AppendError::Full {
            let file = folder.clone();
            let source = wal::SyncError::Full { file };
            return RecoveryError::Write { folder, source };
        }
        self.strange(format!("it cannot be written: {error}"))
    }

    fn strange(&self, what: String) -> RecoveryError {
        RecoveryError::Strange {
            folder: self.log.clone(),
            what,
        }
    }

    /// Checks a group's log against the state store. Group numbers are specific to one state store,
    /// so the log also records each group's name.
    fn compare(
        &self,
        group: state::Group,
        logged: &mut LogContents,
        store: &Store,
        log: &mut Log,
    ) -> Result<StoredGroup, RecoveryError> {
        let state::Group {
            id, name, applied, ..
        } = group;
        let mut records = logged.entries.remove(&id.0).unwrap_or_default();
        if log.first(id.0).is_none() {
            // The entries were dropped for an installed snapshot, or have all been compacted.
            records.clear();
        }
        let Some(bytes) = logged.identities.remove(&id.0) else {
            if applied > 0 || !records.is_empty() {
                return Err(self.strange(format!(
                    "it has no identity record for the replica of service {name}"
                )));
            }
            return Ok(StoredGroup {
                id,
                name,
                identity: None,
                applied,
                records,
                is_void: false,
            });
        };
        let mut identity = Identity::from_bytes(bytes).map_err(|_| {
            self.strange(format!(
                "its record for service number {} was written by another version of bookshop-host",
                id.0
            ))
        })?;
        if identity.service != name {
            return Err(self.strange(format!(
                "service number {} is {:?} in the log and {name:?} in the state store",
                id.0, identity.service
            )));
        }
        if identity.birth == Birth::Void {
            return self.give_up((id, name, applied), identity, store, log);
        }
        if let Some(installing) = identity.installing.take()
            && applied >= installing.index
            && is_foreign(&records, identity.start, installing)
        {
            // The host stopped after installing a snapshot but before recording that in the log.
            identity.start = installing;
            records.clear();
            log.restart(id.0, installing.index)
                .and_then(|()| log.set_state(id.0, &identity.to_bytes()))
                .map_err(|error| self.not_appended(&error))?;
        }
        // This detects a state store that is an old copy or was recreated.
        if identity.start.index > applied.max(1) {
            return Err(self.strange(format!(
                "the state of service {name} ends with entry {applied}, but the log begins after entry {}",
                identity.start.index
            )));
        }
        records.retain(|(index, _)| *index > identity.start.index);
        if let Some((first, _)) = records.first()
            && *first > identity.start.index + 1
        {
            return Err(self.strange(format!(
                "the log of service {name} begins with entry {first}, but should begin right after {}",
                identity.start.index
            )));
        }
        // Release the entries that were retained for a lagging follower.
        if let Some((first, last)) = log.first(id.0).zip(log.last(id.0))
            && (first..=last).contains(&identity.start.index)
        {
            log.compact(id.0, identity.start.index);
        }
        Ok(StoredGroup {
            id,
            name,
            identity: Some(identity),
            applied,
            records,
            is_void: false,
        })
    }

    /// Finishes discarding a replica's data. The host stopped during the discard, or before the
    /// replica received new data.
    fn give_up(
        &self,
        (id, name, applied): (GroupId, String, u64),
        identity: Identity,
        store: &Store,
        log: &mut Log,
    ) -> Result<StoredGroup, RecoveryError> {
        // A deleted replica's record remains, and must not cause a commit at every start.
        if applied > 0 {
            store.forget(id).map_err(|source| RecoveryError::Store {
                folder: self.state.clone(),
                source,
            })?;
        }
        log.restart(id.0, 0)
            .map_err(|error| self.not_appended(&error))?;
        Ok(StoredGroup {
            id,
            name,
            identity: Some(identity),
            applied: 0,
            records: Vec::new(),
            is_void: true,
        })
    }
}

/// Returns whether the log does not lead up to an installed snapshot, because it ends earlier or
/// has a different entry at that index.
fn is_foreign(records: &[Record], start: Position, installed: Position) -> bool {
    if start.index >= installed.index {
        return false;
    }
    let found = records.iter().find(|(index, _)| *index == installed.index);
    let entry = found.and_then(|record| decode_record(record.clone()).ok());
    entry.is_none_or(|entry| entry.term != installed.term)
}
