//! A bounded history of the keys that each revision changed. The oldest revisions are dropped when
//! it is full.
//!
//! The history holds no values: a value is stored with its key until it is replaced. Each revision
//! is one row, so changes made together stay together.

use crate::bindings::exports::bookshop::shop::database::AccessError;
use crate::bounds::unreadable;
use crate::totals::Totals;
use keys::bytes::{Reader, Unreadable, Writer};
use keys::{Bytes, Keys};

/// Key prefix of history rows, followed by the big-endian revision.
const LINE: u8 = b'h';

/// Format version of a row.
const FORM: u64 = 1;

/// Maximum number of revisions that one call drops, unless it makes more changes than this.
/// Lowering `history-max` therefore takes effect over several calls.
const FORGOTTEN_MAX: u64 = 256;

/// Name of a row in error messages.
const WHAT: &str = "a history row";

/// A change to one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    /// The key.
    pub key: String,
    /// Whether the key was deleted rather than set.
    pub is_deleted: bool,
}

/// Appends the revision in `totals`, and drops the oldest revisions while the history exceeds
/// `changes_max`. The new revision is always retained.
///
/// # Errors
/// [`AccessError::Unusable`]: a row is in an unknown format. Nothing is written in that case.
pub fn add<K: Keys>(
    marks: &[Mark],
    totals: &mut Totals,
    changes_max: u64,
    keys: &K,
) -> Result<(), AccessError> {
    totals.changes = totals.changes.saturating_add(marks.len() as u64);
    let forgotten_max = FORGOTTEN_MAX.max(marks.len() as u64);
    let begin = totals.first;
    while totals.changes > changes_max
        && totals.first < totals.revision
        && totals.first - begin < forgotten_max
    {
        let count = count(totals.first, keys)?;
        totals.changes = totals.changes.saturating_sub(count);
        totals.first += 1;
    }
    for revision in begin..totals.first {
        keys.delete(&line_key(revision));
    }
    let mut writer = Writer::with_capacity(8 + marks.len() * 16);
    writer.number(FORM);
    writer.list(marks, |writer, mark| {
        writer.flag(mark.is_deleted);
        writer.text(&mark.key);
    });
    keys.set(&line_key(totals.revision), &writer.finish());
    Ok(())
}

/// Returns a revision's changes to keys that start with `prefix`, in key order.
///
/// # Errors
/// [`AccessError::Unusable`]: the revision's row is in an unknown format.
pub fn marks<K: Keys>(revision: u64, prefix: &str, keys: &K) -> Result<Vec<Mark>, AccessError> {
    let line = keys.get(&line_key(revision)).unwrap_or_default();
    read_marks(&line, prefix).map_err(unreadable(WHAT))
}

fn read_marks(line: &[u8], prefix: &str) -> Result<Vec<Mark>, Unreadable> {
    let (mut reader, count) = open(line)?;
    let mut marks = Vec::new();
    for _ in 0..count {
        let is_deleted = reader.flag()?;
        let key = reader.text()?;
        if key.starts_with(prefix) {
            marks.push(Mark {
                key: key.into(),
                is_deleted,
            });
        }
    }
    Ok(marks)
}

/// Returns the number of changes in a revision.
fn count<K: Keys>(revision: u64, keys: &K) -> Result<u64, AccessError> {
    let line = keys.get(&line_key(revision)).unwrap_or_default();
    let (_, count) = open(&line).map_err(unreadable(WHAT))?;
    Ok(count)
}

fn open(line: &[u8]) -> Result<(Reader<'_>, u64), Unreadable> {
    let mut reader = Reader::new(line);
    if reader.number()? != FORM {
        return Err(Unreadable);
    }
    let count = reader.number()?;
    Ok((reader, count))
}

fn line_key(revision: u64) -> Bytes {
    let mut key = Vec::with_capacity(9);
    key.push(LINE);
    key.extend_from_slice(&revision.to_be_bytes());
    key
}
