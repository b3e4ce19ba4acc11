//! The slow SQL statements of one service on one host. The `sql` import records them, and the admin
//! interface reads them.

use serde::{Deserialize, Serialize};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

mod text;

pub use text::StatementText;

/// A statement is slow if its caller waits at least this long for it.
pub const SLOW_THRESHOLD: Duration = Duration::from_millis(50);
/// Maximum distinct statements per service. A new one replaces the one that was slow longest ago.
const STATEMENTS_MAX: usize = 50;
/// Longer statements are truncated.
const TEXT_BYTES_MAX: usize = 1 << 10;

/// The slow runs of one statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlowStatement {
    /// The SQL, without parameters and literals.
    pub sql: String,
    /// The number of slow runs.
    pub count: u64,
    /// The duration of the slowest run.
    pub longest_us: u64,
    /// The duration of the latest slow run.
    pub last_us: u64,
    /// When the latest slow run ended, in Unix milliseconds.
    pub last_at_ms: u64,
}

impl SlowStatement {
    /// Adds other runs of the same statement.
    pub fn merge(&mut self, other: &Self) {
        self.count = self.count.saturating_add(other.count);
        self.longest_us = self.longest_us.max(other.longest_us);
        if other.last_at_ms >= self.last_at_ms {
            (self.last_us, self.last_at_ms) = (other.last_us, other.last_at_ms);
        }
    }
}

/// A bounded list of slow statements, the most recent last.
#[derive(Debug, Default)]
pub struct SlowStatements(Mutex<Vec<SlowStatement>>);

impl SlowStatements {
    /// Records a run that took at least [`SLOW_THRESHOLD`] and ended at the Unix time `wall`.
    pub fn record(&self, text: &StatementText, took: Duration, wall: Duration) {
        let took_us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let mut run = SlowStatement {
            sql: text.redacted(TEXT_BYTES_MAX),
            count: 1,
            longest_us: took_us,
            last_us: took_us,
            last_at_ms: u64::try_from(wall.as_millis()).unwrap_or(u64::MAX),
        };
        let mut known = self.lock();
        if let Some(index) = known.iter().position(|it| it.sql == run.sql) {
            let mut earlier = known.remove(index);
            earlier.merge(&run);
            run = earlier;
        } else if known.len() == STATEMENTS_MAX {
            known.remove(0);
        }
        known.push(run);
    }

    /// Returns the recorded statements.
    #[must_use]
    pub fn list(&self) -> Vec<SlowStatement> {
        self.lock().clone()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<SlowStatement>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(slow: &SlowStatements, sql: &str, took_ms: u64, at_ms: u64) {
        let [took, wall] = [took_ms, at_ms].map(Duration::from_millis);
        slow.record(&StatementText::new([sql]), took, wall);
    }

    #[test]
    fn runs_that_differ_only_in_literals_are_one_statement() {
        let slow = SlowStatements::default();
        record(&slow, "SELECT 'a'", 90, 1);
        record(&slow, "SELECT  2", 60, 2);
        let expected = SlowStatement {
            sql: "SELECT ?".to_owned(),
            count: 2,
            longest_us: 90_000,
            last_us: 60_000,
            last_at_ms: 2,
        };
        assert_eq!(slow.list(), [expected]);
    }

    #[test]
    fn a_full_list_drops_the_statement_that_was_slow_longest_ago() {
        let slow = SlowStatements::default();
        for number in (0..STATEMENTS_MAX).chain([0, STATEMENTS_MAX]) {
            record(&slow, &format!("t{number}"), 60, 1);
        }
        let list = slow.list();
        let has = |sql: &str| list.iter().any(|it| it.sql == sql);
        assert_eq!(list.len(), STATEMENTS_MAX);
        assert!(has("t0") && !has("t1") && has("t2"));
    }
}
