//! Offline operations on the data of stopped hosts: continuing from a single surviving replica, and
//! restoring a backup.

use super::backup::{Item, Pairs, Reader, Section, Total};
use super::recovery::open::Files;
use super::recovery::{LOG_FOLDER, RecoveryError, STATE_FOLDER};
use bookshop_config::{GroupName, HostName};
use bookshop_os::Os;
use bookshop_replica::founding::{Founding, Lineage, number};
use bookshop_replica::group::{self, Group, GroupError};
use bookshop_replica::identity::{Birth, Identity, Position, next_generation};
use bookshop_replica::keyspace::ROSTER;
use bookshop_replica::member::{self, MemberError, RecordError};
use bookshop_replica::roster::Roster;
use bookshop_replica::sessions::Bounds;
use bookshop_replica::wit::{EntryKind, HardState};
use bookshop_storage::state::{Fold, ReadError, Staging, StoreError, View};
use bookshop_storage::wal;
use bytes::Bytes;
use std::path::{Path, PathBuf};

/// A failed offline operation.
#[derive(Debug, thiserror::Error)]
pub enum OfflineError {
    /// The host's data is unusable.
    #[error("the data of host {host} is unusable")]
    Recovery {
        /// The host.
        host: HostName,
        /// The underlying error.
        #[source]
        source: RecoveryError,
    },
    /// The host has no such replica.
    #[error("host {host} has no replica of {service} with data: {what}")]
    Nothing {
        /// The host.
        host: HostName,
        /// The service.
        service: String,
        /// Why the host has no data for the service.
        what: &'static str,
    },
    /// The host already has data.
    #[error("{} is not empty: first move the data of host {host} (`log` and `state`) elsewhere", .folder.display())]
    NotEmpty {
        /// The host.
        host: HostName,
        /// The host's directory.
        folder: PathBuf,
    },
    /// The state cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The state cannot be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The state cannot be decoded.
    #[error(transparent)]
    Group(#[from] GroupError),
    /// The membership cannot be decoded.
    #[error(transparent)]
    Member(#[from] MemberError),
    /// A log entry cannot be decoded.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The log cannot be written.
    #[error("the log of host {host} cannot be written: {reason}")]
    Log {
        /// The host.
        host: HostName,
        /// The underlying error.
        reason: String,
    },
    /// The backup cannot be read.
    #[error(transparent)]
    Backup(#[from] super::backup::BackupError),
}

/// The result of making a replica the only member of its group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForcedRecovery {
    /// The replica's previous number.
    pub was: u64,
    /// The replica's new number.
    pub id: u64,
    /// The last entry that the replica knew to be committed.
    pub known: u64,
    /// The replica's last entry. Entries after `known` may belong to commands that were never
    /// acknowledged.
    pub last: u64,
    /// The term of its last entry.
    pub term: u64,
    /// The hosts that had replicas, as far as this replica knows.
    pub hosts: Vec<HostName>,
}

fn files<'a>(folder: &Path, os: &'a Os) -> Files<'a> {
    Files {
        blocks: &os.blocks,
        log: folder.join(LOG_FOLDER),
        state: folder.join(STATE_FOLDER),
        log_options: wal::Options::default(),
    }
}

/// One host's replica of a service, opened for forced recovery.
pub struct Survivor {
    store: bookshop_storage::state::Store,
    log: wal::Log,
    group: bookshop_storage::state::GroupId,
    identity: Identity,
    roster: Roster,
    state: Group,
    host: HostName,
    term: u64,
}

impl Survivor {
    /// Opens a host's replica. The host must not be running.
    ///
    /// # Errors
    /// See [`OfflineError`].
    pub fn open(
        folder: &Path,
        host: &HostName,
        service: &str,
        os: &Os,
    ) -> Result<Self, OfflineError> {
        let opened = files(folder, os).open(&[]);
        let opened = opened.map_err(|source| OfflineError::Recovery {
            host: host.clone(),
            source,
        })?;
        let nothing = |what| OfflineError::Nothing {
            host: host.clone(),
            service: service.to_owned(),
            what,
        };
        let found = opened
            .groups
            .into_iter()
            .find(|group| group.name == service);
        let found = found.ok_or_else(|| nothing("it never had one"))?;
        let identity = found
            .identity
            .ok_or_else(|| nothing("it never joined the group"))?;
        if identity.birth == Birth::Void {
            return Err(nothing("its data was discarded"));
        }
        let mut view = View::new(opened.store.base(found.id)?);
        let roster = member::roster(&view, &identity)?;
        let mut applied = found.applied;
        if applied == 0 && !identity.first.hosts.is_empty() {
            // No checkpoint exists yet, so the state is the group's initial state.
            applied = 1;
            view.apply([(Bytes::from_static(ROSTER), Some(identity.first.to_bytes()))]);
        }
        if applied == 0 {
            return Err(nothing("it was added, but has not received the state yet"));
        }
        let options = group::Options {
            name: service.to_owned(),
            // Only commands use these bounds, and none run here.
            sessions: Bounds {
                age_ms: u64::MAX,
                bytes: u64::MAX,
            },
            mutant: None,
        };
        let mut state = Group::recover(options, view, applied)?;
        let mut term = identity.start.term;
        for record in found.records {
            let entry = member::decode_record(record)?;
            term = entry.term;
            if entry.index <= applied {
                continue;
            }
            let data = match entry.kind {
                EntryKind::Normal => entry.data,
                EntryKind::Change => Bytes::new(),
            };
            state.apply(entry.index, &data, &mut Vec::new())?;
        }
        Ok(Self {
            store: opened.store,
            log: opened.log,
            group: found.id,
            identity,
            roster,
            state,
            host: host.clone(),
            term,
        })
    }

    /// Returns the hosts of the voters, as far as this replica knows.
    #[must_use]
    pub fn voters(&self) -> Vec<HostName> {
        let voters = self.roster.members.voters.iter();
        voters
            .filter_map(|id| self.roster.hosts.get(id).cloned())
            .collect()
    }

    /// Makes the replica the only member of a new founding, with all its data. Safe to repeat after
    /// a crash.
    ///
    /// # Errors
    /// See [`OfflineError`].
    pub fn force(mut self, founding: Founding) -> Result<ForcedRecovery, OfflineError> {
        let (_, _, last) = self.state.committed();
        let was = self.identity.id;
        let id = next_generation(founding, number(self.roster.next_id).max(number(was)));
        let lineage = self.identity.lineage.take().unwrap_or_default();
        let lineage = lineage.after(Founding::of_replica(was, self.roster.next_id));
        let known = self.identity.hard.commit.min(last);
        let hosts: Vec<HostName> = self.roster.hosts.values().cloned().collect();
        let identity = Identity {
            id,
            birth: Birth::Started,
            hard: HardState {
                term: self.identity.hard.term.max(self.term) + 1,
                vote: 0,
                commit: last,
            },
            installing: None,
            lineage: Some(lineage),
            ..self.identity
        };
        let roster = Roster::from_number(id, [&self.host]);
        self.state
            .set(Bytes::from_static(ROSTER), &roster.to_bytes());
        // Under the new ID, the replica is not a member until the new roster is stored. After that
        // it is the only one.
        let log_error = |reason: String| OfflineError::Log {
            host: self.host.clone(),
            reason,
        };
        self.log
            .set_state(self.group.0, &identity.to_bytes())
            .map_err(|error| log_error(error.to_string()))?;
        self.log
            .sync()
            .map_err(|error| log_error(error.to_string()))?;
        let folds: Vec<Fold> = self
            .state
            .freeze()
            .into_iter()
            .map(|(applied, layer)| Fold {
                group: self.group,
                applied,
                layer,
            })
            .collect();
        self.store.fold(&folds)?;
        Ok(ForcedRecovery {
            was: number(was),
            id: number(id),
            known,
            last,
            term: self.term,
            hosts,
        })
    }
}

/// Deletes the replicas of a service, or of one partition, on a host that is not running. Returns
/// the names of their groups.
///
/// # Errors
/// See [`OfflineError`].
pub fn discard(
    folder: &Path,
    host: &HostName,
    name: &GroupName,
    os: &Os,
) -> Result<Vec<String>, OfflineError> {
    let open = || {
        let opened = files(folder, os).open(&[]);
        opened.map_err(|source| OfflineError::Recovery {
            host: host.clone(),
            source,
        })
    };
    let log_error = |reason: String| OfflineError::Log {
        host: host.clone(),
        reason,
    };
    let mut opened = open()?;
    let mut discarded = Vec::new();
    for found in &opened.groups {
        let is_named = match name.partition {
            Some(_) => found.name == name.to_string(),
            None => GroupName::service_of(&found.name) == name.service.as_str(),
        };
        if is_named && found.identity.as_ref().is_some_and(|it| !it.is_deleted()) {
            let record = Identity::deleted(&found.name).to_bytes();
            let set = opened.log.set_state(found.id.0, &record);
            set.map_err(|error| log_error(error.to_string()))?;
            discarded.push(found.name.clone());
        }
    }
    let synced = opened.log.sync();
    synced.map_err(|error| log_error(error.to_string()))?;
    drop(opened);
    // Opening erases the state of every deleted replica.
    let store = open()?.store;
    while store.sweep()? {}
    Ok(discarded)
}

/// A host to be restored from a backup.
pub struct RestoreTarget {
    /// The host's name.
    pub host: HostName,
    /// The host's directory.
    pub folder: PathBuf,
    /// The services in the backup that the host should get.
    pub services: Vec<String>,
}

impl RestoreTarget {
    /// Checks that the host has no data yet.
    ///
    /// # Errors
    /// [`OfflineError::NotEmpty`].
    pub fn check(&self, os: &Os) -> Result<(), OfflineError> {
        let are_missing = files(&self.folder, os).are_missing();
        let are_missing = are_missing.map_err(|source| OfflineError::Recovery {
            host: self.host.clone(),
            source,
        })?;
        if are_missing {
            return Ok(());
        }
        Err(OfflineError::NotEmpty {
            host: self.host.clone(),
            folder: self.folder.clone(),
        })
    }
}

/// A host that is being restored.
struct RestoreWriter<'a> {
    beginner: &'a RestoreTarget,
    store: bookshop_storage::state::Store,
    log: wal::Log,
}

/// Restores a backup into `beginners`, which become members of new groups with identical state.
/// Reports each restored service to the callback.
///
/// # Errors
/// See [`OfflineError`]. Partially written data must be removed before a retry.
pub fn restore(
    mut backup: Reader,
    beginners: &[RestoreTarget],
    os: &Os,
    told: &mut dyn FnMut(&Section, &Total),
) -> Result<(), OfflineError> {
    let mut hosts = Vec::new();
    for beginner in beginners {
        let services: Vec<&str> = beginner.services.iter().map(String::as_str).collect();
        let opened = files(&beginner.folder, os).open(&services);
        let opened = opened.map_err(|source| OfflineError::Recovery {
            host: beginner.host.clone(),
            source,
        })?;
        hosts.push(RestoreWriter {
            beginner,
            store: opened.store,
            log: opened.log,
        });
    }
    loop {
        match backup.item()? {
            Item::Section(section) => {
                let is_for =
                    |host: &RestoreWriter<'_>| host.beginner.services.contains(&section.service);
                let is_wanted = hosts.iter().any(is_for);
                let founding = Founding::draw(os.entropy.next());
                let total = restore_service(&mut backup, &section, founding, &mut hosts)?;
                if is_wanted {
                    told(&section, &total);
                }
            }
            Item::End => return Ok(()),
            // These occur only inside sections.
            Item::Pairs(_) | Item::Total(_) => {}
        }
    }
}

fn restore_service(
    backup: &mut Reader,
    section: &Section,
    founding: Founding,
    hosts: &mut [RestoreWriter<'_>],
) -> Result<Total, OfflineError> {
    let has_it = |host: &&mut RestoreWriter<'_>| host.beginner.services.contains(&section.service);
    let mut filled: Vec<_> = hosts.iter_mut().filter(has_it).collect();
    let mut stagings: Vec<Staging> = Vec::new();
    for host in &filled {
        stagings.push(host.store.stage(host.store.register(&section.service)?));
    }
    let members: Vec<HostName> = filled
        .iter()
        .map(|host| host.beginner.host.clone())
        .collect();
    let mut roster = Roster::from_number(next_generation(founding, 0), &members);
    let mut lineage = Lineage::default();
    let total = loop {
        match backup.item()? {
            Item::Pairs(mut pairs) => {
                let before = pairs.iter().find(|(key, _)| key == ROSTER);
                if let Some((_, before)) = before {
                    let before = Roster::from_bytes(before.clone()).map_err(MemberError::from)?;
                    roster =
                        Roster::from_number(next_generation(founding, before.next_id), &members);
                    lineage = lineage.after(before.founding());
                }
                give_roster(&mut pairs, &roster);
                for staging in &mut stagings {
                    staging.append(&pairs)?;
                }
            }
            Item::Total(total) => break total,
            // Impossible inside a section: the reader has checked the order.
            Item::Section(_) | Item::End => {}
        }
    };
    for (host, mut staging) in filled.iter_mut().zip(stagings) {
        staging.install(section.index)?;
        let host_name = host.beginner.host.clone();
        let log_error = |reason: String| OfflineError::Log {
            host: host_name.clone(),
            reason,
        };
        let group = host.store.register(&section.service)?;
        let id = roster.id_of(&host_name).expect("it is one of the members");
        let identity = Identity {
            hard: HardState {
                term: section.term.max(1),
                vote: 0,
                commit: section.index,
            },
            start: Position {
                index: section.index,
                term: section.term.max(1),
            },
            lineage: Some(lineage.clone()),
            ..Identity::first(&section.service, id, roster.clone(), Birth::Started)
        };
        let log = &mut host.log;
        log.restart(group.0, section.index)
            .and_then(|()| log.set_state(group.0, &identity.to_bytes()))
            .map_err(|error| log_error(error.to_string()))?;
        log.sync().map_err(|error| log_error(error.to_string()))?;
    }
    Ok(total)
}

/// Replaces the backup's roster with the new one.
fn give_roster(pairs: &mut Pairs, roster: &Roster) {
    for (key, value) in pairs {
        if key == ROSTER {
            *value = roster.to_bytes();
        }
    }
}
