//! Batch syncing and segment maintenance.

use std::path::PathBuf;

use super::sector::SECTOR_BYTES;
use super::segment::Segment;
use super::{Log, Mutant, SyncError, append, batch, relocation};
use bookshop_os::block::is_passing;

pub(super) fn sync(log: &mut Log) -> Result<(), SyncError> {
    if !log.maintained {
        maintain(log)?;
    }
    if log.failed {
        return Err(SyncError::Failed);
    }
    append::note_compaction(log);
    if log.batch.is_empty() {
        return Ok(());
    }
    let result = write(log);
    log.is_stalled = matches!(result, Err(SyncError::Full { .. }));
    log.failed = result.is_err() && !log.is_stalled;
    result?;
    let needed = log.segments.iter().take(log.segments.len() - 1);
    log.unneeded = needed
        .take_while(|segment| log.is_unneeded(segment, true))
        .count();
    log.marked = false;
    log.maintained = false;
    Ok(())
}

/// Writes the parts of the batch in order. Each part is synced before the next is written, because
/// recovery treats a later part as proof of the earlier one.
fn write(log: &mut Log) -> Result<(), SyncError> {
    while !log.batch.is_empty() {
        // The first part may belong to the previous batch's segment or to a newly started one.
        let at = log.segments.len() - log.batch.len();
        let (segment, part) = (&mut log.segments[at], &mut log.batch[0]);
        assert_eq!(
            part.segment, segment.number,
            "a part must be written to its own segment"
        );
        batch::write(
            &mut part.bytes,
            log.next_sequence,
            segment.number,
            part.position,
            &mut log.out,
        );
        write_sectors(segment, part.position, &log.out)?;
        if log.mutant != Some(Mutant::SkipSync) {
            let synced = segment.file.sync().map_err(SyncError::io(&segment.path));
            if log.mutant != Some(Mutant::IgnoreFailedSync) {
                synced?;
            }
        }
        segment.used += batch::sectors(part.bytes.len());
        log.next_sequence += 1;
        log.written += log.out.len() as u64;
        log.total += log.out.len() as u64;
        log.syncs += 1;
        log.spare_part = log.batch.remove(0).bytes;
    }
    Ok(())
}

fn write_sectors(segment: &Segment, position: u32, sectors: &[u8]) -> Result<(), SyncError> {
    let offset = u64::from(position) * SECTOR_BYTES as u64;
    match segment.file.write_at(offset, sectors) {
        Err(error) if is_passing(&error) => Err(SyncError::Full {
            file: segment.path.clone(),
        }),
        written => written.map_err(SyncError::io(&segment.path)),
    }
}

pub(super) fn maintain(log: &mut Log) -> Result<(), SyncError> {
    if log.failed {
        return Err(SyncError::Failed);
    }
    let written = std::mem::take(&mut log.written);
    let folder = &log.folder;
    let failed = |log_failed: &mut bool, path: PathBuf, source| {
        *log_failed = true;
        SyncError::Io { file: path, source }
    };
    if log.unneeded > 0
        && let Some(segment) = log.segments.pop_front()
    {
        log.unneeded -= 1;
        let path = segment.path.clone();
        log.spares
            .retire(segment)
            .map_err(|source| failed(&mut log.failed, path, source))?;
    }
    // Retire one segment per call, because deleting a large file is slow.
    log.maintained = log.unneeded == 0;
    log.spares
        .keep_pace(written)
        .map_err(|source| failed(&mut log.failed, folder.clone(), source))?;
    relocation::relocate(log)
}

pub(super) fn mark(log: &mut Log) -> Result<(), SyncError> {
    if log.failed {
        return Err(SyncError::Failed);
    }
    let segment = log.segments.back();
    let segment = segment.expect("the log always has an active segment");
    if log.marked || !log.batch.is_empty() || segment.used == segment.sectors {
        return Ok(());
    }
    append::begin_empty(log);
    let syncs = log.syncs;
    sync(log)?;
    // No caller waited for this sync, so it is not counted.
    log.syncs = syncs;
    log.marked = true;
    Ok(())
}
