//! Storage quotas: `limits.storage`, plus a reserve for calls that delete.
//!
//! A service at its limit must still be able to delete. Many services record a deletion in a
//! history or as a tombstone, which may be larger than the deleted data. A call that removes keys,
//! and at least as many as it adds, may therefore exceed the limit by a fraction.

/// The reserve for deleting calls is the limit divided by this. Deletion records are small relative
/// to the data, so this is enough to delete most of it.
const DELETING_PART: u64 = 16;

/// A call's effect on storage usage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Change {
    /// Bytes stored before the call.
    pub before: u64,
    /// Bytes stored after the call.
    pub after: u64,
    /// The number of keys created.
    pub added: u64,
    /// The number of keys deleted.
    pub removed: u64,
}

impl Change {
    /// Whether the change is allowed under a quota of `bytes_max`.
    #[must_use]
    pub fn is_within(self, bytes_max: u64) -> bool {
        let deletes = self.removed > 0 && self.removed >= self.added;
        let reserve = if deletes {
            bytes_max / DELETING_PART
        } else {
            0
        };
        // A call that frees space is allowed even if the limit was lowered below current usage.
        self.after <= bytes_max.saturating_add(reserve) || self.after <= self.before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check([before, after]: [u64; 2], [added, removed]: [u64; 2], expected: bool) {
        let change = Change {
            before,
            after,
            added,
            removed,
        };
        assert_eq!(change.is_within(1_600), expected, "{change:?}");
    }

    #[test]
    fn who_deletes_may_go_beyond_the_limit_and_nobody_else() {
        check([0, 1_600], [1, 0], true);
        check([1_600, 1_601], [1, 0], false);
        check([1_600, 1_601], [0, 0], false);
        check([1_600, 1_610], [1, 1], true);
        check([1_600, 1_610], [2, 1], false);
        check([1_690, 1_700], [1, 1], true);
        check([1_700, 1_701], [1, 1], false);
        check([9_000, 8_999], [1, 0], true);
    }
}
