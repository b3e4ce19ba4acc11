//! Timer storage: one record by key, and one index entry by time.

use super::bytes::{InvalidRecord, Reader, Writer};
use super::draft::{Draft, DraftError};
use super::keyspace::{TIMER, TIMER_ORDER, numbered, prefixed};
use super::transaction::TimerRequest;
use bookshop_storage::state::View;
use bytes::Bytes;

/// A timer's due time in milliseconds, and its key.
pub type Timer = (u64, Bytes);

/// Returns the key and payload of a timer, if it is still set for that time.
///
/// # Errors
/// The state cannot be read.
pub fn read(view: &View, (due_ms, key): &Timer) -> Result<Option<(String, Bytes)>, DraftError> {
    let Some(bytes) = view.get(&prefixed(TIMER, key))? else {
        return Ok(None);
    };
    let alarm = alarm(bytes)?;
    if alarm.due_ms != *due_ms {
        return Ok(None);
    }
    let key = String::from_utf8(key.to_vec()).map_err(|_| InvalidRecord)?;
    Ok(Some((key, alarm.payload)))
}

/// Decodes a timer record.
pub(super) fn alarm(bytes: Bytes) -> Result<TimerRequest, InvalidRecord> {
    let mut reader = Reader::new(bytes);
    Ok(TimerRequest {
        due_ms: reader.number()?,
        payload: reader.rest(),
    })
}

/// Removes a timer that has fired.
///
/// # Errors
/// The state cannot be read.
pub fn end(draft: &mut Draft<'_>, (due_ms, key): &Timer) -> Result<(), DraftError> {
    draft.delete(prefixed(TIMER, key));
    draft.delete(numbered(TIMER_ORDER, *due_ms, key));
    draft.meta.timers = draft.meta.timers.saturating_sub(1);
    Ok(())
}

/// Sets or cancels a timer.
///
/// # Errors
/// The state cannot be read.
pub fn change(
    draft: &mut Draft<'_>,
    key: &str,
    alarm: Option<TimerRequest>,
) -> Result<(), DraftError> {
    let record = prefixed(TIMER, key.as_bytes());
    if let Some(bytes) = draft.get(&record)? {
        let due_ms = Reader::new(bytes).number()?;
        draft.delete(numbered(TIMER_ORDER, due_ms, key.as_bytes()));
        draft.meta.timers = draft.meta.timers.saturating_sub(1);
    }
    let Some(alarm) = alarm else {
        draft.delete(record);
        return Ok(());
    };
    let mut writer = Writer::with_capacity(10 + alarm.payload.len());
    writer.number(alarm.due_ms);
    writer.raw(&alarm.payload);
    draft.set(record, writer.finish());
    draft.set(
        numbered(TIMER_ORDER, alarm.due_ms, key.as_bytes()),
        Bytes::new(),
    );
    draft.meta.timers += 1;
    Ok(())
}
