//! Hashes a replica's state, so that replicas can be compared. The hash is computed incrementally,
//! for the newest entry while the group is idle and for marked entries that all replicas hash.

use super::ReplicaTask;
use bookshop_storage::state::ViewHash;
use std::time::Duration;

/// How long the state must be unchanged before hashing it is worthwhile.
const QUIET: Duration = Duration::from_millis(100);
/// Pairs hashed per step, which takes a fraction of a millisecond.
const SLICE_PAIRS: usize = 500;
/// Hashing a large, occasionally changing state takes at most 1/`SHARE` of the time.
const SHARE: u32 = 10;

/// Hashing progress.
#[derive(Default)]
pub(super) struct StateHasher {
    /// The newest entry seen, and when it was first seen.
    seen: (u64, Duration),
    /// The hash in progress and its entry index.
    making: Option<(u64, ViewHash)>,
    /// The entry index of the last hash.
    done: Option<u64>,
    /// When the current hash started, and the earliest start of the next.
    begun: Duration,
    not_before: Duration,
}

impl ReplicaTask {
    /// Advances the current hash by one step, if any is due. Returns whether work remains.
    pub(super) fn hash(&mut self, now: Duration) -> bool {
        let (_, _, index) = self.member.group().committed();
        let hashing = &mut self.hashing;
        if hashing.seen.0 != index {
            hashing.seen = (index, now);
        }
        if hashing.making.is_none()
            && now >= hashing.not_before
            && let Some(marked) = self.member.take_marked()
        {
            hashing.begun = now;
            hashing.making = Some((marked.index(), marked.hash()));
        }
        if hashing.making.is_none()
            && hashing.done != Some(index)
            && now >= hashing.not_before
            && now.saturating_sub(hashing.seen.1) >= QUIET
        {
            hashing.begun = now;
            hashing.making = Some((index, self.member.group().hold().hash()));
        }
        let Some((index, making)) = &mut hashing.making else {
            return false;
        };
        let advanced = making.advance(SLICE_PAIRS);
        let index = *index;
        if matches!(advanced, Ok(None)) {
            return true;
        }
        hashing.making = None;
        hashing.done = Some(index);
        hashing.not_before = now + now.saturating_sub(hashing.begun) * SHARE;
        // Ignore read errors here. Readers of the state receive them, and the host stops by the
        // next checkpoint.
        if let Ok(Some(hash)) = advanced {
            self.hashed(index, hash);
        }
        false
    }
}
