//! Wrong passwords for an address, and how long they lock it for clients that have never logged in to it.

use checkout::bytes::{Reader, Unreadable, Writer};

/// The wrong passwords in a row after which an address is locked.
pub const FREE: u32 = 5;

/// How long the first time, and at most. It doubles in between.
const LOCK_MS: u64 = 60_000;
const LOCK_MAX_MS: u64 = 3_600_000;

/// The wrong passwords since the last right one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Guesses {
    wrong: u32,
    locked_until_ms: u64,
}

impl Guesses {
    /// For how many more milliseconds no password is tried; none if one is.
    pub fn locked_for_ms(self, now_ms: u64) -> Option<u64> {
        let left_ms = self.locked_until_ms.saturating_sub(now_ms);
        // It is a little longer for a call that began before the one that locked. Much longer is that of a clock that was wrong.
        let is_locked = (1..=2 * LOCK_MAX_MS).contains(&left_ms);
        is_locked.then_some(left_ms.min(LOCK_MAX_MS))
    }

    /// The same and another wrong one.
    #[must_use]
    pub fn and_another(self, now_ms: u64) -> Self {
        let wrong = self.wrong.saturating_add(1);
        let locked_until_ms = wrong.checked_sub(FREE).map_or(0, |doublings| {
            now_ms + (LOCK_MS << doublings.min(6)).min(LOCK_MAX_MS)
        });
        Self {
            wrong,
            locked_until_ms,
        }
    }

    pub fn write(self, writer: &mut Writer) {
        writer.number(self.wrong.into());
        writer.number(self.locked_until_ms);
    }

    pub fn read(reader: &mut Reader) -> Result<Self, Unreadable> {
        Ok(Self {
            wrong: reader.small()?,
            locked_until_ms: reader.number()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fifth_locks_for_a_minute_and_each_further_one_for_twice_as_long_up_to_an_hour() {
        let mut guesses = Guesses::default();
        let mut seconds = Vec::new();
        for _ in 0..13 {
            guesses = guesses.and_another(7_000);
            seconds.push(guesses.locked_for_ms(7_000).unwrap_or(0) / 1_000);
        }
        let expected = [
            0, 0, 0, 0, 60, 120, 240, 480, 960, 1_920, 3_600, 3_600, 3_600,
        ];
        assert_eq!(seconds, expected);
        assert_eq!(guesses.locked_for_ms(6_900), Some(3_600_000));
        assert_eq!(guesses.locked_for_ms(3_606_999), Some(1));
        assert_eq!(guesses.locked_for_ms(3_607_000), None);
    }

    #[test]
    fn a_clock_that_was_wrong_locks_nobody_for_years() {
        let guesses = (0..5).fold(Guesses::default(), |it, _| it.and_another(1 << 42));
        assert_eq!(guesses.locked_for_ms(7_000), None);
    }
}
