//! Runs the Python tests that start hosts: those in `tests/frameworks`, which create, build and run
//! applications in every language, and those in `tests/sqllogictest`.

use crate::command::{Stream, program, watch};
use crate::totals::Totals;
use crate::workspace::{PROGRAM, Workspace};
use anyhow::Result;
use std::path::Path;

/// Runs the tests in `directory` and returns their totals. The binary must already be built.
///
/// # Errors
/// Python 3 is missing.
pub fn run(root: &Path, directory: &str) -> Result<Totals> {
    let binary = Workspace::read(root)?
        .target()
        .join("release")
        .join(PROGRAM);
    let arguments = ["-m", "unittest", "--verbose"];
    let mut tests = program(&root.join(directory), "python3", &arguments);
    tests
        .env("BOOKSHOP_PROGRAM", binary)
        .env("BOOKSHOP_TEST_ALL", "1");
    let mut totals = Totals::default();
    let is_ok = watch(tests, Stream::Error, |line| {
        totals += Totals::of_unittest(line).unwrap_or_default();
    })?;
    // The run may have failed before any test was counted.
    totals.failed += u64::from(!is_ok && totals.failed == 0);
    Ok(totals)
}
