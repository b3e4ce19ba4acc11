//! Read-only inspection of a log, for the CLI.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::groups::Groups;
use super::record::StoredRecord;
use super::sector::SECTOR_BYTES;
use super::walk::{Problem, Visit, walk};
use super::{OpenError, TornTail};
use bookshop_os::BlockDisk;

/// A log's contents and problems.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The segments, oldest first.
    pub segments: Vec<SegmentReport>,
    /// The groups, by number.
    pub groups: Vec<GroupReport>,
    /// The number of batches.
    pub batches: u64,
    /// The torn tail that is truncated when the log is opened. A crash left it, and it was never
    /// acknowledged as durable.
    pub torn: Option<TornTail>,
    /// The problems found. Any problem prevents the log from being opened.
    pub problems: Vec<Problem>,
}

/// A segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentReport {
    /// The segment's file.
    pub file: PathBuf,
    /// The file's length in bytes.
    pub bytes: u64,
    /// The bytes written, or 0 for a spare segment.
    pub used_bytes: u64,
}

/// A group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupReport {
    /// The group's number.
    pub group: u32,
    /// The first index that is still needed, if any.
    pub first: Option<u64>,
    /// The last index, or 0 if the group never had an entry.
    pub last: u64,
    /// The size in bytes of all its entries in the log, including obsolete ones.
    pub bytes: u64,
    /// The length of its state in bytes, if it has one.
    pub state_bytes: Option<usize>,
}

/// An item of a log dump, in write order.
#[derive(Debug)]
pub enum DumpItem<'a> {
    /// A batch, followed by its records.
    Batch {
        /// The file.
        file: &'a Path,
        /// The byte offset in the file.
        offset: u64,
        /// The batch's sequence number.
        sequence: u64,
    },
    /// A record.
    Record(StoredRecord<'a>),
}

/// Reads the whole log in `folder`, and reports its contents and problems.
///
/// # Errors
/// [`OpenError::NewerFormat`] or [`OpenError::Io`]. Corruption is listed in the report.
pub fn check(disk: &Arc<dyn BlockDisk>, folder: &Path) -> Result<Report, OpenError> {
    let mut report = Report::default();
    let mut groups = Groups::default();
    let mut sizes = std::collections::BTreeMap::new();
    let walked = walk(disk, folder, None, true, &mut |visit| {
        match visit {
            Visit::Batch { .. } => report.batches += 1,
            Visit::Record { record, location } => {
                if let StoredRecord::Entry { group, payload, .. } = record {
                    *sizes.entry(group).or_default() += payload.len() as u64;
                }
                groups.replay(record, location)?;
            }
        }
        Ok(())
    })?;
    report.torn = super::open::cut(&walked);
    report.problems = walked.problems;
    if let Some((group, index)) = groups.missing() {
        report.problems.push(Problem {
            file: folder.to_path_buf(),
            offset: 0,
            what: format!("entry {index} of group {group} is missing at the beginning of the log"),
        });
    }
    for (at, segment) in walked.segments.into_iter().enumerate() {
        report.segments.push(SegmentReport {
            file: segment.path,
            bytes: u64::from(segment.sectors) * SECTOR_BYTES as u64,
            used_bytes: if at < walked.begun {
                u64::from(segment.used) * SECTOR_BYTES as u64
            } else {
                0
            },
        });
    }
    report.groups = groups
        .0
        .iter()
        .map(|(id, group)| GroupReport {
            group: *id,
            first: Some(group.first()).filter(|first| *first <= group.last),
            last: group.last,
            bytes: sizes.get(id).copied().unwrap_or(0),
            state_bytes: group.state.as_ref().map(Vec::len),
        })
        .collect();
    Ok(report)
}

/// Calls `show` with everything readable in the log, and returns the problems found.
///
/// # Errors
/// See [`check`].
pub fn dump(
    disk: &Arc<dyn BlockDisk>,
    folder: &Path,
    show: &mut dyn FnMut(DumpItem<'_>),
) -> Result<Vec<Problem>, OpenError> {
    let walked = walk(disk, folder, None, true, &mut |visit| {
        show(match visit {
            Visit::Batch {
                segment,
                position,
                sequence,
            } => DumpItem::Batch {
                file: segment,
                offset: u64::from(position) * SECTOR_BYTES as u64,
                sequence,
            },
            Visit::Record { record, .. } => DumpItem::Record(record),
        });
        Ok(())
    })?;
    Ok(walked.problems)
}
