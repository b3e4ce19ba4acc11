//! Counts failed logins per address, and locks out clients that have never logged in to that
//! address.

use checkout::bytes::{Reader, Unreadable, Writer};

/// Number of consecutive failed logins that locks an address.
pub const FREE: u32 = 5;

/// Initial and maximum lock duration. The duration doubles with each further failure.
const LOCK_MS: u64 = 60_000;
const LOCK_MAX_MS: u64 = 3_600_000;

/// Failed logins since the last successful one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Guesses {
    wrong: u32,
    locked_until_ms: u64,
}

impl Guesses {
    /// Returns the remaining lock time in milliseconds, or `None` if the address is not locked.
    pub fn locked_for_ms(self, now_ms: u64) -> Option<u64> {
        let left_ms = self.locked_until_ms.saturating_sub(now_ms);
        // A call that started before the locking call sees slightly more than the maximum. Much
        // more means that the clock was wrong when the lock was set.
        let is_locked = (1..=2 * LOCK_MAX_MS).contains(&left_ms);
        is_locked.then_some(left_ms.min(LOCK_MAX_MS))
    }

    /// Returns the state after one more failed login.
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
