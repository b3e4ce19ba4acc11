//! Relocates live entries out of old segments, so that those segments can be retired.
//!
//! A low-traffic group would otherwise pin the segment with its last entries, and with it
//! everything that other groups have written since. The group's entries are appended again, each
//! replacing itself. They all go into one part of a batch, so a crash leaves either the old copies
//! or the new ones.

use super::append::{ReservationKind, put, reserve};
use super::record::HEADER_BYTES;
use super::{AppendError, Log, Mutant, SyncError, read};

/// Number of segments by which the log may exceed twice its live size. This keeps the relocated
/// bytes at or below the written bytes.
const SLACK_SEGMENTS: u64 = 1;

/// Copies the live entries of one group that pins the oldest segment into the empty batch, if
/// worthwhile.
pub(super) fn relocate(log: &mut Log) -> Result<(), SyncError> {
    let is_busy = !log.batch.is_empty() || log.unneeded > 0 || log.segments.len() < 2;
    if is_busy || !is_too_long(log) || log.mutant == Some(Mutant::HoldSegments) {
        return Ok(());
    }
    let oldest = log.segments.front().map(|segment| segment.number);
    let holders = log.groups.0.iter();
    let mut holders = holders.filter(|(_, group)| group.first_segment() == oldest);
    let Some((id, group)) = holders.next().map(|(id, group)| (*id, group)) else {
        return Ok(());
    };
    let (first, last) = (group.first(), group.last);
    // A group that does not fit in one part waits for the next checkpoint to shrink it.
    let fits = |group: &super::Group| group.packed_room() <= log.entry_bytes_max as u64;
    if !fits(group) || !holders.all(|(_, group)| fits(group)) {
        return Ok(());
    }
    let entries = read::read(log, id, first, last + 1, usize::MAX);
    let entries = entries.inspect_err(|_| log.failed = true)?;
    let lengths = entries.iter().map(|(_, entry)| HEADER_BYTES + entry.len());
    match reserve(log, lengths.sum(), ReservationKind::Entry) {
        Ok(()) => {}
        Err(AppendError::Failed) => return Err(SyncError::Failed),
        // Retry later.
        Err(AppendError::Full | AppendError::BatchFull | AppendError::TooLarge { .. }) => {
            return Ok(());
        }
    }
    for (index, entry) in entries {
        put(log, id, index, &entry);
    }
    Ok(())
}

/// Returns whether the log is too large for its live data.
fn is_too_long(log: &Log) -> bool {
    let needed: u64 = log.groups.0.values().map(super::Group::room).sum();
    log.live_bytes() > 2 * needed + SLACK_SEGMENTS * log.spares.segment_bytes()
}
