//! The revision that a host has adopted, persisted locally so that the host can start without
//! reaching its peers.
//!
//! A new revision is on trial until the host has served with it. If the host cannot, it rolls back
//! to the previous one, so a bad file only interrupts one host briefly. Every change is persisted
//! before it takes effect.

use crate::registry::Value;
use bookshop_config::{Config, ConfigError, PinnedComponent};
use bookshop_os::Os;
use bookshop_runtime::depot;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// File name, relative to the host's directory.
const FILE: &str = "taken.json";
/// Maximum number of starts with a revision on trial. A host that is stopped or killed during a
/// trial should not roll back, whereas a revision that crashes the host does so every time.
const BEGINNINGS_MAX: u32 = 3;

/// A failure to determine which revision the host should run.
#[derive(Debug, thiserror::Error)]
pub enum RevisionError {
    /// A disk operation failed.
    #[error("cannot read or write {}, which records the revision that this host runs", .path.display())]
    Disk {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The file is corrupt or was modified externally.
    #[error("{} is corrupt ({reason}); remove it to start from the cluster file alone", .path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The parse error.
        reason: String,
    },
    /// This binary cannot read a revision that a newer one adopted.
    #[error(
        "this version of bookshop-host cannot read revision {revision} of the cluster file, which this host runs; start the host with the version that it last ran"
    )]
    Config {
        /// The revision.
        revision: u64,
        /// The problems in the revision's cluster file.
        #[source]
        source: ConfigError,
    },
}

/// The revisions that a host has adopted, is trying, or has failed to run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdoptedRevisions {
    /// The revision that the host runs or would roll back to. `None` means the file that it is
    /// started with.
    pub value: Option<Value>,
    /// The revision on trial.
    pub trial: Option<Trial>,
    /// The last revision that the host failed to run. Cleared by the next revision.
    pub failed: Option<FailedRevision>,
}

/// A revision that the host has not served with yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trial {
    /// The revision on trial.
    pub value: Value,
    /// Number of process starts with this revision.
    pub beginnings: u32,
    /// The host's health before the trial.
    pub before: HealthBaseline,
}

/// A host's health before a trial. Only something that was healthy can count as a regression.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthBaseline {
    /// Services that were not running.
    pub ailing: Vec<String>,
    /// Groups whose local replica knew its leader. A new replica learns that only once the other
    /// hosts know about the replica.
    pub led: Vec<String>,
}

/// A revision that the host could not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedRevision {
    /// The revision number.
    pub revision: u64,
    /// The reason for the failure.
    pub reason: String,
    /// Whether this host rolls the whole cluster back, because it observed the revision while
    /// serving.
    #[serde(default)]
    pub goes_back: bool,
}

impl AdoptedRevisions {
    /// Returns the number of the revision that the host runs or is trying, or 0 for the file that
    /// it was started with.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.running().map_or(0, |value| value.revision)
    }

    /// Returns the revision that the host runs or is trying, or `None` for the file that it was
    /// started with.
    #[must_use]
    pub fn running(&self) -> Option<&Value> {
        let trial = self.trial.as_ref().map(|trial| &trial.value);
        trial.or(self.value.as_ref())
    }

    /// Records a process start, after which [`AdoptedRevisions::running`] gives the revision to
    /// run. Returns whether anything changed.
    fn begin(&mut self) -> bool {
        let Some(trial) = &mut self.trial else {
            return false;
        };
        if trial.beginnings < BEGINNINGS_MAX {
            trial.beginnings += 1;
        } else {
            let reason =
                format!("the host exited before serving with it, {BEGINNINGS_MAX} times in a row");
            self.fail(reason);
        }
        true
    }

    /// Puts `value` on trial for the next process start.
    pub fn try_out(&mut self, value: Value, before: HealthBaseline) {
        self.failed = None;
        self.trial = Some(Trial {
            value,
            beginnings: 0,
            before,
        });
    }

    /// Adopts `value` permanently and ends any trial.
    pub fn settle(&mut self, value: Value) {
        *self = Self {
            value: Some(value),
            trial: None,
            failed: None,
        };
    }

    /// Marks the trial as failed. The next process starts with the previous revision.
    pub fn fail(&mut self, reason: String) {
        if let Some(trial) = self.trial.take() {
            self.failed = Some(FailedRevision {
                revision: trial.value.revision,
                reason,
                goes_back: false,
            });
        }
    }
}

/// A host's adopted revision, with the file that persists it.
pub struct RevisionFile {
    path: PathBuf,
    os: Os,
    /// The file's content.
    pub taken: AdoptedRevisions,
}

impl RevisionFile {
    /// Reads the file in a host's directory. A missing file counts as empty.
    ///
    /// # Errors
    /// [`RevisionError::Disk`], [`RevisionError::Damaged`].
    pub fn read(host_folder: &Path, os: &Os) -> Result<Self, RevisionError> {
        let path = host_folder.join(FILE);
        let taken = match os.disk.read(&path) {
            Ok(bytes) => {
                serde_json::from_slice(&bytes).map_err(|error| RevisionError::Damaged {
                    path: path.clone(),
                    reason: error.to_string(),
                })?
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => AdoptedRevisions::default(),
            Err(source) => return Err(RevisionError::Disk { path, source }),
        };
        Ok(Self {
            path,
            os: os.clone(),
            taken,
        })
    }

    /// Reads the file and records the start of the process that now runs the host.
    ///
    /// # Errors
    /// See [`RevisionError`].
    pub fn begin(host_folder: &Path, os: &Os) -> Result<Self, RevisionError> {
        let mut file = Self::read(host_folder, os)?;
        if file.taken.begin() {
            file.write()?;
        }
        Ok(file)
    }

    /// Persists [`RevisionFile::taken`].
    ///
    /// # Errors
    /// [`RevisionError::Disk`]. The file keeps its previous content.
    pub fn write(&self) -> Result<(), RevisionError> {
        let bytes = serde_json::to_vec(&self.taken).expect("it contains only strings and numbers");
        let written = self.os.disk.write_private(&self.path, &bytes);
        written.map_err(|source| RevisionError::Disk {
            path: self.path.clone(),
            source,
        })
    }
}

/// Resets a stopped host, so that it next runs the file that it is started with instead of its
/// adopted revision.
///
/// # Errors
/// [`RevisionError::Disk`].
pub fn forget(host_folder: &Path, os: &Os) -> Result<(), RevisionError> {
    let path = host_folder.join(FILE);
    match os.disk.remove(&path) {
        Err(source) if source.kind() != io::ErrorKind::NotFound => {
            Err(RevisionError::Disk { path, source })
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Fails the trial of a host that cannot start. Returns whether it had a trial, in which case it
/// may be started again.
///
/// # Errors
/// [`RevisionError::Disk`], [`RevisionError::Damaged`].
pub fn give_up_trial(host_folder: &Path, reason: &str, os: &Os) -> Result<bool, RevisionError> {
    let mut file = RevisionFile::read(host_folder, os)?;
    if file.taken.trial.is_none() {
        return Ok(false);
    }
    file.taken.fail(reason.to_owned());
    file.write()?;
    Ok(true)
}

/// Returns the configuration for `host`: its adopted revision if it has one, otherwise `file`,
/// which it was started with.
///
/// # Errors
/// [`RevisionError::Config`].
pub fn effective(
    file: &Config,
    host: &str,
    taken: &AdoptedRevisions,
) -> Result<Config, RevisionError> {
    let Some(value) = taken.running() else {
        return Ok(file.clone());
    };
    // Parse with the file's path, so that relative paths resolve the same way.
    let config = Config::parse(&file.path, &value.config);
    let mut config = config.map_err(|source| RevisionError::Config {
        revision: value.revision,
        source,
    })?;
    config.keep_in(&file.cluster.data);
    let folder = file.cluster.data.join(host);
    for component in &value.components {
        let pinned = PinnedComponent {
            digest: component.digest.clone(),
            path: depot::path(&folder, &component.digest),
        };
        config.pin(&component.service, pinned);
    }
    Ok(config)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(revision: u64) -> Value {
        Value {
            revision,
            config: String::new(),
            components: Vec::new(),
            applied_by: "ann".into(),
            applied_at_ms: 0,
        }
    }

    /// Simulates `processes` starts, and returns the revision of each.
    fn begun(taken: &mut AdoptedRevisions, processes: usize) -> Vec<u64> {
        let begin = |_| {
            taken.begin();
            taken.revision()
        };
        (0..processes).map(begin).collect()
    }

    #[test]
    fn what_was_settled_stays() {
        let mut taken = AdoptedRevisions::default();
        assert_eq!(begun(&mut taken, 2), [0, 0]);
        taken.settle(value(1));
        assert_eq!(begun(&mut taken, 2), [1, 1]);
    }

    #[test]
    fn a_trial_that_no_process_survives_ends() {
        let mut taken = AdoptedRevisions::default();
        taken.settle(value(1));
        taken.try_out(value(2), HealthBaseline::default());
        assert_eq!(begun(&mut taken, 5), [2, 2, 2, 1, 1]);
        let failed = taken.failed.expect("the failure is recorded");
        assert_eq!(failed.revision, 2);
    }

    #[test]
    fn a_trial_that_is_served_with_is_settled() {
        let mut taken = AdoptedRevisions::default();
        taken.settle(value(1));
        taken.try_out(value(2), HealthBaseline::default());
        assert_eq!(begun(&mut taken, 1), [2]);
        taken.settle(value(2));
        assert_eq!(begun(&mut taken, 2), [2, 2]);
        assert_eq!(taken.failed, None);
    }

    #[test]
    fn a_trial_that_fails_ends_at_once_and_the_next_may_be_tried() {
        let mut taken = AdoptedRevisions::default();
        taken.try_out(value(2), HealthBaseline::default());
        assert_eq!(begun(&mut taken, 1), [2]);
        taken.fail("no such import".into());
        assert_eq!(begun(&mut taken, 2), [0, 0]);
        assert_eq!(taken.failed.as_ref().map(|it| it.revision), Some(2));
        taken.try_out(value(3), HealthBaseline::default());
        assert_eq!(taken.failed, None);
        assert_eq!(begun(&mut taken, 1), [3]);
    }
}
