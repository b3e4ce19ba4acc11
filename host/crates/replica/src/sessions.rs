//! Results stored by idempotency key, so that a repeated call has one effect and gets the same
//! result.
//!
//! Results are limited in age and total size. After a result expires, only the fact that its key
//! was used is stored, for much longer. A used key is therefore never executed again while it is
//! remembered (see [`EXPIRED_AGES`] and [`EXPIRED_MAX`]).

use super::bytes::{InvalidRecord, Reader, Writer};
use super::draft::{Draft, DraftError};
use super::entry::ENTRY_BYTES_MAX;
use super::keyspace::{
    EXPIRED_ORDER, KeyHash, SESSION, SESSION_ORDER, numbered, prefixed, split_numbered,
};
use super::transaction::ENTRY_BYTES_RESERVED;
use bookshop_config::Replicated;
use bookshop_storage::state::View;
use bytes::Bytes;

/// The retention of used keys, as a multiple of the retention of results.
const EXPIRED_AGES: u64 = 7;
/// Maximum used keys without a result: about 100 MiB in the state store.
const EXPIRED_MAX: u64 = 1_000_000;
/// Maximum sessions evicted per entry, to keep entries small. An entry adds only one session, so
/// eviction catches up.
const EVICTIONS_MAX: usize = 4;
/// Approximate overhead of a session, excluding its result.
const SESSION_BYTES: u64 = 160;

/// Tag bytes for sessions with and without a result.
const ANSWERED: u8 = 1;
const EXPIRED: u8 = 2;

/// A call's idempotency key and the call that it identifies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SessionKey {
    /// Hash of the key.
    pub hash: KeyHash,
    /// Hash of function and arguments.
    pub call: KeyHash,
}

/// A stored result, encoded as the type that `type_hash` identifies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredResult {
    /// Hash of the type of the results.
    pub type_hash: [u8; 16],
    /// The results.
    pub reply: Bytes,
}

/// The result of looking up an idempotency key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SessionLookup {
    /// The key is unknown, so the call is executed.
    New,
    /// The call was executed and had this result.
    Answered(StoredResult),
    /// The key belongs to a different call.
    Reused,
    /// The call was executed, and its result has expired.
    Expired,
}

/// Age and size limits for stored results.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// Maximum age in milliseconds of group time.
    pub age_ms: u64,
    /// Maximum total size.
    pub bytes: u64,
}

impl Bounds {
    /// Returns the limits from a service's configuration. A service that is no longer configured
    /// gets no calls and evicts nothing.
    #[must_use]
    pub fn of(replicated: Option<&Replicated>) -> Self {
        replicated.map_or(
            Self {
                age_ms: u64::MAX,
                bytes: u64::MAX,
            },
            |replicated| Self {
                age_ms: u64::try_from(replicated.session_age.as_millis()).unwrap_or(u64::MAX),
                bytes: replicated.sessions_bytes,
            },
        )
    }
}

/// The leader's cached time of the oldest stored result, which avoids a scan on every call.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OldestSession(Option<u64>);

impl OldestSession {
    /// Whether a result may need to be evicted at `time_ms`.
    fn may_go(self, session_bytes: u64, time_ms: u64, bounds: Bounds) -> bool {
        let is_old = |at_ms: u64| at_ms.saturating_add(bounds.age_ms) <= time_ms;
        session_bytes > bounds.bytes || self.0.is_none_or(is_old)
    }
}

/// Looks up a key.
///
/// # Errors
/// The state cannot be read, or the session is invalid.
pub fn find(view: &View, key: &SessionKey) -> Result<SessionLookup, DraftError> {
    let Some(bytes) = view.get(&prefixed(SESSION, &key.hash))? else {
        return Ok(SessionLookup::New);
    };
    let mut reader = Reader::new(bytes);
    Ok(match reader.byte()? {
        ANSWERED => {
            let _time_ms = reader.number()?;
            if reader.array()? != key.call {
                return Ok(SessionLookup::Reused);
            }
            SessionLookup::Answered(StoredResult {
                type_hash: reader.array()?,
                reply: reader.rest(),
            })
        }
        EXPIRED => SessionLookup::Expired,
        _ => return Err(InvalidRecord.into()),
    })
}

/// A summary of a stored session, for operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionSummary {
    /// A stored result.
    Answer {
        /// The group time of the call.
        time_ms: u64,
        /// The size of the result.
        bytes: usize,
    },
    /// Only the fact that the key was used.
    Used,
}

/// Summarizes a stored session.
///
/// # Errors
/// [`InvalidRecord`] if `value` is not a session.
pub fn kept(value: Bytes) -> Result<SessionSummary, InvalidRecord> {
    let mut reader = Reader::new(value);
    Ok(match reader.byte()? {
        ANSWERED => {
            let time_ms = reader.number()?;
            let _call: KeyHash = reader.array()?;
            let _type_hash: KeyHash = reader.array()?;
            let bytes = reader.rest().len();
            SessionSummary::Answer { time_ms, bytes }
        }
        EXPIRED => SessionSummary::Used,
        _ => return Err(InvalidRecord),
    })
}

/// Stores a result and evicts sessions that exceed the age or size limit. `oldest` must come from
/// the previous call on the same state, or be the default.
///
/// # Errors
/// See [`find`].
pub fn record(
    draft: &mut Draft<'_>,
    key: &SessionKey,
    recorded: &StoredResult,
    time_ms: u64,
    bounds: Bounds,
    oldest: &mut OldestSession,
) -> Result<(), DraftError> {
    let mut writer = Writer::with_capacity(64 + recorded.reply.len());
    writer.byte(ANSWERED);
    writer.number(time_ms);
    writer.raw(&key.call);
    writer.raw(&recorded.type_hash);
    writer.raw(&recorded.reply);
    keep_answer(
        draft,
        &key.hash,
        writer.finish(),
        time_ms,
        recorded.reply.len(),
    );
    if oldest.may_go(draft.meta.session_bytes, time_ms, bounds) {
        *oldest = expire(draft, time_ms, bounds)?;
    }
    forget(draft, time_ms, bounds)
}

/// Imports a session from another partition.
pub(super) fn adopt(draft: &mut Draft<'_>, hash: &[u8], session: Bytes) -> Result<(), DraftError> {
    match kept(session.clone())? {
        // A result that filled an entire entry leaves no space for the move's own records.
        SessionSummary::Answer { time_ms, bytes }
            if bytes <= ENTRY_BYTES_MAX - ENTRY_BYTES_RESERVED =>
        {
            keep_answer(draft, hash, session, time_ms, bytes);
        }
        SessionSummary::Answer { .. } | SessionSummary::Used => {
            keep_used(draft, hash, draft.meta.time_ms)
        }
    }
    Ok(())
}

fn keep_answer(draft: &mut Draft<'_>, hash: &[u8], session: Bytes, at_ms: u64, reply_bytes: usize) {
    let bytes = SESSION_BYTES + reply_bytes as u64;
    let mut size = Writer::default();
    size.number(bytes);
    draft.set(prefixed(SESSION, hash), session);
    draft.set(numbered(SESSION_ORDER, at_ms, hash), size.finish());
    draft.meta.session_bytes += bytes;
}

fn keep_used(draft: &mut Draft<'_>, hash: &[u8], at_ms: u64) {
    draft.set(prefixed(SESSION, hash), Bytes::from_static(&[EXPIRED]));
    draft.set(numbered(EXPIRED_ORDER, at_ms, hash), Bytes::new());
    draft.meta.expired_sessions += 1;
}

/// Evicts results, and returns the time of the oldest remaining one if known.
fn expire(
    draft: &mut Draft<'_>,
    time_ms: u64,
    bounds: Bounds,
) -> Result<OldestSession, DraftError> {
    for (order, size) in draft.first(SESSION_ORDER, EVICTIONS_MAX)? {
        let (at_ms, hash) = split_numbered(&order)?;
        let is_old = at_ms.saturating_add(bounds.age_ms) <= time_ms;
        if !is_old && draft.meta.session_bytes <= bounds.bytes {
            return Ok(OldestSession(Some(at_ms)));
        }
        draft.delete(order);
        keep_used(draft, &hash, at_ms);
        draft.meta.session_bytes = draft
            .meta
            .session_bytes
            .saturating_sub(Reader::new(size).number()?);
    }
    Ok(OldestSession::default())
}

/// Evicts used keys.
pub(super) fn forget(
    draft: &mut Draft<'_>,
    time_ms: u64,
    bounds: Bounds,
) -> Result<(), DraftError> {
    if draft.meta.expired_sessions == 0 {
        return Ok(());
    }
    let age_ms = bounds.age_ms.saturating_mul(EXPIRED_AGES);
    for (order, _) in draft.first(EXPIRED_ORDER, EVICTIONS_MAX)? {
        let (at_ms, hash) = split_numbered(&order)?;
        let is_old = at_ms.saturating_add(age_ms) <= time_ms;
        if !is_old && draft.meta.expired_sessions <= EXPIRED_MAX {
            break;
        }
        draft.delete(order);
        draft.delete(prefixed(SESSION, &hash));
        draft.meta.expired_sessions = draft.meta.expired_sessions.saturating_sub(1);
    }
    Ok(())
}
