//! Adds records to a batch and reserves space for them.

use super::groups::{Location, POSITIONS_BYTES};
use super::record::{HEADER_BYTES, StoredRecord};
use super::sector::BODY_BYTES;
use super::{AppendError, Log, Mutant, Part, STATE_BYTES_MAX, batch};

/// The purpose of a reservation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ReservationKind {
    /// An entry, which is refused unless a spare segment follows the one that it goes to.
    Entry,
    /// A maintenance record, which may also use that spare segment.
    Upkeep,
}

pub(super) fn entry(
    log: &mut Log,
    group: u32,
    index: u64,
    payload: &[u8],
) -> Result<(), AppendError> {
    check(log, payload.len(), log.entry_bytes_max)?;
    let known = log.groups.0.get(&group);
    let (last, compacted) = known.map_or((0, 0), |group| (group.last, group.compacted));
    assert!(
        index > compacted && (last == 0 || index <= last + 1),
        "entry {index} does not follow {last} of group {group}, compacted through {compacted}"
    );
    let more = known.map_or(POSITIONS_BYTES, |_| 0);
    check(log, log.carried_bytes + more, log.carried_bytes_max)?;
    reserve(log, HEADER_BYTES + payload.len(), ReservationKind::Entry)?;
    log.carried_bytes += more;
    put(log, group, index, payload);
    Ok(())
}

/// Adds an entry to the batch's last part, where space was reserved for it. It replaces the group's
/// entries from its index on.
pub(super) fn put(log: &mut Log, group: u32, index: u64, payload: &[u8]) {
    let known = log.groups.0.entry(group).or_default();
    if index <= known.last {
        // Earlier segments' entries from this index on are now obsolete.
        for segment in &mut log.segments {
            if let Some(last) = segment.lasts.get_mut(&group) {
                *last = index.saturating_sub(1).min(*last);
            }
        }
    }
    let part = log
        .batch
        .last_mut()
        .expect("space was reserved in the batch");
    let start = StoredRecord::Entry {
        group,
        index,
        payload,
    }
    .encode(&mut part.bytes);
    let location = Location {
        segment: part.segment,
        batch: part.position,
        start: to_u32(start),
        bytes: to_u32(payload.len()),
    };
    known.push(index, location);
    let segment = log.segments.back_mut();
    let segment = segment.expect("there is always a segment to write to");
    segment.lasts.insert(group, index);
}

pub(super) fn state(log: &mut Log, group: u32, bytes: &[u8]) -> Result<(), AppendError> {
    check(log, bytes.len(), STATE_BYTES_MAX)?;
    let known = log.groups.0.get(&group);
    let before = known.map_or(0, super::Group::carried_bytes);
    let after = POSITIONS_BYTES + HEADER_BYTES + bytes.len();
    let carried_bytes = log.carried_bytes - before + after;
    check(log, carried_bytes, log.carried_bytes_max)?;
    reserve(log, HEADER_BYTES + bytes.len(), ReservationKind::Upkeep)?;
    let part = log
        .batch
        .last_mut()
        .expect("space was reserved in the batch");
    StoredRecord::State { group, bytes }.encode(&mut part.bytes);
    log.carried_bytes = carried_bytes;
    log.groups.0.entry(group).or_default().state = Some(bytes.to_vec());
    Ok(())
}

pub(super) fn compact(log: &mut Log, group: u32, through: u64) {
    if through == 0 {
        return;
    }
    let known = log.groups.0.get_mut(&group);
    let known = known.filter(|known| through <= known.last);
    let known = known.unwrap_or_else(|| {
        panic!("group {group} is compacted through {through}, where it has no entry")
    });
    known.compact(through);
    if log.mutant == Some(Mutant::RecycleTooEarly) {
        let older = log.segments.iter().take(log.segments.len() - 1);
        log.unneeded = older
            .take_while(|segment| log.is_unneeded(segment, false))
            .count();
        log.maintained = false;
    }
    note_compaction(log);
}

/// Logs the compaction points, if that frees a segment.
pub(super) fn note_compaction(log: &mut Log) {
    let frees = |log: &Log| {
        log.segments.len() > 1
            && log.segments.front().is_some_and(|oldest| {
                log.is_unneeded(oldest, false) && !log.is_unneeded(oldest, true)
            })
    };
    if log.failed || log.is_stalled || !frees(log) {
        return;
    }
    // Without space, this is retried at the next sync. If the batch moves to another segment, that
    // segment starts with the same information.
    let bytes = HEADER_BYTES * log.groups.0.len();
    if reserve(log, bytes, ReservationKind::Upkeep).is_err() || !frees(log) {
        return;
    }
    let part = log
        .batch
        .last_mut()
        .expect("space was reserved in the batch");
    for (id, group) in &mut log.groups.0 {
        if group.logged < group.compacted {
            StoredRecord::Compacted {
                group: *id,
                through: group.compacted,
            }
            .encode(&mut part.bytes);
            group.logged = group.compacted;
        }
    }
}

pub(super) fn restart(log: &mut Log, group: u32, through: u64) -> Result<(), AppendError> {
    let known = log.groups.0.get(&group);
    let more = known.map_or(POSITIONS_BYTES, |_| 0);
    check(log, log.carried_bytes + more, log.carried_bytes_max)?;
    reserve(log, HEADER_BYTES, ReservationKind::Upkeep)?;
    let part = log
        .batch
        .last_mut()
        .expect("space was reserved in the batch");
    StoredRecord::Restarted { group, through }.encode(&mut part.bytes);
    for segment in &mut log.segments {
        segment.lasts.remove(&group);
    }
    let known = log.groups.0.entry(group).or_insert_with(|| {
        log.carried_bytes += POSITIONS_BYTES;
        super::Group::default()
    });
    known.restart(through);
    Ok(())
}

/// Ensures that the batch has a part with space for `bytes` of records.
pub(super) fn reserve(
    log: &mut Log,
    bytes: usize,
    purpose: ReservationKind,
) -> Result<(), AppendError> {
    let segment = log
        .segments
        .back()
        .expect("there is always a segment to write to");
    let current = log
        .batch
        .last()
        .filter(|part| part.segment == segment.number);
    let taken = current.map_or(batch::HEADER_BYTES, |part| part.bytes.len());
    let room = (segment.sectors - segment.used) as usize * BODY_BYTES;
    if taken + bytes <= room {
        if purpose == ReservationKind::Entry
            && log.spares.ready() == 0
            && !will_free(log)
            && !make(log)?
        {
            return Err(AppendError::Full);
        }
        if log.batch.is_empty() {
            begin_empty(log);
        }
        return Ok(());
    }
    if log.batch.len() > 1 {
        return Err(AppendError::BatchFull);
    }
    cross(log, purpose)?;
    // The limits on entries, states and positions guarantee that one record fits after a segment's
    // initial records.
    Ok(())
}

/// Moves on to the next segment.
fn cross(log: &mut Log, purpose: ReservationKind) -> Result<(), AppendError> {
    if log.spares.ready() == 0 && !make(log)? {
        return Err(AppendError::Full);
    }
    if purpose == ReservationKind::Entry
        && log.spares.ready() < 2
        && !frees_by_crossing(log)
        && !make(log)?
    {
        return Err(AppendError::Full);
    }
    let segment = log.spares.take().expect("a spare segment is ready");
    let (number, position) = (segment.number, segment.used);
    log.segments.push_back(segment);
    begin_part(log, number, position);
    if log.mutant == Some(Mutant::ForgetStates) {
        return Ok(());
    }
    let part = log.batch.last_mut().expect("the part was just started");
    log.groups.carry(&mut part.bytes);
    Ok(())
}

/// Starts an empty batch.
pub(super) fn begin_empty(log: &mut Log) {
    let segment = log.segments.back();
    let segment = segment.expect("there is always a segment to write to");
    let (number, position) = (segment.number, segment.used);
    begin_part(log, number, position);
}

fn begin_part(log: &mut Log, segment: u32, position: u32) {
    let mut bytes = std::mem::take(&mut log.spare_part);
    batch::begin(&mut bytes);
    log.batch.push(Part {
        segment,
        position,
        bytes,
    });
}

/// Whether the next sync frees a segment, so that no spare is needed now.
fn will_free(log: &Log) -> bool {
    let oldest = log.segments.front();
    log.segments.len() > 1 && oldest.is_some_and(|oldest| log.is_unneeded(oldest, true))
}

/// Whether moving to another segment frees one, since a new segment logs the compaction points.
fn frees_by_crossing(log: &Log) -> bool {
    let oldest = log.segments.front();
    oldest.is_some_and(|oldest| log.is_unneeded(oldest, false))
}

/// Creates a spare segment. Returns whether there was space.
fn make(log: &mut Log) -> Result<bool, AppendError> {
    log.spares.make().map_err(|_| {
        log.failed = true;
        AppendError::Failed
    })
}

/// Checks that the log accepts appends, and that `bytes` is within `bytes_max`.
fn check(log: &Log, bytes: usize, bytes_max: usize) -> Result<(), AppendError> {
    if log.failed {
        return Err(AppendError::Failed);
    }
    if log.is_stalled {
        return Err(AppendError::Full);
    }
    if bytes > bytes_max {
        return Err(AppendError::TooLarge { bytes, bytes_max });
    }
    Ok(())
}

fn to_u32(bytes: usize) -> u32 {
    u32::try_from(bytes)
        .expect("batches are smaller than segments, and segments are smaller than 4 GiB")
}
