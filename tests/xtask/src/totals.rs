//! Parses the counts of passed and failed tests from the output of test runners.

use std::fmt;
use std::ops::AddAssign;

/// Test counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Totals {
    /// Tests that passed.
    pub passed: u64,
    /// Tests that failed or could not run.
    pub failed: u64,
}

impl Totals {
    /// Parses the line that `cargo test` prints at the end of each test binary. Returns `None` for
    /// any other line.
    ///
    /// `test result: FAILED. 3 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out; finished in
    /// 0.01s`
    pub fn of_cargo_test(line: &str) -> Option<Self> {
        let counts = line.strip_prefix("test result: ")?;
        Some(Self {
            passed: number_before(counts, "passed")?,
            failed: number_before(counts, "failed")?,
        })
    }

    /// Parses the final line of cargo-nextest. Returns `None` for any other line.
    ///
    /// `Summary [   0.01s] 4 tests run: 3 passed (1 slow), 1 failed, 2
    /// skipped`; after an interruption `2/4 tests run`.
    pub fn of_nextest(line: &str) -> Option<Self> {
        let (_, counts) = line
            .trim_start()
            .strip_prefix("Summary [")?
            .split_once(']')?;
        let run =
            number_before(counts, "tests run:").or_else(|| number_before(counts, "test run:"))?;
        let passed = number_before(counts, "passed").unwrap_or(0);
        // Count every test that ran and did not pass: timed out, not executable, or leaked with a
        // failure.
        Some(Self {
            passed,
            failed: run.saturating_sub(passed),
        })
    }

    /// Parses a summary line of Node's test runner. Returns `None` for any other line.
    ///
    /// `ℹ pass 42`, and `ℹ fail 1` or `ℹ cancelled 1`
    pub fn of_node(line: &str) -> Option<Self> {
        let (what, count) = line.strip_prefix("ℹ ")?.split_once(' ')?;
        let count = count.trim().parse().ok()?;
        let mut totals = Self::default();
        match what {
            "pass" => totals.passed = count,
            "fail" | "cancelled" => totals.failed = count,
            _ => return None,
        }
        Some(totals)
    }

    /// Parses the outcome of one test from `python -m unittest --verbose`. Returns `None` for any
    /// other line.
    ///
    /// `test_a (test_go.Go.test_a) ... ok`, and `FAIL: test_b (test_go.Go.test_b)` in the summary
    pub fn of_unittest(line: &str) -> Option<Self> {
        let passed = u64::from(line == "ok" || line.ends_with(" ... ok"));
        let failed = u64::from(line.starts_with("FAIL: ") || line.starts_with("ERROR: "));
        (passed + failed > 0).then_some(Self { passed, failed })
    }

    /// Parses the last line of a suite, `3 passed, 1 failed`. Returns `None` for any other line.
    pub fn of_suite(line: &str) -> Option<Self> {
        let (passed, failed) = line.strip_suffix(" failed")?.split_once(" passed, ")?;
        Some(Self {
            passed: passed.parse().ok()?,
            failed: failed.parse().ok()?,
        })
    }

    /// Parses the last line of the simulation. Returns `None` for any other line.
    ///
    /// `simulation result: 200 passed; 0 failed`
    pub fn of_simulation(line: &str) -> Option<Self> {
        let counts = line.strip_prefix("simulation result: ")?;
        Some(Self {
            passed: number_before(counts, "passed")?,
            failed: number_before(counts, "failed")?,
        })
    }
}

/// Returns the number directly before `word`. For `2/4`, returns the first part.
fn number_before(text: &str, word: &str) -> Option<u64> {
    let (before, _) = text.split_once(word)?;
    before
        .split_whitespace()
        .next_back()?
        .split('/')
        .next()?
        .parse()
        .ok()
}

impl AddAssign for Totals {
    fn add_assign(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} passed, {} failed", self.passed, self.failed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(read: fn(&str) -> Option<Totals>, line: &str, expected: Option<&str>) {
        assert_eq!(
            read(line).map(|totals| totals.to_string()).as_deref(),
            expected
        );
    }

    #[test]
    fn reads_the_last_line_of_each_test_binary() {
        let line = "test result: FAILED. 3 passed; 1 failed; 0 ignored; 0 measured; 7 filtered out; finished in 0.01s";
        check(Totals::of_cargo_test, line, Some("3 passed, 1 failed"));
        check(
            Totals::of_cargo_test,
            "test tests::reads_totals ... ok",
            None,
        );
    }

    #[test]
    fn reads_the_outcomes_of_unittest() {
        let read = Totals::of_unittest;
        check(
            read,
            "test_a (go.Go.test_a) ... ok",
            Some("1 passed, 0 failed"),
        );
        check(read, "test_b (go.Go.test_b) ... FAIL", None);
        check(
            read,
            "FAIL: test_b (go.Go.test_b)",
            Some("0 passed, 1 failed"),
        );
    }

    #[test]
    fn reads_the_summary_of_nextest() {
        check(
            Totals::of_nextest,
            "     Summary [   0.010s] 4 tests run: 3 passed (1 slow), 1 failed, 2 skipped",
            Some("3 passed, 1 failed"),
        );
        check(
            Totals::of_nextest,
            "     Summary [   0.010s] 1 test run: 1 passed, 0 skipped",
            Some("1 passed, 0 failed"),
        );
        check(
            Totals::of_nextest,
            "        PASS [   0.010s] it::load refuses",
            None,
        );
    }

    #[test]
    fn reads_the_summary_of_node() {
        check(Totals::of_node, "ℹ pass 42", Some("42 passed, 0 failed"));
        check(Totals::of_node, "ℹ cancelled 1", Some("0 passed, 1 failed"));
        check(Totals::of_node, "ℹ duration_ms 1200.5", None);
        check(Totals::of_node, "✔ a book is bought (12ms)", None);
    }

    #[test]
    fn reads_the_last_line_of_the_simulation() {
        check(
            Totals::of_simulation,
            "simulation result: 199 passed; 1 failed",
            Some("199 passed, 1 failed"),
        );
        check(Totals::of_simulation, "seeds 0..200", None);
    }

    #[test]
    fn tests_that_timed_out_count_as_failed() {
        check(
            Totals::of_nextest,
            "Summary [   9.0s] 4 tests run: 1 passed, 1 failed, 2 timed out, 0 skipped",
            Some("1 passed, 3 failed"),
        );
    }

    #[test]
    fn tests_that_never_ran_are_not_counted() {
        check(
            Totals::of_nextest,
            "Summary [   9.0s] 2/4 tests run: 1 passed, 1 failed, 0 skipped",
            Some("1 passed, 1 failed"),
        );
    }
}
