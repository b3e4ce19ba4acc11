//! The table and the operations that all sides of the `sql` benchmark share.

use crate::Outcome;

/// The table that `dqlite-demo` uses, which cannot be changed there.
pub const SCHEMA: &str = "CREATE TABLE model (key TEXT, value TEXT, UNIQUE(key))";
/// The rows in a range scan, unless the table is smaller.
const SCAN_ROWS: u64 = 10_000;
/// The bytes of values that one statement inserts while the table is filled.
const FILL_BYTES: u64 = 2_000_000;

/// The operation that a client repeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// Inserts one row under a new key, between existing keys.
    Insert,
    /// Reads one row by its key.
    Get,
    /// Fetches a range of rows.
    Scan,
    /// Sums the lengths of the values in a range of rows.
    Aggregate,
}

/// A table's contents before any insert is measured.
#[derive(Debug, Clone, Copy)]
pub struct Table {
    /// The name of its database.
    pub name: &'static str,
    /// The number of rows.
    pub rows: u64,
    /// The size of each value.
    pub value_bytes: u64,
    /// The `read-lease` setting of its database.
    pub has_lease: bool,
}

impl Table {
    /// Returns the statements that insert the rows.
    pub fn fill(&self) -> impl Iterator<Item = String> {
        let (step, width) = (FILL_BYTES / self.value_bytes, self.value_bytes);
        (0..self.rows).step_by(step as usize).map(move |first| {
            let end = self.rows.min(first + step);
            format!(
                "WITH RECURSIVE n (i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n WHERE i + 1 < {end}) INSERT INTO model SELECT printf('%010d', i), printf('%0{width}d', i) FROM n"
            )
        })
    }

    /// Returns the number of rows in a range scan.
    #[must_use]
    pub fn scan_rows(&self) -> u64 {
        SCAN_ROWS.min(self.rows)
    }

    /// Returns the parameters of an operation's statement. `number` must be unique.
    #[must_use]
    pub fn arguments(&self, work: Work, number: u64) -> Vec<String> {
        /// A prime, so that consecutive numbers cover all rows and fall on distant pages.
        const STRIDE: u64 = 7_368_787;
        let (place, key) = (number * STRIDE, |row: u64| format!("{row:010}"));
        match work {
            Work::Insert => vec![
                format!("{}-{number}", key(place % self.rows)),
                "v".repeat(self.value_bytes as usize),
            ],
            Work::Get => vec![key(place % self.rows)],
            Work::Scan | Work::Aggregate => {
                let first = place % (self.rows - self.scan_rows() + 1);
                vec![key(first), key(first + self.scan_rows())]
            }
        }
    }

    /// Checks the bytes of values that a range scan found.
    ///
    /// # Errors
    /// The scan did not cover its range.
    pub fn check_scan(&self, bytes: i64) -> Outcome {
        match u64::try_from(bytes)? == self.scan_rows() * self.value_bytes {
            true => Ok(()),
            false => Err(format!("a range scan found {bytes} bytes").into()),
        }
    }
}
