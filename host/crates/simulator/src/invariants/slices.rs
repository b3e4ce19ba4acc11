//! After slices have moved, a partition holds nothing from slices that it does not own, and its
//! counters match its contents.

use bookshop_replica::keyspace::{
    EXPIRED_ORDER, MESSAGE, MIGRATED, SESSION, SESSION_ORDER, TIMER, TIMER_ORDER, is_data,
};
use bookshop_replica::published::Snapshot;
use bookshop_replica::slices::Stage;
use bookshop_replica::transaction::pair_bytes;
use bookshop_types::slice::Slice;

/// Checks a partition's state.
///
/// # Errors
/// The violated invariant.
pub(crate) fn check(partition: &Snapshot) -> Result<(), String> {
    let (mut keys, mut data_bytes) = ([0_u64; 256], 0);
    for pair in partition.view.scan(&[], None, false) {
        let (key, value) = pair.map_err(|error| error.to_string())?;
        keys[usize::from(key[0])] += 1;
        if is_data(&key) {
            data_bytes += pair_bytes(&key, &value);
        }
        let stage = || partition.stage(Slice::of_key(&key[1..])?);
        let moves = is_data(&key) || [MESSAGE, TIMER, MIGRATED].contains(&key[0]);
        if moves && stage() != Some(Stage::Owned) {
            return Err(format!(
                "{key:?} is left over from a slice that is {:?}",
                stage()
            ));
        }
    }
    let (count, meta) = (|kind: u8| keys[usize::from(kind)], partition.meta);
    for (what, counted, found) in [
        ("bytes", meta.data_bytes, data_bytes),
        ("messages", meta.messages, count(MESSAGE)),
        ("timers", meta.timers, count(TIMER)),
        ("indexed timers", meta.timers, count(TIMER_ORDER)),
        ("used keys", meta.expired_sessions, count(EXPIRED_ORDER)),
        (
            "sessions",
            count(SESSION_ORDER) + count(EXPIRED_ORDER),
            count(SESSION),
        ),
    ] {
        if counted != found {
            return Err(format!(
                "a partition counts {counted} {what}, but has {found}"
            ));
        }
    }
    Ok(())
}
