//! Memory budget for the results of commands that have run and are waiting to commit.
//!
//! Such a command has released its permit, so `limits.concurrency` no longer bounds it. This budget
//! bounds the results in bytes. A command that does not fit keeps its permit until it responds.

use bookshop_values::payload::values_bytes;
use wasmtime::component::Val;

/// The budget of one group. Equals its limit for uncommitted entries.
const ROOM_BYTES: usize = 16 << 20;
/// Approximate overhead of a command, including the task that waits for it.
const COMMAND_BYTES: usize = 4 << 10;
/// Maximum memory that one byte of a result takes as a dynamic value.
const VALUE_BYTES_PER_BYTE: usize = size_of::<Val>();

/// The budget of one group.
#[derive(Default)]
pub(super) struct ResultBudget {
    taken: usize,
}

impl ResultBudget {
    /// Reserves space for a result. Returns the amount to release later, or `None` if the result
    /// does not fit.
    pub(super) fn take(&mut self, results: &[Val]) -> Option<usize> {
        let bytes = values_bytes(results).saturating_mul(VALUE_BYTES_PER_BYTE);
        let bytes = bytes.saturating_add(COMMAND_BYTES);
        let taken = self.taken.checked_add(bytes);
        self.taken = taken.filter(|taken| *taken <= ROOM_BYTES)?;
        Some(bytes)
    }

    /// Releases reserved space.
    pub(super) fn give(&mut self, bytes: usize) {
        self.taken = self.taken.saturating_sub(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_answers_are_bounded_by_their_number() {
        let mut room = ResultBudget::default();
        let taken: Vec<usize> = std::iter::from_fn(|| room.take(&[])).collect();
        assert_eq!(taken.len(), ROOM_BYTES / COMMAND_BYTES);
        room.give(taken[0]);
        assert!(room.take(&[]).is_some());
        assert!(room.take(&[]).is_none());
    }

    #[test]
    fn a_large_answer_takes_what_its_values_take_in_memory() {
        let mut room = ResultBudget::default();
        let large = [Val::List(vec![Val::U8(0); 300_000])];
        let bytes = room.take(&large).expect("one fits");
        assert!(bytes >= 300_000 * size_of::<Val>());
        assert!(room.take(&large).is_none(), "two do not fit");
        assert!(room.take(&[]).is_some(), "a small one still fits");
        room.give(bytes);
        assert!(room.take(&large).is_some());
    }
}
