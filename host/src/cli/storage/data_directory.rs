//! Reads a stopped host's state store and log, merges them as at startup, and reports any problems.

use crate::cli::failure::Failure;
use bookshop_config::HostName;
use bookshop_groups::recovery::{LOG_FOLDER, STATE_FOLDER};
use bookshop_os::Os;
use bookshop_os::disk::DirectoryLock;
use bookshop_replica::group::{self, Group};
use bookshop_replica::identity::Identity;
use bookshop_replica::member;
use bookshop_replica::sessions::Bounds;
use bookshop_replica::wit::EntryKind;
use bookshop_storage::state::{self, OpenError, Store, View};
use bookshop_storage::wal::{self, DumpItem, StoredRecord};
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

/// A host's locked data directory. The host cannot start while this value exists.
pub(crate) struct DataDirectory {
    path: PathBuf,
    os: Os,
    _lock: DirectoryLock,
}

/// A corruption or inconsistency.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Problem {
    /// The affected file or directory.
    pub file: PathBuf,
    /// Byte offset in the file, if known.
    pub offset: Option<u64>,
    /// Description of the problem.
    pub what: String,
}

/// The contents of a data directory.
pub(crate) struct DirectoryContents {
    /// The log report. `None` if the log is unreadable.
    pub log: Option<wal::Report>,
    /// Size of the state store's file in bytes. `None` if it is unreadable.
    pub state_bytes: Option<u64>,
    /// The services' data, sorted by name.
    pub services: Vec<Service>,
    /// The problems found.
    pub problems: Vec<Problem>,
}

/// A service's recovered data.
pub(crate) struct Service {
    /// The service name.
    pub name: String,
    /// The last entry that is in the state store.
    pub checkpoint: u64,
    /// The entries after that, in order.
    pub entries: Vec<(u64, Bytes)>,
    /// The state with all entries applied.
    pub group: Group,
}

/// Log entries by group number.
type Entries = BTreeMap<u32, Vec<(u64, Bytes)>>;

impl Problem {
    /// Formats the problem as a host does when it refuses to start.
    pub(crate) fn text(&self) -> String {
        let file = self.file.display();
        match self.offset {
            Some(offset) => format!("{file} at byte {offset}: {}", self.what),
            None => format!("{file}: {}", self.what),
        }
    }
}

impl DataDirectory {
    /// Locks the data directory of `host` at `path`. Returns `None` if it contains no data.
    pub(crate) fn lock(path: &Path, host: &HostName, os: &Os) -> Result<Option<Self>, Failure> {
        let keeps = |folder: &str| os.disk.list(&path.join(folder)).is_ok();
        if !keeps(LOG_FOLDER) && !keeps(STATE_FOLDER) {
            return Ok(None);
        }
        let lock = os.disk.lock(path).map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => Failure::failed(format!(
                "host {host} is running: its data directory {} is in use; stop it first (`bookshop-host stop-host {host}`)",
                path.display()
            )),
            _ => Failure::failed(format!("cannot lock {}: {error}", path.display())),
        })?;
        Ok(Some(Self {
            path: path.to_path_buf(),
            os: os.clone(),
            _lock: lock,
        }))
    }

    /// Returns the directory's path.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Reads all data. With `also_old`, includes log entries that are already in the state store.
    ///
    /// # Errors
    /// A disk operation failed, or a newer version wrote the data.
    pub(crate) fn read(&self, also_old: bool) -> Result<DirectoryContents, Failure> {
        let state_folder = self.path.join(STATE_FOLDER);
        let mut found = DirectoryContents {
            log: None,
            state_bytes: None,
            services: Vec::new(),
            problems: Vec::new(),
        };
        let store = self.state(&state_folder, &mut found)?;
        let known = store.as_ref().map(Store::groups).unwrap_or_default();
        let keep_from: BTreeMap<u32, u64> = known
            .iter()
            .map(|group| (group.id.0, if also_old { 0 } else { group.applied }))
            .collect();
        let (mut entries, deleted) = self.log(&keep_from, &mut found)?;
        if found.log.is_some() && store.is_some() {
            self.compare(&known, &mut found);
        }
        let Some(store) = store else {
            return Ok(found);
        };
        for group in known {
            let entries = entries.remove(&group.id.0).unwrap_or_default();
            if deleted.contains(&group.id.0) {
                continue;
            }
            match recover(&store, &group, entries) {
                Ok(service) => found.services.push(service),
                Err(what) => found.problems.push(Problem {
                    file: self.path.clone(),
                    offset: None,
                    what: format!("service {}: {what}", group.name),
                }),
            }
        }
        found.services.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(found)
    }

    /// Checks the state store and opens it if possible.
    fn state(
        &self,
        folder: &Path,
        found: &mut DirectoryContents,
    ) -> Result<Option<Store>, Failure> {
        let disk = self.os.blocks.as_ref();
        let checked = state::check(disk, folder).and_then(|report| {
            let store = Store::open_to_look(disk, folder)?;
            Ok((report, store))
        });
        match checked {
            Ok((report, store)) => {
                found.state_bytes = Some(report.file_bytes);
                let problem = |what| Problem {
                    file: folder.to_path_buf(),
                    offset: None,
                    what,
                };
                found
                    .problems
                    .extend(report.problems.into_iter().map(problem));
                Ok(Some(store))
            }
            Err(OpenError::Damaged { path, what }) => {
                found.problems.push(Problem {
                    file: path,
                    offset: None,
                    what,
                });
                Ok(None)
            }
            Err(OpenError::Io { path, source }) if source.kind() == io::ErrorKind::NotFound => {
                found.problems.push(Problem {
                    file: path,
                    offset: None,
                    what: "the state store is missing".into(),
                });
                Ok(None)
            }
            Err(error) => Err(Failure::operation(&error)),
        }
    }

    /// Checks the log and reads the entries after the `keep_from` indexes. Also returns the groups
    /// whose replicas were deleted.
    fn log(
        &self,
        keep_from: &BTreeMap<u32, u64>,
        found: &mut DirectoryContents,
    ) -> Result<(Entries, BTreeSet<u32>), Failure> {
        let (disk, folder) = (&self.os.blocks, self.path.join(LOG_FOLDER));
        let failed = |error: wal::OpenError| Failure::operation(&error);
        let report = wal::check(disk, &folder).map_err(failed)?;
        for problem in &report.problems {
            found.problems.push(Problem {
                file: problem.file.clone(),
                offset: Some(problem.offset),
                what: problem.what.clone(),
            });
        }
        found.log = Some(report);
        let (mut entries, mut deleted) = (Entries::new(), BTreeSet::new());
        wal::dump(disk, &folder, &mut |dumped| {
            if let DumpItem::Record(record) = dumped {
                if let StoredRecord::State { group, bytes } = record {
                    let identity = Identity::from_bytes(Bytes::copy_from_slice(bytes));
                    match identity.is_ok_and(|it| it.is_deleted()) {
                        true => deleted.insert(group),
                        false => deleted.remove(&group),
                    };
                }
                take(record, keep_from, &mut entries);
            }
        })
        .map_err(failed)?;
        Ok((entries, deleted))
    }

    /// Checks that the log and the state store are consistent.
    fn compare(&self, known: &[state::Group], found: &mut DirectoryContents) {
        let Some(report) = &found.log else {
            return;
        };
        let folder = self.path.join(LOG_FOLDER);
        let mut problem = |what| {
            found.problems.push(Problem {
                file: folder.clone(),
                offset: None,
                what,
            });
        };
        for state::Group {
            id, name, applied, ..
        } in known
        {
            let of_group = report.groups.iter().find(|group| group.group == id.0);
            let last = of_group.map_or(0, |group| group.last);
            let first = of_group.and_then(|group| group.first).unwrap_or(last + 1);
            if last < *applied {
                problem(format!(
                    "the log of service {name} ends at entry {last}, but the state store is at {applied}: acknowledged entries may be missing"
                ));
            } else if first > (*applied).max(1) + 1 {
                problem(format!(
                    "the log of service {name} starts at entry {first}, but the state store ends at {applied}: the entries in between are missing"
                ));
            }
        }
        for group in &report.groups {
            if group.last > 0 && known.iter().all(|known| known.id.0 != group.group) {
                problem(format!(
                    "the log has entries for group {}, which is not in the state store: the log and the state store do not belong together",
                    group.group
                ));
            }
        }
    }
}

/// Replays one log record into `entries`.
fn take(record: StoredRecord<'_>, keep_from: &BTreeMap<u32, u64>, entries: &mut Entries) {
    match record {
        StoredRecord::Entry {
            group,
            index,
            payload,
        } => {
            let kept = entries.entry(group).or_default();
            // An entry replaces all existing entries from its index onward.
            while kept.last().is_some_and(|(last, _)| *last >= index) {
                kept.pop();
            }
            if keep_from.get(&group).is_some_and(|from| index > *from) {
                kept.push((index, Bytes::copy_from_slice(payload)));
            }
        }
        StoredRecord::Restarted { group, .. } => {
            entries.remove(&group);
        }
        StoredRecord::State { .. }
        | StoredRecord::Compacted { .. }
        | StoredRecord::Positions { .. } => {}
    }
}

/// Applies the entries to the in-memory state, as at startup.
fn recover(
    store: &Store,
    group: &state::Group,
    entries: Vec<(u64, Bytes)>,
) -> Result<Service, String> {
    let base = store.base(group.id).map_err(|error| chain(&error))?;
    let options = group::Options {
        name: group.name.clone(),
        // Only commands use these bounds, and none run here.
        sessions: Bounds {
            age_ms: u64::MAX,
            bytes: u64::MAX,
        },
        mutant: None,
    };
    // A group starts at entry 1, which is not in the log.
    let first = entries
        .first()
        .map_or(group.applied, |(index, _)| index - 1);
    let from = group.applied.max(first);
    let failed = |error: &dyn std::error::Error| chain(error);
    let mut recovered =
        Group::recover(options, View::new(base), from).map_err(|error| failed(&error))?;
    // Entries that are already in the state store are shown but not applied again.
    for record in entries.iter().filter(|(index, _)| *index > from) {
        let entry = member::decode_record(record.clone()).map_err(|error| failed(&error))?;
        let data = match entry.kind {
            EntryKind::Normal => entry.data,
            EntryKind::Change => Bytes::new(),
        };
        recovered
            .apply(entry.index, &data, &mut Vec::new())
            .map_err(|error| failed(&error))?;
    }
    Ok(Service {
        name: group.name.clone(),
        checkpoint: group.applied,
        entries,
        group: recovered,
    })
}
