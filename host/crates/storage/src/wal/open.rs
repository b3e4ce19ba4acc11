//! Opens a log: replays it, truncates a torn tail and prepares it for appends.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::groups::{Group, Groups};
use super::record::{HEADER_BYTES, StoredRecord};
use super::sector::{BODY_BYTES, SECTOR_BYTES};
use super::segment::{CUTTING, Segment, Spares};
use super::walk::{Visit, WalkResult, walk};
use super::{Log, Mutant, OpenError, Options, Record, batch};
use super::{SEGMENT_BYTES_MAX, SEGMENT_BYTES_MIN};
use bookshop_os::BlockDisk;

/// The result of opening a log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// Number of segments with entries.
    pub segments: usize,
    /// Number of batches read.
    pub batches: u64,
    /// Number of entries read.
    pub entries: u64,
    /// The torn tail that was truncated, if a crash left one.
    pub cut: Option<TornTail>,
}

/// The torn tail of a log. It was never acknowledged as durable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TornTail {
    /// The segment file.
    pub file: PathBuf,
    /// Byte offset in the file.
    pub offset: u64,
    /// Length in bytes.
    pub bytes: u64,
}

/// The positions and states at the start of a segment use at most `1 / CARRIED_SHARE` of it.
const CARRIED_SHARE: usize = 4;

pub(super) fn open(
    disk: Arc<dyn BlockDisk>,
    folder: &Path,
    options: &Options,
    must_have: &[(u32, u64)],
    replay: &mut dyn FnMut(Record<'_>),
) -> Result<(Log, Recovery), OpenError> {
    let segment_bytes = options.segment_bytes;
    assert!(
        (SEGMENT_BYTES_MIN..=SEGMENT_BYTES_MAX).contains(&segment_bytes)
            && segment_bytes.is_multiple_of(SECTOR_BYTES as u64),
        "invalid segment size: {segment_bytes} bytes"
    );
    let io_error = |source| OpenError::Io {
        file: folder.to_path_buf(),
        source,
    };
    disk.create_folder(folder).map_err(io_error)?;
    let mut groups = Groups::default();
    let mut recovery = Recovery::default();
    let mut walked = walk(&disk, folder, options.mutant, false, &mut |visit| {
        match visit {
            Visit::Batch { .. } => recovery.batches += 1,
            Visit::Record { record, location } => {
                groups.replay(record, location)?;
                match record {
                    StoredRecord::Entry {
                        group,
                        index,
                        payload,
                    } => {
                        recovery.entries += 1;
                        replay(Record::Entry {
                            group,
                            index,
                            payload,
                        });
                    }
                    StoredRecord::State { group, bytes } => replay(Record::State { group, bytes }),
                    StoredRecord::Compacted { .. }
                    | StoredRecord::Restarted { .. }
                    | StoredRecord::Positions { .. } => {}
                }
            }
        }
        Ok(())
    })?;
    complete(&groups, &walked, folder, options, must_have)?;
    recovery.segments = walked.begun;
    recovery.cut = cut(&walked);
    repair(&disk, folder, &walked, options.mutant).map_err(io_error)?;
    for segment in &mut walked.segments {
        // Some entries were replaced by, or relocated to, a later segment.
        segment.lasts.retain(|id, last| {
            let found = groups.0.get(id).and_then(|it| it.last_in(segment.number));
            *last = found.unwrap_or_default();
            found.is_some()
        });
    }
    let (segments, spares) = ready(&disk, folder, options, &mut walked)?;
    let carried_bytes = groups.0.values().map(Group::carried_bytes).sum();
    let sectors = usize::try_from(segment_bytes).unwrap_or(usize::MAX) / SECTOR_BYTES - 1;
    let carried_bytes_max = sectors * BODY_BYTES / CARRIED_SHARE;
    let mut log = Log {
        folder: folder.to_path_buf(),
        mutant: options.mutant,
        segments,
        spares,
        groups,
        batch: Vec::new(),
        spare_part: Vec::new(),
        out: Vec::new(),
        next_sequence: walked.next_sequence,
        carried_bytes,
        entry_bytes_max: sectors * BODY_BYTES
            - carried_bytes_max
            - batch::HEADER_BYTES
            - HEADER_BYTES,
        carried_bytes_max,
        unneeded: 0,
        written: 0,
        total: 0,
        syncs: 0,
        maintained: true,
        marked: false,
        is_stalled: false,
        failed: false,
    };
    log.total = log.live_bytes();
    Ok((log, recovery))
}

/// Checks that no required entry is missing.
fn complete(
    groups: &Groups,
    walked: &WalkResult,
    folder: &Path,
    options: &Options,
    must_have: &[(u32, u64)],
) -> Result<(), OpenError> {
    let corrupt = |at: Option<&Segment>, what| OpenError::Corrupt {
        file: at.map_or(folder.to_path_buf(), |segment| segment.path.clone()),
        offset: at.map_or(0, |segment| u64::from(segment.used) * SECTOR_BYTES as u64),
        what,
    };
    if let Some((group, index)) = groups.missing() {
        let what = format!("entry {index} of group {group} is missing at the start of the log");
        return Err(corrupt(None, what));
    }
    for (group, index) in must_have {
        let last = groups.0.get(group).map_or(0, |group| {
            let elsewhere = group.state.as_deref().map_or(0, options.elsewhere);
            group.last.max(elsewhere)
        });
        if last < *index {
            let what =
                format!("the log of group {group} ends at {last}, but {index} was acknowledged");
            return Err(corrupt(
                walked.segments.get(walked.begun.wrapping_sub(1)),
                what,
            ));
        }
    }
    Ok(())
}

pub(super) fn cut(walked: &WalkResult) -> Option<TornTail> {
    let (index, sectors) = walked.torn.as_ref()?;
    Some(TornTail {
        file: walked.segments[*index].path.clone(),
        offset: u64::from(sectors.start) * SECTOR_BYTES as u64,
        bytes: sectors.len() as u64 * SECTOR_BYTES as u64,
    })
}

/// Ensures that a torn tail is never mistaken for a batch, and that the last batch is on disk and
/// not just in the page cache.
///
/// If a sync fails here and only the process restarts, reads return the new data while the disk may
/// still hold the old. For the last batch, this is the same as any other failed sync. The torn tail
/// is different, because it is no longer visible. A marker file is therefore created before the
/// tail is erased. While the marker exists, everything after the last batch is erased.
fn repair(
    disk: &Arc<dyn BlockDisk>,
    folder: &Path,
    walked: &WalkResult,
    mutant: Option<Mutant>,
) -> io::Result<()> {
    let cutting = folder.join(CUTTING);
    let is_cutting = walked.leftovers.contains(&cutting);
    let is_torn = walked.torn.is_some() && mutant != Some(Mutant::KeepTornTail);
    if is_torn && !is_cutting && mutant != Some(Mutant::CutOnce) {
        disk.create(&cutting)?;
        disk.sync_folder(folder)?;
    }
    if is_cutting && mutant != Some(Mutant::CutOnce) {
        for segment in &walked.segments[walked.begun.saturating_sub(1)..] {
            erase(segment, &(segment.used..segment.sectors))?;
        }
    } else if let Some((index, sectors)) = &walked.torn
        && is_torn
    {
        erase(&walked.segments[*index], sectors)?;
    }
    if let Some((index, sectors)) = &walked.last_batch
        && mutant != Some(Mutant::TrustLastBatch)
    {
        let file = &walked.segments[*index].file;
        let offset = u64::from(sectors.start) * SECTOR_BYTES as u64;
        let mut batch = vec![0; sectors.len() * SECTOR_BYTES];
        file.read_at(offset, &mut batch)?;
        file.write_at(offset, &batch)?;
        file.sync()?;
    }
    for path in &walked.leftovers {
        disk.remove(path)?;
    }
    if is_torn && !is_cutting && mutant != Some(Mutant::CutOnce) {
        disk.remove(&cutting)?;
    }
    // Like a batch, a directory entry may exist only in memory.
    disk.sync_folder(folder)
}

/// Chunk size for writing zeros.
const ZEROS_BYTES: usize = 1 << 20;

fn erase(segment: &Segment, sectors: &Range<u32>) -> io::Result<()> {
    let zeros = vec![0; ZEROS_BYTES.min(sectors.len() * SECTOR_BYTES)];
    let end = u64::from(sectors.end) * SECTOR_BYTES as u64;
    let mut offset = u64::from(sectors.start) * SECTOR_BYTES as u64;
    while offset < end {
        let bytes = usize::try_from(end - offset).unwrap_or(zeros.len());
        let bytes = bytes.min(zeros.len());
        segment.file.write_at(offset, &zeros[..bytes])?;
        offset += bytes as u64;
    }
    segment.file.sync()
}

/// Returns the segments that hold batches, and the spares. Creates the first segment of a new log.
fn ready(
    disk: &Arc<dyn BlockDisk>,
    folder: &Path,
    options: &Options,
    walked: &mut WalkResult,
) -> Result<(VecDeque<Segment>, Spares), OpenError> {
    let io_error = |source| OpenError::Io {
        file: folder.to_path_buf(),
        source,
    };
    let mut segments: VecDeque<Segment> = std::mem::take(&mut walked.segments).into();
    let mut unused = segments.split_off(walked.begun);
    let segment_sectors = options.segment_bytes / SECTOR_BYTES as u64;
    while let Some(segment) = unused.pop_back_if(|segment| {
        // The limits assume the currently configured segment size. Remove from the back so that a
        // crash cannot leave a gap.
        u64::from(segment.sectors) != segment_sectors
    }) {
        disk.remove(&segment.path).map_err(io_error)?;
        disk.sync_folder(folder).map_err(io_error)?;
    }
    let newest = unused.back().or(segments.back());
    let next_number = newest.map_or(1, |newest| newest.number + 1);
    let mut spares = Spares::new(Arc::clone(disk), folder, options, unused, next_number);
    if segments.is_empty() {
        if spares.ready() == 0 && !spares.make().map_err(io_error)? {
            return Err(OpenError::Full {
                folder: folder.to_path_buf(),
                bytes: options.segment_bytes,
            });
        }
        segments.extend(spares.take());
    }
    if spares.ready() == 0 {
        // On a full disk, appends are refused, but the log can still be read and compacted.
        spares.make().map_err(io_error)?;
    }
    Ok((segments, spares))
}
