//! Refuses to start a service that has fewer partitions than its stored data, or is partitioned
//! although its data is not. Calls would be routed to partitions that lack their keys.

use super::RecoveryError;
use super::open::StoredGroup;
use bookshop_config::Config;
use bookshop_replica::keyspace::META;
use bookshop_replica::member;
use bookshop_replica::wit::EntryKind;
use bookshop_storage::state::{Store, View};

/// Compares the stored groups with the configuration, ignoring groups that never wrote.
pub(super) fn check(
    config: &Config,
    kept: &[StoredGroup],
    store: &Store,
) -> Result<(), RecoveryError> {
    let mut used = Vec::new();
    for found in kept {
        if has_something(found, store)? {
            used.push(found.name.as_str());
        }
    }
    match config.misdivided(used.into_iter()).pop_first() {
        Some((_, reason)) => Err(RecoveryError::Divided(reason)),
        None => Ok(()),
    }
}

fn has_something(found: &StoredGroup, store: &Store) -> Result<bool, RecoveryError> {
    let has_written = found.records.iter().any(|record| {
        let entry = member::decode_record(record.clone());
        entry.is_ok_and(|entry| entry.kind == EntryKind::Normal && !entry.data.is_empty())
    });
    if has_written {
        return Ok(true);
    }
    let base = store.base(found.id).map_err(RecoveryError::Read)?;
    let meta = View::new(base).get(META).map_err(RecoveryError::Read)?;
    Ok(meta.is_some())
}
