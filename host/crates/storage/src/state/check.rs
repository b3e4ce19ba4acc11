//! Read-only inspection of a store, for `bookshop-host storage`. The host must not be running.

use super::error::{Fault, OpenError, ReadError};
use super::open::{Access, FILE, open_file};
use super::store::{Group, Store};
use bookshop_os::BlockDisk;
use std::path::Path;

/// Maximum problems listed for individual values. One corrupt page can affect many.
const PROBLEMS_MAX: usize = 100;

/// A summary of a store's contents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// The groups, by number.
    pub groups: Vec<GroupReport>,
    /// The file size in bytes, including free pages and preallocated space.
    pub file_bytes: u64,
    /// Descriptions of the first hundred corrupt values.
    pub problems: Vec<String>,
}

/// A summary of one group's stored data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupReport {
    /// The group.
    pub group: Group,
    /// The number of keys.
    pub keys: u64,
    /// The total size of keys and values in bytes.
    pub bytes: u64,
}

/// Reads the whole store in `folder` and verifies every checksum. Changes nothing.
///
/// # Errors
/// See [`Store::open`]. [`OpenError::Io`] if there is no store.
pub fn check(disk: &dyn BlockDisk, folder: &Path) -> Result<Report, OpenError> {
    let path = folder.join(FILE);
    let file_bytes = disk
        .open(&path)
        .and_then(|file| file.len())
        .map_err(|error| Fault::of_io(error).opening(&path))?;
    let store = open_file(disk, &path, Access::ReadOnly)?;
    let mut report = Report {
        groups: Vec::new(),
        file_bytes,
        problems: Vec::new(),
    };
    for group in store.groups() {
        let counted = count(&store, group, &mut report.problems);
        report.groups.push(counted);
    }
    Ok(report)
}

fn count(store: &Store, group: Group, problems: &mut Vec<String>) -> GroupReport {
    let (mut keys, mut bytes) = (0, 0);
    let mut problem = |error: ReadError| {
        if problems.len() < PROBLEMS_MAX {
            problems.push(error.to_string());
        }
    };
    match store.base(group.id) {
        Ok(base) => {
            let mut range = base.range(&[], None);
            while let Some(pair) = range.next(false) {
                let pair = match pair {
                    Ok(pair) => pair,
                    Err(error) => {
                        problem(error);
                        break;
                    }
                };
                keys += 1;
                bytes += pair.key().len() as u64;
                match pair.value() {
                    Ok(value) => bytes += value.len() as u64,
                    Err(error) => problem(error),
                }
            }
        }
        Err(error) => problem(error),
    }
    GroupReport { group, keys, bytes }
}

/// A callback that receives a group, a key and its value.
pub type PairVisitor<'a> = dyn FnMut(&Group, &[u8], &[u8]) + 'a;

/// Passes all pairs of the groups selected by `wants` to `show`, group by group and in order.
/// Changes nothing.
///
/// # Errors
/// See [`check`]. Also [`OpenError::Damaged`] for a corrupt value.
pub fn dump(
    disk: &dyn BlockDisk,
    folder: &Path,
    wants: &dyn Fn(&Group) -> bool,
    show: &mut PairVisitor<'_>,
) -> Result<(), OpenError> {
    let path = folder.join(FILE);
    let store = open_file(disk, &path, Access::ReadOnly)?;
    for group in store.groups().into_iter().filter(wants) {
        let base = store.base(group.id)?;
        let mut range = base.range(&[], None);
        while let Some(pair) = range.next(false) {
            let pair = pair?;
            show(&group, pair.key(), pair.value()?);
        }
    }
    Ok(())
}

impl From<ReadError> for OpenError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Damaged { path, what } => Self::Damaged { path, what },
            ReadError::Failed { path, source } => Self::Io { path, source },
        }
    }
}
